//! What an observer tells the program around it.

use crate::error::ObserveError;
use crate::security::SettingError;
use crate::wire::Address;
use kraftlog_core::codecs::features::MetadataVersion;
use kraftlog_core::codecs::secrets::Length;
use kraftlog_core::image::Image;
use kraftlog_core::{Leader, NodeId, Offset, OpenReport, SnapshotId};
use std::error::Error;
use std::fmt;
use std::path::Path;

/// The state of an observer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Status {
    /// The leader, from its first accepted answer until the next failure.
    pub leader: Option<Leader>,
    /// Everything below is committed, and durable in the copy.
    pub committed: Offset,
    /// Everything below is committed in the quorum, as far as the observer has heard.
    pub high_watermark: Offset,
    /// The copy has everything that was committed at the last answer of `leader`.
    pub is_caught_up: bool,
    /// The snapshot that is on its way.
    pub transfer: Option<Transfer>,
    /// Answers that the copy has accepted since the start.
    pub fetches: u64,
    /// Failed attempts since the start.
    pub failures: u64,
    /// Since [`Notice::NoSnapshots`], the copy has written no snapshot of its own.
    pub lacks_own_snapshots: bool,
    /// A record could not be applied. No changes are reported until a snapshot of the leader has it.
    pub is_image_stale: bool,
}

/// The progress of the transfer of a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Transfer {
    /// What has arrived.
    pub bytes_received: u64,
    /// The size of the snapshot.
    pub bytes: u64,
}

impl Status {
    /// The number of committed records that the copy is known to lack.
    pub fn lag(&self) -> i64 {
        (self.high_watermark - self.committed).max(0)
    }
}

/// Something has happened.
#[derive(Clone, Copy)]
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
    #[non_exhaustive]
    Following {
        /// Its id and epoch.
        leader: Leader,
        /// Where the observer reaches it.
        address: &'a Address,
    },
    /// The copy has no batch in common with the leader, so the observer has saved its state before it follows.
    #[non_exhaustive]
    Saved {
        /// A log directory that a restore can use.
        path: &'a Path,
    },
    /// There are more than three saved states, and the observer now removes the oldest one.
    #[non_exhaustive]
    Removing {
        /// Its directory.
        path: &'a Path,
    },
    /// A snapshot of the leader is durable in the copy.
    Snapshot(SnapshotId),
    /// The first metadata.version of this run, or a new one.
    MetadataVersion(MetadataVersion),
    /// Changes are reported from this image on. It is sent once, before any [`Changed`](Notice::Changed).
    ChangesBegin(&'a Image),
    /// Records were committed. A new copy reports them only after it has caught up.
    #[non_exhaustive]
    Changed {
        /// The image without them.
        before: &'a Image,
        /// The image with them.
        after: &'a Image,
        /// With [`reports_batches`](crate::ObserverConfig::reports_batches): the batches that have them, one after the other. Empty if a snapshot has replaced them, or if
        /// they have more than 16 MiB.
        batches: &'a [u8],
    },
    /// A record cannot be applied, the log has no metadata.version, or a snapshot was not written. The copy stays complete, but takes snapshots from the leader instead of writing them.
    NoSnapshots(&'a (dyn Error + 'static)),
    /// After a record that could not be applied, the observer continues with a snapshot of the leader.
    Resumed,
    /// The controller at this address leads another quorum. The [`ObserveError::OtherHistory`] follows, in a notice or as the result.
    OtherQuorum(&'a Address),
    /// Certificates, passwords, or a token could not be read again. The observer uses those that it has.
    NotRenewed(&'a SettingError),
    /// An attempt has failed, and the observer tries again.
    Retrying(&'a ObserveError),
}

impl fmt::Debug for Notice<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::Opened { cluster_id, node_id, report } => f
                .debug_struct("Opened")
                .field("cluster_id", cluster_id)
                .field("node_id", node_id)
                .field("report", report)
                .finish(),
            Notice::Status(status) => f.debug_tuple("Status").field(status).finish(),
            Notice::Following { leader, address } => {
                f.debug_struct("Following").field("leader", leader).field("address", address).finish()
            }
            Notice::Saved { path } => f.debug_struct("Saved").field("path", path).finish(),
            Notice::Removing { path } => f.debug_struct("Removing").field("path", path).finish(),
            Notice::Snapshot(id) => f.debug_tuple("Snapshot").field(id).finish(),
            Notice::MetadataVersion(version) => f.debug_tuple("MetadataVersion").field(version).finish(),
            Notice::ChangesBegin(image) => f.debug_tuple("ChangesBegin").field(image).finish(),
            Notice::Changed { before, after, batches } => f
                .debug_struct("Changed")
                .field("before", before)
                .field("after", after)
                .field("batches", &Length::of(batches))
                .finish(),
            Notice::NoSnapshots(cause) => f.debug_tuple("NoSnapshots").field(cause).finish(),
            Notice::Resumed => f.write_str("Resumed"),
            Notice::OtherQuorum(address) => f.debug_tuple("OtherQuorum").field(address).finish(),
            Notice::NotRenewed(cause) => f.debug_tuple("NotRenewed").field(cause).finish(),
            Notice::Retrying(cause) => f.debug_tuple("Retrying").field(cause).finish(),
        }
    }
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
