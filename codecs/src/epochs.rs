//! `leader-epoch-checkpoint`: the first offset of each leader epoch, as text.
//!
//! Lines: version `0`, number of entries, then `<epoch> <start offset>` for each, strictly ascending in
//! both. An empty file, or one with only the version line, is an empty list; a new log has one. The file is
//! derived from the batches and can be rebuilt, except if its version is unknown: then a newer build wrote
//! it, and it must not be changed.

use crate::quoted::Quoted;
use std::fmt::Write as _;

/// The only version that exists.
const VERSION: i32 = 0;

/// One leader epoch of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct EpochEntry {
    /// The leader epoch, not negative.
    pub epoch: i32,
    /// The first offset written in it, not negative.
    pub start_offset: i64,
}

/// Why the text is not a list of epochs.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EpochsError {
    /// An unknown version. The file must not be rebuilt without a decision of the user.
    #[error("line 1: unknown version {version}, known is 0; a newer build wrote it")]
    UnknownVersion {
        /// The version found.
        version: i32,
    },
    /// A line does not have the expected form.
    #[error("line {line}: {} is not {expected}", Quoted(.text))]
    BadLine {
        /// Number of the line, from 1.
        line: usize,
        /// The text of the line.
        text: String,
        /// The expected text.
        expected: &'static str,
    },
    /// An entry is not larger than the previous one.
    #[error("line {line}: {} is not larger than the previous entry, epoch {} at offset {}", Quoted(.text), .before.epoch, .before.start_offset)]
    NotAscending {
        /// Number of the line, from 1.
        line: usize,
        /// The text of the line.
        text: String,
        /// The previous entry.
        before: EpochEntry,
    },
    /// The number of entries differs from the number in line 2.
    #[error("line 2: the file should have {declared} entries, but has {found}")]
    Count {
        /// The number in line 2.
        declared: i32,
        /// The number of entries in the file.
        found: usize,
    },
}

/// Parses the content of the file.
///
/// # Errors
/// [`EpochsError`] contains the line number and its text.
pub fn parse(bytes: &[u8]) -> Result<Vec<EpochEntry>, EpochsError> {
    let text = String::from_utf8_lossy(bytes);
    let mut lines = crate::text_lines::lines(&text).zip(1usize..);
    let Some((text, line)) = lines.next() else { return Ok(Vec::new()) };
    let version = text.parse::<i32>().map_err(|_| bad_line(line, text, "a version number"))?;
    if version != VERSION {
        return Err(EpochsError::UnknownVersion { version });
    }
    let Some((text, line)) = lines.next() else { return Ok(Vec::new()) };
    let declared = text
        .parse::<i32>()
        .ok()
        .filter(|count| *count >= 0)
        .ok_or_else(|| bad_line(line, text, "a number of entries"))?;
    // Do not allocate for the number in line 2. It is only compared at the end.
    let mut entries: Vec<EpochEntry> = Vec::new();
    for (text, line) in lines {
        let entry =
            parse_entry(text).ok_or_else(|| bad_line(line, text, "an epoch and an offset with a space"))?;
        if let Some(before) = entries.last().copied()
            && (entry.epoch <= before.epoch || entry.start_offset <= before.start_offset)
        {
            return Err(EpochsError::NotAscending { line, text: text.to_owned(), before });
        }
        entries.push(entry);
    }
    if usize::try_from(declared) != Ok(entries.len()) {
        return Err(EpochsError::Count { declared, found: entries.len() });
    }
    Ok(entries)
}

fn parse_entry(text: &str) -> Option<EpochEntry> {
    let mut parts = text.split_ascii_whitespace();
    let epoch = parts.next()?.parse().ok().filter(|epoch| *epoch >= 0)?;
    let start_offset = parts.next()?.parse().ok().filter(|offset| *offset >= 0)?;
    parts.next().is_none().then_some(EpochEntry { epoch, start_offset })
}

fn bad_line(line: usize, text: &str, expected: &'static str) -> EpochsError {
    EpochsError::BadLine { line, text: text.to_owned(), expected }
}

/// The content of the file for `entries`, with the same bytes as Kafka writes.
pub fn format(entries: &[EpochEntry]) -> String {
    let mut out = String::with_capacity(16 + entries.len() * 16);
    // Writing to a string cannot fail.
    let _ = write!(out, "{VERSION}\n{}\n", entries.len());
    for entry in entries {
        let _ = writeln!(out, "{} {}", entry.epoch, entry.start_offset);
    }
    out
}
