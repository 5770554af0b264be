//! The faults of a disk that last until its node stops.

use crate::support::wrapped::inject_panic;
use kraftlog_io::{Op, Rt};
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

pub(super) enum DiskFault {
    /// No call returns, not even a read.
    Hangs,
    SyncsHang,
    SyncsTake(Duration, Arc<dyn Rt>),
    /// After this many calls, one call panics, in whichever lane makes it.
    PanicsAfter(AtomicU32),
}

impl DiskFault {
    pub(super) async fn before(&self, op: Op) {
        match self {
            DiskFault::Hangs => pending().await,
            DiskFault::SyncsHang if op == Op::Sync => pending().await,
            DiskFault::SyncsTake(time, rt) if matches!(op, Op::Sync | Op::SyncDir) => rt.sleep(*time).await,
            DiskFault::PanicsAfter(calls) if calls.fetch_sub(1, Ordering::Relaxed) == 0 => inject_panic(),
            _ => {}
        }
    }
}
