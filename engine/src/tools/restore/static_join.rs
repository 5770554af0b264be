//! How all controllers of a static quorum get the same restored log.
//!
//! One controller is restored, which appends a record in a new epoch. The others join: they get that log, and nothing is appended.
//! A voter with this log refuses every candidate without it, so no empty or old controller can lead once a majority has it.
//! The complete argument is in `docs/restore.md`.
//!
//! Two rules keep it true. A restored log is not restored again on another controller: its higher epoch could win an election
//! later and remove committed records. And a join never replaces a log or a vote from the restored epoch on.

use super::copy::{LogCopy, voted_epoch};
use super::error::RestoreError;
use super::facts::recorded_voters;
use super::quorum::QuorumKind;
use super::request::RestoreRequest;
use crate::values::ids::{Epoch, Offset};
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

/// Refuses if the node has the chosen log from an earlier restore, or if one of the two rules would be broken.
pub(super) async fn refuse_repetition(
    disk: &dyn Disk,
    request: &RestoreRequest,
    chosen: &LogCopy,
    quorum: QuorumKind,
) -> Result<(), RestoreError> {
    if !chosen.ends_with_static_restore {
        return Ok(());
    }
    let (dir, node_id) = (request.config.metadata_dir().to_path_buf(), request.config.node_id());
    let (own, restored) = (request.own_copy(), chosen.last_epoch);
    let is_static = quorum == QuorumKind::Static;
    // The caller knows what this copy is, and wants a new restore from it.
    if !request.join && request.older_copy.as_ref().is_some_and(|path| *path != dir || !is_static) {
        return Ok(());
    }
    if is_static
        && own.is_some_and(|own| own.report.history.starts.iter().any(|start| start.epoch == restored))
    {
        return Err(RestoreError::NotNeeded { node_id, dir });
    }
    if request.join {
        let voted = voted_epoch(disk, &dir).await?;
        if let Some(cause) = request.own_damage().filter(|_| voted == Epoch::ZERO) {
            return Err(RestoreError::UnknownEpoch { dir, cause: Box::new(cause.clone()) });
        }
        let known = own.map_or(voted, LogCopy::known_epoch);
        if known > restored {
            return Err(RestoreError::LaterEpoch { dir, known, restored });
        }
    } else if has_other_voters(request, chosen) {
        return Err(RestoreError::AlreadyRestored { dir: chosen.path.clone() });
    }
    Ok(())
}

/// True if other controllers may have this restored log, too.
pub(super) fn has_other_voters(request: &RestoreRequest, restored: &LogCopy) -> bool {
    request.config.static_voters().len() > 1 || recorded_voters(restored.vote.as_ref()).len() > 1
}

/// The log of a joining node, if it is newer than a copy from which `restored` was made.
pub(super) fn newer_own_log<'a>(request: &'a RestoreRequest, restored: &LogCopy) -> Option<&'a LogCopy> {
    request.own_copy().filter(|own| {
        // Without such a restore, the copy had no records.
        let next =
            restored.report.history.restores().into_iter().find(|restore| restore.epoch > own.last_epoch);
        let copy = next.map_or((Epoch::ZERO, Offset::ZERO), |restore| (restore.copy_epoch, restore.copy_end));
        (own.last_epoch, own.end) > copy
    })
}
