//! Why a log was not opened. Unless the variant says otherwise, no byte of it was changed.

use crate::values::error::{ErrorKind, backend_kind, io_kind, lock_kind};
use crate::values::ids::{Epoch, NodeId, Offset};
use crate::values::kind::LogKind;
use crate::values::outcome::control::ControlFault;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_codecs::epochs::EpochsError;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::names;
use kraftlog_codecs::partition_metadata::PartitionMetadataError;
use kraftlog_codecs::quorum::QuorumStateError;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{BackendError, IoError, LockError};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// The kind of file which says that the log was longer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Evidence {
    /// The durable end in `kraftlog.state`.
    DurableEnd,
    /// The high watermark in `kraftlog.state`.
    HighWatermark,
    /// The name of a producer snapshot, which Kafka writes at the end of its log.
    ProducerSnapshot,
    /// The end of a snapshot that this node has written from its log.
    Snapshot,
    /// The end of a snapshot that is marked as deleted.
    DeletedSnapshot,
    /// The start of the last epoch in `leader-epoch-checkpoint`.
    EpochCheckpoint,
    /// An index of the last segment, or of a later one that is missing.
    Index,
    /// `quorum-state` has an epoch that the log lacks. It names no offset, so at least one record counts as missing.
    Vote,
    /// `kraftlog.state` lists a last segment that is missing. At least one record counts as missing.
    Segment,
}

impl Evidence {
    /// What it says about the log, as a part of a sentence.
    pub(crate) fn claim(self, offset: Offset) -> String {
        match self {
            Evidence::DurableEnd | Evidence::HighWatermark => format!("its {self} was {offset}"),
            Evidence::ProducerSnapshot => {
                format!("Kafka has written {} at offset {offset}", names::producer_snapshot_name(offset.0))
            }
            Evidence::Snapshot | Evidence::DeletedSnapshot => format!("a {self} ends at offset {offset}"),
            Evidence::EpochCheckpoint => format!("{self} has an epoch that begins at offset {offset}"),
            Evidence::Index => format!("an {self} shows that it had reached offset {offset}"),
            Evidence::Vote => format!("{self} has an epoch of which the log has no record"),
            Evidence::Segment => format!("kraftlog.state lists a last {self} that is missing"),
        }
    }
}

impl std::fmt::Display for Evidence {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Evidence::DurableEnd => "durable end",
            Evidence::HighWatermark => "high watermark",
            Evidence::ProducerSnapshot => "producer snapshot",
            Evidence::Snapshot => "snapshot",
            Evidence::DeletedSnapshot => "snapshot that is marked as deleted",
            Evidence::EpochCheckpoint => names::LEADER_EPOCH_CHECKPOINT,
            Evidence::Index => "index",
            Evidence::Segment => "segment",
            Evidence::Vote => names::QUORUM_STATE,
        })
    }
}

/// Valid batches after a corrupt one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ValidAfter {
    /// Where the first of them begins in the segment; 0 if they are in a later segment.
    pub position: u64,
    /// Base offset of the first.
    pub first: Offset,
    /// Last offset of the batches that follow each other from there.
    pub last: Offset,
    /// Number of batches that follow each other.
    pub batches: u64,
}

/// Why [`MetadataLog::open`](crate::MetadataLog::open) refused or failed.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum OpenError {
    /// An option is outside its limits.
    #[error("option {option} is {given}, allowed is {lowest} to {highest}")]
    #[non_exhaustive]
    Config {
        /// Name of the option.
        option: &'static str,
        /// The value given.
        given: u64,
        /// The smallest value allowed.
        lowest: u64,
        /// The largest value allowed.
        highest: u64,
    },
    /// A running node, another tool, or another handle in this process has it, or its lock file cannot be created.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The path is that of the log in the directory.
    #[error("{} belongs to the directory {}; open that one", path.display(), path.parent().unwrap_or(path).display())]
    OfTheLog { path: PathBuf },
    /// The requested back end is not available here, or not at the moment.
    #[error(transparent)]
    Backend(#[from] BackendError),
    /// Another handle in this process has the log open.
    #[error("the log in {} is already open in this process; close it first", path.display())]
    AlreadyOpen { path: PathBuf },
    /// The lock file of the directory was deleted after it was locked, so it excludes no other process.
    #[error("the lock file in {} was deleted, so another process may use the directory; stop all other nodes in it, then open it again", path.display())]
    LockLost { path: PathBuf },
    /// `kraftlog restore` was interrupted while it moved files.
    #[error("{} says that a restore was interrupted; run the same `kraftlog restore` command again", path.display())]
    RestoreInterrupted {
        /// The file that the restore removes at its end.
        path: PathBuf,
    },
    /// A batch is damaged, and the damage does not look like an interrupted write: acknowledged records may
    /// be lost.
    #[error("{} is corrupt at byte {position}, offset {offset}: {cause}{}{}; nothing was changed; inspect the file with `kraftlog dump`, and restore it from a copy or from another voter; `kraftlog verify` shows how", path.display(), crcs(*stored_crc, *computed_crc), after(*valid_after))]
    CorruptBatch {
        /// The segment.
        path: PathBuf,
        /// Where the corrupt batch begins.
        position: u64,
        /// The base offset that belongs there.
        offset: Offset,
        /// What is wrong.
        cause: DecodeError,
        /// The CRC in its header, if the header can be read.
        stored_crc: Option<u32>,
        /// The CRC of its bytes.
        computed_crc: Option<u32>,
        /// The valid batches after it. `None` if none was found, but no interrupted write leaves these bytes.
        valid_after: Option<ValidAfter>,
    },
    /// A complete batch does not begin at the end of the batch before it.
    #[error("{} has a batch with base offset {found} at byte {position}, where offset {expected} belongs; nothing was changed; restore the file from a copy or from another voter; `kraftlog verify` shows how", path.display())]
    MisplacedBatch {
        /// The segment.
        path: PathBuf,
        /// Where the batch begins.
        position: u64,
        /// The base offset that belongs there.
        expected: Offset,
        /// The base offset found.
        found: Offset,
    },
    /// A complete batch has a lower leader epoch than the batch before it.
    #[error("{} has a batch of leader epoch {found} at byte {position}, offset {offset}, after a batch of epoch {last}; nothing was changed; restore the file from a copy or from another voter; `kraftlog verify` shows how", path.display())]
    EpochGoesDown {
        /// The segment.
        path: PathBuf,
        /// Where the batch begins.
        position: u64,
        /// Its base offset.
        offset: Offset,
        /// Its epoch.
        found: Epoch,
        /// The epoch of the batch before.
        last: Epoch,
    },
    /// The leader epoch of a batch, which its CRC does not cover, is not the one that was recorded for its
    /// offset.
    #[error("{} has a batch of leader epoch {found} at byte {position}, offset {offset}, but epoch {expected} was recorded for this offset; nothing was changed; restore the file from a copy or from another voter; `kraftlog verify` shows how", path.display())]
    WrongEpoch {
        /// The segment.
        path: PathBuf,
        /// Where the batch begins.
        position: u64,
        /// Its base offset.
        offset: Offset,
        /// Its epoch.
        found: Epoch,
        /// The epoch in `kraftlog.state` or `leader-epoch-checkpoint`.
        expected: Epoch,
    },
    /// Offsets are missing between two segments, or both segments contain them.
    #[error("{} begins at offset {found}, but the segment before it ends at {expected}: {}", path.display(), if found > expected { "offsets are missing; restore the segment between them" } else { "both segments contain the offsets between; remove the file that does not belong to the log" })]
    SegmentsDoNotMeet {
        /// The later segment.
        path: PathBuf,
        /// Where the earlier one ends.
        expected: Offset,
        /// Where the later one begins.
        found: Offset,
    },
    /// The log ends before an offset that it had reached, and no crash explains that. Only the open of a voter refuses such a log.
    #[error("the log ends at offset {end} ({} byte {position}), but {}: acknowledged records are missing; nothing was changed; take them from a copy or from another voter with `kraftlog repair --from COPY`; `kraftlog verify` shows how", path.display(), evidence.claim(*offset))]
    LostRecords {
        /// What proves it.
        evidence: Evidence,
        /// The offset that the log had reached.
        offset: Offset,
        /// Where it ends now.
        end: Offset,
        /// The last segment.
        path: PathBuf,
        /// Where its valid bytes end.
        position: u64,
    },
    /// The last durable batch was replaced by another one.
    #[error(
        "the batch at offset {offset} is not the one that was written: `kraftlog.state` has leader epoch {epoch} and CRC {crc:08x} for it; nothing was changed; restore the segment from a copy or from another voter"
    )]
    OtherBatch {
        /// Its base offset.
        offset: Offset,
        /// The recorded epoch.
        epoch: Epoch,
        /// The recorded CRC.
        crc: u32,
    },
    /// The log cannot start with the snapshots in the directory.
    #[error(transparent)]
    Snapshot(#[from] SnapshotRefusal),
    /// A feature level that only a newer build knows.
    #[error("{}: the record at offset {offset} sets metadata.version {level}, but this build knows only {} to {}; use a newer build", path.display(), MetadataVersion::MINIMUM.0, MetadataVersion::LATEST_TESTING.0)]
    UnsupportedMetadataVersion {
        /// The directory.
        path: PathBuf,
        /// Offset of the record.
        offset: Offset,
        /// The level.
        level: i16,
    },
    /// A record that only a newer build knows, or one that is not Kafka's.
    #[error("{}: the record at offset {offset} has type {api_key} version {version}, which this build does not know; if Kafka wrote it, use a newer build; a node with record types of its own must switch off `LogConfig::check_records`", path.display())]
    UnknownRecordType {
        /// The directory.
        path: PathBuf,
        /// Offset of the record.
        offset: Offset,
        /// Its type.
        api_key: i16,
        /// Its version.
        version: i16,
    },
    /// A migration from ZooKeeper has begun and is not finished, in records that another program has written.
    #[error(
        "the record at offset {offset} says that a migration from ZooKeeper is in state {state} and not finished; finish it with the Kafka release that began it"
    )]
    MigrationUnfinished {
        /// Offset of the record.
        offset: Offset,
        /// Its state.
        state: i8,
    },
    /// `leader-epoch-checkpoint` has a version that only a newer build knows.
    #[error("{} cannot be used; use a newer build", path.display())]
    EpochCacheInvalid {
        path: PathBuf,
        #[source]
        cause: EpochsError,
    },
    /// `quorum-state` cannot be read. Open does not replace it, because it may contain a vote.
    #[error("{} cannot be read, and without it this node could vote twice in one epoch; {}", path.display(), cause.next_step())]
    QuorumStateInvalid {
        path: PathBuf,
        #[source]
        cause: QuorumStateError,
    },
    /// The file with the hard state and the log start of a store is damaged, is an older copy, or has vanished.
    #[error(
        "{} is {}, and only this file has the saved state and the log start",
        path.display(), if *exists { "damaged or an older copy" } else { "missing" }
    )]
    #[non_exhaustive]
    StateRecordLost {
        /// The file.
        path: PathBuf,
        /// False if it has vanished.
        exists: bool,
    },
    /// `quorum-state` has a version that only a newer build knows.
    #[error("{} has version {version}, but this build knows only 0 and 1; use a newer build", path.display())]
    UnsupportedQuorumStateVersion {
        /// The file.
        path: PathBuf,
        /// The version.
        version: i16,
    },
    /// `controller.quorum.voters` has other nodes than `quorum-state`. Two majorities could elect two leaders.
    #[error(
        "{} has the static voters {recorded:?}, but {configured:?} are configured ({}): set controller.quorum.voters to the \
         old voters, and change them after an upgrade to kraft.version 1; do not delete the file, or this node could vote twice \
         in one epoch",
        path.display(), difference(recorded, configured)
    )]
    VoterSetMismatch {
        /// The file.
        path: PathBuf,
        /// The ids of the voters in the file.
        recorded: BTreeSet<i32>,
        /// The ids of the configured voters.
        configured: BTreeSet<i32>,
    },
    /// `quorum-state` belongs to another cluster.
    #[error("{} belongs to cluster `{found}`, but this node belongs to `{expected}`", path.display())]
    ClusterIdMismatch {
        /// The file.
        path: PathBuf,
        /// The cluster id of the node.
        expected: String,
        /// The cluster id in the file.
        found: String,
    },
    /// `partition.metadata` cannot be read.
    #[error("{} cannot be read; if the directory has the metadata log, remove the file", path.display())]
    PartitionMetadataInvalid {
        path: PathBuf,
        #[source]
        cause: PartitionMetadataError,
    },
    /// The directory belongs to another topic.
    #[error("{} has topic id {found}, which is not the id of the metadata topic", path.display())]
    OtherTopic {
        /// The file.
        path: PathBuf,
        /// The id found.
        found: Uuid,
    },
    /// A control record with voters or kraft.version is not usable.
    #[error(transparent)]
    Control(#[from] ControlFault),
    /// The disk is full, and there is no log yet that could be read. Some temporary files may have been
    /// removed.
    #[error("the disk is full; open needs at least {bytes} bytes of free space")]
    NoSpace {
        /// How much space open needs.
        bytes: u64,
        /// What was not written.
        #[source]
        cause: IoError,
    },
    /// The disk failed, or the files may not be read or written.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The log lane stopped while it opened the log.
    #[error("the log lane stopped before the log was open")]
    LaneGone,
    /// The directory belongs to another node than [`LogConfig::node_id`](crate::LogConfig::node_id) names.
    #[error("{} belongs to node {found}, but the log is opened for node {expected}; correct the directory or `LogConfig::node_id`", path.display())]
    NodeIdMismatch {
        /// Its `meta.properties`.
        path: PathBuf,
        /// The configured id.
        expected: NodeId,
        /// The id in the file.
        found: NodeId,
    },
    /// An earlier log of this [`MetadataDir`](crate::bare_log::MetadataDir) was fenced because its folder was taken away, and that log is not back.
    /// Only the open of a voter refuses this. Unlike [`LogVanished`](OpenError::LogVanished), it needs the same handle of the directory.
    #[error(
        "{} was removed, moved, or replaced while its log had records up to offset {offset}; move it back; if it is gone, this node has lost its records and its vote, so treat it as one with a new disk",
        path.display()
    )]
    FolderLost {
        /// The folder of the log.
        path: PathBuf,
        /// The durable end of that log.
        offset: Offset,
    },
    /// The directory contains another kind of log.
    #[error(
        "{} contains a {}, not a {wanted}, as {} shows; nothing was changed; open it with {}, or choose another directory",
        path.display(), either(found, |kind| kind.to_string(), " or a "), evidence.display(), either(found, LogKind::opener, " or ")
    )]
    #[non_exhaustive]
    WrongKind {
        /// The directory.
        path: PathBuf,
        /// Its kind. The files of an earlier release can fit several.
        found: Vec<LogKind>,
        /// The kind that the caller tried to open.
        wanted: LogKind,
        /// The file that shows it.
        evidence: PathBuf,
    },
    /// A [`Wal`](crate::Wal) or a [`RaftStore`](crate::RaftStore) has lost acknowledged data.
    #[error(
        "the {kind} in {} is damaged: {}; nothing was changed; {}",
        path.display(), without_advice(cause), if *kind == LogKind::Wal { DAMAGED_WAL } else { DAMAGED_RAFT_STORE }
    )]
    #[non_exhaustive]
    DamagedStore {
        /// The directory.
        path: PathBuf,
        /// The kind of the store.
        kind: LogKind,
        /// The damage. The advice in its own message is for a KRaft log.
        cause: Box<OpenError>,
    },
    /// The log of an only voter, or of a store, is gone with all its files.
    #[error(
        "the log in {} is gone: {} shows that there was one{}; nothing was changed; {}",
        path.display(), marker.display(), if *is_of_node { ", and no other voter has its records" } else { "" },
        if *is_of_node { VANISHED_OF_NODE } else { VANISHED_OF_STORE }
    )]
    #[non_exhaustive]
    LogVanished {
        /// The folder of the log.
        path: PathBuf,
        /// The file beside that folder which shows the loss.
        marker: PathBuf,
        /// The directory has a `meta.properties`, and the records are Kafka's.
        is_of_node: bool,
    },
}

/// What to do after [`OpenError::LogVanished`] in the directory of a node.
pub const VANISHED_OF_NODE: &str = "bring the folder back, or restore the node from a copy of its log with `kraftlog restore -c CONFIG --from DIR`. \
    To begin an empty cluster on purpose, move the log directories away, and format the node again. \
    If Kafka has added other voters since, remove kraftlog.has-log, and the node fetches their log";
/// What to do after [`OpenError::LogVanished`] in any other directory.
pub const VANISHED_OF_STORE: &str = "bring the folder back. Under a Raft library, it had the vote: without it, remove the node from its quorum, and add one \
    with a new directory. Without a quorum, put a backup there. To begin an empty log on purpose, remove kraftlog.has-log";
/// What to do about a damaged WAL.
pub const DAMAGED_WAL: &str = "keep a copy of the directory. Then unpack a backup with `tar` into an empty directory, or open this one once with \
    `WalOptions::salvage`, which gives up all records from the first damaged one on";
/// What to do about a damaged Raft store.
pub const DAMAGED_RAFT_STORE: &str = "a node that forgets votes or entries endangers its cluster, so keep the directory, remove the node from the cluster, \
    and add one with a new directory";

/// The damage that `error` reports, with its causes.
fn without_advice(error: &OpenError) -> String {
    let message = error.to_string();
    let damage = message.rsplit_once("; nothing was changed").map_or(&*message, |(damage, _advice)| damage);
    let causes = std::iter::successors(std::error::Error::source(error), |cause| cause.source());
    causes.fold(damage.to_owned(), |text, cause| format!("{text}: {cause}"))
}

fn either<T: ToString>(kinds: &[LogKind], name: impl Fn(LogKind) -> T, separator: &str) -> String {
    Vec::from_iter(kinds.iter().map(|kind| name(*kind).to_string())).join(separator)
}

fn crcs(stored: Option<u32>, computed: Option<u32>) -> String {
    match (stored, computed) {
        (Some(stored), Some(computed)) => format!(" (stored {stored:08x}, computed {computed:08x})"),
        _ => String::new(),
    }
}

fn after(valid: Option<ValidAfter>) -> String {
    match valid {
        Some(ValidAfter { first, last, batches, .. }) => {
            format!(", and {batches} valid batches follow (offsets {first}-{last})")
        }
        None => {
            ", and no interrupted write leaves these bytes, so they may have been acknowledged".to_string()
        }
    }
}

fn difference(recorded: &BTreeSet<i32>, configured: &BTreeSet<i32>) -> String {
    let added = configured.difference(recorded).map(|id| format!("added {id}"));
    let removed = recorded.difference(configured).map(|id| format!("removed {id}"));
    added.chain(removed).collect::<Vec<_>>().join(", ")
}

impl OpenError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            OpenError::Config { .. } | OpenError::OfTheLog { .. } => ErrorKind::Invalid,
            OpenError::Lock(error) => lock_kind(error),
            OpenError::Backend(error) => backend_kind(error),
            OpenError::AlreadyOpen { .. } | OpenError::LockLost { .. } => ErrorKind::Locked,
            // The file is intact, so there is nothing to repair.
            OpenError::Snapshot(SnapshotRefusal::SnapshotInvalid { fault, .. })
                if fault.is_not_understood() =>
            {
                ErrorKind::Refused
            }
            OpenError::Snapshot(_)
            | OpenError::CorruptBatch { .. }
            | OpenError::MisplacedBatch { .. }
            | OpenError::EpochGoesDown { .. }
            | OpenError::WrongEpoch { .. }
            | OpenError::SegmentsDoNotMeet { .. }
            | OpenError::LostRecords { .. }
            | OpenError::FolderLost { .. }
            | OpenError::LogVanished { .. }
            | OpenError::OtherBatch { .. }
            | OpenError::DamagedStore { .. }
            | OpenError::QuorumStateInvalid { .. }
            | OpenError::StateRecordLost { .. }
            | OpenError::PartitionMetadataInvalid { .. } => ErrorKind::Corrupt,
            OpenError::MigrationUnfinished { .. }
            | OpenError::RestoreInterrupted { .. }
            | OpenError::ClusterIdMismatch { .. }
            | OpenError::NodeIdMismatch { .. }
            | OpenError::VoterSetMismatch { .. }
            | OpenError::WrongKind { .. }
            | OpenError::OtherTopic { .. } => ErrorKind::Refused,
            OpenError::UnsupportedMetadataVersion { .. }
            | OpenError::UnknownRecordType { .. }
            | OpenError::EpochCacheInvalid { .. }
            | OpenError::UnsupportedQuorumStateVersion { .. } => ErrorKind::Unsupported,
            OpenError::Control(_) => ErrorKind::Corrupt,
            OpenError::NoSpace { .. } => ErrorKind::Retry,
            OpenError::Io(cause) => io_kind(cause),
            OpenError::LaneGone => ErrorKind::Fenced,
        }
    }
}
