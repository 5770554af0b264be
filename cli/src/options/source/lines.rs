//! Describes the lines of a store, and the archives that can be named in its place.

use crate::base::clock::{now_ms, time_and_age, utc};
use crate::base::quoting::{printable, quote};
use kraftlog_backup::{LineSummary, MixedLine, StoredArchive, TimeJump, UnsoundOrigin};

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

/// The fault and its remedy. It has nothing that changes with each backup, so that an observer prints it once.
pub(crate) fn mixed_line(line: &MixedLine) -> String {
    let patterns = Vec::from_iter(line.clusters.iter().map(|one| format!("{}*", quote(&one.prefix))));

    format!(
        "{} has backups of {} clusters, as after a copy by hand. The name of each file begins with its cluster id.\n  \
         Move the files of the wrong cluster out of the store: {}",
        quote(&line.name),
        line.clusters.len(),
        patterns.join(" or ")
    )
}

/// What each cluster has in a mixed line, and how to read one of them without a change of the store.
pub(crate) fn mixed_line_choices(line: &MixedLine) -> Vec<String> {
    let mut rows = vec![
        "your cluster.id is in the meta.properties of each node. To read a backup before the move, name it in the place of the store:".to_owned(),
    ];

    for one in &line.clusters {
        let time = time_and_age(one.newest.time_s * 1000, now_ms());
        rows.push(quote(&one.newest_archive));
        rows.push(format!(
            "  the newest of {} backup(s) of cluster {}, newest record {time}",
            one.backups, one.newest.cluster
        ));
    }
    rows
}

/// The fact, and then one row for each finding.
pub(crate) fn unsound_origin(origin: &UnsoundOrigin) -> Vec<String> {
    let fact = format!("{} is the backup of a directory that was not sound:", quote(&origin.name));
    [fact].into_iter().chain(origin.findings.iter().map(|text| format!("  {}", printable(text)))).collect()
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
