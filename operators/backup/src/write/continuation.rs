//! Whether a log continues a line. Without evidence it does not: a needless line costs a choice, and a mixed one can cost the cluster.
//!
//! A log with another cluster id, or that of a restored quorum, never continues a line. Usually the log has the last batch of the newest
//! backup, which decides. Otherwise the log must not contradict that backup, and the two must share the first batch of an epoch, topic ids,
//! or the id of a WAL or a Raft store.
//!
//! An election can replace the last records of a log. That is no contradiction if the backup did not know them as committed, and the last
//! shared record is at most five minutes before its end. For example, a backup ends at offset 900, and knows that the records before 890 are
//! committed. A log in a later epoch with other records from 895 on, two seconds before that end, continues the line. One with other records
//! from 880 on does not.
//!
//! After a long time without backups, only the topic ids are left, of which a manifest has up to 200. The log must have one of them, so a
//! backup without topics fails this test. So does a log whose epoch is more than 1,000 away. If the log is in a later epoch, and shows no
//! replaced records, it must have all of them. For a backup with the topics `orders` and `audit`:
//!
//! | the log | result |
//! | --- | --- |
//! | is in the same epoch, and has only `orders` | It continues the line |
//! | is in a later epoch, and has both | It continues the line, also if the controllers were set back to old disks that have both |
//! | is in a later epoch, and `audit` was deleted before its newest snapshot | A new line begins, although the history is the same. No backup is lost |

use crate::error::BackupError;
use crate::manifest::Manifest;
use crate::name::BackupName;
use crate::origin::Origin;
use kraftlog_core::Offset;
use kraftlog_tools::offline::{EPOCH_DISTANCE, Relation};

/// A leader without a majority soon resigns. If more than this is lost, the controllers were set back to old disks.
const UNCOMMITTED_MS_MAX: i64 = 5 * 60 * 1000;

/// Two restores of one copy get random epochs, which are nearly always further apart.
const ELECTIONS_MAX: u32 = 1000;

/// What shows that both have one history, the weakest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Evidence {
    /// Topic ids are random, so a cluster that was formatted again has none of the old ones.
    Topics,
    /// Both are of one directory of a WAL or a Raft store.
    LogId,
    /// Both have the same first batch of an epoch.
    Epoch,
    /// The log has the last batch of the backup.
    LastBatch,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Continuation {
    pub(super) evidence: Evidence,
    /// From here on, the backup does not have the records of the log.
    pub(super) common_end: Offset,
}

pub(super) fn continuation(
    origin: &Origin,
    name: &BackupName,
    backup: &Manifest,
) -> Result<Option<Continuation>, BackupError> {
    let ours = &origin.directory.report.history;
    let theirs = backup.traces.history(name.end);
    let log = &origin.newest;
    let relation = ours.relation(&theirs);
    if backup.cluster_id != origin.cluster_id || is_restored(origin, name) || !relation.may_be_one_history() {
        return Ok(None);
    }
    if let (Some(crc), Some(own)) = (backup.traces.last_batch_crc, origin.batch_at(name.end - 1)?)
        && own.leader_epoch == name.epoch.0
    {
        return Ok(
            (own.crc == crc).then_some(Continuation { evidence: Evidence::LastBatch, common_end: name.end })
        );
    }
    // A store without records has only its state to show.
    let has_same_state =
        backup.traces.store_state_crc.is_some_and(|crc| Some(crc) == origin.store_state_crc());
    if has_same_state && log.start == log.end && (log.last_epoch, log.end) == name.position() {
        return Ok(Some(Continuation { evidence: Evidence::LastBatch, common_end: name.end }));
    }

    let is_newer = (log.last_epoch, log.end) > name.position();
    let is_possible = if let Relation::Diverged(at) = relation {
        // An election replaces only recent records that are not committed.
        let (committed, time_ms) = if is_newer {
            (Offset(backup.traces.committed_end), backup.end_time_ms)
        } else {
            (origin.directory.committed_end(), log.end_time_ms.unwrap_or(0))
        };
        let is_recent = |common_ms: i64| time_ms.saturating_sub(common_ms) <= UNCOMMITTED_MS_MAX;
        let of_snapshot = log.start_time_ms.filter(|_| log.start == at);
        committed <= at
            && origin
                .batch_at(at - 1)?
                .map(|common| common.max_timestamp)
                .or(of_snapshot)
                .is_some_and(is_recent)
    } else {
        // In one history, a record before the start of the backup is not much later than that start.
        let times = log.end_time_ms.zip(backup.start_time_ms);
        let is_set_back = log.end <= name.start
            && times.is_some_and(|(end_ms, start_ms)| end_ms.saturating_sub(start_ms) > UNCOMMITTED_MS_MAX);

        // Where nothing was replaced, the newer log is the longer one.
        is_newer == (log.end > name.end) && !is_set_back
    };
    let evidence = if ours.starts.iter().any(|start| theirs.starts.contains(start)) {
        Some(Evidence::Epoch)
    } else if backup.traces.log_id.is_some() && backup.traces.log_id == origin.log_id() {
        Some(Evidence::LogId)
    } else {
        let is_after_gap = is_newer && !matches!(relation, Relation::Diverged(_));
        has_topics_of(origin, name, backup, is_after_gap).then_some(Evidence::Topics)
    };
    Ok(evidence
        .filter(|_| is_possible)
        .map(|evidence| Continuation { evidence, common_end: ours.common_end(&theirs) }))
}

/// True if a restore lies between a log and a backup.
pub(super) fn is_restored(origin: &Origin, name: &BackupName) -> bool {
    origin.newest.last_epoch.0.abs_diff(name.epoch.0) >= EPOCH_DISTANCE.unsigned_abs() / 2
}

/// True if a log ends before the newest backup of a line, although its last record is much later. Its backups would never be picked.
pub(super) fn is_overtaken(origin: &Origin, newest: &BackupName) -> bool {
    let log = &origin.newest;
    (log.last_epoch, log.end) < newest.position()
        && log.end_time_ms.unwrap_or(0).saturating_sub(newest.time_s * 1000) > UNCOMMITTED_MS_MAX
}

/// In one epoch, a log cannot have forked. In a gap between two, the controllers may have got old disks or a second restore, which keep the old topics.
fn has_topics_of(origin: &Origin, name: &BackupName, backup: &Manifest, is_after_gap: bool) -> bool {
    let ids = &backup.traces.topic_ids;
    let epochs = origin.newest.last_epoch.0.abs_diff(name.epoch.0);
    let known = ids.iter().filter(|id| id.parse().is_ok_and(|id| origin.topics.contains_key(&id))).count();
    known > 0 && epochs <= ELECTIONS_MAX && (epochs == 0 || !is_after_gap || known == ids.len())
}
