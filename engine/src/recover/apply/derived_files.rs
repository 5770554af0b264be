//! Files that are derived from the batches: index files, `leader-epoch-checkpoint`, and `partition.metadata`.
//!
//! Open replaces those that are missing, damaged, or disagree with the batches. On a full disk they wait. A store
//! has only the offset indexes.

use crate::files::steps::FILE_MODE;
use crate::log_state::epochs::{EpochCache, epoch_at};
use crate::log_state::segment::{Indexer, Segment, encode_time_index};
use crate::recover::apply::partition_dir::Apply;
use crate::recover::decide::scan_result::ScanResult;
use crate::recover::read::known_segment::KnownSegment;
use crate::values::ids::{Epoch, Offset};
use crate::values::snapshot::head::Inspected;
use bytes::Bytes;
use kraftlog_codecs::epochs::{self, EpochEntry};
use kraftlog_codecs::names;
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{Disk, IoError, OpenHow};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Whether the segment still grows. The index files of the active segment may lack their last entries,
/// because the log lane writes these later.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SegmentKind {
    Sealed,
    Active,
}

/// A segment with its index, and the number of entries in its index files.
pub(super) struct IndexesWritten {
    pub(super) segment: Segment,
    pub(super) offsets: usize,
    pub(super) times: usize,
}

impl Apply<'_> {
    /// Replaces index files that differ from what is in memory. They are not synced.
    pub(super) async fn write_index_files(
        &mut self,
        known: &mut KnownSegment,
        kind: SegmentKind,
    ) -> Result<IndexesWritten, IoError> {
        let index = std::mem::take(&mut known.index);
        let indexer = std::mem::replace(&mut known.indexer, Indexer::new(known.base));
        let mut segment = Segment::found(known.base, known.valid, index, indexer, known.first_timestamp);
        let is_enough = |written: &usize, entries: usize| *written >= entries || kind == SegmentKind::Active;

        let path = self.part_dir.join(names::offset_index_name(known.base.0));
        let entries = segment.index_len();
        let offsets = match known.index_written.filter(|written| is_enough(written, entries)) {
            Some(written) => written,
            None if self.write_index_file(&path, segment.index_bytes(0), kind).await? => entries,
            None => 0,
        };
        self.report.indexes_rebuilt.extend(known.index_fault.take().map(|fault| (path, fault)));

        if self.kind.is_store() {
            segment.indexer.time.clear();
            return Ok(IndexesWritten { segment, offsets, times: 0 });
        }

        let path = self.part_dir.join(names::time_index_name(known.base.0));
        let waiting = &mut segment.indexer.time;
        let times = match known.time_written.filter(|written| is_enough(written, waiting.len())) {
            Some(written) => written,
            None if self.write_index_file(&path, encode_time_index(waiting), kind).await? => waiting.len(),
            None => 0,
        };
        waiting.drain(..times.min(waiting.len()));
        self.report.indexes_rebuilt.extend(known.time_fault.take().map(|fault| (path, fault)));
        Ok(IndexesWritten { segment, offsets, times })
    }

    /// False if the disk is full.
    async fn write_index_file(
        &mut self,
        path: &Path,
        bytes: Vec<u8>,
        kind: SegmentKind,
    ) -> Result<bool, IoError> {
        let len = bytes.len() as u64;
        let written = write_new_file(self.disk, path, bytes).await;
        let written = self.report.note_if_disk_is_full(path, len, written)?;
        if !written && kind == SegmentKind::Sealed {
            // The next open builds a missing file, but would use an incomplete one.
            remove_if_exists(self.disk, path).await?;
        }
        Ok(written)
    }

    /// Compares the epoch checkpoint with the batches, and replaces it if they differ. Kafka would use
    /// the file as it is.
    pub(super) async fn write_epochs(
        &mut self,
        scan_result: &ScanResult,
    ) -> Result<Vec<EpochEntry>, IoError> {
        let derived = starting_at(scan_result.gathered.epochs.clone(), scan_result.plan.start);
        if self.kind.is_store() {
            return Ok(derived);
        }
        if self.found.epochs_exist {
            let log = scan_result.plan.start..scan_result.gathered.end;
            self.report.epochs_rebuilt = match &self.found.epochs {
                Ok(entries) if agrees(log, &scan_result.inspected, &derived, entries) => {
                    // If the file had an epoch after the end of the log, `lost_end_hints` has removed that
                    // entry, or on a full disk the complete file. It is then written again below.
                    if !self.found.has_epoch_after(scan_result.gathered.end) {
                        return Ok(derived);
                    }
                    Some("it has an epoch that begins after the end of the log".to_owned())
                }
                Ok(entries) => Some(difference(entries, &derived)),
                Err(fault) => Some(fault.to_string()),
            };
        } else if derived.is_empty() {
            // Kafka creates an empty file for a new log. That cannot be torn, and means the same as none, so it needs no sync.
            let path = self.part_dir.join(names::LEADER_EPOCH_CHECKPOINT);
            let created = write_new_file(self.disk, &path, Vec::new()).await;
            return self.report.note_if_disk_is_full(&path, 0, created).map(|_| derived);
        }

        let text = if derived.is_empty() { String::new() } else { epochs::format(&derived) };
        self.replace_unless_full(names::LEADER_EPOCH_CHECKPOINT, text.as_bytes()).await?;
        Ok(derived)
    }

    pub(super) async fn write_partition_metadata(&mut self) -> Result<(), IoError> {
        if self.found.partition_metadata_exists || self.kind.is_store() {
            return Ok(());
        }
        let text = PartitionMetadata::CLUSTER_METADATA.format();
        self.replace_unless_full(names::PARTITION_METADATA, text.as_bytes()).await
    }

    pub(super) async fn replace_unless_full(&mut self, name: &str, bytes: &[u8]) -> Result<(), IoError> {
        let replaced = self.replace(name, bytes).await;
        let path: PathBuf = self.part_dir.join(name);
        self.report.note_if_disk_is_full(&path, bytes.len() as u64, replaced).map(drop)
    }
}

/// Writes a file that replaces another one, which may be a link, or have a mode that forbids writing. Leaves an
/// empty file if there is no space for the content.
async fn write_new_file(disk: &dyn Disk, path: &Path, bytes: Vec<u8>) -> Result<(), IoError> {
    remove_if_exists(disk, path).await?;
    let file = disk.open(path, OpenHow::CreateNew { mode: FILE_MODE }).await?;
    if bytes.is_empty() {
        return Ok(());
    }
    let written = file.write_at(0, vec![Bytes::from(bytes)]).await;
    if written.is_err() {
        file.set_len(0).await?;
    }
    written
}

/// True if the entries of the file are those of the batches.
pub fn agrees(
    log: Range<Offset>,
    snapshots: &[Inspected],
    derived: &[EpochEntry],
    file: &[EpochEntry],
) -> bool {
    // Like Kafka, ignore an epoch that has no batch: it has just begun, or the log starts at its end.
    let with_batches = |all: &[EpochEntry]| {
        Vec::from_iter(all.iter().copied().filter(|entry| entry.start_offset < log.end.0))
    };
    let entries = with_batches(file);
    if entries == with_batches(derived) || starting_at(entries.clone(), log.start) == derived {
        return true;
    }
    // When Kafka moves its log start to a snapshot, it removes the epochs below that offset from the file.
    // After a restart, its log starts at the first segment again. So the file may begin at the end of a
    // snapshot.
    let Some(first) = entries.first() else { return false };
    let start = Offset(first.start_offset);
    snapshots.iter().any(|snapshot| snapshot.id.end_offset == start)
        && starting_at(derived.to_vec(), start) == entries
}

/// The entries of a log that starts at `start`.
pub fn starting_at(entries: Vec<EpochEntry>, start: Offset) -> Vec<EpochEntry> {
    let mut cache = EpochCache::new(entries);
    cache.cut_before(start);
    cache.entries().to_vec()
}

/// The first offset for which file and batches have different epochs. One of them is damaged: neither has a
/// checksum for the epoch.
pub fn difference(file: &[EpochEntry], derived: &[EpochEntry]) -> String {
    let mut offsets: Vec<i64> = file.iter().chain(derived).map(|entry| entry.start_offset).collect();
    offsets.sort_unstable();
    let text = |epoch: Option<Epoch>| epoch.map_or("no epoch".to_string(), |epoch| epoch.to_string());
    for offset in offsets {
        let (in_file, in_log) = (epoch_at(file, Offset(offset)), epoch_at(derived, Offset(offset)));
        if in_file != in_log {
            return format!(
                "at offset {offset} it has leader epoch {}, and the batches have {}",
                text(in_file),
                text(in_log)
            );
        }
    }
    "it disagrees with the batches".to_string()
}
