//! The partitions of topics beside a metadata log. Each one proves that the log had assigned it to this node.
//!
//! For example, `orders-0` exists, but neither the log nor a snapshot has a topic with its id. On an only voter, that is `LostRecords`. The open of a
//! log does not look at partitions, so it does not find a loss that no other file shows.

use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use kraftlog_core::Offset;
use kraftlog_core::internal::{Lack, UnknownPartitions};

const AFTER_RESTORE: &str = "the restored copy lacks them; copy these partitions to another place, because the start renames them to *-stray. For a controller on kraftlog, move them there, because it does not lead beside them";
const MAY_HAVE_MOVED: &str = "if these partitions were moved to other brokers, nothing is lost. Otherwise the log is an older copy: do not start the node, because the start renames them to *-stray, and restore it from a newer copy";

/// `log` is the report of the log that lacks these partitions.
pub(crate) fn lost_partitions(unknown: &UnknownPartitions, log: &NodeReport) -> Option<Finding> {
    let (lack, path) = unknown.first()?;
    let (expected, unit) = match lack {
        Lack::Topic => ("the topic of the partition", "topic"),
        Lack::Partition => ("the partition", "partition"),
        Lack::Replica => ("this node as a replica of the partition", "replica"),
    };
    let expected = format!("{expected} {}", path.display());
    let found = format!("a log without {} such {unit}(s)", unknown.count(lack));

    // A repair takes records from a copy only up to an offset that a file names. A hint is enough: the repair then verifies its result.
    let remedy = if log.reached.is_some() { Remedy::Copy } else { Remedy::Restore };
    Some(Finding { remedy, ..Finding::new(Kind::LostRecords, &log.part_dir, expected, found) })
}

/// Adds that finding for an only voter. Any other node can be ahead of its log, and gets the rest from the leader.
pub(super) fn check_partitions(unknown: &UnknownPartitions, report: &mut NodeReport) {
    // A record of an unknown type may create a topic. A level of a feature does not.
    let may_hide_topics =
        |finding: &Finding| finding.kind == Kind::UnknownRecordType || !finding.is_left_by_repair();
    let is_explained =
        report.findings.iter().any(|finding| finding.forbids_start() && may_hide_topics(finding));
    let Some(finding) = lost_partitions(unknown, report).filter(|_| report.is_only_voter() && !is_explained)
    else {
        return;
    };
    let was_accepted =
        report.history.restores().last().is_some_and(|restore| restore.epoch == report.history.position().0);
    // Replicas are moved away from a disk that has failed. When it is back, the log may no longer have their records.
    let may_have_moved = matches!(unknown.first(), Some((Lack::Replica, _)))
        && (report.is_replaced || report.log.as_ref().is_some_and(|log| log.start > Offset::ZERO));

    report.add(if was_accepted {
        finding.as_note(AFTER_RESTORE)
    } else if may_have_moved {
        finding.as_note(MAY_HAVE_MOVED)
    } else {
        finding
    });
}
