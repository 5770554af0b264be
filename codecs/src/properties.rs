//! Text files of `java.util.Properties`: `meta.properties` and `server.properties`.
//!
//! Reading gives the same result as `Properties.load(InputStream)` of the JDK for every input: Latin-1,
//! continued lines, escapes. Writing gives the same bytes as `Properties.store(Writer, ..)` with a UTF-8
//! writer, as in Kafka. This writes no `\u` escapes, so text that is not ASCII is different after a round
//! trip: use ASCII values. The caller gives the text of the line with the date.

use crate::secrets::{BROKER, redact_config};
use std::collections::BTreeMap;
use std::fmt;

/// Keys and values, sorted by key. If a key is repeated, the last value is used. `Debug` hides each value that may be a secret.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Properties {
    entries: BTreeMap<String, String>,
}

impl fmt::Debug for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter().map(|(key, value)| (key, shown_value(key, value)))).finish()
    }
}

/// Why the text is not a properties file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PropertiesError {
    /// `\u` is not followed by four hexadecimal digits.
    #[error("line {line}: \\u is not followed by four hexadecimal digits")]
    BadEscape {
        /// Number of the first line of the entry, from 1.
        line: usize,
    },
}

impl Properties {
    /// Parses the content of a file. An unpaired UTF-16 surrogate, which only an escape can create, becomes
    /// U+FFFD.
    ///
    /// # Errors
    /// [`PropertiesError::BadEscape`]. Every other text is valid.
    pub fn parse(bytes: &[u8]) -> Result<Properties, PropertiesError> {
        entries(bytes).map(|entry| entry.map(|entry| (entry.key, entry.value))).collect()
    }

    /// Parses a text that is already decoded, like `Properties.load(Reader)`.
    ///
    /// # Errors
    /// As [`Properties::parse`].
    pub fn parse_text(text: &str) -> Result<Properties, PropertiesError> {
        let decode = |part: &[u8]| unescape(String::from_utf8_lossy(part).encode_utf16());
        decoded_entries(text.as_bytes(), decode)
            .map(|entry| entry.map(|entry| (entry.key, entry.value)))
            .collect()
    }

    /// The value of `key`.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.entries.get(key).map(String::as_str)
    }

    /// Sets the value of `key`.
    pub fn set(&mut self, key: impl Into<String>, value: impl Into<String>) {
        self.entries.insert(key.into(), value.into());
    }

    /// All keys and values, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Number of keys.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// True if there are no keys.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

impl<K: Into<String>, V: Into<String>> FromIterator<(K, V)> for Properties {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(iter: I) -> Self {
        let entries = iter.into_iter().map(|(key, value)| (key.into(), value.into())).collect();
        Properties { entries }
    }
}

/// One key of a file with its value.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// Number of its first line, from 1.
    pub line: usize,
    /// The key.
    pub key: String,
    /// The value.
    pub value: String,
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entry")
            .field("line", &self.line)
            .field("key", &self.key)
            .field("value", &shown_value(&self.key, &self.value))
            .finish()
    }
}

/// The value for `Debug`. The file may be that of a broker, whose rule hides the most.
fn shown_value<'v>(key: &str, value: &'v str) -> &'v str {
    redact_config(BROKER, key, value)
}

/// The entries of a file in their order, also those with a repeated key.
pub fn entries(bytes: &[u8]) -> impl Iterator<Item = Result<Entry, PropertiesError>> {
    decoded_entries(bytes, |part| {
        if part.is_ascii() && !part.contains(&b'\\') {
            return Some(String::from_utf8_lossy(part).into_owned());
        }
        unescape(part.iter().copied().map(u16::from))
    })
}

/// Trims a value like Java. `str::trim` would also remove a no-break space, which Kafka keeps.
pub fn trim(value: &str) -> &str {
    value.trim_matches(|c| c <= ' ')
}

/// Reads a value as a list, like Kafka: split at commas, elements trimmed, and no element for an empty text.
pub fn split_list(value: &str) -> Vec<String> {
    if trim(value).is_empty() {
        return Vec::new();
    }
    value.split(',').map(|part| trim(part).to_owned()).collect()
}

/// The parts of an address such as `NAME://HOST:PORT`, in which the name is optional. Nothing in them is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct AddressParts<'a> {
    /// The name of the listener, or an empty text.
    pub name: &'a str,
    /// Without the brackets around an IPv6 address.
    pub host: &'a str,
    /// The text after the last colon.
    pub port: &'a str,
}

impl AddressParts<'_> {
    /// Splits like Kafka, which also takes one bracket without the other. `None` if there is no colon before a port.
    pub fn split(text: &str) -> Option<AddressParts<'_>> {
        let (name, rest) = text.split_once("://").unwrap_or(("", text));
        let (host, port) = rest.rsplit_once(':')?;

        let host = host.strip_prefix('[').unwrap_or(host);
        Some(AddressParts { name, host: host.strip_suffix(']').unwrap_or(host), port })
    }
}

fn decoded_entries(
    bytes: &[u8],
    decode: fn(&[u8]) -> Option<String>,
) -> impl Iterator<Item = Result<Entry, PropertiesError>> {
    let mut lines = LogicalLines { bytes, at: 0, line: 1, first_line: 1, content: Vec::new() };
    std::iter::from_fn(move || {
        lines.next_line().then(|| {
            let (line, (key, value)) = (lines.first_line, split(&lines.content));
            let (key, value) = decode(key).zip(decode(value)).ok_or(PropertiesError::BadEscape { line })?;
            Ok(Entry { line, key, value })
        })
    })
}

/// Joins physical lines to logical ones and removes comments. This has the same states as the JDK's
/// `LineReader`, because special cases (a backslash before a comment or at the end) depend on them.
struct LogicalLines<'a> {
    bytes: &'a [u8],
    at: usize,
    line: usize,
    first_line: usize,
    content: Vec<u8>,
}

impl LogicalLines<'_> {
    fn peek(&self) -> Option<u8> {
        self.bytes.get(self.at).copied()
    }

    fn take(&mut self) -> Option<u8> {
        let byte = self.peek()?;
        self.at += 1;
        if byte == b'\n' || (byte == b'\r' && self.peek() != Some(b'\n')) {
            self.line += 1;
        }
        Some(byte)
    }

    /// Reads the next logical line into `content`. Returns false at the end.
    fn next_line(&mut self) -> bool {
        self.content.clear();
        let mut skip_white = true;
        let mut continued = false;
        let mut backslash = false;
        loop {
            let Some(byte) = self.take() else {
                if self.content.is_empty() {
                    return false;
                }
                if backslash {
                    self.content.pop();
                }
                return true;
            };
            if skip_white {
                if is_white(byte) || (!continued && is_line_end(byte)) {
                    continue;
                }
                skip_white = false;
                continued = false;
            }
            if self.content.is_empty() && matches!(byte, b'#' | b'!') {
                while !self.take().is_none_or(is_line_end) {}
                skip_white = true;
                continue;
            }
            if !is_line_end(byte) {
                if self.content.is_empty() {
                    self.first_line = self.line;
                }
                self.content.push(byte);
                backslash = byte == b'\\' && !backslash;
                continue;
            }
            if self.content.is_empty() {
                skip_white = true;
                continue;
            }
            if !backslash {
                return true;
            }
            self.content.pop();
            if self.peek().is_none() {
                return true;
            }
            skip_white = true;
            continued = true;
            backslash = false;
            if byte == b'\r' && self.peek() == Some(b'\n') {
                self.take();
            }
        }
    }
}

fn is_white(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | 0x0c)
}

fn is_line_end(byte: u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

/// Splits a logical line at the first separator that is not escaped.
fn split(line: &[u8]) -> (&[u8], &[u8]) {
    let mut backslash = false;
    let key_len = line.iter().position(|&byte| {
        let separates = !backslash && (is_white(byte) || matches!(byte, b'=' | b':'));
        backslash = byte == b'\\' && !backslash;
        separates
    });
    let Some((key, rest)) = key_len.and_then(|len| line.split_at_checked(len)) else {
        return (line, &[]);
    };
    let value = skip_white(rest);
    match value.split_first() {
        Some((b'=' | b':', value)) => (key, skip_white(value)),
        _ => (key, value),
    }
}

fn skip_white(text: &[u8]) -> &[u8] {
    let white = text.iter().take_while(|&&byte| is_white(byte)).count();
    text.get(white..).unwrap_or_default()
}

/// Resolves escapes. `None` if a `\u` escape is not valid.
fn unescape(mut text: impl Iterator<Item = u16>) -> Option<String> {
    // Use UTF-16, because two escapes can be the two halves of one character.
    let mut units: Vec<u16> = Vec::with_capacity(text.size_hint().0);
    while let Some(unit) = text.next() {
        if unit != u16::from(b'\\') {
            units.push(unit);
            continue;
        }
        let escaped = text.next().unwrap_or(unit);
        units.push(match u8::try_from(escaped) {
            Ok(b't') => u16::from(b'\t'),
            Ok(b'n') => u16::from(b'\n'),
            Ok(b'r') => u16::from(b'\r'),
            Ok(b'f') => 0x0c,
            Ok(b'u') => {
                let mut unit = 0;
                for _ in 0..4 {
                    unit =
                        unit << 4 | u16::try_from(char::from_u32(text.next()?.into())?.to_digit(16)?).ok()?;
                }
                unit
            }
            _ => escaped,
        });
    }
    Some(String::from_utf16_lossy(&units))
}

/// Writes a file with `entries` in this order, after a comment and the line with the date (see
/// [`java_date_utc`]). Kafka uses an empty comment, which is written as the line `#`.
pub fn store<'a>(
    comment: &str,
    date: &str,
    entries: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Vec<u8> {
    let mut out = String::new();
    push_comment(&mut out, comment);
    push_comment(&mut out, date);
    for (key, value) in entries {
        push_escaped(&mut out, key, true);
        out.push('=');
        push_escaped(&mut out, value, false);
        out.push('\n');
    }
    out.into_bytes()
}

/// Every line of a comment begins with `#` or `!`.
fn push_comment(out: &mut String, comment: &str) {
    out.push('#');
    let mut chars = comment.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '\n' | '\r' => {
                if c == '\r' {
                    chars.next_if_eq(&'\n');
                }
                out.push('\n');
                if !matches!(chars.peek(), Some('#' | '!')) {
                    out.push('#');
                }
            }
            c if c > '\u{ff}' => {
                for unit in c.encode_utf16(&mut [0; 2]) {
                    out.push_str(&format!("\\u{unit:04X}"));
                }
            }
            c => out.push(c),
        }
    }
    out.push('\n');
}

fn push_escaped(out: &mut String, text: &str, is_key: bool) {
    for (at, c) in text.char_indices() {
        match c {
            ' ' if is_key || at == 0 => out.push_str("\\ "),
            '\t' => out.push_str("\\t"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\u{c}' => out.push_str("\\f"),
            '\\' | '=' | ':' | '#' | '!' => {
                out.push('\\');
                out.push(c);
            }
            c => out.push(c),
        }
    }
}

/// Formats a time in milliseconds since 1970 like Java's `Date.toString` in UTC, for example `Mon Nov 30
/// 20:31:57 UTC 2026`. The result is the same as Java's from 15 October 1582.
pub fn java_date_utc(epoch_ms: i64) -> String {
    const DAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let seconds = epoch_ms.div_euclid(1000);
    let (days, second) = (seconds.div_euclid(86_400), seconds.rem_euclid(86_400));
    // Count years from March: then the leap day is the last day, and one formula gives all months.
    let shifted = days + 719_468;
    let (era, day_of_era) = (shifted.div_euclid(146_097), shifted.rem_euclid(146_097));
    let year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month_index = (month_from_march + 2) % 12;
    let year = era * 400 + year_of_era + i64::from(month_index < 2);
    let name = |names: &[&'static str], index: i64| {
        usize::try_from(index).ok().and_then(|index| names.get(index)).copied().unwrap_or_default()
    };
    format!(
        "{} {} {day:02} {:02}:{:02}:{:02} UTC {year}",
        name(&DAYS, days.rem_euclid(7)),
        name(&MONTHS, month_index),
        second / 3600,
        second / 60 % 60,
        second % 60,
    )
}

#[cfg(test)]
#[path = "properties_tests.rs"]
mod tests;
