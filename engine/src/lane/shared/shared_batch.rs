//! The small appends of a `Leadership` that wait together share a batch, as in Kafka's leader.
//!
//! A header has 61 bytes, and most records have fewer. Each follower, each fetch, and each loader also has work for each batch.
//! The callers write their records directly into that batch, and the lane adds header and CRC ([`AppendOp::seal`]). No append
//! waits for this, and none is divided. Nobody can read the batch before it is complete.

use crate::lane::shared::appends::{AppendOp, FirstCall, JOINED_BYTES_MAX, Kind};
use crate::log_state::checked::BatchSummary;
use crate::log_state::marks::Mark;
use crate::sync::semaphore::Permit;
use crate::values::config::LogConfig;
use crate::values::outcome::append::Appended;
use kraftlog_codecs::batch::{BatchBuilder, BatchHeader, BatchOptions, HEADER_BYTES, data_record_bytes};
use kraftlog_codecs::metadata::examine;

/// In a shared batch, the offset delta and the length of a record grow by at most one byte each. 30 records then grow by less
/// than the header that they save, so their permit of the budget is enough.
const RECORDS_MAX: usize = HEADER_BYTES / 2;

/// The records of one append, which have passed the checks of a leader.
pub(crate) struct SmallRecords<I> {
    pub(crate) values: I,
    /// Their size as a batch of their own.
    pub(crate) bytes: usize,
    timestamp: i64,
}

impl<'a, I: ExactSizeIterator<Item = &'a [u8]>> SmallRecords<I> {
    /// `None` if they need a batch of their own. The log may refuse that batch.
    pub(crate) fn check(config: &LogConfig, timestamp: i64, values: I) -> Option<SmallRecords<I>>
    where
        I: Clone,
    {
        let records_max = RECORDS_MAX.min(config.batch_records_max as usize);
        if !config.check_records || !(1..=records_max).contains(&values.len()) {
            return None;
        }

        let sizes = (0..).zip(values.clone()).map(|(delta, value)| data_record_bytes(delta, value.len()));
        let bytes = HEADER_BYTES + sizes.sum::<usize>();

        // The rules for snapshots need the batch boundaries of markers and of the metadata.version.
        let is_plain = |value| Mark::of_value(value).is_none() && examine(value).is_ok();
        let may_share = bytes <= shared_bytes_max(config) && values.clone().all(is_plain);
        may_share.then_some(SmallRecords { values, bytes, timestamp })
    }

    fn add_to(self, mut builder: BatchBuilder<'_>) -> BatchHeader {
        for value in self.values {
            builder.append(None, value).expect("these records and their size were checked");
        }
        builder.pause()
    }
}

impl AppendOp {
    pub(crate) fn with_shared_batch<'a>(
        call: FirstCall,
        records: SmallRecords<impl ExactSizeIterator<Item = &'a [u8]>>,
    ) -> AppendOp {
        let mut bytes = Vec::with_capacity(records.bytes);
        let options = BatchOptions::data(call.appended.first.0, call.appended.epoch.0, records.timestamp);
        let header = records.add_to(BatchBuilder::new(&mut bytes, options));

        let batches = vec![BatchSummary { header, effects: None }];
        AppendOp::new(call, Kind::SharedBatch, bytes, batches)
    }

    /// True if [`add_records`](AppendOp::add_records) may add these, which have these offsets.
    pub(crate) fn takes_records<I>(
        &self,
        records: &SmallRecords<I>,
        appended: Appended,
        config: &LogConfig,
    ) -> bool {
        self.kind == Kind::SharedBatch
            && appended.epoch == self.appended.epoch
            && self.bytes.len() + records.bytes <= shared_bytes_max(config)
            && appended.end() - self.appended.first <= i64::from(config.batch_records_max)
            && self.calls < config.group_batches_max
    }

    /// The batch gets the timestamp of its last call.
    pub(crate) fn add_records<'a>(
        &mut self,
        permit: &mut Permit,
        records: SmallRecords<impl ExactSizeIterator<Item = &'a [u8]>>,
    ) {
        let header = BatchHeader { max_timestamp: records.timestamp, ..self.batches[0].header };
        self.batches[0].header = records.add_to(BatchBuilder::resume(&mut self.bytes, &header));
        self.add_call(self.appended.end()..self.batches[0].next(), permit);
    }
}

/// A shared batch fits into each group and each segment.
fn shared_bytes_max(config: &LogConfig) -> usize {
    let segment_bytes_max = usize::try_from(config.segment_bytes_max).unwrap_or(usize::MAX);
    JOINED_BYTES_MAX.min(config.batch_bytes_max).min(config.group_bytes_max).min(segment_bytes_max)
}
