//! The partitions of topics beside a metadata log. Each one proves that the log had assigned it to this node.
//!
//! For example, `orders-0` exists, but neither the log nor a snapshot has a topic with its id. On an only voter, that is `LostRecords`. The open of a
//! log does not look at partitions, so it does not find a loss that no other file shows.

use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use kraftlog_core::Offset;
use kraftlog_core::internal::{Lack, UnknownPartitions};
use std::path::Path;

const NAMES_MAX: usize = 10;

const AFTER_RESTORE: &str = "the restored copy lacks them; copy these partitions to another place, because the start renames them to *-stray. For a controller on kraftlog, move them there, because it does not lead beside them";
const MAY_HAVE_MOVED: &str = "the log may be an older copy, and a start renames these partitions to *-stray. First stop a broker, and give its log directory and this one to `kraftlog verify`. If the broker has the newer log, restore from it. If these partitions were moved to other brokers, nothing is lost; a controller on kraftlog leads after you have moved them out of the log directories";

/// `log` is the report of the log that lacks these partitions.
pub(crate) fn lost_partitions(unknown: &UnknownPartitions, log: &NodeReport) -> Option<Finding> {
    let all = unknown.sorted();
    let (lack, path) = *all.first()?;

    let (expected, found) = if lack == Lack::Topic {
        let others = &all[all.partition_point(|(lack, _)| *lack == Lack::Topic)..];
        let more =
            if others.is_empty() { String::new() } else { format!(", which also {}", not_assigned(others)) };
        (
            "the topic of the partition",
            format!("a log without {} such topic(s){more}", unknown.missing_topics()),
        )
    } else {
        ("a record that assigns the partition", format!("a log that {}", not_assigned(&all)))
    };
    let expected = format!("{expected} {}", path.display());

    // A repair takes records from a copy only up to an offset that a file names. A hint is enough: the repair then verifies its result.
    let remedy = if log.reached.is_some() { Remedy::Copy } else { Remedy::Restore };
    Some(Finding { remedy, ..Finding::new(Kind::LostRecords, &log.part_dir, expected, found) })
}

fn not_assigned(partitions: &[(Lack, &Path)]) -> String {
    let mut names = Vec::from_iter(partitions.iter().take(NAMES_MAX).map(|(lack, path)| {
        let place = if *lack >= Lack::Replica { " (on other brokers)" } else { "" };
        format!("{}{place}", path.file_name().unwrap_or_default().display())
    }));
    names
        .extend((partitions.len() > NAMES_MAX).then(|| format!("and {} more", partitions.len() - NAMES_MAX)));

    format!("does not assign to this node: {}", names.join(", "))
}

/// Adds that finding for an only voter. Any other node can be ahead of its log, and gets the rest from the leader.
///
/// It is only a note if a restore has accepted the loss, or if each of the partitions may have been moved to other brokers.
pub(super) fn check_partitions(unknown: &UnknownPartitions, report: &mut NodeReport) {
    // A record of an unknown type may create a topic. A level of a feature does not.
    let may_hide_records =
        |finding: &Finding| finding.kind == Kind::UnknownRecordType || !finding.is_left_by_repair();
    let is_explained =
        report.findings.iter().any(|finding| finding.forbids_start() && may_hide_records(finding));
    let Some(finding) = lost_partitions(unknown, report).filter(|_| report.is_only_voter() && !is_explained)
    else {
        return;
    };
    let was_accepted =
        report.history.restores().last().is_some_and(|restore| restore.epoch == report.history.position().0);
    // Replicas are moved away from a disk that has failed. Their directories are still on it when it comes back.
    let has_all_records =
        !report.is_replaced && report.log.as_ref().is_some_and(|log| log.start == Offset::ZERO);
    let may_have_moved = unknown
        .sorted()
        .iter()
        .all(|(lack, _)| *lack == Lack::MoveBack || (*lack == Lack::Replica && !has_all_records));

    report.add(if was_accepted {
        finding.as_note(AFTER_RESTORE)
    } else if may_have_moved {
        finding.as_note(MAY_HAVE_MOVED)
    } else {
        finding
    });
}

/// The note for partitions that were either moved away, or whose move to this node the log has lost.
pub(crate) fn doubtful_move(report: &NodeReport) -> Option<&Finding> {
    report.notes.iter().find(|note| note.remedy == Remedy::Advice(MAY_HAVE_MOVED))
}
