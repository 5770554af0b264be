//! How far a log reaches.

use crate::offline::{Finding, NodeReport};
use kraftlog_core::{Epoch, Offset};

/// True if this log has records after `position`, or had them. If damage hides its end, that may be so.
pub(super) fn may_end_after(log: &NodeReport, position: (Epoch, Offset)) -> bool {
    let hides_end = |doubt: &Finding| doubt.forbids_start() && doubt.offset >= Some(log.history.end);
    let has_unknown_end = log.reached.is_none() && log.doubts().any(hides_end);

    log.position() > Some(position) || log.reached > Some(position.1) || has_unknown_end
}
