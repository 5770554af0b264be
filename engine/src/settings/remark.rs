//! Places in a typed file where Kafka reads something else than a person sees.

use super::providers::Unresolved;
use kraftlog_codecs::encoding::ForeignEncoding;
use std::fmt;
use std::path::PathBuf;

/// Where a key is set. `Display` is `FILE, line N`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Location {
    /// `None` if the settings are not from a file.
    pub path: Option<PathBuf>,
    /// The first line of the entry, from 1. `None` if no line sets the key.
    pub line: Option<usize>,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.path {
            Some(path) => path.display().fmt(f)?,
            None => f.write_str("the configuration")?,
        }
        self.line.map_or(Ok(()), |line| write!(f, ", line {line}"))
    }
}

/// A probable mistake, and its place.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{location}: {} {mistake}", key.escape_debug())]
#[non_exhaustive]
pub struct Remark {
    /// The line with the mistake.
    pub location: Location,
    /// The key whose value it changes.
    pub key: String,
    /// The mistake.
    pub mistake: Mistake,
}

/// What is probably wrong with a key. `Display` continues a sentence that begins with the key.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Mistake {
    #[error("is not read: {0}")]
    Encoding(ForeignEncoding),
    #[error(
        "is not read: the key in this line differs from it in case, punctuation, or an invisible character"
    )]
    Misspelled,
    #[error(
        "is not read: it is a part of the value that begins in this line; look for a backslash at a line end, or a word before the key"
    )]
    InOtherValue,
    #[error("has another value in line {earlier_line}; the last one counts")]
    Doubled { earlier_line: usize },
    #[error("keeps a placeholder as text, as in Kafka: {0}")]
    Unresolved(Unresolved),
    #[error(
        "has a blank or a line end at the end of its value; a backslash continues a line only as its last character"
    )]
    StrayBlank,
    #[error(
        "has an invisible character in its value, such as a line end, a no-break space, or a byte-order mark"
    )]
    Invisible,
    #[error("has UTF-8 characters, but Kafka reads the file as ISO 8859-1; write them as \\uXXXX")]
    Utf8,
    #[error("has quotes, which are a part of the value; remove them")]
    Quotes,
    #[error("has a comment after its value, which is a part of the value; put it on a line of its own")]
    Comment,
    #[error("gets an empty value from its config provider")]
    EmptyResult,
}

/// The mistakes in a value, before and after its placeholders were replaced.
pub(super) fn in_value(written: &str, resolved: &str) -> impl Iterator<Item = Mistake> + use<> {
    let bytes: Option<Vec<u8>> = written.chars().map(|c| u8::try_from(c).ok()).collect();
    let utf8 = bytes.and_then(|bytes| String::from_utf8(bytes).ok()).filter(|text| !text.is_ascii());
    let is_invisible =
        |c: char| c.is_control() || matches!(c, '\u{a0}' | '\u{200b}' | '\u{202f}' | '\u{feff}');
    // Kafka removes white space around the elements of a list.
    let has_invisible =
        utf8.as_deref().unwrap_or(resolved).split(',').any(|part| part.trim_ascii().contains(is_invisible));
    let found = [
        (resolved.trim_ascii_end() != resolved, Mistake::StrayBlank),
        (resolved.trim_ascii().is_empty() && resolved != written, Mistake::EmptyResult),
        (has_invisible, Mistake::Invisible),
        (utf8.is_some() && !has_invisible, Mistake::Utf8),
        (resolved.starts_with(['"', '\'']), Mistake::Quotes),
        (resolved.contains(" #") || resolved.contains("\t#"), Mistake::Comment),
    ];
    found.into_iter().filter_map(|(is_found, mistake)| is_found.then_some(mistake))
}

/// Returns true if two keys have the same ASCII letters and digits.
pub(super) fn look_alike(a: &str, b: &str) -> bool {
    fn letters(key: &str) -> impl Iterator<Item = u8> {
        key.bytes().filter(u8::is_ascii_alphanumeric).map(|byte| byte.to_ascii_lowercase())
    }
    letters(a).eq(letters(b))
}
