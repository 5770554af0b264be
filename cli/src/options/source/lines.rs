//! Describes the lines of a store, and the archives that can be named in its place.

use crate::base::clock::{now_ms, time_and_age, utc};
use crate::base::quoting::quote;
use kraftlog_backup::{LineSummary, StoredArchive, TimeJump};

/// What a line has, in one sentence.
pub(crate) fn summary(line: &LineSummary) -> String {
    let LineSummary { backups, start, newest, .. } = line;
    let topics = line.topics.map_or("unknown".to_owned(), |count| count.to_string());

    format!(
        "cluster {}, topics: {topics}, {backups} backup(s) from offset {start} to {}, epoch {}, newest record {}",
        newest.cluster,
        newest.end,
        newest.epoch,
        time_and_age(newest.time_s * 1000, now_ms())
    )
}

/// Two rows for each line: the word that names it in a command, and its summary.
pub(super) fn choices(lines: &[LineSummary]) -> Vec<String> {
    lines.iter().flat_map(|line| [quote(&line.name), format!("  {}", summary(line))]).collect()
}

pub(super) fn without_manifest(archive: &StoredArchive) -> String {
    format!(
        "an archive that ends at offset {} does not count, because it has no manifest. To use it, name it in the place of the store: {}",
        archive.end,
        quote(&archive.name)
    )
}

pub(crate) fn time_jump(jump: &TimeJump) -> String {
    let TimeJump { offset, from_ms, to_ms, .. } = *jump;
    let cause =
        if to_ms < from_ms { "a clock was wrong" } else { "a clock was wrong, or the cluster was down" };
    format!(
        "the time of the records jumps from {} to {} near offset {offset} ({cause})",
        utc(from_ms),
        utc(to_ms)
    )
}
