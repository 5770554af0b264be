//! An only voter has written every record of its cluster. So if another log is newer, the voter has lost records. The log of a
//! node that has followed it up to the same record confirms its end.
//!
//! This needs the configuration of the voter. A directory without one may be a backup, which can be older.

use super::finding::Finding;
use super::kind::{Kind, Remedy, Verdict};
use super::place::{Place, real_path};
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

/// Another node whose log has the same end, and whose other files know of nothing later.
fn witness(report: &Report, voter: &NodeReport) -> Option<NodeId> {
    if report.verdict() != Verdict::Sound || report.newest()?.position() != voter.position() {
        return None;
    }

    let known_epoch = voter.voted_epoch.max(voter.position().map(|(epoch, _)| epoch));
    let knows_more = |node: &NodeReport| {
        node.reached.is_some() || node.has_unknown_partitions || node.voted_epoch > known_epoch
    };
    let others = || report.nodes.iter().filter(|node| node.node_id != voter.node_id);
    if others().any(knows_more) {
        return None;
    }

    // A disk can show the archive of a backup as a directory. That has no path on this machine.
    let has_own_files =
        |node: &NodeReport| node.part_dir.canonicalize().is_ok_and(|dir| dir != real_path(&voter.part_dir));
    others()
        .filter(|node| node.position() == voter.position() && has_own_files(node))
        .find_map(|node| node.node_id)
}
