//! The records of one append in one buffer, and their batches. This needs nothing of the image.

use super::tenure::Tenure;
use crate::log::leader_batch::LeaderBatch;
use crate::log::leader_steps::SmallRecords;
use crate::quorum::error::QuorumError;
use crate::sync::semaphore::Permit;
use crate::values::config::LogConfig;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::batch::{HEADER_BYTES, data_record_bytes};
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{BeginTransactionRecord, EndTransactionRecord, MetadataRecord, NoOpRecord};
use std::ops::Range;

/// Enough for most single records.
const INITIAL_BYTES: usize = 256;

pub(super) struct Encoded {
    /// The metadata.version before the first record.
    version: MetadataVersion,
    /// The one after the last record.
    next_version: MetadataVersion,
    /// A record sets the level of `kraft.version`.
    pub(super) has_kraft_version: bool,
    bytes: Vec<u8>,
    /// The end of each record.
    ends: Vec<usize>,
}

/// The records of one append, ready for the queue of the log.
pub(super) enum Packed<I> {
    Small(SmallRecords<I>),
    Batches(Vec<LeaderBatch>),
}

impl<'a, I: ExactSizeIterator<Item = &'a [u8]>> Packed<I> {
    pub(super) fn bytes(&self) -> usize {
        match self {
            Packed::Small(records) => records.bytes,
            Packed::Batches(batches) => batches.iter().map(|batch| batch.bytes.len()).sum(),
        }
    }

    /// Queues them after the records up to `end`, and returns their own end.
    pub(super) fn queue(
        self,
        tenure: &Tenure,
        mut permit: Permit,
        end: Offset,
    ) -> Result<Offset, AppendError> {
        match self {
            Packed::Small(records) => tenure.log.queue_small_records(permit, tenure.epoch, end, records),
            Packed::Batches(batches) => batches.into_iter().try_fold(end, |end, mut batch| {
                tenure.log.queue_own_batch(permit.split(batch.bytes.len()), tenure.epoch, end, &mut batch)
            }),
        }
    }
}

impl Encoded {
    pub(super) fn empty(version: MetadataVersion) -> Encoded {
        Encoded {
            version,
            next_version: version,
            has_kraft_version: false,
            bytes: Vec::with_capacity(INITIAL_BYTES),
            ends: Vec::new(),
        }
    }

    pub(super) fn new<'a>(
        version: MetadataVersion,
        records: impl IntoIterator<Item = impl Into<MetadataRecord<'a>>>,
    ) -> Result<Encoded, EngineError> {
        let mut encoded = Encoded::empty(version);
        for record in records {
            encoded.push(&record.into())?;
        }
        Ok(encoded)
    }

    /// As [`new`](Encoded::new), for records that are encoded already.
    pub(super) fn reencode<'a>(
        version: MetadataVersion,
        values: impl Iterator<Item = &'a [u8]>,
    ) -> Result<Encoded, EngineError> {
        let records = values.map(|value| MetadataRecord::decode(value).map(|framed| framed.record));
        Encoded::new(version, records.collect::<Result<Vec<_>, _>>()?)
    }

    pub(super) fn version(&self) -> MetadataVersion {
        self.version
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    pub(super) fn values(&self) -> impl ExactSizeIterator<Item = &[u8]> + Clone {
        self.values_in(0..self.ends.len())
    }

    pub(super) fn pack(
        &self,
        tenure: &Tenure,
        now_ms: i64,
    ) -> Result<Packed<impl ExactSizeIterator<Item = &[u8]> + use<'_>>, EngineError> {
        match SmallRecords::check(tenure.log.options(), now_ms, self.values()) {
            Some(records) => Ok(Packed::Small(records)),
            None => self.batches(tenure, now_ms).map(Packed::Batches),
        }
    }

    /// One batch if the records fit, or else a transaction.
    fn batches(&self, tenure: &Tenure, now_ms: i64) -> Result<Vec<LeaderBatch>, EngineError> {
        let (config, count) = (tenure.log.options(), self.ends.len());
        let build = |records: &Encoded, range| {
            LeaderBatch::build(config, tenure.epoch, now_ms, records.values_in(range))
        };
        if self.end_of_batch(config, 0) >= count || !self.version.has_transactions() {
            return Ok(vec![build(self, 0..count)?]);
        }

        // A Kafka controller cannot start from a snapshot that ends directly before a Begin record. No snapshot
        // ends inside a batch.
        let markers: [MetadataRecord<'_>; 3] = [
            NoOpRecord::default().into(),
            BeginTransactionRecord::default().into(),
            EndTransactionRecord::default().into(),
        ];
        let markers = Encoded::new(self.version, markers)?;
        let mut batches = vec![build(&markers, 0..2)?];

        let mut first = 0;
        while first < count {
            let end = self.end_of_batch(config, first);
            batches.push(build(self, first..end)?);
            first = end;
        }
        batches.push(build(&markers, 2..3)?);
        Ok(batches)
    }

    /// Encodes a record for the metadata.version that is in force at its place. After an error, drop all records.
    pub(super) fn push(&mut self, record: &MetadataRecord<'_>) -> Result<(), EngineError> {
        let version = self.next_version;
        let Some(record_version) = record.version_at(version) else {
            return Err(QuorumError::NotInVersion { index: self.ends.len(), version }.into());
        };
        record.encode(record_version, &mut self.bytes)?;
        self.ends.push(self.bytes.len());

        if let MetadataRecord::FeatureLevel(feature) = record {
            self.has_kraft_version |= feature.name == Feature::KRaftVersion.name();

            // The leader's image judges the new version later, under its lock.
            if feature.name == METADATA_VERSION {
                self.next_version = MetadataVersion(feature.feature_level);
            }
        }
        Ok(())
    }

    fn values_in(&self, indexes: Range<usize>) -> impl ExactSizeIterator<Item = &[u8]> + Clone {
        indexes.map(|index| {
            let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
            &self.bytes[start..self.ends[index]]
        })
    }

    /// The index after the records from `first` on that fit into a batch. At least one does, so that a record
    /// that is too large gets the refusal of its batch.
    fn end_of_batch(&self, config: &LogConfig, first: usize) -> usize {
        let bytes_max = config.segment_bytes_max.min(config.batch_bytes_max as u64);
        let mut bytes = HEADER_BYTES;

        let fits = |(delta, value): &(i32, &[u8])| {
            bytes += data_record_bytes(*delta, value.len());
            bytes as u64 <= bytes_max
        };
        let values = self.values_in(first..self.ends.len());
        first + (0..config.batch_records_max).zip(values).take_while(fits).count().max(1)
    }
}
