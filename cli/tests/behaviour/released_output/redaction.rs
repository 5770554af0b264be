//! Replaces what differs between two runs of one binary.

use regex_lite::Regex;

/// The expressions of the placeholders that several transcripts need.
const KNOWN: [(&str, &str); 4] = [
    ("[AGE]", r#"(\d+ (?:second|minute|hour|day)s? ago|in the future: the clocks differ)|"ageMs":(-?\d+)"#),
    // The width of a column with ages.
    ("[SPACES]", r"NEWEST RECORD( +)COPY|\[AGE\]\)(  +)"),
    ("[HOST]", r#""host":"([^"]*)","(?:isHere":true|knownEpoch)"#),
    // A restore adds a million and a random number.
    ("[EPOCH]", r#"poch(?: |":)(1[01]\d{5})\b"#),
];

pub(super) struct Redaction {
    placeholder: String,
    pattern: Regex,
}

impl Redaction {
    /// `rule` is a placeholder and a regular expression, such as `[PORT] localhost:(\d+)`. Its groups must not be nested.
    /// A placeholder of [`KNOWN`] needs no expression. `[]` leaves nothing, for a text that only some runs have.
    pub(super) fn parse(rule: &str) -> Redaction {
        let known = KNOWN.into_iter().find(|(placeholder, _)| *placeholder == rule);
        let (placeholder, pattern) = rule.split_once(' ').or(known).expect(rule);
        let placeholder = if placeholder == "[]" { "" } else { placeholder };

        Redaction { placeholder: placeholder.to_owned(), pattern: Regex::new(pattern).expect(rule) }
    }

    /// Replaces each group of each match. The text around the groups stays.
    pub(super) fn apply(&self, text: &str) -> String {
        let mut redacted = String::new();
        let mut end = 0;

        for groups in self.pattern.captures_iter(text) {
            for group in groups.iter().skip(1).flatten() {
                redacted.extend([&text[end..group.start()], &self.placeholder]);
                end = group.end();
            }
        }

        redacted + &text[end..]
    }
}
