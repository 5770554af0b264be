//! Builds and checks a batch that this node writes, on the caller's thread. `enqueue.rs` gives it its place in the log.

use crate::log_state::checked::{BatchSummary, Reading};
use crate::values::config::LogConfig;
use crate::values::ids::Epoch;
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::batch::{
    AppendError as BuildError, Batch, BatchBuilder, BatchOptions, HEADER_BYTES, data_record_bytes,
};
use kraftlog_codecs::error::DecodeError;

/// The first record may be much larger than the others, so the buffer for a batch begins no larger than this.
const GUESS_BYTES_MAX: usize = 8 << 20;

/// Exactly one batch, which has passed all checks of a leader.
pub(crate) struct LeaderBatch {
    pub(crate) bytes: Vec<u8>,
    pub(super) summary: BatchSummary,
}

impl AsRef<[u8]> for LeaderBatch {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl LeaderBatch {
    /// Checks a batch that the caller has built.
    pub(super) fn check(config: &LogConfig, bytes: Vec<u8>) -> Result<LeaderBatch, AppendError> {
        let batch = parse(config, &bytes)?;
        batch.check_crc().map_err(bad_batch)?;
        let summary = check_records(config, &batch)?;
        Ok(LeaderBatch::new(bytes, summary))
    }

    /// Builds a batch of encoded records, and checks everything except the CRC that it has just computed.
    #[inline]
    pub(crate) fn build<R: AsRef<[u8]>>(
        config: &LogConfig,
        epoch: Epoch,
        timestamp: i64,
        records: impl IntoIterator<Item = R>,
    ) -> Result<LeaderBatch, AppendError> {
        let mut records = records.into_iter().peekable();
        let Some(first) = records.peek() else { return Err(AppendError::Empty) };
        let first_bytes = first.as_ref().len();
        let likely_bytes = batch_bytes_if_equal(first_bytes, &records);
        let mut bytes = Vec::with_capacity(likely_bytes.min(config.batch_bytes_max).min(GUESS_BYTES_MAX));

        let summary = build_at_end(&mut bytes, config, epoch, timestamp, records)?;
        Ok(LeaderBatch::new(bytes, summary))
    }

    #[inline]
    fn new(mut bytes: Vec<u8>, summary: BatchSummary) -> LeaderBatch {
        // The limit of the queue counts only the length.
        if bytes.capacity() / 2 > bytes.len() {
            bytes.shrink_to_fit();
        }
        LeaderBatch { bytes, summary }
    }
}

/// Adds one batch with the base offset 0 to `bytes`. There is at least one record.
#[inline]
pub(super) fn build_at_end<R: AsRef<[u8]>>(
    bytes: &mut Vec<u8>,
    config: &LogConfig,
    epoch: Epoch,
    timestamp: i64,
    records: impl Iterator<Item = R>,
) -> Result<BatchSummary, AppendError> {
    let start = bytes.len();
    let options =
        BatchOptions { bytes_max: config.batch_bytes_max, ..BatchOptions::data(0, epoch.0, timestamp) };
    let mut builder = BatchBuilder::new(bytes, options);
    let mut records = records.enumerate();
    while let Some((index, record)) = records.next() {
        if let Err(error) = builder.append(None, record.as_ref()) {
            return Err(not_built(config, index, &error, records));
        }
    }

    let header = builder.finish();
    if header.records_count > config.batch_records_max {
        return Err(too_large(config, header.size(), header.records_count));
    }
    check_fits_segment(header.size(), config.leader_batch_bytes_max())?;

    if config.check_records {
        check_records(config, &Batch::parse(&bytes[start..]).map_err(bad_batch)?)
    } else {
        // The builder has checked all the rest.
        Ok(BatchSummary { header, effects: None })
    }
}

#[inline]
pub(super) fn check_fits_segment(bytes: usize, segment_bytes_max: u64) -> Result<(), AppendError> {
    if bytes as u64 > segment_bytes_max {
        return Err(AppendError::LargerThanSegment { bytes, segment_bytes_max });
    }
    Ok(())
}

/// Enough space for a batch of these records, if each one has `value_bytes`.
pub(super) fn batch_bytes_if_equal(value_bytes: usize, records: &impl Iterator) -> usize {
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

/// The builder has refused the record with this index. `rest` has those after it.
#[cold]
fn not_built<R: AsRef<[u8]>>(
    config: &LogConfig,
    index: usize,
    error: &BuildError,
    rest: impl Iterator<Item = (usize, R)>,
) -> AppendError {
    /// An iterator need not end.
    const COUNTED_MAX: usize = 1 << 20;

    match error {
        BuildError::Full(full) => {
            let number = |index| i32::try_from(index).unwrap_or(i32::MAX);
            let (mut bytes, mut last) = (full.batch_bytes + full.record_bytes, index);
            for (index, record) in rest.take(COUNTED_MAX) {
                bytes = bytes.saturating_add(data_record_bytes(number(index), record.as_ref().len()));
                last = index;
            }
            too_large(config, bytes, number(last + 1))
        }
        BuildError::Encode(cause) => {
            unreachable!("the builder takes each data record without a key: {cause}")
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

#[cfg(test)]
mod tests {
    use super::*;

    const NO_OP: [u8; 4] = [1, 20, 0, 0];

    fn refusal(records: impl IntoIterator<Item = impl AsRef<[u8]>>) -> AppendError {
        let config = LogConfig { batch_bytes_max: 1000, check_records: false, ..LogConfig::default() };
        LeaderBatch::build(&config, Epoch(1), 0, records).err().expect("they do not fit")
    }

    /// Kafka's leader builds each batch in a buffer of the largest size.
    #[test]
    fn a_batch_does_not_keep_the_unused_part_of_its_buffer() {
        let config = LogConfig::default();
        let mut bytes = LeaderBatch::build(&config, Epoch(1), 0, [NO_OP]).unwrap().bytes;
        bytes.reserve(1 << 20);

        let kept = LeaderBatch::check(&config, bytes).unwrap().bytes;
        assert!(kept.capacity() <= 2 * kept.len(), "{} bytes keep {}", kept.len(), kept.capacity());
    }

    #[test]
    fn a_batch_that_is_too_large_is_refused_with_its_true_size() {
        let records = vec![[7; 300]; 10];
        let config = LogConfig { check_records: false, ..LogConfig::default() };
        let size = LeaderBatch::build(&config, Epoch(1), 0, &records).unwrap().bytes.len();

        let refused = refusal(&records);
        assert!(
            matches!(refused, AppendError::BatchTooLarge { records: 10, bytes, .. } if bytes == size),
            "{refused}"
        );
        assert!(refused.to_string().ends_with("append fewer records at once"), "{refused}");
        assert!(matches!(refusal(std::iter::repeat(NO_OP)), AppendError::BatchTooLarge { .. }));
    }

    #[test]
    fn one_record_that_is_too_large_needs_a_higher_limit() {
        let refused = refusal([[7; 2000]]);
        assert!(refused.to_string().ends_with("raise `LogConfig::batch_bytes_max`"), "{refused}");

        let AppendError::BatchTooLarge { records: 1, bytes, .. } = refused else { panic!("{refused}") };
        let config = LogConfig { batch_bytes_max: bytes, check_records: false, ..LogConfig::default() };
        assert!(LeaderBatch::build(&config, Epoch(1), 0, [[7; 2000]]).is_ok());
    }
}
