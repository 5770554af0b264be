//! Whether a log continues a line. Without evidence it does not: a needless line costs a choice, and a mixed one can cost the cluster.

use crate::error::BackupError;
use crate::manifest::Manifest;
use crate::name::BackupName;
use crate::source::Source;
use kraftlog::Offset;
use kraftlog::offline::{EPOCH_DISTANCE, Relation};

/// A leader without a majority soon resigns. If more than this is lost, the controllers were set back to old disks.
const UNCOMMITTED_MS_MAX: i64 = 5 * 60 * 1000;

/// What shows that both have one history, the weakest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Evidence {
    /// Topic ids are random, so a cluster that was formatted again has none of the old ones.
    Topic,
    /// Both have the same first batch of an epoch.
    Epoch,
    /// The log has the last batch of the backup.
    LastBatch,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Tie {
    pub(crate) evidence: Evidence,
    /// From here on, the backup does not have the records of the log.
    pub(crate) common_end: Offset,
}

pub(crate) fn tie(source: &Source, name: &BackupName, backup: &Manifest) -> Result<Option<Tie>, BackupError> {
    let (ours, theirs) = (&source.directory.report.history, backup.traces.history(name.end));
    let (log, relation) = (&source.newest, ours.relation(&theirs));
    let is_restored = log.last_epoch.0.abs_diff(name.epoch.0) >= EPOCH_DISTANCE.unsigned_abs() / 2;
    if backup.cluster_id != source.cluster_id || is_restored || !relation.may_be_one_history() {
        return Ok(None);
    }
    if let (Some(crc), Some(own)) = (backup.traces.last_batch_crc, source.batch_at(name.end - 1)?)
        && own.leader_epoch == name.epoch.0
    {
        return Ok((own.crc == crc).then_some(Tie { evidence: Evidence::LastBatch, common_end: name.end }));
    }
    let is_newer = (log.last_epoch, log.end) > (name.epoch, name.end);
    let is_possible = if let Relation::Diverged(at) = relation {
        let (committed, time_ms) = if is_newer {
            (Offset(backup.traces.committed_end), backup.end_time_ms)
        } else {
            (source.directory.committed_end(), log.end_time_ms.unwrap_or(0))
        };
        let is_recent = |common_ms: i64| time_ms.saturating_sub(common_ms) <= UNCOMMITTED_MS_MAX;
        committed <= at && source.batch_at(at - 1)?.is_some_and(|common| is_recent(common.max_timestamp))
    } else {
        is_newer == (log.end > name.end)
    };
    let has_topic = |id: &String| id.parse().is_ok_and(|id| source.topics.contains_key(&id));
    let evidence = if ours.starts.iter().any(|start| theirs.starts.contains(start)) {
        Some(Evidence::Epoch)
    } else {
        backup.traces.topic_ids.iter().any(has_topic).then_some(Evidence::Topic)
    };
    Ok(evidence
        .filter(|_| is_possible)
        .map(|evidence| Tie { evidence, common_end: ours.common_end(&theirs) }))
}
