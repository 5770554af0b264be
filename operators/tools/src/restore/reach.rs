//! How far a log reaches, and whether a controller has led it since its restore.

use super::summary::FitSummary;
use crate::offline::{Finding, NodeReport};
use kraftlog_core::{Epoch, Offset};
use kraftlog_io::Disk;

/// True if this log has records after `position`, or had them. If damage hides its end, that may be so.
pub(super) fn may_end_after(log: &NodeReport, position: (Epoch, Offset)) -> bool {
    let hides_end = |doubt: &Finding| doubt.forbids_start() && doubt.offset >= Some(log.history.end);
    let has_unknown_end = log.reached.is_none() && log.doubts().any(hides_end);

    log.position() > Some(position) || log.reached > Some(position.1) || has_unknown_end
}

/// True if the last record of this log is from a restore with surveys. A `kraftlog.fit` that cannot be read does not show that.
pub(super) async fn ends_with_fit(disk: &dyn Disk, log: &NodeReport) -> bool {
    let fit = FitSummary::read(disk, &log.path).await.ok().flatten();
    fit.is_some_and(|fit| Epoch(fit.epoch) >= log.history.position().0)
}
