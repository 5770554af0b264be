//! An only voter has written every record of its cluster. So if another log or its partitions are newer, the voter has lost records. The log of a
//! node that has followed it up to the same record confirms its end.
//!
//! This needs the configuration of the voter. A directory without one may be a backup, which can be older.

use super::finding::Finding;
use super::judge::partitions::unknown_partitions;
use super::kind::{Kind, Remedy, Verdict};
use super::place::{Place, real_path};
use super::report::{NodeReport, Report};
use super::truncation::has_changes;
use kraftlog_core::NodeId;
use kraftlog_core::internal::{Standing, UnknownPartition};
use kraftlog_io::{Disk, IoError};

const RESTORE_FROM_IT: Remedy = Remedy::Operator(
    "do not start the node. Unless another controller leads this cluster now, restore it from the directory of the newer log:\n  \
     kraftlog restore -c CONFIG --from DIR",
);
const WITH_SURVEYS: Remedy = Remedy::Operator(
    "start no node. Survey each broker, and give all these files to a restore:\n  \
     kraftlog info -c CONFIG --partitions --output json > SURVEY\n  \
     kraftlog restore -c CONFIG --from SURVEY",
);
const AFTER_CRASH: &str = "none, unless you have put an older log here. Then restore the node from the directory of the newer log:\n  \
    kraftlog restore -c CONFIG --from DIR";

/// `places` are those of the nodes of the report.
pub(super) async fn check(disk: &dyn Disk, places: &[Place], report: &mut Report) -> Result<(), IoError> {
    for (number, place) in places.iter().enumerate() {
        // A running voter may have appended since its log was read.
        let is_stopped = || place.refuse_if_locked(disk).is_ok();

        if place.config.is_some() && report.nodes[number].is_only_voter() && is_stopped() {
            let newer = newer_log(disk, report, &report.nodes[number]).await?;
            report.nodes[number].add_all(newer);

            let unknown = partitions_of_others(disk, report, &report.nodes[number]).await?;
            let newer = newer_partition(&unknown, &report.nodes[number]);
            report.nodes[number].add_all(newer);
            report.nodes[number].confirmed_by =
                witness(report, &report.nodes[number]).filter(|_| unknown.is_empty());
        }
    }
    Ok(())
}

async fn newer_log(disk: &dyn Disk, report: &Report, voter: &NodeReport) -> Result<Option<Finding>, IoError> {
    let Some(newest) = report.newest() else { return Ok(None) };
    let is_of_cluster = newest.cluster_id.is_none() || newest.cluster_id == voter.cluster_id;
    let is_reported = voter.findings.iter().any(Finding::forbids_start);
    if voter.position() >= newest.position() || !is_of_cluster || is_reported {
        return Ok(None);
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
    let is_longer =
        newest.history.end > voter.history.end && newest.history.position().0 == voter.history.position().0;

    let cause = if may_be_uncommitted {
        "the voter crashed during a write that it had not acknowledged"
    } else if is_longer && !has_changes(disk, newest, voter.history.end).await? {
        "a power cut. The missing records are NoOp records, which change nothing"
    } else {
        return Ok(Some(Finding { remedy: RESTORE_FROM_IT, ..finding }));
    };
    Ok(Some(Finding { cause: Some(cause), ..finding.as_note(AFTER_CRASH) }))
}

/// The partitions of the other nodes that the log of the voter does not explain.
async fn partitions_of_others(
    disk: &dyn Disk,
    report: &Report,
    voter: &NodeReport,
) -> Result<Vec<UnknownPartition>, IoError> {
    let mut unknown = Vec::new();
    for node in &report.nodes {
        if node.node_id != voter.node_id && node.cluster_id == voter.cluster_id {
            unknown.extend(unknown_partitions(disk, voter, &node.compared_dirs, node.node_id).await?);
        }
    }
    Ok(unknown)
}

/// A broker that was down keeps deleted topics, and those that a restore has left out.
fn newer_partition(unknown: &[UnknownPartition], voter: &NodeReport) -> Option<Finding> {
    let standing = Standing::of_leader(voter.history.position().0);
    if standing == Standing::Restored || voter.findings.iter().any(Finding::forbids_start) {
        return None;
    }

    let proof = unknown.iter().find(|one| !one.lack.is_of_topic() && one.refuses(standing))?;
    let expected = format!("the assignment and the last leader epoch of {}", proof.path.display());
    let finding =
        Finding::new(Kind::LostRecords, &voter.part_dir, expected, "a log that is older than this partition");
    Some(Finding { remedy: WITH_SURVEYS, ..finding })
}

/// Another node whose log has the same end, and whose other files know of nothing later.
fn witness(report: &Report, voter: &NodeReport) -> Option<NodeId> {
    if report.verdict() != Verdict::Sound || report.newest()?.position() != voter.position() {
        return None;
    }

    let known_epoch = voter.voted_epoch.max(voter.position().map(|(epoch, _)| epoch));
    let others = || report.nodes.iter().filter(|node| node.node_id != voter.node_id);
    if others().any(|node| node.reached.is_some() || node.voted_epoch > known_epoch) {
        return None;
    }

    // A disk can show the archive of a backup as a directory. That has no path on this machine.
    let has_own_files =
        |node: &NodeReport| node.part_dir.canonicalize().is_ok_and(|dir| dir != real_path(&voter.part_dir));
    others()
        .filter(|node| node.position() == voter.position() && has_own_files(node))
        .find_map(|node| node.node_id)
}
