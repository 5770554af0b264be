//! The metadata log: what recovery decides, and where Kafka does something else.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::judgement::{Judged, lost_end, unreadable};
use super::{access, partition_files, snapshots};
use crate::offline::Directory;
use crate::offline::content::Content;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::inspect::{OpenPlan, OpenRefusal, would_open};
use kraftlog_core::internal::{check_not_vanished, epoch_at, intact_batch};
use kraftlog_core::node::{NodeConfig, ProcessRole};
use kraftlog_core::snapshot::SnapshotRefusal;
use kraftlog_core::{LogConfig, NodeId, Offset, VoterSet};
use kraftlog_io::{Disk, IoError, OpenHow};
use std::path::{Path, PathBuf};

/// What the other checks need to know about the log.
pub(super) struct LogFacts {
    /// From the log, or else from the configuration.
    pub(super) voters: Option<VoterSet>,
    pub(super) vote: Option<QuorumState>,
    pub(super) new_voter_mark: Option<PathBuf>,
    pub(super) end: Offset,
    pub(super) content: Content,
}

impl LogFacts {
    /// True if no leader can bring records that this log lacks.
    pub(super) fn is_only_voter(&self, node_id: NodeId) -> bool {
        self.voters.as_ref().is_some_and(|set| set.voters.iter().map(|voter| voter.id).eq([node_id.0]))
    }
}

/// The error is the finding that has ended the reading. `findings` gets the others.
pub(super) async fn check(
    disk: &dyn Disk,
    config: &NodeConfig,
    cluster_id: Option<&str>,
    directory: Result<&Directory, &IoError>,
    findings: &mut Vec<Finding>,
) -> Result<LogFacts, Box<Finding>> {
    let options = options_of_recovery(config, cluster_id);
    let part_dir = &config.metadata_dir().join(names::METADATA_PARTITION_DIR);
    if disk.stat(part_dir).await.map_err(refusal)?.is_none() {
        directory.map_err(|error| unreadable(error.clone()))?;
        check_not_vanished(disk, config.metadata_dir(), &options).await.map_err(refusal)?;
        return Ok(LogFacts {
            voters: options.static_voters,
            vote: None,
            new_voter_mark: None,
            end: Offset::ZERO,
            content: Content::default(),
        });
    }

    let entries = disk.list(part_dir).await.map_err(refusal)?;
    partition_files::check_names(part_dir, &entries, findings);
    let denied = access::check_partition(part_dir, &entries, findings);

    let (plan, mut refused) = match would_open(disk, config.metadata_dir(), &options).await {
        Ok(plan) => (plan, None),
        Err(OpenRefusal { error, plan: Some(plan), .. }) => (*plan, Some(error)),
        Err(OpenRefusal { error, plan: None, .. }) => return Err(refusal(error)),
    };
    findings.extend(denied.map(|cause| Finding::both(Effect::Stops, cause)));
    let other_voters = refused.take_if(|error| matches!(error, OpenError::VoterSetMismatch { .. }));
    findings.extend(other_voters.map(|error| *refusal(error)));
    findings.extend(snapshots::set_aside(part_dir, &plan.snapshots));
    findings.extend(wrong_epochs(part_dir, &plan));
    findings.extend(failed_rolls(&plan));
    findings.extend(torn_end(disk, &plan).await.map_err(refusal)?);

    let is_controller = config.has_role(ProcessRole::Controller);
    let directory = directory.map_err(|error| unreadable(error.clone()))?;
    let judged = Judged { disk, directory, open: &plan, is_controller };
    let content = match judged.replay(findings).await {
        Err(fault) if refused.is_none() => return Err(fault),
        replayed => replayed,
    };

    // The judgement has better words for a lost end. No refusal may stay without a finding.
    let lost = lost_end(&directory.report, options.role);
    let is_said = lost.as_ref().is_some_and(|lost| lost.kraftlog == Effect::Stops);
    findings.extend(lost);
    findings.extend(refused.filter(|_| !is_said).map(|error| *refusal(error)));

    Ok(LogFacts {
        content: content?,
        vote: plan.files.vote().cloned(),
        // The mark of an older copy is a doubt of the judgement.
        new_voter_mark: plan.files.new_voter_mark().filter(|_| plan.files.older_copy_mark().is_none()),
        end: plan.end(),
        voters: plan.voters,
    })
}

/// The limits for writes keep their defaults. Kafka takes values that an open refuses, and the log must still be checked for it.
fn options_of_recovery(config: &NodeConfig, cluster_id: Option<&str>) -> LogConfig {
    let default = LogConfig::default();
    let mut options = config.log_config();

    options.segment_bytes_max = default.segment_bytes_max;
    options.segment_ms = default.segment_ms;
    options.batch_bytes_max = default.batch_bytes_max;
    options.cluster_id = cluster_id.map(str::to_owned);
    options
}

/// Kafka refuses fewer logs than recovery. It truncates at any damage, and does not notice what is missing.
fn refusal(error: impl Into<OpenError>) -> Box<Finding> {
    let error = error.into();
    let kafka = match &error {
        OpenError::Snapshot(SnapshotRefusal::SnapshotInvalid { fault, .. }) => {
            snapshots::effect_on_kafka(fault)
        }
        OpenError::Snapshot(SnapshotRefusal::MissingSnapshot { .. })
        | OpenError::EpochCacheInvalid { .. }
        | OpenError::QuorumStateInvalid { .. }
        | OpenError::StateRecordLost { .. }
        | OpenError::UnsupportedQuorumStateVersion { .. }
        | OpenError::PartitionMetadataInvalid { .. }
        | OpenError::OtherTopic { .. } => Effect::Stops,
        _ => Effect::Unsafe,
    };
    Box::new(Finding { cause: error.into(), kafka, kraftlog: Effect::Stops })
}

/// Recovery rebuilds `leader-epoch-checkpoint` from the log. Kafka believes the file, and only adds newer epochs.
fn wrong_epochs(part_dir: &Path, plan: &OpenPlan) -> Option<Finding> {
    let entries = match plan.files.epoch_checkpoint() {
        Ok(entries) => entries,
        Err(fault) => return Some(partition_files::damaged_epochs(part_dir, fault.clone(), Effect::Stops)),
    };
    let (offset, expected) = (plan.last_batch?, plan.extent.last_epoch);
    let found = epoch_at(entries, offset).filter(|found| *found > expected)?;
    let path = part_dir.join(names::LEADER_EPOCH_CHECKPOINT);
    Some(Finding::kafka(Effect::Unsafe, Cause::EpochsWrong { path, offset, found, expected }))
}

fn failed_rolls(plan: &OpenPlan) -> impl Iterator<Item = Finding> {
    let failed = plan.files.segments().iter().filter(|segment| segment.is_failed_roll(plan.extent.end));
    failed.map(|segment| Finding::kafka(Effect::Unsafe, Cause::EmptySegment { path: segment.path.clone() }))
}

async fn torn_end(disk: &dyn Disk, plan: &OpenPlan) -> Result<Option<Finding>, IoError> {
    // Zeros after the last batch are prepared space.
    let Some(tail) = plan.tail.as_ref().filter(|tail| tail.data_bytes > 0) else { return Ok(None) };

    let (path, position) = (tail.path.clone(), tail.position);
    let file = disk.open(&path, OpenHow::Read).await?;
    Ok(Some(match intact_batch(&*file, position).await? {
        Some(_) => Finding {
            cause: Cause::MisplacedEnd { path, position },
            kafka: Effect::Unsafe,
            kraftlog: Effect::Warning,
        },
        _ => {
            let (offset, reason) = (plan.extent.end, tail.reason.clone());
            Finding::both(Effect::Warning, Cause::TornEnd { path, position, offset, reason })
        }
    }))
}
