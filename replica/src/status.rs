//! What an observer tells the program around it.

use crate::error::ObserveError;
use crate::wire::Address;
use kraftlog::codecs::features::MetadataVersion;
use kraftlog::image::Image;
use kraftlog::{Leader, NodeId, Offset, OpenReport, SnapshotId};
use std::error::Error;

/// The state of an observer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Status {
    /// The leader, from its first accepted answer until the next failure.
    pub leader: Option<Leader>,
    /// Everything below is committed, and durable in the copy.
    pub committed: Offset,
    /// Everything below is committed in the quorum, as far as the observer has heard.
    pub high_watermark: Offset,
    /// The copy has everything that was committed at the last answer of `leader`.
    pub is_caught_up: bool,
    /// During the transfer of a snapshot: the bytes that were received, and all its bytes.
    pub transfer: Option<(u64, u64)>,
    /// Answers that the copy has accepted since the start.
    pub fetches: u64,
    /// Failed attempts since the start.
    pub failures: u64,
}

impl Status {
    /// The number of committed records that the copy is known to lack.
    pub fn lag(&self) -> i64 {
        (self.high_watermark - self.committed).max(0)
    }
}

/// Something has happened.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Notice<'a> {
    /// The copy is open.
    #[non_exhaustive]
    Opened {
        /// Its cluster.
        cluster_id: &'a str,
        /// The id with which it fetches.
        node_id: NodeId,
        /// What the open of its log has found.
        report: &'a OpenReport,
    },
    /// The state has changed.
    Status(&'a Status),
    /// The observer follows this leader, for the first time or after a failure.
    Following(Leader, &'a Address),
    /// A snapshot of the leader is durable in the copy.
    Snapshot(SnapshotId),
    /// The first metadata.version of this run, or a new one.
    MetadataVersion(MetadataVersion),
    /// The image before and after newly committed records. A new copy reports them only after it has caught up.
    Changed(&'a Image, &'a Image),
    /// A record cannot be applied, or a snapshot was not written. The copy stays complete, but takes snapshots from the leader instead of writing them.
    NoSnapshots(&'a (dyn Error + 'static)),
    /// An attempt has failed, and the observer tries again.
    Retrying(&'a ObserveError),
}

/// Why a run has ended without an error. The log is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Ended {
    /// The copy has caught up, and [`once`](crate::ObserverConfig::once) is set.
    CaughtUp,
    /// The caller has stopped it.
    Stopped,
}
