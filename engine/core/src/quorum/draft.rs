//! The state of the cluster with all records that a leader has queued, and the append that keeps it so.
//!
//! A committed record that does not fit the state stops each node that replays it, for ever. So records are applied here first.
//! `controller_rules.rs` adds what only a Kafka controller demands.

use super::controller_rules;
use super::error::QuorumError;
use super::term::Term;
use crate::bootstrap::{ReplayedState, metadata_version_upgrade};
use crate::error::EngineError;
use crate::log::leader_batch::LeaderBatch;
use crate::values::config::LogConfig;
use crate::values::error::ErrorKind;
use crate::values::ids::Offset;
use kraftlog_codecs::batch::{Batch, HEADER_BYTES, data_record_bytes, patch_offset_and_epoch};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{BeginTransactionRecord, EndTransactionRecord, MetadataRecord, NoOpRecord};
use kraftlog_image::{Image, Replayer};

/// No transaction is open between two calls.
pub(super) struct Draft {
    replayer: Replayer,
    /// The rules for the cluster id, which an image does not have.
    replayed: ReplayedState,
    /// The end of this leader's last change of the voters. The log knows a change only when it is written.
    pub(super) voters_end: Offset,
    /// The end of what was queued when the queue has last refused an append.
    pub(super) full_queue_end: Offset,
}

impl Draft {
    pub(super) fn new(image: Image, replayed: ReplayedState) -> Result<Draft, EngineError> {
        check_understood(&image)?;
        Ok(Draft {
            replayer: Replayer::new(image),
            replayed,
            voters_end: Offset::ZERO,
            full_queue_end: Offset::ZERO,
        })
    }

    pub(super) fn image(&self) -> &Image {
        self.replayer.image()
    }

    /// Queues the records, and returns their end. After an error, either nothing has changed, or the term is over.
    pub(super) fn append(
        &mut self,
        term: &Term,
        records: &[MetadataRecord<'_>],
    ) -> Result<Offset, EngineError> {
        let mut replayed = self.replayed.clone();
        let values = encode(records, self.end(), &mut replayed)?;
        controller_rules::check(self.image(), records, &values)?;

        self.queue(term, &values, replayed)
    }

    /// As [`append`](Draft::append), for a metadata.version that the rules of a Kafka controller refuse.
    pub(super) fn upgrade_metadata_version(
        &mut self,
        term: &Term,
        to: MetadataVersion,
        cluster_id: &str,
    ) -> Result<Offset, EngineError> {
        let values = metadata_version_upgrade(&self.replayed, to, Some(cluster_id))?;

        let mut replayed = self.replayed.clone();
        for value in &values {
            replayed.apply_record(self.end(), &MetadataRecord::decode(value)?.record)?;
        }
        self.queue(term, &values, replayed)
    }

    /// `replayed` is the state after these records.
    fn queue(
        &mut self,
        term: &Term,
        values: &[Vec<u8>],
        replayed: ReplayedState,
    ) -> Result<Offset, EngineError> {
        if self.commit_for_room(term) > term.log.high_watermark() {
            return Err(QuorumError::NoRoom { limit: term.log.options().uncommitted_records_max }.into());
        }

        let mut batches = pack(term, values, version_of(&self.replayed))?;
        let bytes = batches.iter().map(|batch| batch.bytes.len()).sum();
        let mut share = term.log.take_share(bytes).inspect_err(|_| self.full_queue_end = self.end())?;

        let (before, mut end) = (self.image().clone(), self.end());
        if let Err(error) = self.apply(term, &mut batches) {
            self.replayer = Replayer::new(before);
            return Err(error);
        }
        self.replayed = replayed;

        for batch in batches {
            let share = share.split(batch.bytes.len());
            let leader = term.log.as_leader(term.epoch);
            let queued = term.log.queue_as_leader(share, leader, batch, |order| order.check_ends_at(end));
            end = queued.map_err(|error| term.end_after(error))?.appended.end();
        }
        self.advance_to(term, end);
        Ok(end)
    }

    /// The lowest high watermark with which the leader is below its limit of records that are not committed.
    pub(super) fn commit_for_room(&self, term: &Term) -> Offset {
        Offset(self.end().0.saturating_sub_unsigned(term.log.options().uncommitted_records_max - 1))
    }

    pub(super) fn advance_to(&mut self, term: &Term, end: Offset) {
        self.replayer.advance(end.0, term.epoch.0);
    }

    pub(super) fn end(&self) -> Offset {
        Offset(self.replayer.next_offset())
    }

    fn apply(&mut self, term: &Term, batches: &mut [LeaderBatch]) -> Result<(), EngineError> {
        for batch in batches {
            patch_offset_and_epoch(&mut batch.bytes, self.end().0, term.epoch.0);
            self.replayer
                .apply_batch(&Batch::parse(&batch.bytes)?)
                .map_err(|error| QuorumError::Conflict(error.conflict))?;
        }
        check_understood(self.image())
    }
}

fn check_understood(image: &Image) -> Result<(), EngineError> {
    image
        .incomplete()
        .map_or(Ok(()), |reason| Err(QuorumError::NotUnderstood { reason: reason.to_string() }.into()))
}

fn version_of(replayed: &ReplayedState) -> MetadataVersion {
    replayed.metadata_version().expect("the activation has committed a metadata.version")
}

/// Encodes each record for the metadata.version that is in force at its place.
fn encode(
    records: &[MetadataRecord<'_>],
    at: Offset,
    replayed: &mut ReplayedState,
) -> Result<Vec<Vec<u8>>, EngineError> {
    let refused = |error| EngineError::new(ErrorKind::Refused, error);
    let mut values = Vec::with_capacity(records.len());

    for (index, record) in records.iter().enumerate() {
        // With a transaction of the caller, the records of another task could be acknowledged, and then aborted with it.
        use MetadataRecord::{AbortTransaction, BeginTransaction, EndTransaction};
        if matches!(record, BeginTransaction(_) | EndTransaction(_) | AbortTransaction(_)) {
            return Err(QuorumError::TransactionMarker { index }.into());
        }

        values.push(value(index, record, version_of(replayed))?);
        replayed.apply_record(at, record).map_err(refused)?;
    }
    replayed.check(at).map_err(refused)?;
    Ok(values)
}

fn value(
    index: usize,
    record: &MetadataRecord<'_>,
    version: MetadataVersion,
) -> Result<Vec<u8>, EngineError> {
    let record_version = record.version_at(version).ok_or(QuorumError::NotInVersion { index, version })?;

    let mut value = Vec::new();
    record.encode(record_version, &mut value)?;
    Ok(value)
}

/// One batch if the records fit, or else a transaction.
fn pack(term: &Term, values: &[Vec<u8>], version: MetadataVersion) -> Result<Vec<LeaderBatch>, EngineError> {
    let (config, now_ms) = (term.log.options(), term.log.now_ms());
    let build = |values: &[Vec<u8>]| LeaderBatch::build(config, term.epoch, now_ms, values);
    if fitting(config, values) >= values.len() || !version.has_transactions() {
        return Ok(vec![build(values)?]);
    }

    // A Kafka controller cannot start from a snapshot that ends directly before a Begin record. No snapshot ends inside a batch.
    let marker = |record: MetadataRecord<'_>| value(0, &record, version);
    let begin = [marker(NoOpRecord::default().into())?, marker(BeginTransactionRecord::default().into())?];
    let mut batches = vec![build(&begin)?];

    let mut rest = values;
    while !rest.is_empty() {
        let (first, later) = rest.split_at(fitting(config, rest));
        batches.push(build(first)?);
        rest = later;
    }
    batches.push(build(&[marker(EndTransactionRecord::default().into())?])?);
    Ok(batches)
}

/// How many of the first records fit into a batch. At least one, so that a record that is too large gets the refusal of its batch.
fn fitting(config: &LogConfig, values: &[Vec<u8>]) -> usize {
    let bytes_max = config.segment_bytes_max.min(config.batch_bytes_max as u64);
    let mut bytes = HEADER_BYTES;

    let fits = |(delta, value): &(i32, &Vec<u8>)| {
        bytes += data_record_bytes(*delta, value.len());
        bytes as u64 <= bytes_max
    };
    (0..config.batch_records_max).zip(values).take_while(fits).count().max(1)
}
