//! The partitions in the log directories of a node. Each one proves that the metadata log had assigned it to this node.
//!
//! For example, `orders-0` exists, but neither the log nor a snapshot has a topic with its id. On an only voter, that is `LostRecords`. The open of a
//! log does not look at partitions, so it does not find a loss that no other file shows.

use super::identity::Ids;
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_codecs::names::META_PROPERTIES;
use kraftlog_core::Offset;
use kraftlog_core::internal::{Lack, UnknownPartitions};
use std::path::{Path, PathBuf};

const NAMES_MAX: usize = 10;

const AFTER_RESTORE: &str = "the restored log does not assign these partitions to this node, and a start renames them to *-stray. To keep them in the cluster, restore again with surveys and with the newest copy, which a broker may have. To start without them, move their directories out of the log directories, and keep them";
const MAY_HAVE_MOVED: &str = "the log may be an older copy, and a start renames these partitions to *-stray. First stop another broker that was running when this node stopped, and run `kraftlog verify -c CONFIG DIR` with the configuration of this node and the metadata directory of that broker. If it fails, follow its advice. Only if it says that this broker confirms the end of the log, and if these partitions were moved to other brokers, move their directories out of the log directories, and keep them. Otherwise stop all brokers, and restore with surveys";

/// Leaves out a disk of another node or cluster. Beside a running node, partitions come and go, so none is compared.
pub(super) async fn compared_dirs(job: Job<'_>, report: &NodeReport) -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    if job.options.live {
        return dirs;
    }

    for dir in &job.place.compared_dirs {
        let ids = Ids::read(job.disk, &dir.join(META_PROPERTIES)).await.unwrap_or_default();
        if !differ(ids.node, report.node_id) && !differ(ids.cluster.as_ref(), report.cluster_id.as_ref()) {
            dirs.push(dir.clone());
        }
    }
    dirs
}

fn differ<T: PartialEq>(one: Option<T>, other: Option<T>) -> bool {
    one.zip(other).is_some_and(|(one, other)| one != other)
}

/// `log` is the report of the log that lacks these partitions.
pub(crate) fn lost_partitions(unknown: &UnknownPartitions, log: &NodeReport) -> Option<Finding> {
    finding(unknown, log, first_names)
}

fn finding(
    unknown: &UnknownPartitions,
    log: &NodeReport,
    list: fn(&[(Lack, &Path)]) -> String,
) -> Option<Finding> {
    let all = unknown.sorted();
    let (_, path) = all.first()?;
    let (without_topic, others) = all.split_at(all.partition_point(|(lack, _)| *lack == Lack::Topic));
    let not_assigned = format!("does not assign to this node: {}", list(others));

    let (expected, found) = if without_topic.is_empty() {
        ("a record that assigns the partition", format!("a log that {not_assigned}"))
    } else {
        let (count, names) = (unknown.missing_topics(), list(without_topic));
        let more = if others.is_empty() { String::new() } else { format!(", which also {not_assigned}") };
        ("the topic of the partition", format!("a log without {count} such topic(s) for {names}{more}"))
    };
    let expected = format!("{expected} {}", path.display());

    // A repair takes records from a copy only up to an offset that a file names. A hint is enough: the repair then verifies its result.
    let remedy = if log.reached.is_some() { Remedy::Copy } else { Remedy::Restore };
    Some(Finding { remedy, ..Finding::new(Kind::LostRecords, &log.part_dir, expected, found) })
}

fn first_names(partitions: &[(Lack, &Path)]) -> String {
    let first = partitions.iter().take(NAMES_MAX);
    let names = first.map(|(lack, path)| (*lack, Path::new(path.file_name().unwrap_or_default())));
    let names = all_paths(&Vec::from_iter(names));

    match partitions.len().saturating_sub(NAMES_MAX) {
        0 => names,
        more => format!("{names}, and {more} more"),
    }
}

/// A note needs all of them, because its advice is to move them.
fn all_paths(partitions: &[(Lack, &Path)]) -> String {
    let paths = partitions.iter().map(|(lack, path)| {
        let place = if *lack >= Lack::Replica { " (on other brokers)" } else { "" };
        format!("{}{place}", path.display())
    });

    Vec::from_iter(paths).join(", ")
}

/// Reports the unknown partitions of an only voter, or of a voter that was just restored. Any other node can be ahead of its log, and gets
/// the rest from the leader.
pub(super) fn check_partitions(unknown: &UnknownPartitions, report: &mut NodeReport) {
    report.has_unknown_partitions = unknown.lacks().next().is_some();

    // A record of an unknown type may create a topic. A level of a feature does not.
    let may_hide_records =
        |finding: &Finding| finding.kind == Kind::UnknownRecordType || !finding.is_left_by_repair();
    let is_explained =
        report.findings.iter().any(|finding| finding.forbids_start() && may_hide_records(finding));
    let is_restored_voter = report.history.ends_with_restore() && report.is_voter() == Some(true);
    if !(report.is_only_voter() || is_restored_voter) || is_explained {
        return;
    }

    report.add_all(match advice_of_note(unknown, report) {
        Some(advice) => finding(unknown, report, all_paths).map(|finding| finding.as_note(advice)),
        None => lost_partitions(unknown, report),
    });
}

/// The advice if the loss is only a note: a restore has accepted it, or each of the partitions may have been moved to other brokers.
fn advice_of_note(unknown: &UnknownPartitions, report: &NodeReport) -> Option<&'static str> {
    if report.history.ends_with_restore() {
        return Some(AFTER_RESTORE);
    }

    // Replicas are moved away from a disk that has failed. Their directories are still on it when it comes back.
    let has_all_records =
        !report.is_replaced && report.log.as_ref().is_some_and(|log| log.start == Offset::ZERO);
    let may_have_moved = |lack| lack == Lack::MoveBack || (lack == Lack::Replica && !has_all_records);
    unknown.lacks().all(may_have_moved).then_some(MAY_HAVE_MOVED)
}

/// The note for partitions that were either moved away, or whose move to this node the log has lost.
pub(crate) fn doubtful_move(report: &NodeReport) -> Option<&Finding> {
    report.notes.iter().find(|note| note.remedy == Remedy::Advice(MAY_HAVE_MOVED))
}

/// True for both notes. The files may be sound, but a start loses the partitions that the note names.
pub(crate) fn is_note_of_partitions(note: &Finding) -> bool {
    matches!(note.remedy, Remedy::Advice(AFTER_RESTORE | MAY_HAVE_MOVED))
}
