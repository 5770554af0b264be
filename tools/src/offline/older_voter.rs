//! An only voter has written every record of its cluster. So if another log is newer, the voter has lost records. The log of a
//! node that has followed it up to the same record confirms its end.
//!
//! This needs the configuration of the voter. A directory without one may be a backup, which can be older.

use super::finding::Finding;
use super::judge::partitions::unknown_partitions;
use super::kind::{Kind, Remedy, Verdict};
use super::place::{Place, real_path};
use super::report::{NodeReport, Report};
use kraftlog_core::NodeId;
use kraftlog_io::{Disk, IoError};

const RESTORE_FROM_IT: Remedy = Remedy::Operator(
    "do not start the node. Unless another controller leads this cluster now, restore it from the directory of the newer log:\n  \
     kraftlog restore -c CONFIG --from DIR",
);
const AFTER_CRASH: &str = "none, unless you have put an older log here. Then restore the node from the directory of the newer log:\n  \
    kraftlog restore -c CONFIG --from DIR";

/// `places` are those of the nodes of the report.
pub(super) async fn check(disk: &dyn Disk, places: &[Place], report: &mut Report) -> Result<(), IoError> {
    for (number, place) in places.iter().enumerate() {
        // A running voter may have appended since its log was read.
        let is_stopped = || place.refuse_if_locked(disk).is_ok();

        if place.config.is_some() && report.nodes[number].is_only_voter() && is_stopped() {
            let loss = loss(report, &report.nodes[number]);
            report.nodes[number].add_all(loss);
            report.nodes[number].confirmed_by = witness(disk, report, &report.nodes[number]).await?;
        }
    }
    Ok(())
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

    // Followers of kraftlog can fetch a batch while it is written.
    let may_be_uncommitted = voter.is_from_kraftlog
        && newest.node_id != voter.node_id
        && newest.position().map(|(epoch, _)| epoch) <= voter.voted_epoch
        && newest.map.committed <= voter.history.end;
    if may_be_uncommitted {
        let cause = Some("the voter crashed during a write that it had not acknowledged");
        return Some(Finding { cause, ..finding.as_note(AFTER_CRASH) });
    }
    Some(Finding { remedy: RESTORE_FROM_IT, ..finding })
}

/// Another node whose log has the same end, and whose other files know of nothing later.
async fn witness(disk: &dyn Disk, report: &Report, voter: &NodeReport) -> Result<Option<NodeId>, IoError> {
    if report.verdict() != Verdict::Sound
        || report.newest().map(NodeReport::position) != Some(voter.position())
    {
        return Ok(None);
    }

    let known_epoch = voter.voted_epoch.max(voter.position().map(|(epoch, _)| epoch));
    let others = Vec::from_iter(report.nodes.iter().filter(|node| node.node_id != voter.node_id));
    for node in &others {
        let unknown = unknown_partitions(disk, node, &node.compared_dirs, node.node_id).await?;
        if node.reached.is_some() || !unknown.is_empty() || node.voted_epoch > known_epoch {
            return Ok(None);
        }
    }

    // A disk can show the archive of a backup as a directory. That has no path on this machine.
    let has_own_files =
        |node: &NodeReport| node.part_dir.canonicalize().is_ok_and(|dir| dir != real_path(&voter.part_dir));
    let mut same_end =
        others.iter().filter(|node| node.position() == voter.position() && has_own_files(node));
    Ok(same_end.find_map(|node| node.node_id))
}
