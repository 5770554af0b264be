//! The files in which a broker has one offset for each partition of a log directory.
//!
//! The lines are: the version 0, the number of entries, and `topic partition offset` for each. The file may end before the number.

use std::fmt::Write;

/// Everything below these offsets was synced.
pub const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// The log start offsets that are above the base of the first segment.
pub const LOG_STARTS: &str = "log-start-offset-checkpoint";
/// The high watermarks. A broker writes them every five seconds, and when it stops.
pub const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
/// Where the compaction continues.
pub const CLEANER_OFFSETS: &str = "cleaner-offset-checkpoint";
/// The names of all four files.
pub const NAMES: [&str; 4] = [RECOVERY_POINTS, LOG_STARTS, HIGH_WATERMARKS, CLEANER_OFFSETS];

/// One entry.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PartitionOffset {
    /// The name of the topic.
    pub topic: String,
    /// The number of the partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
}

/// Reads a file.
///
/// # Errors
/// The number of the first line that Kafka does not accept.
pub fn parse(bytes: &[u8]) -> Result<Vec<PartitionOffset>, usize> {
    let text = String::from_utf8_lossy(bytes);
    let mut lines = text.lines();
    if lines.next().is_some_and(|version| version.parse() != Ok(0)) {
        return Err(1);
    }
    if lines.next().is_some_and(|count| count.parse() != Ok(lines.clone().count())) {
        return Err(2);
    }
    lines.zip(3..).map(|(line, number)| entry(line).ok_or(number)).collect()
}

/// The text of a file.
pub fn format(entries: &[PartitionOffset]) -> String {
    let mut text = format!("0\n{}\n", entries.len());
    for PartitionOffset { topic, partition, offset } in entries {
        let _ = writeln!(text, "{topic} {partition} {offset}");
    }
    text
}

fn entry(line: &str) -> Option<PartitionOffset> {
    let mut words = line.split_ascii_whitespace();
    let (topic, partition, offset) =
        (words.next()?, words.next()?.parse().ok()?, words.next()?.parse().ok()?);
    words.next().is_none().then(|| PartitionOffset { topic: topic.to_owned(), partition, offset })
}
