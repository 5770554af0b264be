//! The findings for partitions that the metadata log of their node does not explain.
//!
//! For example, `orders-0` has records, but neither the log nor a snapshot has a topic with its id. On an only voter, that is `LostRecords`. The open of a
//! log does not look at partitions, so it does not find a loss that no other file shows. The engine's `Mismatch` decides what is only a note.

use super::identity::Ids;
use crate::offline::chain::Chain;
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_codecs::names::META_PROPERTIES;
use kraftlog_core::NodeId;
use kraftlog_core::internal::{Lack, Standing, UnknownPartition, UnknownPartitions};
use kraftlog_io::{Disk, IoError};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

const NAMES_MAX: usize = 10;

const FOR_SUSPICION: &str = "none, unless you have put an older log here. Then first compare it with the newest other copy:\n  \
    kraftlog verify -c CONFIG DIR";
const FOR_LATER_EPOCH: &str = "do not start the node. Restore it with the metadata directory of another broker:\n  \
    kraftlog restore -c CONFIG --from DIR\n\
    If no newer log exists, stop all brokers, and restore with surveys";
const AFTER_RESTORE: &str = "to keep these partitions, restore again with surveys and with the newest copy.\n\
    To start without them, move their directories out of the log directories, and keep them";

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

/// Reports the unknown partitions of an only voter, or of a voter that was just restored. Any other node can be ahead of its log, and gets
/// the rest from the leader.
pub(super) async fn check_partitions(disk: &dyn Disk, report: &mut NodeReport) -> Result<(), IoError> {
    // A record of an unknown type may create a topic. A level of a feature does not.
    let may_hide_records =
        |finding: &Finding| finding.kind == Kind::UnknownRecordType || !finding.is_left_by_repair();
    let is_explained =
        report.findings.iter().any(|finding| finding.forbids_start() && may_hide_records(finding));
    let is_restored = report.history.ends_with_restore() && report.is_voter() == Some(true);
    if !(report.is_only_voter() || is_restored) || is_explained {
        return Ok(());
    }

    let unknown = unknown_partitions(disk, report, &report.compared_dirs, report.node_id).await?;
    let standing = Standing::of_leader(report.history.position().0);
    for finding in partition_findings(&unknown, report, standing) {
        // The restored log is the one that the operator has asked for.
        report.add(if is_restored && !finding.is_note() { finding.as_note(AFTER_RESTORE) } else { finding });
    }
    report.unknown_partitions = Some(unknown);
    Ok(())
}

/// The partitions of `node` in `dirs` that this log does not explain.
pub(crate) async fn unknown_partitions(
    disk: &dyn Disk,
    log: &NodeReport,
    dirs: &[PathBuf],
    node: Option<NodeId>,
) -> Result<Vec<UnknownPartition>, IoError> {
    let mut unknown = UnknownPartitions::in_dirs(disk, dirs, node).await;

    if !unknown.are_all_explained() {
        Chain::newest(disk, log).await?.records(disk, |_, record| unknown.apply(&record)).await?;
    }
    if !unknown.are_all_explained() {
        Chain::new(None, log.kept_runs()).records(disk, |_, record| unknown.apply_history(&record)).await?;
    }

    let whole = log.log.as_ref().filter(|_| !log.is_replaced && log.map.gaps.is_empty());
    Ok(unknown.finish(disk, whole.map_or(log.history.end, |log| log.start)..log.history.end).await)
}

/// One finding for the directories that a start sets aside, and one for later leader epochs. Each is a note, unless it refuses.
pub(crate) fn partition_findings(
    unknown: &[UnknownPartition],
    log: &NodeReport,
    standing: Standing,
) -> Vec<Finding> {
    let groups = unknown.chunk_by(|one, next| one.lack.is_of_epoch() == next.lack.is_of_epoch());
    groups.map(|group| finding(group, log, standing)).collect()
}

fn finding(all: &[UnknownPartition], log: &NodeReport, standing: Standing) -> Finding {
    let proof = all.iter().find(|partition| partition.refuses(standing));
    let first = proof.unwrap_or(&all[0]);
    let is_just_restored = standing == Standing::Restored && log.history.ends_with_restore();

    let expected = match first.lack {
        Lack::Everything | Lack::Topic => "the topic of the partition",
        Lack::Partition | Lack::Replica | Lack::MoveBack => "a record that assigns the partition",
        Lack::Epoch | Lack::EpochOfOnlyReplica => "the last epoch in the leader-epoch-checkpoint of",
    };
    let cause = match first.lack {
        Lack::Epoch => {
            "the log is older than these partitions, which can lose records or stop their replication"
        }
        Lack::EpochOfOnlyReplica => {
            "the log is older than the last start of the broker. These partitions keep their records"
        }
        Lack::MoveBack => {
            "the node stopped during a move to other brokers, or the log lacks a move back. A start renames these directories to *-stray"
        }
        _ => {
            "the log is an older copy, or these directories are left over from a deleted topic or another cluster. A start renames them to *-stray"
        }
    };
    let remedy = match first.lack {
        Lack::Epoch => Remedy::Operator(FOR_LATER_EPOCH),
        _ if is_just_restored => Remedy::Operator(AFTER_RESTORE),
        // A repair takes records from a copy only up to an offset that a file names. A hint is enough: the repair then verifies its result.
        _ if log.reached.is_some() => Remedy::Copy,
        _ => Remedy::Restore,
    };

    let expected = format!("{expected} {}", first.path.display());
    let lost = Finding::new(Kind::LostRecords, &log.part_dir, expected, found(all, is_just_restored));
    let lost = Finding { cause: Some(cause), remedy, is_partition_mismatch: true, ..lost };
    if proof.is_some() { lost } else { lost.as_note(FOR_SUSPICION) }
}

fn found(all: &[UnknownPartition], shows_all_paths: bool) -> String {
    let (without_topic, others) = all.split_at(all.partition_point(|one| one.lack.is_of_topic()));
    let not_assigned = format!("does not assign to this node: {}", list(others, shows_all_paths));

    if all[0].lack.is_of_epoch() {
        format!("a log that lacks it, for {} partition(s)", all.len())
    } else if without_topic.is_empty() {
        format!("a log that {not_assigned}")
    } else {
        let count = HashSet::<_>::from_iter(without_topic.iter().map(|one| one.topic_id)).len();
        let more = if others.is_empty() { String::new() } else { format!(", which also {not_assigned}") };
        format!("a log without {count} such topic(s) for {}{more}", list(without_topic, shows_all_paths))
    }
}

/// After a restore, the operator needs all paths, to move them.
fn list(partitions: &[UnknownPartition], shows_all_paths: bool) -> String {
    let shown = partitions.iter().take(if shows_all_paths { usize::MAX } else { NAMES_MAX }).map(|one| {
        let name = one.path.file_name().filter(|_| !shows_all_paths).map_or(one.path.as_path(), Path::new);
        name.display().to_string()
    });

    let mut names = Vec::from_iter(shown);
    let more = partitions.len() - names.len();
    names.extend((more > 0).then(|| format!("and {more} more")));
    names.join(", ")
}
