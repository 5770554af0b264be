//! How all controllers of a static quorum get the same restored log.
//!
//! One controller is restored, which appends a record in a new epoch. The others join: they get that log, and nothing is appended.
//!
//! No empty or old controller can lead afterwards, for these reasons:
//!
//! - Kafka does not start without `meta.properties`, and a restore writes this file last, when the log is durable. So a controller on a new
//!   disk either has the restored log or cannot vote, also after a power failure.
//! - The restored log ends in an epoch that is at least 1,000,000 above every known epoch. A voter refuses a candidate whose log ends in a
//!   lower epoch than its own. So once a majority has the restored log, no empty or old controller can win an election. Before that, the
//!   operator must keep these controllers stopped.
//! - A controller with the log of another restore could still win with its higher epoch, and remove committed records. So if a log was
//!   restored for several voters, and no controller has led it since, it is restored again only if the caller names it as an older copy.
//!   Two separate restores from the same old copy cannot be detected.
//! - A join appends no record, so a controller that joins late is an ordinary follower. A join never replaces a log or a vote from the
//!   restored epoch on. It also never replaces a damaged log without a readable `quorum-state`, because the epoch of that log is not known.
//! - `controller.quorum.voters` must have the voters that `quorum-state` of the copy has, so all nodes count the same majority.
//!
//! If the old log of a joining node is newer than the copy that was restored, the join refuses until the caller accepts the loss. A damaged
//! log gives only a warning, unless its other files prove that it was newer.

use super::choice::had_records_beyond;
use super::copy::{LogCopy, voted_epoch};
use super::difference::difference;
use super::error::RestoreError;
use super::facts::recorded_voters;
use super::missing::Missing;
use super::own_partitions::FOR_JOIN;
use super::quorum::QuorumKind;
use super::request::RestoreRequest;
use super::state::RestoredState;
use crate::offline::{Finding, Relation};
use kraftlog_core::{Epoch, Offset};
use kraftlog_io::Disk;

/// The log that a joining node gets. Its own log is never chosen, and may be damaged.
pub(super) fn restored_log(request: &RestoreRequest) -> Result<&LogCopy, RestoreError> {
    let mut others = request.copies.iter().filter(|found| found.path != request.config.metadata_dir());
    let (Some(found), None) = (others.next(), others.next()) else { return Err(RestoreError::NotOneCopy) };
    let dir = found.path.clone();
    match &found.copy {
        Ok(copy) if copy.ends_with_static_restore => Ok(copy),
        Ok(_) => Err(RestoreError::NotRestored { dir }),
        Err(cause) => Err(RestoreError::UnusableCopy { dir, cause: Box::new(cause.clone()), next: None }),
    }
}

/// Refuses to restore a log that other controllers may have from an earlier restore. Returns true if this node has it already.
pub(super) fn check_restore(
    request: &RestoreRequest,
    chosen: &LogCopy,
    quorum: QuorumKind,
) -> Result<bool, RestoreError> {
    if !chosen.ends_with_static_restore {
        return Ok(false);
    }

    // The caller knows what this copy is, and wants a new restore from it.
    let is_static = quorum == QuorumKind::Static;
    if request.older_copy.as_ref().is_some_and(|path| path != request.config.metadata_dir() || !is_static) {
        return Ok(false);
    }

    if is_static && has_restored_log(request, chosen) {
        return Ok(true);
    }
    refuse_other_voters(request, chosen).map(|()| false)
}

/// Refuses if other controllers may have this restored log, too.
pub(super) fn refuse_other_voters(request: &RestoreRequest, restored: &LogCopy) -> Result<(), RestoreError> {
    if request.config.static_voters().len() > 1 || recorded_voters(restored.vote.as_ref()).len() > 1 {
        return Err(RestoreError::AlreadyRestored { dir: restored.path.clone() });
    }
    Ok(())
}

/// Refuses to replace a log or a vote from the restored epoch on. Returns true if this node has joined already.
pub(super) async fn check_join(
    disk: &dyn Disk,
    request: &RestoreRequest,
    restored: &LogCopy,
) -> Result<bool, RestoreError> {
    if has_restored_log(request, restored) {
        return Ok(true);
    }

    let dir = request.config.metadata_dir().to_path_buf();
    let voted = voted_epoch(disk, &dir).await?;
    if let Some(cause) = request.own_damage().filter(|_| voted == Epoch::ZERO) {
        return Err(RestoreError::UnknownEpoch { dir, cause: Box::new(cause.clone()) });
    }

    let known = request.own_copy().map_or(voted, LogCopy::known_epoch);
    if known > restored.last_epoch {
        return Err(RestoreError::LaterEpoch { dir, known, restored: restored.last_epoch });
    }
    Ok(false)
}

/// What a joining node loses of its own log. Refuses that, unless the caller accepts it. `state` is that of `restored`.
pub(super) async fn own_loss(
    disk: &dyn Disk,
    request: &RestoreRequest,
    restored: &LogCopy,
    state: &RestoredState,
) -> Result<Option<Missing>, RestoreError> {
    let Some(own) = request.own_copy().filter(|own| is_newer_than_copy(own, restored)) else {
        return refuse_lost_end(request, restored).map(|()| None);
    };
    let missing = difference(disk, own, restored, state, Relation::Unknown).await?;

    if !request.accept_loss {
        return Err(RestoreError::NewerOwnLog { missing: Box::new(missing) });
    }
    Ok(Some(missing))
}

/// Refuses if the files of the joining node prove that its log was newer than the copy, unless the caller accepts that.
fn refuse_lost_end(request: &RestoreRequest, restored: &LogCopy) -> Result<(), RestoreError> {
    let dir = request.config.metadata_dir();
    // With a vote in the restored epoch, it is the restored log that is damaged.
    let mut damaged = request.lost.iter().chain(request.unusable.get(dir));
    let old = damaged.find(|log| log.path == dir && log.voted_epoch < Some(restored.last_epoch));
    let newer = old.filter(|log| {
        // Records after a damaged one are a proof, too.
        let reached = log.reached.max(log.position().map(|(_, end)| end));
        had_records_beyond(reached, log.map.recorded_epochs(), restored, restored.last_change())
    });

    match newer.and_then(|log| log.lost_end().or(log.doubts().next())) {
        Some(finding) if !request.accept_loss => Err(RestoreError::Unsound {
            dir: dir.to_path_buf(),
            finding: Box::new(Finding { remedy: FOR_JOIN, ..finding.clone() }),
            lacks_records: true,
        }),
        _ => Ok(()),
    }
}

fn has_restored_log(request: &RestoreRequest, restored: &LogCopy) -> bool {
    let mut starts = request.own_copy().into_iter().flat_map(|own| &own.report.history.starts);
    starts.any(|start| start.epoch == restored.last_epoch)
}

/// True if `own` is newer than a copy from which `restored` was made.
fn is_newer_than_copy(own: &LogCopy, restored: &LogCopy) -> bool {
    let next = restored.report.history.restores().into_iter().find(|restore| restore.epoch > own.last_epoch);

    // Without such a restore, the copy had no records.
    let copy = next.map_or((Epoch::ZERO, Offset::ZERO), |restore| (restore.copy_epoch, restore.copy_end));
    (own.last_epoch, own.end) > copy
}
