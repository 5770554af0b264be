//! Names with wildcards, as kafka-metadata-shell has them.

use crate::base::quoting::printable;
use regex_lite::Regex;
use std::collections::BTreeSet;

/// It matches a name as it is, as it is printed, or by wildcards.
#[derive(Clone)]
pub(crate) struct Pattern {
    text: String,
    /// One for each name of a list. It is empty for a text without wildcards, and for one that ends in a group or an escape.
    globs: Vec<Glob>,
    regex: Option<Regex>,
}

/// The parts of a name, one after the other.
type Glob = Vec<Group>;
/// The alternatives of `{a,b}`. A character outside of braces is a group with one alternative.
type Group = Vec<Vec<Token>>;

#[derive(Clone, Copy)]
enum Token {
    Char(char),
    AnyChar,
    AnyText,
}

impl Pattern {
    pub(crate) fn new(text: &str) -> Pattern {
        Pattern::of(text, false)
    }

    /// For names without commas: `a,b` is also `{a,b}`.
    pub(crate) fn list(text: &str) -> Pattern {
        Pattern::of(text, text.contains(','))
    }

    fn of(text: &str, is_list: bool) -> Pattern {
        let globs = (is_list || has_wildcards(text)).then(|| parse(text, is_list)).flatten();
        let regex = globs.as_deref().and_then(regex);
        Pattern { text: text.to_owned(), globs: globs.unwrap_or_default(), regex }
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

    /// True if it matches some name that begins like this.
    pub(crate) fn may_begin_with(&self, prefix: &str) -> bool {
        let chars = Vec::from_iter(prefix.chars());

        self.text.starts_with(prefix)
            || (self.text.contains('\\') && self.text.starts_with(&*printable(prefix)))
            || self.globs.iter().any(|glob| covers(glob, &chars))
    }
}

pub(crate) fn has_wildcards(path: &str) -> bool {
    path.contains(['*', '?', '{'])
}

/// Kafka's wildcards are `*`, `?`, and `{a,b}`. Brackets are normal characters, unlike in the patterns of file names.
fn parse(text: &str, is_list: bool) -> Option<Vec<Glob>> {
    let mut globs = Vec::new();
    let mut glob = Glob::new();
    let mut open_group: Option<Group> = None;
    let mut chars = text.chars();

    while let Some(c) = chars.next() {
        match (c, &mut open_group) {
            ('{', None) => open_group = Some(vec![Vec::new()]),
            ('}', Some(_)) => glob.extend(open_group.take()),
            (',', Some(group)) => group.push(Vec::new()),
            (',', None) if is_list => globs.push(std::mem::take(&mut glob)),
            (_, Some(group)) => group.last_mut()?.push(token(c, &mut chars)?),
            (_, None) => glob.push(vec![vec![token(c, &mut chars)?]]),
        }
    }

    globs.push(glob);
    open_group.is_none().then_some(globs)
}

fn token(c: char, rest: &mut impl Iterator<Item = char>) -> Option<Token> {
    match c {
        '*' => Some(Token::AnyText),
        '?' => Some(Token::AnyChar),
        '\\' => rest.next().map(Token::Char),
        _ => Some(Token::Char(c)),
    }
}

fn regex(globs: &[Glob]) -> Option<Regex> {
    let of_token = |token: &Token| match token {
        Token::Char(c) => regex_lite::escape(&c.to_string()),
        Token::AnyChar => ".".to_owned(),
        Token::AnyText => ".*".to_owned(),
    };
    let of_group = |group: &Group| {
        let alternatives = group.iter().map(|tokens| String::from_iter(tokens.iter().map(of_token)));
        format!("(?:{})", Vec::from_iter(alternatives).join("|"))
    };

    let names = globs.iter().map(|glob| String::from_iter(glob.iter().map(of_group)));
    Regex::new(&format!("(?s)^(?:{})$", Vec::from_iter(names).join("|"))).ok()
}

/// True if some choice of alternatives matches all of `prefix`, and perhaps more.
fn covers(glob: &Glob, prefix: &[char]) -> bool {
    // How much of the prefix the groups so far can match. A list of all choices would grow exponentially.
    let mut lengths = BTreeSet::from([0]);

    for group in glob {
        let after = |length: usize| group.iter().filter_map(move |tokens| advance(tokens, prefix, length));
        lengths = lengths.into_iter().flat_map(after).collect();
    }
    lengths.contains(&prefix.len())
}

/// The matched length of `prefix` after these tokens, which begin at `length`. After the prefix, everything matches.
fn advance(tokens: &[Token], prefix: &[char], length: usize) -> Option<usize> {
    tokens.iter().try_fold(length, |length, token| match (token, prefix.get(length)) {
        (Token::AnyText, _) | (_, None) => Some(prefix.len()),
        (Token::AnyChar, Some(_)) => Some(length + 1),
        (Token::Char(c), Some(next)) => (c == next).then_some(length + 1),
    })
}

#[cfg(test)]
mod tests {
    use super::Pattern;

    #[test]
    fn each_name_of_a_list_has_its_prefixes() {
        for text in ["orders,payments", "payments,orders", "{orders,payments}", "orders,p{ay,ost}*"] {
            let pattern = Pattern::list(text);
            assert!(pattern.matches("payments") && pattern.matches("orders"), "{text}");
            assert!(pattern.may_begin_with("pay") && pattern.may_begin_with("ord"), "{text}");
            assert!(!pattern.may_begin_with("bill") && !pattern.may_begin_with("orders2"), "{text}");
        }
    }

    /// A pattern has at most 3 parts of 2 letters, and a prefix 2 letters. So names of 8 letters are enough to show a match.
    #[test]
    fn a_prefix_is_possible_exactly_if_a_name_with_it_matches() {
        const PARTS: [&str; 10] = ["a", "b", "?", "*", ",", "{a,b}", "{ab,ba}", "{,b}", "{b*,a?}", "{aa}"];
        let name = |length: u32, bits: u32| {
            String::from_iter((0..length).map(|at| ['a', 'b'][(bits >> at & 1) as usize]))
        };
        let names =
            Vec::from_iter((0..=8).flat_map(|length| (0..1 << length).map(move |bits| name(length, bits))));

        for seed in 0..200 {
            let mut random = fastrand::Rng::with_seed(seed);
            let text =
                String::from_iter((0..random.usize(1..=3)).map(|_| PARTS[random.usize(..PARTS.len())]));
            let pattern = Pattern::list(&text);
            let matching = Vec::from_iter(names.iter().chain([&text]).filter(|name| pattern.matches(name)));

            for prefix in names.iter().filter(|name| name.len() <= 2) {
                let expected = matching.iter().any(|name| name.starts_with(prefix));
                assert_eq!(pattern.may_begin_with(prefix), expected, "seed {seed}: {text} and {prefix:?}");
            }
        }
    }
}
