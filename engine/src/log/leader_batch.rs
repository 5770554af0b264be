//! Builds and checks a batch that this node writes, on the caller's thread. `append.rs` gives it its place in the log.

use crate::contents::checked::{BatchSummary, Reading};
use crate::values::config::LogConfig;
use crate::values::ids::Epoch;
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::batch::{
    AppendError as BuildError, Batch, BatchBuilder, BatchOptions, HEADER_BYTES, data_record_bytes,
};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::NotKnown;

/// Exactly one batch, which has passed all checks of a leader.
pub(super) struct LeaderBatch {
    pub(super) bytes: Vec<u8>,
    pub(super) summary: BatchSummary,
}

impl LeaderBatch {
    /// Checks a batch that the caller has built.
    pub(super) fn check(config: &LogConfig, bytes: Vec<u8>) -> Result<LeaderBatch, AppendError> {
        let batch = parse(config, &bytes)?;
        batch.check_crc().map_err(bad_batch)?;
        let summary = check_records(config, &batch)?;
        Ok(LeaderBatch { bytes, summary })
    }

    /// Builds a batch of encoded records, and checks everything except the CRC that it has just computed.
    pub(super) fn build<R: AsRef<[u8]>>(
        config: &LogConfig,
        epoch: Epoch,
        timestamp: i64,
        records: impl IntoIterator<Item = R>,
    ) -> Result<LeaderBatch, AppendError> {
        let mut records = records.into_iter().peekable();
        let first_bytes = records.peek().ok_or(AppendError::Empty)?.as_ref().len();
        let likely_bytes = batch_bytes_if_equal(first_bytes, &records);
        let mut bytes = Vec::with_capacity(likely_bytes.min(config.batch_bytes_max));

        let options =
            BatchOptions { bytes_max: config.batch_bytes_max, ..BatchOptions::data(0, epoch.0, timestamp) };
        let mut builder = BatchBuilder::new(&mut bytes, options);
        for (index, record) in records.enumerate() {
            builder.append(None, record.as_ref()).map_err(|error| not_built(config, index, &error))?;
        }

        let count = builder.finish().records_count;
        if count > config.batch_records_max {
            return Err(too_large(config, bytes.len(), count));
        }

        // The limits of the queue and of the cache count only the length.
        if bytes.capacity() / 2 > bytes.len() {
            bytes.shrink_to_fit();
        }

        let summary = check_records(config, &parse(config, &bytes)?)?;
        Ok(LeaderBatch { bytes, summary })
    }
}

pub(super) fn check_fits_segment(bytes: usize, segment_bytes_max: u64) -> Result<(), AppendError> {
    if bytes as u64 > segment_bytes_max {
        return Err(AppendError::LargerThanSegment { bytes, segment_bytes_max });
    }
    Ok(())
}

/// Enough space for a batch of these records, if each one has `value_bytes`.
fn batch_bytes_if_equal(value_bytes: usize, records: &impl Iterator) -> usize {
    let (count, _) = records.size_hint();
    let record_bytes = data_record_bytes(i32::try_from(count).unwrap_or(i32::MAX), value_bytes);
    record_bytes.saturating_mul(count).saturating_add(HEADER_BYTES)
}

/// Checks the header and the size.
fn parse<'a>(config: &LogConfig, bytes: &'a [u8]) -> Result<Batch<'a>, AppendError> {
    if bytes.is_empty() {
        return Err(AppendError::Empty);
    }

    let batch = Batch::parse(bytes).map_err(bad_batch)?;
    if bytes.len() > config.batch_bytes_max {
        return Err(too_large(config, bytes.len(), batch.header().records_count));
    }
    check_fits_segment(bytes.len(), config.segment_bytes_max)?;
    if batch.bytes().len() != bytes.len() {
        return Err(bad_batch(DecodeError::TrailingBytes));
    }
    Ok(batch)
}

fn check_records(config: &LogConfig, batch: &Batch<'_>) -> Result<BatchSummary, AppendError> {
    let reading = if config.check_records { Reading::AsLeader } else { Reading::Nothing };
    BatchSummary::check(batch, 0, reading)
}

fn bad_batch(cause: DecodeError) -> AppendError {
    AppendError::BadBatch { position: 0, cause }
}

/// The builder has refused the record with this index.
fn not_built(config: &LogConfig, index: usize, error: &BuildError) -> AppendError {
    match error {
        BuildError::Full(full) => {
            too_large(config, full.batch_bytes + full.record_bytes, i32::try_from(index).unwrap_or(i32::MAX))
        }
        BuildError::Encode(_) => {
            AppendError::BadRecord { index, cause: NotKnown::NotARecord(DecodeError::BadValue) }
        }
    }
}

fn too_large(config: &LogConfig, bytes: usize, records: i32) -> AppendError {
    AppendError::BatchTooLarge {
        bytes,
        bytes_max: config.batch_bytes_max,
        records,
        records_max: config.batch_records_max,
    }
}
