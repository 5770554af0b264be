//! An only voter has written every record of its cluster. So if another log is newer, the voter has lost records.
//!
//! This needs the configuration of the voter. A directory without one may be a backup, which can be older.

use super::finding::Finding;
use super::kind::{Kind, Remedy, Verdict};
use super::place::Place;
use super::report::{NodeReport, Report};
use kraftlog_core::NodeId;
use kraftlog_io::Disk;

const RESTORE_FROM_IT: Remedy = Remedy::Operator(
    "do not start the node. Unless another controller leads this cluster now, run `kraftlog restore -c CONFIG --from DIR` with the directory of the newer log",
);

/// `places` are those of the nodes of the report.
pub(super) fn check(disk: &dyn Disk, places: &[Place], report: &mut Report) {
    for (number, place) in places.iter().enumerate() {
        // A running voter may have appended since its log was read.
        let is_stopped = || place.refuse_if_locked(disk).is_ok();

        if place.config.is_some() && report.nodes[number].is_only_voter() && is_stopped() {
            let loss = loss(report, &report.nodes[number]);
            report.nodes[number].add_all(loss);
            report.nodes[number].confirmed_by = witness(report, &report.nodes[number]);
        }
    }
}

fn loss(report: &Report, voter: &NodeReport) -> Option<Finding> {
    let newest = report.newest()?;
    let is_of_cluster = newest.cluster_id.is_none() || newest.cluster_id == voter.cluster_id;
    let is_reported = voter.findings.iter().any(Finding::forbids_start);
    if voter.position() >= newest.position() || !is_of_cluster || is_reported {
        return None;
    }

    let expected =
        format!("a log that reaches offset {}, as in {}", newest.history.end, newest.path.display());
    let found = format!("an only voter whose log ends at offset {}", voter.history.end);
    let finding = Finding::new(Kind::LostRecords, &voter.part_dir, expected, found);
    Some(Finding { remedy: RESTORE_FROM_IT, ..finding })
}

/// A backup of the voter proves nothing, and neither does a node that has stopped earlier.
fn witness(report: &Report, voter: &NodeReport) -> Option<NodeId> {
    if report.verdict() != Verdict::Sound || report.newest()?.position() != voter.position() {
        return None;
    }

    let same_end = report.nodes.iter().filter(|node| node.position() == voter.position());
    let complete = same_end.filter(|node| node.reached.is_none());
    complete.filter_map(|node| node.node_id).find(|id| Some(*id) != voter.node_id)
}
