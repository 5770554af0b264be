//! Names with wildcards, as kafka-metadata-shell has them.

use crate::base::quoting::printable;
use regex_lite::Regex;

/// It matches a name as it is, as it is printed, or by wildcards.
#[derive(Clone)]
pub(crate) struct Pattern {
    text: String,
    regex: Option<Regex>,
}

impl Pattern {
    pub(crate) fn new(text: &str) -> Pattern {
        Pattern { text: text.to_owned(), regex: wildcards(text) }
    }

    /// For names without commas: `a,b` is also `{a,b}`.
    pub(crate) fn list(text: &str) -> Pattern {
        let is_list = text.contains(',') && !text.contains('{');
        Pattern {
            text: text.to_owned(),
            regex: if is_list { wildcards(&format!("{{{text}}}")) } else { wildcards(text) },
        }
    }

    #[cfg(feature = "observe")]
    pub(crate) fn as_str(&self) -> &str {
        &self.text
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        name == self.text
            || (self.text.contains('\\') && printable(name) == self.text)
            || self.regex.as_ref().is_some_and(|regex| regex.is_match(name))
    }

    /// True if it may match a name that begins like this.
    pub(crate) fn may_begin_with(&self, prefix: &str) -> bool {
        let start = self.text.split(['*', '?', '{', ',']).next().unwrap_or_default();
        start.starts_with(prefix) || (self.regex.is_some() && prefix.starts_with(start))
    }
}

pub(crate) fn has_wildcards(path: &str) -> bool {
    path.contains(['*', '?', '{'])
}

/// Kafka's wildcards are `*`, `?`, and `{a,b}`. Brackets are normal characters, unlike in the patterns of file names.
fn wildcards(part: &str) -> Option<Regex> {
    if !has_wildcards(part) {
        return None;
    }

    let mut regex = String::new();
    let mut is_in_group = false;
    let mut chars = part.chars();
    while let Some(c) = chars.next() {
        match (c, is_in_group) {
            ('*', _) => regex += ".*",
            ('?', _) => regex += ".",
            (',', true) => regex += "|",
            ('{', false) | ('}', true) => {
                regex += if is_in_group { ")" } else { "(?:" };
                is_in_group = !is_in_group;
            }
            ('\\', _) => regex += &regex_lite::escape(&chars.next()?.to_string()),
            _ => regex += &regex_lite::escape(&c.to_string()),
        }
    }

    Regex::new(&format!("(?s)^{regex}$")).ok()
}
