//! The scan of one segment: which batches it contains, and where the first bad one is.
//!
//! Work is linear in the bytes of the file. Memory is bounded by the largest batch in it. Nothing is written.

use crate::log_state::control::changes_quorum;
use crate::log_state::marks::{Mark, Marks};
use crate::log_state::segment::Indexer;
use crate::log_state::state::LastBatch;
use crate::recover::read::batch_reader::{BatchReader, Crcs};
use crate::recover::read::epoch_witnesses::other_epoch;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::read::log_extent::LogExtent;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::open_error::OpenError;
use bytes::Bytes;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::index::OffsetEntry;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_io::{File, IoError};

/// Bytes read at once.
const CHUNK_BYTES: u64 = 1 << 20;

/// Why the bytes at a position do not continue the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// Not a complete batch with a correct CRC.
    BadBatch { cause: DecodeError, crcs: Option<Crcs> },
    /// A complete batch whose base offset is not the end of the batch before it.
    Misplaced { base: Offset },
    /// A complete batch of a lower epoch than the batch before it.
    EpochGoesDown { epoch: Epoch },
    /// A complete batch of another epoch than the other files have for its offset.
    WrongEpoch { epoch: Epoch, expected: Epoch },
}

/// A record that this build must not ignore, because only a newer build understands it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NewerRecord {
    Level { offset: Offset, level: i16 },
    Type { offset: Offset, api_key: i16, version: i16 },
}

/// What the scans of all segments have found so far.
#[derive(Debug)]
pub(crate) struct Gathered {
    /// Where the next batch must begin.
    pub(crate) end: Offset,
    pub(crate) last_epoch: Epoch,
    pub(crate) epochs: Vec<EpochEntry>,
    /// Control batches with voters or kraft.version, by base offset.
    pub(crate) control: Vec<(Offset, Bytes)>,
    pub(crate) marks: Marks,
    pub(crate) last: Option<LastBatch>,
    pub(crate) newer: Option<NewerRecord>,
    /// The last state of a migration from ZooKeeper, with its offset.
    pub(crate) migration: Option<(Offset, i8)>,
    /// The last durable batch of the state file, if the log has another batch at its offset.
    pub(crate) evidence_differs: Option<LastBatch>,
}

impl Gathered {
    /// The state before the first batch, for a scan that begins at the offset `end`.
    pub(crate) fn new(end: Offset) -> Gathered {
        Gathered {
            end,
            last_epoch: Epoch::ZERO,
            epochs: Vec::new(),
            control: Vec::new(),
            marks: Marks::default(),
            last: None,
            newer: None,
            migration: None,
            evidence_differs: None,
        }
    }

    /// The valid part of the log. `first_base` is the base offset of its first segment.
    pub(crate) fn extent(&self, first_base: Option<Offset>) -> LogExtent {
        LogExtent {
            first_base: first_base.unwrap_or(Offset::ZERO),
            end: self.end,
            last_epoch: self.last_epoch,
        }
    }

    /// Refuses a log that has another last durable batch than the state file.
    pub(crate) fn check_last_durable(&self) -> Result<(), OpenError> {
        match self.evidence_differs {
            Some(last) => Err(OpenError::OtherBatch { offset: last.base, epoch: last.epoch, crc: last.crc }),
            None => Ok(()),
        }
    }
}

/// What one segment contains.
#[derive(Debug)]
pub(crate) struct Scanned {
    /// Bytes of valid batches from the start of the file.
    pub(crate) valid: u64,
    pub(crate) file_len: u64,
    pub(crate) fault: Option<Fault>,
    pub(crate) index: Vec<OffsetEntry>,
    pub(crate) indexer: Indexer,
    pub(crate) first_timestamp: Option<i64>,
    pub(crate) batches: u64,
    /// An entry of the index file does not belong to a batch.
    pub(crate) index_differs: bool,
}

/// Where the scan of one segment begins, and what is known of the batches before that position.
pub(crate) struct SegmentStart {
    pub(crate) position: u64,
    pub(crate) index: Vec<OffsetEntry>,
    pub(crate) indexer: Indexer,
    pub(crate) first_timestamp: Option<i64>,
}

impl SegmentStart {
    /// The first byte of a segment.
    pub(crate) fn front(base: Offset) -> SegmentStart {
        SegmentStart { position: 0, index: Vec::new(), indexer: Indexer::new(base), first_timestamp: None }
    }
}

/// What the batches are compared with.
pub(crate) struct Expected<'a> {
    /// Base offset of the segment.
    pub(crate) base: Offset,
    /// Entries of the index file.
    pub(crate) index_file: &'a [OffsetEntry],
    pub(crate) check_records: bool,
    /// The log is open, so its batches can be newer than `found`.
    pub(crate) is_live: bool,
    pub(crate) found: &'a FoundDir,
}

/// Reads one segment from `start` to its end or the first fault. `visit` gets each valid batch with its position.
pub(crate) async fn scan(
    file: &dyn File,
    start: SegmentStart,
    expected: &Expected<'_>,
    gathered: &mut Gathered,
    mut visit: impl FnMut(u64, &Batch<'_>),
) -> Result<Scanned, IoError> {
    let file_len = file.len().await?;
    let mut batches = BatchReader::new(file_len, start.position, CHUNK_BYTES);
    let mut index_file =
        IndexCheck { entries: expected.index_file, checked_from: start.position, differs: false };
    let mut scanned = Scanned {
        valid: start.position,
        file_len,
        fault: None,
        index: start.index,
        indexer: start.indexer,
        first_timestamp: start.first_timestamp,
        batches: 0,
        index_differs: false,
    };
    while let Some(next) = batches.next(file).await? {
        let position = batches.position;
        let taken = next
            .map_err(|cause| Fault::BadBatch { cause, crcs: batches.bad_crcs })
            .and_then(|header| take(batches.bytes(&header), &header, gathered, expected));
        let header = match taken {
            Ok(batch) => {
                visit(position, &batch);
                *batch.header()
            }
            Err(fault) => {
                scanned.fault = Some(fault);
                break;
            }
        };
        index_file.compare(position, header.last_offset() - expected.base.0);
        if let Some(entry) = scanned.indexer.add(&header, position) {
            scanned.index.push(entry);
        }
        if position == 0 {
            scanned.first_timestamp = Some(header.max_timestamp);
        }
        gathered.last = Some(LastBatch {
            segment: expected.base,
            position,
            base: Offset(header.base_offset),
            epoch: Epoch(header.leader_epoch),
            crc: header.crc,
        });
        scanned.batches += 1;
        batches.advance(&header);
        scanned.valid = batches.position;
    }
    let is_unchecked = |entry: &OffsetEntry| i64::from(entry.position) >= start.position.cast_signed();
    scanned.index_differs = index_file.differs || index_file.entries.iter().any(is_unchecked);
    Ok(scanned)
}

/// Compares the entries of an index file with the batches.
struct IndexCheck<'a> {
    /// The entries that have not been compared yet.
    entries: &'a [OffsetEntry],
    /// An earlier open has compared the entries before this position.
    checked_from: u64,
    differs: bool,
}

impl IndexCheck<'_> {
    /// Compares the entries up to `position` with the batch that begins there. `last_relative` is the last
    /// offset of that batch, relative to the base offset of the segment.
    fn compare(&mut self, position: u64, last_relative: i64) {
        while let Some((entry, rest)) = self.entries.split_first() {
            let entry_position = i64::from(entry.position);
            if entry_position > position.cast_signed() {
                return;
            }
            let is_batch =
                entry_position == position.cast_signed() && i64::from(entry.relative_offset) == last_relative;
            self.differs |= !is_batch && entry_position >= self.checked_from.cast_signed();
            self.entries = rest;
        }
    }
}

/// Checks one complete batch and adds it to what was gathered.
fn take<'b>(
    bytes: &'b [u8],
    header: &BatchHeader,
    gathered: &mut Gathered,
    expected: &Expected<'_>,
) -> Result<Batch<'b>, Fault> {
    let batch = Batch::parse(bytes).map_err(|cause| Fault::BadBatch { cause, crcs: None })?;
    let (base, epoch) = (Offset(header.base_offset), Epoch(header.leader_epoch));
    let crcs = Crcs { stored: header.crc, computed: batch.computed_crc() };
    if crcs.stored != crcs.computed {
        return Err(Fault::BadBatch { cause: DecodeError::BadCrc, crcs: Some(crcs) });
    }
    if base != gathered.end {
        return Err(Fault::Misplaced { base });
    }
    // After damage, the last batch says nothing about this one.
    let before = gathered.last.map(|last| last.epoch).filter(|epoch| *epoch == gathered.last_epoch);
    if let Some(recorded) = other_epoch(expected.found, &batch, before, expected.is_live) {
        return Err(Fault::WrongEpoch { epoch, expected: recorded });
    }
    if epoch < gathered.last_epoch {
        return Err(Fault::EpochGoesDown { epoch });
    }
    if let Some(last) = expected.found.current_state().and_then(|state| state.last)
        && last.base == base
        && (last.crc, last.epoch) != (header.crc, epoch)
    {
        gathered.evidence_differs = Some(last);
    }
    if gathered.epochs.last().is_none_or(|last| last.epoch < epoch.0) {
        gathered.epochs.push(EpochEntry { epoch: epoch.0, start_offset: base.0 });
    }
    batch.with_decompressed(|batch| {
        if changes_quorum(batch) {
            gathered.control.push((base, Bytes::copy_from_slice(bytes)));
        }
        if expected.check_records && !header.is_control() {
            check_records(batch, gathered);
        }
    });
    gathered.end = Offset(header.next_offset());
    gathered.last_epoch = epoch;
    Ok(batch)
}

/// Notes the records that `log_state/marks.rs` tracks, such as the begin and end of a transaction. Also notes
/// records that only a newer build understands, and the state of a migration from ZooKeeper.
///
/// Records that cannot be decoded are left to the reader of the log.
fn check_records(batch: &Batch<'_>, gathered: &mut Gathered) {
    let Ok(records) = batch.records() else { return };
    for record in records {
        let Ok(record) = record else { return };
        let offset = Offset(record.offset);
        if let Some(mark) = Mark::of_value(record.payload()) {
            gathered.marks.extend(batch.header(), [mark]);
        }
        let Ok(framed) = MetadataRecord::decode(record.value.unwrap_or_default()) else { continue };
        let newer = match framed.record {
            MetadataRecord::Unknown(unknown) => {
                NewerRecord::Type { offset, api_key: unknown.api_key, version: unknown.version }
            }
            MetadataRecord::FeatureLevel(feature)
                if feature.name == METADATA_VERSION
                    && !MetadataVersion(feature.feature_level).is_supported() =>
            {
                NewerRecord::Level { offset, level: feature.feature_level }
            }
            MetadataRecord::ZkMigrationState(state) => {
                gathered.migration = Some((offset, state.zk_migration_state));
                continue;
            }
            _ => continue,
        };
        gathered.newer.get_or_insert(newer);
    }
}
