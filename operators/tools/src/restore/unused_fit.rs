//! A restore with surveys that no controller has led.
//!
//! Its log is the newest one, but the cluster never had its records. The fit may have been wrong, for example without one of the surveys. So a
//! new restore takes no state from these records, and lists none of them as taken back. It keeps the configs that the fit has found, and which
//! topics it has brought back.

use super::branches::{is_left_out, left_out_by, same_history};
use super::copy::LogCopy;
use super::error::RestoreError;
use super::known_logs::{KnownLog, known_logs};
use super::request::RestoreRequest;
use super::state::RestoredState;
use super::summary::FitSummary;
use crate::offline::{Comparison, Point, StateError};
use kraftlog_core::Offset;
use kraftlog_io::Disk;

/// The offset of its first record, if this log ends with such a fit.
pub(super) async fn unused_fit_start(
    disk: &dyn Disk,
    copy: &LogCopy,
) -> Result<Option<Offset>, RestoreError> {
    let Some(restore) = copy.unused_restore() else { return Ok(None) };

    let is_fitted = FitSummary::read(disk, &copy.path).await?.is_some();
    Ok(is_fitted.then_some(restore.copy_end))
}

/// As [`RestoredState::go_back`], but as if the copy ended before its unused fit.
pub(super) async fn go_back_in_cluster(
    disk: &dyn Disk,
    state: &mut RestoredState,
    copy: &LogCopy,
    point: Point,
) -> Result<LogCopy, RestoreError> {
    let Some(end) = unused_fit_start(disk, copy).await? else {
        return state.go_back(disk, copy, point).await;
    };

    if matches!(point, Point::Offset(offset) if offset >= end) {
        let cause = Box::new(StateError::TooLate { end, stopped_at: None });
        return Err(RestoreError::NoSuchPoint { dir: copy.path.clone(), cause });
    }

    match state.go_back(disk, copy, point).await? {
        earlier if earlier.end <= end => Ok(earlier),
        _ => state.go_back(disk, copy, Point::Offset(end - 1)).await,
    }
}

/// The copies in which to look for a point, in this order. The newest log may begin after the point. If it is an unused restore, a log
/// that it has left out comes first, because only that one knows the state at a later time.
pub(super) fn sources_of_point<'a>(
    newest: &'a LogCopy,
    compared: &'a [(&LogCopy, Comparison)],
) -> Vec<&'a LogCopy> {
    let left_out = newest.unused_restore().and_then(|restore| left_out_by(restore, compared).next());
    let others = same_history(compared).filter(|other| left_out.is_none_or(|first| first.path != other.path));

    left_out.into_iter().chain([newest]).chain(others).collect()
}

/// Refuses an unused restore if another log is newer than the copy from which it was made. The relation of the two logs does not show
/// that if the restored one begins with its restore.
pub(super) fn refuse_left_out(request: &RestoreRequest, newest: &LogCopy) -> Result<(), RestoreError> {
    let Some(restore) = newest.unused_restore().filter(|_| request.older_copy.is_none()) else {
        return Ok(());
    };

    let is_newer = |log: &KnownLog<'_>| match log.copy {
        Some(copy) => is_left_out(copy, restore),
        // A report does not show a restore at the start of its log, so any restored log is left aside.
        None => restore.leaves_out(log.history.position()),
    };
    match known_logs(request, newest).find(is_newer) {
        Some(log) => Err(RestoreError::RestoredFromOlder {
            here: newest.path.clone(),
            name: log.name,
            other: log.copy.map(|copy| copy.path.clone()),
            from: restore.copy_end.min(log.history.end),
            to: log.history.end,
        }),
        None => Ok(()),
    }
}
