//! The options of the log, with default values and limits.

use crate::values::hold::RetentionHold;
use crate::values::ids::{NodeId, VoterSet};
use crate::values::kind::LogKind;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::batch::HEADER_BYTES;
use std::num::NonZeroUsize;

/// The role of this node in the quorum. Recovery depends on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Role {
    /// A voter, or a controller that may become one. It must keep what it acknowledged, so open refuses a log that is
    /// damaged in the middle.
    #[default]
    Voter,
    /// A node that only copies the log (a broker). Open truncates the log at the first bad batch, and the node fetches
    /// the rest again. A Kafka broker never syncs this log.
    Observer,
}

/// How space for the active segment is allocated. Only the active segment has unused space at its end; it is removed
/// durably at close, and before the first write to the next segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preallocation {
    /// As `Extend`, and zeros are written after the data: where a file system overwrites blocks in place, an append to
    /// written blocks has a cheaper sync than one to reserved blocks. While nothing is appended, the log writes up to this
    /// many bytes ahead, but never more than were appended before. On other file systems, this is `Extend`.
    Zeroed(u64),
    /// The file grows in steps of this many bytes and has zeros after the data. Syncs are cheaper, because they need not
    /// change the length of the file.
    Extend(u64),
    /// Space is reserved in steps of this many bytes. The file has the length of the data.
    KeepSize(u64),
    /// The file grows with each append.
    None,
}

impl Preallocation {
    fn bytes(self) -> u64 {
        match self {
            Preallocation::Zeroed(bytes) | Preallocation::Extend(bytes) | Preallocation::KeepSize(bytes) => {
                bytes
            }
            Preallocation::None => 0,
        }
    }
}

/// Options of [`MetadataLog::open`](crate::MetadataLog::open).
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct LogConfig {
    /// The role of this node in the quorum.
    pub role: Role,
    /// Id of this node. With it, the log checks every leadership against `quorum-state`: this node must be recorded as
    /// leader before it begins an epoch, must be recorded as follower before it appends as one, and cannot lead an epoch
    /// again that it led before a restart.
    ///
    /// If the directory has a `meta.properties`, open refuses another id than its `node.id`. That id is also the default, unless the node
    /// is alone: it is the only voter, or it knows no voters and has no `quorum-state`.
    pub node_id: Option<NodeId>,
    /// Cluster id of this node. With it, a `quorum-state` of version 0 that names another one is refused. If the
    /// metadata.version needs the id in the log, the first leader writes this one. With `None`, the log uses
    /// the id that its node [learns](crate::node::Node::learn_cluster_id), also after the open.
    pub cluster_id: Option<String>,
    /// Voters of `controller.quorum.voters`. They are in force as long as no voter set is in the log.
    pub static_voters: Option<VoterSet>,
    /// Largest size of a segment (`metadata.log.segment.bytes`), at most 2^31 - 1: positions in Kafka's index files have
    /// 31 bits.
    pub segment_bytes_max: u64,
    /// A new segment begins when a batch is this much newer than the first one of the segment
    /// (`metadata.log.segment.ms`). If a batch is this much older instead, the clock of this node decides.
    pub segment_ms: i64,
    /// A new snapshot is [due](crate::MetadataLog::snapshot_due) after this many committed bytes
    /// (`metadata.log.max.record.bytes.between.snapshots`). In a burst of records, a `Loader` writes fewer snapshots.
    pub snapshot_every_bytes: u64,
    /// A new snapshot is due after this time, if there are new committed records
    /// (`metadata.log.max.snapshot.interval.ms`). 0: the time does not matter.
    pub snapshot_every_ms: u64,
    /// Limit for log and snapshots together (`metadata.max.retention.bytes`). While they have more bytes, the oldest snapshot
    /// is removed, and the records before the next one. The newest snapshot always stays. `None`: the size does not matter.
    pub retention_bytes: Option<u64>,
    /// Limit for the age of a snapshot's last record (`metadata.max.retention.ms`). An older snapshot is removed, and the
    /// records before the next one. One with a time in the future goes with the next one that is too old. The newest snapshot
    /// always stays. `None`: the age does not matter.
    pub retention_ms: Option<u64>,
    /// Time between two [cleanings](crate::MetadataLog::clean) that the log does itself. 0: it does none.
    pub clean_every_ms: u64,
    /// Free space that snapshots leave on the disk, so that the log can still append: a snapshot that would need it fails.
    /// A received snapshot that replaces the log leaves only 1 MiB, because the node cannot append without it.
    /// So does a snapshot with no more bytes than the log between it and the previous snapshot, or the log start if there is
    /// none. It makes these records removable; nothing checks whether the retention will remove them.
    pub disk_free_bytes_min: u64,
    /// Largest batch that a leader may append. Followers and open accept larger ones.
    pub batch_bytes_max: usize,
    /// Most records in one call of [`append_records`](crate::MetadataLog::append_records) and its variants, as in one write of
    /// Kafka's controller. A complete batch may have more, because a leader can join several writes.
    /// A `Leadership` keeps each of its batches within this limit.
    pub batch_records_max: i32,
    /// Most bytes in one group commit. A single larger append is a group of its own.
    #[doc(alias("group commit"))]
    pub group_bytes_max: usize,
    /// Most appends in one group commit. That of a follower can have many batches.
    pub group_batches_max: usize,
    /// How space for the active segment is allocated.
    pub preallocation: Preallocation,
    /// Memory for recent batches, from which reads are answered, in bytes. A group above this size is slower.
    pub tail_cache_bytes_max: usize,
    /// Most bytes that wait for the disk. Above it, `append_*` fail with `QueueFull`, and
    /// [`append_records_when_possible`](crate::MetadataLog::append_records_when_possible) waits.
    /// One append of a `Leadership` may exceed it, and its `room` waits
    /// while half as many bytes are not committed.
    pub queue_bytes_max: usize,
    /// While this many of its records are not committed, a `Leadership` refuses appends, and its `room`
    /// waits. One append may exceed it. The default, ten million, is more than the default queue holds.
    pub uncommitted_records_max: u64,
    /// Check that this build can read the metadata records, at append and while open scans the log. A log of a newer build
    /// is then refused instead of being misread. New snapshots are checked, too: see
    /// [`SnapshotWriter::append`](crate::snapshot::SnapshotWriter::append). Switch it off for a KRaft node with record
    /// types of its own. The appends of a `Leadership` then share no batches.
    pub check_records: bool,
    /// The maximum number of threads on which a loader reads a snapshot. Each has a read buffer of up to 9 MiB. `None`: one for each
    /// [processor](kraftlog_io::Rt::parallelism).
    ///
    /// With glibc and more than one thread, each buffer takes 32 MiB of address space, and the loader calls `malloc_trim` after the load.
    pub load_threads: Option<NonZeroUsize>,
    /// Delays the retention until another part of the program has copied the records.
    pub retention_hold: Option<RetentionHold>,
    /// The kind of directory that these options open.
    pub(crate) kind: LogKind,
    /// The application has written the `meta.properties` of this directory itself, so that file does not show a KRaft node.
    pub(crate) has_written_identity: bool,
}

impl Default for LogConfig {
    fn default() -> LogConfig {
        LogConfig {
            role: Role::Voter,
            node_id: None,
            cluster_id: None,
            static_voters: None,
            segment_bytes_max: 1 << 30,
            segment_ms: 7 * 24 * 60 * 60 * 1000,
            snapshot_every_bytes: 20 << 20,
            snapshot_every_ms: 60 * 60 * 1000,
            retention_bytes: Some(100 << 20),
            retention_ms: Some(7 * 24 * 60 * 60 * 1000),
            clean_every_ms: 60_000,
            disk_free_bytes_min: 64 << 20,
            batch_bytes_max: 8 << 20,
            batch_records_max: 10_000,
            group_bytes_max: 8 << 20,
            group_batches_max: 16_384,
            preallocation: Preallocation::Zeroed(16 << 20),
            tail_cache_bytes_max: 4 << 20,
            queue_bytes_max: 64 << 20,
            uncommitted_records_max: 10_000_000,
            check_records: true,
            load_threads: None,
            retention_hold: None,
            kind: LogKind::Kraft,
            has_written_identity: false,
        }
    }
}

/// Positions and lengths have 31 bits in Kafka's files.
pub const SEGMENT_BYTES_MAX: u64 = i32::MAX as u64;

/// The most bytes that one read returns, unless a single batch is larger. A caller's own limit may come from the network.
pub(crate) const ANSWER_BYTES_MAX: usize = 8 << 20;

impl LogConfig {
    /// The defaults of a store. It has none of Kafka's policies: no retention, and no limits but those of the format.
    pub(crate) fn for_store(kind: LogKind) -> LogConfig {
        LogConfig {
            kind,
            check_records: false,
            retention_bytes: None,
            retention_ms: None,
            clean_every_ms: 0,
            batch_bytes_max: SEGMENT_BYTES_MAX as usize,
            batch_records_max: i32::MAX,
            // A purge returns space only in whole segments.
            segment_bytes_max: 8 << 20,
            // On a disk that is almost full, only a snapshot can make room.
            disk_free_bytes_min: 0,
            ..LogConfig::default()
        }
    }

    /// A salvage opens a store like an observer's log, which gives up whatever is damaged.
    pub(crate) fn with_salvage(self, is_salvage: bool) -> LogConfig {
        LogConfig { role: if is_salvage { Role::Observer } else { Role::Voter }, ..self }
    }

    pub(crate) fn is_salvage(&self) -> bool {
        self.kind.is_store() && self.role == Role::Observer
    }

    /// The largest batch of a leader. In a store, one that exceeds a segment gets a segment of its own.
    #[inline]
    pub(crate) fn leader_batch_bytes_max(&self) -> u64 {
        if self.kind.is_store() { SEGMENT_BYTES_MAX } else { self.segment_bytes_max }
    }

    /// Checks all options against their limits.
    pub(crate) fn check(&self) -> Result<(), OpenError> {
        let bytes_max = SEGMENT_BYTES_MAX;
        let batch = self.batch_bytes_max as u64;
        for (option, given, lowest, highest) in [
            ("segment_bytes_max", self.segment_bytes_max, HEADER_BYTES as u64, bytes_max),
            ("batch_bytes_max", batch, HEADER_BYTES as u64, bytes_max),
            ("batch_records_max", u64::try_from(self.batch_records_max).unwrap_or(0), 1, bytes_max),
            ("segment_ms", u64::try_from(self.segment_ms).unwrap_or(0), 1, i64::MAX as u64),
            ("group_bytes_max", self.group_bytes_max as u64, 1, bytes_max),
            ("group_batches_max", self.group_batches_max as u64, 1, bytes_max),
            ("queue_bytes_max", self.queue_bytes_max as u64, 1, u64::MAX),
            ("uncommitted_records_max", self.uncommitted_records_max, 1, u64::MAX),
            ("preallocation", self.preallocation.bytes(), 0, bytes_max),
        ] {
            if !(lowest..=highest).contains(&given) {
                return Err(OpenError::Config { option, given, lowest, highest });
            }
        }
        Ok(())
    }
}
