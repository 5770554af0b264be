//! How far a log reaches, and whether a controller has led it since its restore.

use super::error::RestoreError;
use crate::offline::{Finding, NodeReport};
use kraftlog_core::{Epoch, Offset};
use kraftlog_io::Disk;
use std::path::Path;

/// True if this log has records after `position`, or had them. If damage hides its end, that may be so.
pub(super) fn may_end_after(log: &NodeReport, position: (Epoch, Offset)) -> bool {
    let hides_end = |doubt: &Finding| doubt.forbids_start() && doubt.offset >= Some(log.history.end);
    let has_unknown_end = log.reached.is_none() && log.doubts().any(hides_end);

    log.position() > Some(position) || log.reached > Some(position.1) || has_unknown_end
}

/// True if the last record of this log is from a restore. `fit_epoch` is the epoch in its `kraftlog.fit`.
pub(super) fn ends_with_restore(log: &NodeReport, fit_epoch: Option<Epoch>) -> bool {
    log.history.ends_with_restore() || fit_epoch >= Some(log.history.position().0)
}

/// True if the last record of this log is from a restore with surveys. A `kraftlog.fit` that cannot be read does not show that.
pub(super) async fn ends_with_fit(disk: &dyn Disk, log: &NodeReport) -> bool {
    fit_epoch(disk, &log.path).await.is_ok_and(|epoch| epoch >= Some(log.history.position().0))
}

/// A log that was restored to an earlier point, or rebuilt, has no older epoch that shows its restore.
async fn fit_epoch(disk: &dyn Disk, dir: &Path) -> Result<Option<Epoch>, RestoreError> {
    Ok(super::summary::FitSummary::read(disk, dir).await?.map(|fit| Epoch(fit.epoch)))
}
