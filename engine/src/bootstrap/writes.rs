//! Puts the bootstrap records into batches.
//!
//! From metadata.version 3.6-IV1, the records are a transaction, in one batch if they fit. Otherwise, the
//! record that sets the metadata.version is in the last batch, together with the End record: Kafka cannot
//! start on a log that ends between these two, but it repeats a bootstrap without a metadata.version.
//! Earlier versions have no transactions, so all records must fit into one batch.
//!
//! No batch is empty. A Kafka controller splits the records in another way: see `kafka_split.rs`.

use crate::values::config::LogConfig;
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, HEADER_BYTES, data_record_bytes};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, MetadataRecord,
};
use std::collections::VecDeque;
use std::ops::Range;

/// The maximum number of records in one batch. A Kafka controller has the same limit.
pub const WRITE_RECORDS_MAX: usize = 10_000;
/// An Abort record joins only a batch with fewer bytes.
const SMALL_BATCH_BYTES: usize = 1 << 20;

/// Kafka's name of the transaction.
const TRANSACTION_NAME: &str = "Bootstrap records";

/// The bootstrap records are too large. Nothing was written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BootstrapTooLarge {
    /// The records do not fit into one batch, and this metadata.version has no transactions.
    #[error(
        "{records} bootstrap records need one batch of {bytes} bytes, because metadata.version {version} has no \
         transactions; a batch has at most {WRITE_RECORDS_MAX} records and {BATCH_BYTES_MAX} bytes"
    )]
    Atomic {
        /// The number of records.
        records: usize,
        /// The size of a batch with all of them.
        bytes: usize,
        /// The metadata.version.
        version: MetadataVersion,
    },
    /// One record is larger than the largest batch.
    #[error(
        "bootstrap record {record} needs a batch of {bytes} bytes; a batch has at most {BATCH_BYTES_MAX}"
    )]
    Record {
        /// The index of the record, from 0.
        record: usize,
        /// The size of a batch with only this record.
        bytes: usize,
    },
    /// Records that must be in one batch exceed the limits of this log, which are lower than Kafka's.
    #[error(
        "the bootstrap needs a batch of {records} record(s) and {bytes} bytes, but this log allows {records_max} and {bytes_max}; raise \
         `batch_records_max`, `batch_bytes_max`, or `segment_bytes_max` of its `LogConfig`"
    )]
    Limits {
        /// The number of records.
        records: usize,
        /// The size of their batch.
        bytes: usize,
        /// The most records in a batch of this log.
        records_max: usize,
        /// The size of the largest batch of this log.
        bytes_max: usize,
    },
}

/// What one batch of a bootstrap may have.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    records_max: usize,
    bytes_max: usize,
}

impl Limits {
    pub(super) const KAFKA: Limits = Limits { records_max: WRITE_RECORDS_MAX, bytes_max: BATCH_BYTES_MAX };

    /// Those of the log, where they are lower than Kafka's.
    pub(super) fn of(config: &LogConfig) -> Limits {
        let records_max = usize::try_from(config.batch_records_max).unwrap_or(0);
        let segment_bytes_max = usize::try_from(config.segment_bytes_max).unwrap_or(usize::MAX);
        Limits {
            records_max: records_max.min(WRITE_RECORDS_MAX),
            bytes_max: config.batch_bytes_max.min(segment_bytes_max).min(BATCH_BYTES_MAX),
        }
    }

    /// Returns true if one batch can have this number of records with this total size.
    fn allow(self, records: usize, bytes: usize) -> bool {
        records <= self.records_max && HEADER_BYTES + bytes <= self.bytes_max
    }

    fn check(self, records: usize, bytes: usize) -> Result<(), BootstrapTooLarge> {
        if self.allow(records, bytes) {
            return Ok(());
        }
        let Limits { records_max, bytes_max } = self;
        Err(BootstrapTooLarge::Limits { records, bytes: HEADER_BYTES + bytes, records_max, bytes_max })
    }
}

/// Returns the batches to append, in order. Each is a list of encoded records that is not empty, with at most
/// [`BATCH_BYTES_MAX`] bytes and [`WRITE_RECORDS_MAX`] records.
///
/// # Errors
/// [`BootstrapTooLarge`].
pub(crate) fn bootstrap_writes(
    records: &[Vec<u8>],
    version: MetadataVersion,
) -> Result<Vec<Vec<Vec<u8>>>, BootstrapTooLarge> {
    if records.is_empty() {
        return Ok(Vec::new());
    }

    let mut sizes = Sizes::default();
    records.iter().for_each(|record| sizes.add(record));

    // If there are several, the last one counts, as in Kafka.
    let version_at = records.iter().rposition(|record| sets_version(record));
    let version_record = version_at.map(|index| VersionRecord { index, len: records[index].len() });
    Ok(Packer::new(sizes, version, version_record, Limits::KAFKA)?.pack_all(records))
}

/// Returns the records between a Begin and an End record.
pub(super) fn transaction(records: &[Vec<u8>]) -> Vec<Vec<u8>> {
    [&[begin()], records, &[end()]].concat()
}

pub(super) fn abort_record() -> Vec<u8> {
    let record =
        AbortTransactionRecord { reason: Some("Controller failover"), ..AbortTransactionRecord::default() };
    value(record.into())
}

fn begin() -> Vec<u8> {
    let name = Some(TRANSACTION_NAME);
    value(BeginTransactionRecord { name, ..BeginTransactionRecord::default() }.into())
}

fn end() -> Vec<u8> {
    value(EndTransactionRecord::default().into())
}

/// Encodes a record at version 0. The caller must pass valid values.
pub(super) fn value(record: MetadataRecord<'_>) -> Vec<u8> {
    let mut out = Vec::new();
    let encoded = record.encode(0, &mut out);
    assert!(encoded.is_ok(), "a record of constants cannot be encoded: {encoded:?}");
    out
}

/// Returns true for the record that sets the metadata.version.
pub(super) fn sets_version(record: &[u8]) -> bool {
    matches!(
        MetadataRecord::decode(record).map(|framed| framed.record),
        Ok(MetadataRecord::FeatureLevel(feature)) if feature.name == METADATA_VERSION
    )
}

/// Returns the size of a batch with these records. The first one has the offset `first` in the batch.
pub(super) fn batch_bytes(first: usize, records: &[Vec<u8>]) -> usize {
    HEADER_BYTES + records_bytes(first, records)
}

fn records_bytes(first: usize, records: &[impl AsRef<[u8]>]) -> usize {
    (first..).zip(records).map(|(index, record)| record_bytes(index, record.as_ref())).sum()
}

/// Returns the size of a record at this index of a batch.
fn record_bytes(index: usize, record: &[u8]) -> usize {
    data_record_bytes(i32::try_from(index).unwrap_or(i32::MAX), record.len())
}

/// The sizes of all records, which a [`Packer`] needs before it gets the first one.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Sizes {
    records: usize,
    /// Their size in one batch.
    bytes: usize,
    /// Their size after a Begin record, where each one has a higher offset.
    bytes_after_begin: usize,
    /// The size of the largest one at the begin of a batch.
    largest_bytes: usize,
    /// The first record that fits into no batch.
    too_large: Option<BootstrapTooLarge>,
}

impl Sizes {
    pub(super) fn add(&mut self, record: &[u8]) {
        let bytes = HEADER_BYTES + record_bytes(0, record);
        if bytes > BATCH_BYTES_MAX && self.too_large.is_none() {
            self.too_large = Some(BootstrapTooLarge::Record { record: self.records, bytes });
        }

        self.largest_bytes = self.largest_bytes.max(bytes - HEADER_BYTES);
        self.bytes += record_bytes(self.records, record);
        self.bytes_after_begin += record_bytes(self.records + 1, record);
        self.records += 1;
    }

    pub(super) fn records(&self) -> usize {
        self.records
    }
}

/// The encoded records of one batch, in one buffer.
#[derive(Default)]
pub(super) struct RecordList {
    values: Vec<u8>,
    ranges: Vec<Range<usize>>,
}

impl RecordList {
    pub(super) fn iter(&self) -> impl Iterator<Item = &[u8]> + Send {
        self.ranges.iter().map(|range| &self.values[range.clone()])
    }

    pub(super) fn bytes(&self) -> usize {
        self.values.len()
    }

    fn len(&self) -> usize {
        self.ranges.len()
    }

    fn insert(&mut self, index: usize, record: &[u8]) {
        let start = self.values.len();
        self.values.extend_from_slice(record);
        self.ranges.insert(index, start..self.values.len());
    }
}

/// The bootstrap record that sets the metadata.version.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct VersionRecord {
    pub(super) index: usize,
    pub(super) len: usize,
}

/// Fills one batch after the other. It must get exactly the records whose sizes it was given.
pub(super) struct Packer {
    limits: Limits,
    full: VecDeque<RecordList>,
    open: RecordList,
    /// The size of the records in the open batch.
    open_bytes: usize,
    records_added: usize,
    records_expected: usize,
    /// The index of the record that moves to the last batch.
    moved: Option<usize>,
    /// The records at the end, which must be in one batch.
    last: Vec<Vec<u8>>,
    must_abort: bool,
}

impl Packer {
    pub(super) fn new(
        sizes: Sizes,
        version: MetadataVersion,
        version_record: Option<VersionRecord>,
        limits: Limits,
    ) -> Result<Packer, BootstrapTooLarge> {
        let Sizes { records, bytes, bytes_after_begin, largest_bytes, too_large } = sizes;
        if let Some(error) = too_large {
            return Err(error);
        }

        let mut packer = Packer {
            limits,
            full: VecDeque::new(),
            open: RecordList::default(),
            open_bytes: 0,
            records_added: 0,
            records_expected: records,
            moved: None,
            last: Vec::new(),
            must_abort: false,
        };
        if !version.has_transactions() {
            if !Limits::KAFKA.allow(records, bytes) {
                return Err(BootstrapTooLarge::Atomic { records, bytes: HEADER_BYTES + bytes, version });
            }
            limits.check(records, bytes)?;
            return Ok(packer);
        }

        // Each record may begin a batch. The Abort record is the largest one that is not among them.
        limits.check(1, largest_bytes.max(record_bytes(0, &abort_record())))?;
        let bytes = record_bytes(0, &begin()) + bytes_after_begin + record_bytes(records + 1, &end());
        if !limits.allow(records + 2, bytes)
            && let Some(VersionRecord { index, len }) = version_record
        {
            limits.check(2, data_record_bytes(0, len) + record_bytes(1, &end()))?;
            packer.moved = Some(index);
        }

        packer.put(&[begin()]);
        packer.last.push(end());
        Ok(packer)
    }

    /// Puts an Abort record before all others. Call it before the first record is added.
    pub(super) fn abort_first(&mut self) {
        self.must_abort = true;
    }

    pub(super) fn add(&mut self, record: &[u8]) {
        if self.moved == Some(self.records_added) {
            self.last.insert(0, record.to_vec());
        } else {
            self.put(&[record]);
        }
        self.records_added += 1;
    }

    /// Takes the next batch, if it is complete.
    pub(super) fn take_full(&mut self) -> Option<RecordList> {
        self.full.pop_front()
    }

    /// Returns the batches that were not taken.
    pub(super) fn finish(mut self) -> VecDeque<RecordList> {
        assert_eq!(self.records_added, self.records_expected, "the number of bootstrap records has changed");

        let last = std::mem::take(&mut self.last);
        self.put(&last);
        self.close_batch();
        self.full
    }

    /// Returns all batches at once.
    pub(super) fn pack_all<'a>(
        mut self,
        records: impl IntoIterator<Item = &'a Vec<u8>>,
    ) -> Vec<Vec<Vec<u8>>> {
        records.into_iter().for_each(|record| self.add(record));
        self.finish().into_iter().map(|batch| batch.iter().map(<[u8]>::to_vec).collect()).collect()
    }

    /// Adds records that must be in the same batch.
    fn put(&mut self, together: &[impl AsRef<[u8]>]) {
        self.open_bytes += records_bytes(self.open.len(), together);
        if !self.limits.allow(self.open.len() + together.len(), self.open_bytes) {
            // The next batch probably has the same size.
            let bytes = self.open.bytes();
            self.close_batch();
            self.open.values.reserve(bytes);
            self.open_bytes = records_bytes(0, together);
        }

        for record in together {
            self.open.insert(self.open.len(), record.as_ref());
        }
    }

    fn close_batch(&mut self) {
        let mut batch = std::mem::take(&mut self.open);

        if std::mem::take(&mut self.must_abort) {
            // Kafka puts this record into the batch of the Begin record. So does this code, if the batch is small and has space for it.
            let abort = abort_record();
            let moved: usize =
                (1..).zip(batch.iter()).map(|(index, record)| record_bytes(index, record)).sum();
            if batch.bytes() < SMALL_BATCH_BYTES
                && self.limits.allow(batch.len() + 1, record_bytes(0, &abort) + moved)
            {
                batch.insert(0, &abort);
            } else {
                let mut alone = RecordList::default();
                alone.insert(0, &abort);
                self.full.push_back(alone);
            }
        }
        self.full.push_back(batch);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
    use kraftlog_codecs::metadata::{FeatureLevelRecord, NoOpRecord, TopicRecord};

    fn version_record(level: i16) -> Vec<u8> {
        let record = FeatureLevelRecord {
            name: METADATA_VERSION,
            feature_level: level,
            ..FeatureLevelRecord::default()
        };
        value(record.into())
    }

    /// A record with a value of this size.
    fn record_of(bytes: usize) -> Vec<u8> {
        let mut record = value(NoOpRecord::default().into());
        record.resize(bytes, 0);
        record
    }

    fn kinds(batch: &[Vec<u8>]) -> Vec<&'static str> {
        batch.iter().filter_map(|r| MetadataRecord::decode(r).unwrap().record.type_name()).collect()
    }

    fn built_bytes(records: &[Vec<u8>]) -> usize {
        let mut out = Vec::new();
        let options = BatchOptions { bytes_max: usize::MAX, ..BatchOptions::data(0, 0, 0) };
        let mut builder = BatchBuilder::new(&mut out, options);
        records.iter().for_each(|record| builder.append(None, record).unwrap());
        builder.finish();
        out.len()
    }

    #[test]
    fn a_small_bootstrap_is_one_transaction_in_one_batch() {
        let records = [version_record(33), value(NoOpRecord::default().into())];
        let writes = bootstrap_writes(&records, MetadataVersion(33)).unwrap();
        assert_eq!(writes.len(), 1);
        assert_eq!(
            kinds(&writes[0]),
            ["BEGIN_TRANSACTION_RECORD", "FEATURE_LEVEL_RECORD", "NO_OP_RECORD", "END_TRANSACTION_RECORD"]
        );
        assert_eq!(bootstrap_writes(&[], MetadataVersion(33)), Ok(Vec::new()));
        assert_eq!(bootstrap_writes(&[], MetadataVersion(11)), Ok(Vec::new()));
    }

    #[test]
    fn a_large_bootstrap_has_the_metadata_version_and_the_end_record_in_the_last_batch() {
        let name = "x".repeat(30_000);
        let topic = TopicRecord { name: &name, ..TopicRecord::default() };
        let mut records = vec![version_record(33)];
        records.extend(std::iter::repeat_n(value(topic.into()), 700));
        let writes = bootstrap_writes(&records, MetadataVersion(33)).unwrap();
        assert_eq!(writes.len(), 3, "21 MB need three batches");
        assert_eq!(kinds(&writes[0])[0], "BEGIN_TRANSACTION_RECORD");
        let last = kinds(writes.last().unwrap());
        assert_eq!(last[last.len() - 2..], ["FEATURE_LEVEL_RECORD", "END_TRANSACTION_RECORD"]);
        assert!(writes[..2].iter().all(|batch| !kinds(batch).contains(&"FEATURE_LEVEL_RECORD")));
        assert!(writes.iter().all(|batch| built_bytes(batch) <= BATCH_BYTES_MAX));
        assert_eq!(writes.iter().map(Vec::len).sum::<usize>(), 703);
    }

    /// Kafka cuts such a write into pieces and appends an empty one after 10,000 or 20,000 records.
    #[test]
    fn no_batch_is_empty_at_any_number_of_records() {
        let no_op = value(NoOpRecord::default().into());
        for (count, with_transactions, without) in [
            (1, vec![3], Some(vec![1])),
            (9_998, vec![10_000], Some(vec![9_998])),
            (9_999, vec![9_999, 2], Some(vec![9_999])),
            (10_000, vec![10_000, 2], Some(vec![10_000])),
            (10_001, vec![10_000, 3], None),
            (20_000, vec![10_000, 10_000, 2], None),
        ] {
            let mut records = vec![no_op.clone(); count];
            records[0] = version_record(33);
            let writes = bootstrap_writes(&records, MetadataVersion(33)).unwrap();
            assert_eq!(writes.iter().map(Vec::len).collect::<Vec<_>>(), with_transactions, "{count} records");
            let last = kinds(writes.last().unwrap());
            assert!(count < 9_999 || last.ends_with(&["FEATURE_LEVEL_RECORD", "END_TRANSACTION_RECORD"]));

            records[0] = version_record(11);
            match (bootstrap_writes(&records, MetadataVersion(11)), without) {
                (Ok(writes), Some(lens)) => {
                    assert_eq!(writes.iter().map(Vec::len).collect::<Vec<_>>(), lens, "{count} records");
                }
                (Err(BootstrapTooLarge::Atomic { records, .. }), None) => assert_eq!(records, count),
                (writes, _) => panic!("{count} records: {:?}", writes.map(|writes| writes.len())),
            }
        }
    }

    #[test]
    fn without_transactions_the_limit_is_one_batch_of_exactly_eight_mebibytes() {
        let mut records = vec![version_record(11), record_of(4 << 20), record_of(4 << 20)];
        let too_much = built_bytes(&records) - BATCH_BYTES_MAX;
        let shorter = (4 << 20) - too_much;
        records[2].truncate(shorter);
        assert_eq!(built_bytes(&records), BATCH_BYTES_MAX);
        assert_eq!(bootstrap_writes(&records, MetadataVersion(11)).unwrap(), [records.clone()]);
        // With transactions, there are two more records, and so two batches.
        assert_eq!(bootstrap_writes(&records, MetadataVersion(13)).unwrap().len(), 2);

        records[2].push(0);
        let refused = bootstrap_writes(&records, MetadataVersion(11)).unwrap_err();
        let (bytes, version) = (BATCH_BYTES_MAX + 1, MetadataVersion(11));
        assert_eq!(refused, BootstrapTooLarge::Atomic { records: 3, bytes, version });
        assert!(refused.to_string().contains("one batch of 8388609 bytes"), "{refused}");
    }

    #[test]
    fn a_record_that_fits_into_no_batch_is_refused_at_every_metadata_version() {
        let largest = BATCH_BYTES_MAX - (built_bytes(&[record_of(8_000_000)]) - 8_000_000);
        for level in [11, 33] {
            let records = [version_record(level), record_of(largest + 1)];
            let refused = bootstrap_writes(&records, MetadataVersion(level)).unwrap_err();
            assert_eq!(refused, BootstrapTooLarge::Record { record: 1, bytes: BATCH_BYTES_MAX + 1 });
        }
        let records = [version_record(33), record_of(largest)];
        assert_eq!(bootstrap_writes(&records, MetadataVersion(33)).unwrap().len(), 3);
    }
}
