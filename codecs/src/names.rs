//! File names in a metadata partition directory: parses and creates them.
//!
//! Numbers are ASCII digits with a fixed width, not negative, and fit their type. (Java also parses digits
//! of other scripts, but Kafka does not write them.) A name that has a suffix of Kafka but not the expected
//! form is [`Name::Malformed`]; Kafka refuses to start with most of them. All other names are
//! [`Name::Foreign`] and are ignored.
//!
//! This module knows only names. It does not know the content of the files, or which of them may be
//! removed.

use std::fmt;

/// Number of digits of an offset in a file name.
const OFFSET_DIGITS: usize = 20;
/// Number of digits of an epoch in the name of a snapshot.
const EPOCH_DIGITS: usize = 10;
/// Number of characters of `<offset>-<epoch>`.
const CHECKPOINT_STEM: usize = OFFSET_DIGITS + 1 + EPOCH_DIGITS;

/// `leader-epoch-checkpoint`, in the partition directory.
pub const LEADER_EPOCH_CHECKPOINT: &str = "leader-epoch-checkpoint";
/// `partition.metadata`, in the partition directory.
pub const PARTITION_METADATA: &str = "partition.metadata";
/// `quorum-state`, in the partition directory.
pub const QUORUM_STATE: &str = "quorum-state";
/// `meta.properties`, in every log directory.
pub const META_PROPERTIES: &str = "meta.properties";
/// `bootstrap.checkpoint`, in the log directory (releases 3.3 to 4.3).
pub const BOOTSTRAP_CHECKPOINT: &str = "bootstrap.checkpoint";
/// `.lock`, in every log directory.
pub const LOCK: &str = ".lock";
/// `.kafka_cleanshutdown`, in a broker's log directories.
pub const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
/// The directory of the metadata partition in the metadata log directory.
pub const METADATA_PARTITION_DIR: &str = "__cluster_metadata-0";
/// The topic of the group coordinators.
pub const CONSUMER_OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The topic of the transaction coordinators.
pub const TRANSACTION_STATE_TOPIC: &str = "__transaction_state";
/// The topic of the share coordinators.
pub const SHARE_GROUP_STATE_TOPIC: &str = "__share_group_state";
/// The topic of Kafka's plugin for tiered storage.
pub const REMOTE_LOG_METADATA_TOPIC: &str = "__remote_log_metadata";
/// Suffix of a temporary file that will replace the file without the suffix.
pub const TEMPORARY_SUFFIX: &str = ".tmp";

/// The files of one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum SegmentFile {
    /// `.log`: record batches.
    Log,
    /// `.index`: offset index.
    OffsetIndex,
    /// `.timeindex`: time index.
    TimeIndex,
    /// `.txnindex`: aborted transactions. Never used in the metadata log.
    TxnIndex,
    /// `.snapshot`: producer state. This is not a KRaft snapshot.
    ProducerSnapshot,
}

impl SegmentFile {
    const ALL: [SegmentFile; 5] = [
        SegmentFile::Log,
        SegmentFile::OffsetIndex,
        SegmentFile::TimeIndex,
        SegmentFile::TxnIndex,
        SegmentFile::ProducerSnapshot,
    ];

    /// The suffix, with the dot.
    pub const fn suffix(self) -> &'static str {
        match self {
            SegmentFile::Log => ".log",
            SegmentFile::OffsetIndex => ".index",
            SegmentFile::TimeIndex => ".timeindex",
            SegmentFile::TxnIndex => ".txnindex",
            SegmentFile::ProducerSnapshot => ".snapshot",
        }
    }

    /// The name of the file with `base_offset`.
    ///
    /// # Panics
    /// If `base_offset` is negative.
    pub fn name(self, base_offset: i64) -> String {
        assert!(base_offset >= 0, "the base offset of a file is negative: {base_offset}");
        format!("{base_offset:020}{}", self.suffix())
    }
}

/// The meaning of a file name in the partition directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Name {
    /// A log segment with this base offset.
    Segment(i64),
    /// The offset index of the segment with this base offset.
    OffsetIndex(i64),
    /// The time index of the segment with this base offset.
    TimeIndex(i64),
    /// The index of aborted transactions of the segment with this base offset.
    TxnIndex(i64),
    /// Producer state at an offset.
    ProducerSnapshot(i64),
    /// A complete snapshot of all offsets below `end_offset`.
    Checkpoint {
        /// The first offset that is not in the snapshot.
        end_offset: i64,
        /// Leader epoch of the last offset in the snapshot.
        epoch: i32,
    },
    /// A snapshot that is being written or fetched. The next start removes it.
    CheckpointPart {
        /// The first offset that will not be in the snapshot.
        end_offset: i64,
        /// Leader epoch of the last offset in the snapshot.
        epoch: i32,
    },
    /// A snapshot marked for deletion. The next start removes it.
    CheckpointDeleted {
        /// The first offset that is not in the snapshot.
        end_offset: i64,
        /// Leader epoch of the last offset in the snapshot.
        epoch: i32,
    },
    /// A file of a segment, marked for deletion. The next start removes it.
    Deleted(SegmentFile, i64),
    /// The result of a compaction that is not complete. Never written for the metadata log; the next start
    /// removes it.
    Cleaned(SegmentFile, i64),
    /// The result of a complete compaction that will replace a segment.
    Swap(SegmentFile, i64),
    /// The leader epochs of the log.
    LeaderEpochCheckpoint,
    /// Topic id of the partition.
    PartitionMetadata,
    /// Leader, epoch, and vote.
    QuorumState,
    /// A temporary file for one of the three small files. It is never read.
    Temporary,
    /// A name with a suffix of Kafka but without the expected form. Kafka refuses to start with most of
    /// them.
    Malformed,
    /// Any other name.
    Foreign,
}

impl Name {
    /// Parses a name in a partition directory.
    pub fn parse(name: &str) -> Name {
        match name {
            LEADER_EPOCH_CHECKPOINT => return Name::LeaderEpochCheckpoint,
            PARTITION_METADATA => return Name::PartitionMetadata,
            QUORUM_STATE => return Name::QuorumState,
            _ => {}
        }
        if let Some(target) = name.strip_suffix(TEMPORARY_SUFFIX) {
            return match target {
                LEADER_EPOCH_CHECKPOINT | PARTITION_METADATA | QUORUM_STATE => Name::Temporary,
                _ => Name::Foreign,
            };
        }
        if let Some(stem) = name.strip_suffix(".checkpoint") {
            return match checkpoint_stem(stem) {
                Some((end_offset, epoch, "")) => Name::Checkpoint { end_offset, epoch },
                _ => Name::Malformed,
            };
        }
        if let Some(stem) = name.strip_suffix(".checkpoint.deleted") {
            return match checkpoint_stem(stem) {
                Some((end_offset, epoch, "")) => Name::CheckpointDeleted { end_offset, epoch },
                _ => Name::Malformed,
            };
        }
        if let Some(stem) = name.strip_suffix(".checkpoint.part") {
            return match checkpoint_stem(stem) {
                Some((end_offset, epoch, random)) if is_random_part(random) => {
                    Name::CheckpointPart { end_offset, epoch }
                }
                _ => Name::Malformed,
            };
        }
        type Marked = fn(SegmentFile, i64) -> Name;
        let marks: [(&str, Marked); 3] =
            [(".deleted", Name::Deleted), (".cleaned", Name::Cleaned), (".swap", Name::Swap)];
        for (suffix, marked) in marks {
            if let Some(live) = name.strip_suffix(suffix) {
                return match segment_file(live) {
                    Some(Some((file, base_offset))) => marked(file, base_offset),
                    Some(None) => Name::Malformed,
                    None => Name::Foreign,
                };
            }
        }
        match segment_file(name) {
            Some(Some((file, offset))) => match file {
                SegmentFile::Log => Name::Segment(offset),
                SegmentFile::OffsetIndex => Name::OffsetIndex(offset),
                SegmentFile::TimeIndex => Name::TimeIndex(offset),
                SegmentFile::TxnIndex => Name::TxnIndex(offset),
                SegmentFile::ProducerSnapshot => Name::ProducerSnapshot(offset),
            },
            Some(None) => Name::Malformed,
            None => Name::Foreign,
        }
    }
}

/// Returns `None` if there is no suffix of a segment file, and `Some(None)` if there is one, but no offset
/// before it.
fn segment_file(name: &str) -> Option<Option<(SegmentFile, i64)>> {
    SegmentFile::ALL.into_iter().find_map(|file| {
        let stem = name.strip_suffix(file.suffix())?;
        Some(offset_digits(stem).map(|offset| (file, offset)))
    })
}

/// Splits `<offset>-<epoch><rest>`.
fn checkpoint_stem(stem: &str) -> Option<(i64, i32, &str)> {
    let (id, rest) = stem.split_at_checked(CHECKPOINT_STEM)?;
    let (offset, epoch) = id.split_at_checked(OFFSET_DIGITS)?;
    let epoch = digits(epoch.strip_prefix('-')?, EPOCH_DIGITS)?;
    Some((offset_digits(offset)?, i32::try_from(epoch).ok()?, rest))
}

fn is_random_part(text: &str) -> bool {
    text.strip_prefix('-')
        .is_some_and(|digits| !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit()))
}

fn offset_digits(text: &str) -> Option<i64> {
    digits(text, OFFSET_DIGITS)
}

/// Parses a number of exactly `width` ASCII digits that fits an `i64`.
fn digits(text: &str, width: usize) -> Option<i64> {
    if text.len() != width || !text.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    text.parse().ok()
}

/// Name of the log segment at `base_offset`.
///
/// # Panics
/// If `base_offset` is negative.
pub fn segment_name(base_offset: i64) -> String {
    SegmentFile::Log.name(base_offset)
}

/// Name of the offset index at `base_offset`.
///
/// # Panics
/// If `base_offset` is negative.
pub fn offset_index_name(base_offset: i64) -> String {
    SegmentFile::OffsetIndex.name(base_offset)
}

/// Name of the time index at `base_offset`.
///
/// # Panics
/// If `base_offset` is negative.
pub fn time_index_name(base_offset: i64) -> String {
    SegmentFile::TimeIndex.name(base_offset)
}

/// Name of the producer state at `offset`.
///
/// # Panics
/// If `offset` is negative.
pub fn producer_snapshot_name(offset: i64) -> String {
    SegmentFile::ProducerSnapshot.name(offset)
}

/// Name of a complete snapshot.
///
/// # Panics
/// If a number is negative.
pub fn checkpoint_name(end_offset: i64, epoch: i32) -> String {
    format!("{}.checkpoint", checkpoint_id(end_offset, epoch))
}

/// Name of a snapshot that is being written. `random` makes the names of two writers with the same id
/// different.
///
/// # Panics
/// If a number is negative.
pub fn checkpoint_part_name(end_offset: i64, epoch: i32, random: u64) -> String {
    format!("{}-{random}.checkpoint.part", checkpoint_id(end_offset, epoch))
}

/// Name of a snapshot that is marked for deletion.
///
/// # Panics
/// If a number is negative.
pub fn checkpoint_deleted_name(end_offset: i64, epoch: i32) -> String {
    format!("{}.checkpoint.deleted", checkpoint_id(end_offset, epoch))
}

/// `<offset>-<epoch>`, the first part of the name of a snapshot.
///
/// # Panics
/// If a number is negative.
pub(crate) fn checkpoint_id(end_offset: i64, epoch: i32) -> String {
    assert!(end_offset >= 0, "the end offset of a snapshot is negative: {end_offset}");
    assert!(epoch >= 0, "the epoch of a snapshot is negative: {epoch}");
    format!("{end_offset:020}-{epoch:010}")
}

/// The name of a file that is marked for deletion.
pub fn deleted_name(name: &str) -> String {
    format!("{name}.deleted")
}

/// The state of a partition, as given by the suffix of its directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PartitionDirState {
    /// In use.
    Live,
    /// Being deleted.
    Delete,
    /// A replica that is being moved to this directory from another log directory.
    Future,
    /// No longer assigned to this broker.
    Stray,
}

/// The directory of a partition in a log directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct PartitionDir<'a> {
    /// Name of the topic. It can be incomplete if the directory is being deleted.
    pub topic: &'a str,
    /// Number of the partition, not negative.
    pub partition: i32,
    /// The state of the partition.
    pub state: PartitionDirState,
}

impl PartitionDirState {
    /// True for `*-stray` and `*-delete`, which a broker does not use.
    pub fn is_set_aside(self) -> bool {
        matches!(self, PartitionDirState::Stray | PartitionDirState::Delete)
    }
}

impl<'a> PartitionDir<'a> {
    /// Returns `None` if this is not the name of a partition directory.
    pub fn parse(name: &'a str) -> Option<PartitionDir<'a>> {
        let states = [
            ("-delete", PartitionDirState::Delete),
            ("-future", PartitionDirState::Future),
            ("-stray", PartitionDirState::Stray),
        ];
        let marked = states.into_iter().find_map(|(suffix, state)| {
            let (live, id) = name.strip_suffix(suffix)?.rsplit_once('.')?;
            (id.len() == 32 && id.bytes().all(|b| b.is_ascii_hexdigit())).then_some((live, state))
        });
        let (live, state) = marked.unwrap_or((name, PartitionDirState::Live));
        let (topic, partition) = live.rsplit_once('-')?;
        if topic.is_empty() || partition.is_empty() || !partition.bytes().all(|b| b.is_ascii_digit()) {
            return None;
        }
        Some(PartitionDir { topic, partition: partition.parse().ok()?, state })
    }
}

impl fmt::Display for PartitionDir<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_created_name_is_parsed_back() {
        for offset in [0, 1, 1234, i64::from(u32::MAX) + 7, i64::MAX] {
            assert_eq!(Name::parse(&segment_name(offset)), Name::Segment(offset));
            assert_eq!(Name::parse(&offset_index_name(offset)), Name::OffsetIndex(offset));
            assert_eq!(Name::parse(&time_index_name(offset)), Name::TimeIndex(offset));
            assert_eq!(Name::parse(&SegmentFile::TxnIndex.name(offset)), Name::TxnIndex(offset));
            assert_eq!(Name::parse(&producer_snapshot_name(offset)), Name::ProducerSnapshot(offset));
            for file in SegmentFile::ALL {
                let name = file.name(offset);
                assert_eq!(Name::parse(&deleted_name(&name)), Name::Deleted(file, offset));
                assert_eq!(Name::parse(&format!("{name}.swap")), Name::Swap(file, offset));
                assert_eq!(Name::parse(&format!("{name}.cleaned")), Name::Cleaned(file, offset));
            }
            for epoch in [0, 7, i32::MAX] {
                let end_offset = offset;
                assert_eq!(
                    Name::parse(&checkpoint_name(offset, epoch)),
                    Name::Checkpoint { end_offset, epoch }
                );
                assert_eq!(
                    Name::parse(&checkpoint_deleted_name(offset, epoch)),
                    Name::CheckpointDeleted { end_offset, epoch }
                );
                assert_eq!(
                    Name::parse(&checkpoint_part_name(offset, epoch, u64::MAX)),
                    Name::CheckpointPart { end_offset, epoch }
                );
            }
        }
    }

    #[test]
    fn the_names_of_a_real_directory_are_parsed() {
        assert_eq!(Name::parse("00000000000000000000.log"), Name::Segment(0));
        assert_eq!(Name::parse("00000000000000001234.snapshot"), Name::ProducerSnapshot(1234));
        assert_eq!(
            Name::parse("00000000000000001234-0000000007.checkpoint"),
            Name::Checkpoint { end_offset: 1234, epoch: 7 }
        );
        assert_eq!(
            Name::parse("00000000000000000355-0000000008-7094301230291953409.checkpoint.part"),
            Name::CheckpointPart { end_offset: 355, epoch: 8 }
        );
        assert_eq!(Name::parse("leader-epoch-checkpoint"), Name::LeaderEpochCheckpoint);
        assert_eq!(Name::parse("partition.metadata"), Name::PartitionMetadata);
        assert_eq!(Name::parse("quorum-state"), Name::QuorumState);
        assert_eq!(Name::parse("quorum-state.tmp"), Name::Temporary);
    }

    #[test]
    fn names_without_the_expected_form_are_malformed() {
        for name in [
            "5.log",
            ".log",
            "-0000000000000000001.log",
            "+0000000000000000001.log",
            "0000000000000000000a.index",
            "99999999999999999999.log",
            "09223372036854775808.log",
            "0000000000000000000٣.log",
            "٠٠٠٠٠٠٠٠٠٠.log",
            "x.log.deleted",
            "bootstrap.checkpoint",
            "00000000000000001234_0000000007.checkpoint",
            "00000000000000001234-9999999999.checkpoint",
            "00000000000000001234-0000000007-.checkpoint.part",
            "00000000000000001234-0000000007-1x.checkpoint.part",
            "00000000000000001234-0000000007-1.checkpoint",
            "0000000000000000123é-000000007.checkpoint",
        ] {
            assert_eq!(Name::parse(name), Name::Malformed, "{name}");
        }
    }

    #[test]
    fn other_names_are_foreign() {
        for name in ["", "log", "kraftlog.state", "lost+found", "x.tmp", "x.deleted", "00000000000000000000"]
        {
            assert_eq!(Name::parse(name), Name::Foreign, "{name}");
        }
    }

    #[test]
    fn the_partition_number_follows_the_last_hyphen() {
        let live = PartitionDir::parse("__cluster_metadata-0").unwrap();
        assert_eq!((live.topic, live.partition), ("__cluster_metadata", 0));
        assert_eq!(PartitionDir::parse("a-b.c-12").unwrap().topic, "a-b.c");
        let deleted = PartitionDir::parse("a-b-1.0123456789abcdef0123456789abcdef-delete").unwrap();
        assert_eq!((deleted.topic, deleted.partition), ("a-b", 1));
        assert_eq!(deleted.state, PartitionDirState::Delete);
        for name in ["data", "lost+found", ".snapshot", "-1", "a-", "a-x", "a-99999999999", "a-+1"] {
            assert_eq!(PartitionDir::parse(name), None, "{name}");
        }
    }
}
