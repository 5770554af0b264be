//! The metadata log: what recovery decides, and where Kafka does something else.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::judgement::{Judged, lost_end, unreadable};
use super::{access, bootstrap, partition_files, snapshots};
use crate::contents::epochs::epoch_at;
use crate::node::{NodeConfig, ProcessRole};
use crate::offline::Directory;
use crate::offline::content::Content;
use crate::offline::judge::resume::intact_batch;
use crate::recover::found::{self, FoundDir};
use crate::recover::survey::{Survey, survey};
use crate::recover::voters::{check_static_voters, control_history};
use crate::values::config::LogConfig;
use crate::values::ids::{NodeId, Offset, VoterSet};
use crate::values::outcome::open_error::OpenError;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_io::{Disk, IoError, OpenHow};
use std::path::Path;

/// What the other checks need to know about the log.
pub(super) struct LogFacts {
    /// From the log, or else from the configuration.
    pub(super) voters: Option<VoterSet>,
    pub(super) vote: Option<QuorumState>,
    pub(super) end: Offset,
    pub(super) content: Content,
}

impl LogFacts {
    /// True if no leader can bring records that this log lacks.
    pub(super) fn is_only_voter(&self, node_id: NodeId) -> bool {
        self.voters.as_ref().is_some_and(|set| set.voters.iter().map(|voter| voter.id).eq([node_id.0]))
    }
}

/// Returns `None` if a finding has ended the reading.
pub(super) async fn check(
    disk: &dyn Disk,
    config: &NodeConfig,
    cluster_id: Option<&str>,
    directory: Result<&Directory, &IoError>,
    findings: &mut Vec<Finding>,
) -> Option<LogFacts> {
    match read(disk, config, cluster_id, directory, findings).await {
        Ok(facts) => {
            bootstrap::check(disk, config, &facts.content, directory.ok().map(|read| &read.report), findings)
                .await;
            Some(facts)
        }
        Err(finding) => {
            findings.push(*finding);
            None
        }
    }
}

async fn read(
    disk: &dyn Disk,
    config: &NodeConfig,
    cluster_id: Option<&str>,
    directory: Result<&Directory, &IoError>,
    findings: &mut Vec<Finding>,
) -> Result<LogFacts, Box<Finding>> {
    let options = LogConfig { cluster_id: cluster_id.map(str::to_owned), ..config.log_config() };
    let part_dir = &config.metadata_dir().join(names::METADATA_PARTITION_DIR);
    if disk.stat(part_dir).await.map_err(refusal)?.is_none() {
        directory.map_err(|error| unreadable(error.clone()))?;
        return Ok(LogFacts {
            voters: options.static_voters,
            vote: None,
            end: Offset::ZERO,
            content: Content::default(),
        });
    }
    let entries = disk.list(part_dir).await.map_err(refusal)?;
    partition_files::check_names(part_dir, &entries, findings);
    let denied = access::check_partition(part_dir, &entries, findings);
    let found = found::look(disk, part_dir, &options).await.map_err(refusal)?;
    let survey = &survey(disk, part_dir, &options, &found).await.map_err(refusal)?;
    let control = control_history(&options, survey).map_err(refusal)?;
    findings.extend(denied.map(|cause| Finding::both(Effect::Stops, cause)));
    findings.extend(
        check_static_voters(&options, part_dir, &found, control.last_kraft_version())
            .err()
            .map(|error| *refusal(error)),
    );
    findings.extend(snapshots::set_aside(part_dir, survey));
    findings.extend(wrong_epochs(part_dir, &found, survey));
    let failed_rolls = found.segments.iter().filter(|segment| segment.is_failed_roll(survey.gathered.end));
    findings.extend(
        failed_rolls.map(|segment| {
            Finding::kafka(Effect::Unsafe, Cause::EmptySegment { path: segment.path.clone() })
        }),
    );
    findings.extend(torn_end(disk, survey).await.map_err(refusal)?);
    let is_controller = config.has_role(ProcessRole::Controller);
    let directory = directory.map_err(|error| unreadable(error.clone()))?;
    let content = Judged { disk, directory, survey, is_controller }.replay(findings).await?;
    findings.extend(lost_end(&directory.report, options.role));
    Ok(LogFacts {
        content,
        voters: control.last_voters().map(|(_, voters)| voters.clone()),
        vote: found.quorum.clone(),
        end: survey.plan.truncate_fully_to.map_or(survey.gathered.end, |id| id.end_offset),
    })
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
        | OpenError::UnsupportedQuorumStateVersion { .. }
        | OpenError::PartitionMetadataInvalid { .. }
        | OpenError::OtherTopic { .. } => Effect::Stops,
        _ => Effect::Unsafe,
    };
    Box::new(Finding { cause: error.into(), kafka, kraftlog: Effect::Stops })
}

/// Recovery rebuilds `leader-epoch-checkpoint` from the log. Kafka believes the file, and only adds newer epochs.
fn wrong_epochs(part_dir: &Path, dir: &FoundDir, survey: &Survey) -> Option<Finding> {
    let entries = match &dir.epochs {
        Ok(entries) => entries,
        Err(fault) => return Some(partition_files::damaged_epochs(part_dir, fault.clone(), Effect::Stops)),
    };
    let last = survey.gathered.last?;
    let found = epoch_at(entries, last.base).filter(|found| *found > last.epoch)?;
    let path = part_dir.join(names::LEADER_EPOCH_CHECKPOINT);
    Some(Finding::kafka(
        Effect::Unsafe,
        Cause::EpochsWrong { path, offset: last.base, found, expected: last.epoch },
    ))
}

async fn torn_end(disk: &dyn Disk, survey: &Survey) -> Result<Option<Finding>, IoError> {
    // Zeros after the last batch are prepared space.
    let Some(at) = survey.truncate_at.as_ref().filter(|at| at.data_end > at.position) else {
        return Ok(None);
    };
    let segment = &survey.segments[at.segment];
    let (path, position) = (segment.path.clone(), at.position);
    let file = disk.open(&path, OpenHow::Read).await?;
    Ok(Some(match intact_batch(&*file, position).await? {
        Some(_) => Finding {
            cause: Cause::MisplacedEnd { path, position },
            kafka: Effect::Unsafe,
            kraftlog: Effect::Warning,
        },
        _ => {
            let (offset, reason) = (survey.gathered.end, at.reason.clone());
            Finding::both(Effect::Warning, Cause::TornEnd { path, position, offset, reason })
        }
    }))
}
