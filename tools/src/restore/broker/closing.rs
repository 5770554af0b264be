//! A broker does not close a log that it has set aside. After a clean stop, Kafka still trusts its files, so a join does that part.
//!
//! - The indexes of the last segment end with zeros, which Kafka would take for entries. The segment would be from 1970, and any retention
//!   would remove it.
//! - Without a producer snapshot, Kafka would not look for open transactions, and their aborted records would be read. With an empty one,
//!   it reads the log.
//!
//! The files with the markers of `markers.rs` are added in the same way.

use bytes::BytesMut;
use kraftlog_codecs::index::{OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES};
use kraftlog_codecs::names::{self, Name, SegmentFile};
use kraftlog_codecs::producer_snapshot;
use kraftlog_core::internal::is_zero;
use kraftlog_io::access::FILE_MODE;
use kraftlog_io::disk::{list_through_links, remove_if_exists};
use kraftlog_io::{Disk, IoError, OpenHow, atomic};
use serde::{Deserialize, Serialize};
use std::path::Path;

/// One change of a file in a replica. Both directions can be repeated.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(super) enum Closing {
    /// The bytes between the two lengths are zeros.
    Trim {
        base: u64,
        is_time_index: bool,
        len_before: u64,
        len_after: u64,
    },
    EmptySnapshot {
        offset: u64,
    },
    /// A file of the segment with the markers. It was empty, or did not exist.
    Add {
        base: u64,
        file: AddedFile,
        existed: bool,
        bytes: Vec<u8>,
    },
    /// `leader-epoch-checkpoint` gets the epoch of the markers. `before` is `None` if it did not exist.
    Epochs {
        before: Option<Vec<u8>>,
        after: String,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum AddedFile {
    OffsetIndex,
    TimeIndex,
    TransactionIndex,
    Segment,
}

impl AddedFile {
    pub(super) fn name(self, base: i64) -> String {
        match self {
            AddedFile::OffsetIndex => names::offset_index_name(base),
            AddedFile::TimeIndex => names::time_index_name(base),
            AddedFile::TransactionIndex => SegmentFile::TxnIndex.name(base),
            AddedFile::Segment => names::segment_name(base),
        }
    }
}

impl Closing {
    /// What this replica needs.
    pub(super) async fn of(disk: &dyn Disk, replica: &Path) -> Result<Vec<Closing>, IoError> {
        let entries = list_through_links(disk, replica).await?;
        let names = Vec::from_iter(entries.iter().map(|entry| Name::parse(&entry.name)));
        let bases = names.iter().filter_map(|name| {
            if let Name::Segment(base) = name { Some(base.cast_unsigned()) } else { None }
        });
        let mut all = Vec::new();
        if !names.iter().any(|name| matches!(name, Name::ProducerSnapshot(_))) {
            all.extend(bases.clone().min().map(|offset| Closing::EmptySnapshot { offset }));
        }
        let Some(base) = bases.max() else { return Ok(all) };
        for (is_time_index, entry_bytes) in [(false, OFFSET_ENTRY_BYTES), (true, TIME_ENTRY_BYTES)] {
            let name = index_name(base, is_time_index);
            let Some(len_before) = entries.iter().find(|entry| entry.name == name).map(|entry| entry.len)
            else {
                continue;
            };
            let (file, size) = (disk.open(&replica.join(name), OpenHow::Read).await?, entry_bytes as u64);
            let (mut low, mut high) = (0, len_before / size);
            while low < high {
                let middle = low + (high - low) / 2;
                let entry = file.read_at(middle * size, entry_bytes, BytesMut::new()).await?;
                (low, high) = if is_zero(&entry) { (low, middle) } else { (middle + 1, high) };
            }
            all.extend((low < len_before / size).then_some(Closing::Trim {
                base,
                is_time_index,
                len_before,
                len_after: low * size,
            }));
        }
        Ok(all)
    }

    pub(super) fn file_name(&self) -> String {
        match *self {
            Closing::Trim { base, is_time_index, .. } => index_name(base, is_time_index),
            Closing::EmptySnapshot { offset } => names::producer_snapshot_name(signed(offset)),
            Closing::Add { base, file, .. } => file.name(signed(base)),
            Closing::Epochs { .. } => names::LEADER_EPOCH_CHECKPOINT.to_owned(),
        }
    }

    /// Makes the change, or takes it back, durably.
    pub(super) async fn apply(&self, disk: &dyn Disk, replica: &Path, is_undo: bool) -> Result<(), IoError> {
        let path = replica.join(self.file_name());
        match *self {
            Closing::Trim { len_before, len_after, .. } => {
                let file = disk.open(&path, OpenHow::Write).await?;
                file.set_len(if is_undo { len_before } else { len_after }).await?;
                file.sync_all().await
            }
            Closing::Add { existed: true, .. } if is_undo => {
                atomic::replace(disk, &path, &[], FILE_MODE).await
            }
            Closing::Epochs { before: Some(ref bytes), .. } if is_undo => {
                atomic::replace(disk, &path, bytes, FILE_MODE).await
            }
            Closing::EmptySnapshot { .. } | Closing::Add { .. } | Closing::Epochs { .. } if is_undo => {
                remove_if_exists(disk, &atomic::temporary(&path)).await?;
                remove_if_exists(disk, &path).await?;
                disk.sync_dir(replica).await
            }
            Closing::EmptySnapshot { .. } => {
                atomic::replace(disk, &path, &producer_snapshot::EMPTY, FILE_MODE).await
            }
            Closing::Add { ref bytes, .. } => atomic::replace(disk, &path, bytes, FILE_MODE).await,
            Closing::Epochs { ref after, .. } => {
                atomic::replace(disk, &path, after.as_bytes(), FILE_MODE).await
            }
        }
    }

    /// True if the undo writes a new file under its name.
    pub(super) fn is_replaced_by_undo(&self) -> bool {
        matches!(self, Closing::Add { existed: true, .. } | Closing::Epochs { before: Some(_), .. })
    }
}

fn index_name(base: u64, is_time_index: bool) -> String {
    if is_time_index { names::time_index_name(signed(base)) } else { names::offset_index_name(signed(base)) }
}

/// The journal may be damaged, and no name has a negative offset.
fn signed(offset: u64) -> i64 {
    i64::try_from(offset).unwrap_or(i64::MAX)
}
