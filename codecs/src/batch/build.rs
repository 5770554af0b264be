//! Builds a batch at the end of a caller's vector, with the same bytes as Kafka's `BatchBuilder`.
//!
//! Invariant: the vector contains its old bytes, then space for a header, then complete records. A
//! record that is refused changes nothing. If a builder is dropped before [`BatchBuilder::finish`]
//! or `pause`, the vector has its old bytes again.

use super::header::{Attributes, BATCH_BYTES_MAX, BatchHeader, FixedPut, HEADER_BYTES, LENGTH_OVERHEAD};
use super::records::CONTROL_KEY_BYTES_MIN;
use crate::control::ControlRecord;
use crate::cursor::Put;
use crate::error::EncodeError;
use crate::secrets::Length;
use crate::varint;
use std::fmt;

/// Largest base offset of a new batch: the offsets of its records cannot overflow.
const BASE_OFFSET_MAX: i64 = i64::MAX - i32::MAX as i64;
/// Largest limit of a batch: its length field has 31 bits.
const BYTES_MAX: usize = i32::MAX as usize;

/// Header fields and size limit of a new batch.
#[derive(Clone, Copy, Debug)]
pub struct BatchOptions {
    /// Offset of the first record. It may be patched later, because the CRC does not cover it.
    pub base_offset: i64,
    /// Epoch of the leader or of the snapshot. It may be patched later.
    pub leader_epoch: i32,
    /// Base and maximum timestamp in milliseconds.
    pub timestamp: i64,
    /// True for control records, which have keys; false for data records, which have none.
    pub control: bool,
    /// Largest size of the batch in bytes, header included. [`BATCH_BYTES_MAX`] is Kafka's limit;
    /// a value above 2^31 - 1 means 2^31 - 1.
    pub bytes_max: usize,
}

impl BatchOptions {
    /// Options of a data batch with Kafka's size limit.
    pub const fn data(base_offset: i64, leader_epoch: i32, timestamp: i64) -> BatchOptions {
        BatchOptions { base_offset, leader_epoch, timestamp, control: false, bytes_max: BATCH_BYTES_MAX }
    }

    /// Options of a control batch with Kafka's size limit.
    pub const fn control(base_offset: i64, leader_epoch: i32, timestamp: i64) -> BatchOptions {
        BatchOptions { base_offset, leader_epoch, timestamp, control: true, bytes_max: BATCH_BYTES_MAX }
    }
}

/// The record does not fit into the batch. The batch is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "record of {record_bytes} bytes does not fit: the batch has {batch_bytes} bytes and its limit is {bytes_max}"
)]
pub struct BatchFull {
    /// Size of the record, length prefix included.
    pub record_bytes: usize,
    /// Size of the batch without the record.
    pub batch_bytes: usize,
    /// Largest size of the batch.
    pub bytes_max: usize,
}

impl BatchFull {
    /// True if the record does not fit into an empty batch with this limit either.
    pub const fn never_fits(&self) -> bool {
        self.record_bytes > self.bytes_max.saturating_sub(HEADER_BYTES)
    }
}

/// Why a builder refused a record. The batch is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    /// The record does not fit into the batch.
    #[error(transparent)]
    Full(#[from] BatchFull),
    /// The record cannot be encoded, or no reader would accept it.
    #[error("record cannot be encoded")]
    Encode(#[from] EncodeError),
}

/// Writes one batch at the end of a vector.
///
/// ```
/// use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
/// let mut bytes = Vec::new();
/// let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(1, 1, 1_700_000_000_000));
/// builder.append(None, &[1, 20, 0, 0])?; // a NoOpRecord
/// assert_eq!(builder.finish().last_offset(), 1);
/// assert_eq!(Batch::check(&bytes)?.records()?.count(), 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct BatchBuilder<'b> {
    buf: &'b mut Vec<u8>,
    /// Position of the batch in `buf`.
    start: usize,
    options: BatchOptions,
    count: i32,
    finished: bool,
}

impl fmt::Debug for BatchBuilder<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BatchBuilder")
            .field("buf", &Length::of(self.buf))
            .field("start", &self.start)
            .field("options", &self.options)
            .field("count", &self.count)
            .field("finished", &self.finished)
            .finish()
    }
}

impl<'b> BatchBuilder<'b> {
    /// Begins a batch at the end of `buf`.
    ///
    /// # Panics
    /// If the base offset is negative or above 2^63 - 2^31.
    #[inline]
    pub fn new(buf: &'b mut Vec<u8>, mut options: BatchOptions) -> BatchBuilder<'b> {
        assert!((0..=BASE_OFFSET_MAX).contains(&options.base_offset), "base offset {}", options.base_offset);
        options.bytes_max = options.bytes_max.min(BYTES_MAX);
        let start = buf.len();
        buf.extend_from_slice(&[0; HEADER_BYTES]);
        BatchBuilder { buf, start, options, count: 0, finished: false }
    }

    /// Continues the batch that [`pause`](BatchBuilder::pause) has left at the end of `buf`, with Kafka's size limit. The timestamp is
    /// the `max_timestamp` of `header`.
    ///
    /// # Panics
    /// If `buf` is shorter than the batch.
    #[doc(hidden)]
    pub fn resume(buf: &'b mut Vec<u8>, header: &BatchHeader) -> BatchBuilder<'b> {
        let Some(start) = buf.len().checked_sub(header.size()) else {
            panic!("a batch of {} bytes in a vector of {}", header.size(), buf.len());
        };
        let options = BatchOptions {
            control: header.is_control(),
            ..BatchOptions::data(header.base_offset, header.leader_epoch, header.max_timestamp)
        };
        BatchBuilder { buf, start, options, count: header.records_count, finished: false }
    }

    /// Number of records.
    #[inline]
    pub const fn count(&self) -> usize {
        self.count.cast_unsigned() as usize
    }

    /// True if there are no records yet.
    #[inline]
    pub const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Current size of the batch in bytes, header included.
    #[inline]
    pub const fn size(&self) -> usize {
        self.buf.len() - self.start
    }

    /// Offset of the next record.
    #[inline]
    pub const fn next_offset(&self) -> i64 {
        self.options.base_offset + self.count as i64
    }

    /// Adds a record.
    ///
    /// # Errors
    /// [`AppendError::Full`] if the record does not fit, [`AppendError::Encode`] if no reader would
    /// accept it: a data record has a key, or a control record has an empty value, or no key of at
    /// least four bytes. The batch is unchanged.
    #[inline]
    pub fn append(&mut self, key: Option<&[u8]>, value: &[u8]) -> Result<(), AppendError> {
        self.check_record(key, value.len())?;
        let prefix = Prefix::new(self.count, key, value.len());
        if prefix.record_bytes > self.free_bytes(self.size()) {
            return Err(self.full(&prefix).into());
        }
        self.buf.reserve(prefix.record_bytes);
        prefix.put(self.buf, key);
        self.buf.extend_from_slice(value);
        self.buf.push(0);
        self.count += 1;
        Ok(())
    }

    /// Adds a record whose value `encode` writes directly to the end of the vector that it receives.
    /// `encode` must not change the bytes that are already there.
    ///
    /// # Errors
    /// As [`BatchBuilder::append`], or [`AppendError::Encode`] with the error of `encode`. The batch
    /// is unchanged.
    ///
    /// # Panics
    /// If `encode` makes the vector shorter.
    pub fn append_with(
        &mut self,
        key: Option<&[u8]>,
        encode: impl FnOnce(&mut Vec<u8>) -> Result<(), EncodeError>,
    ) -> Result<(), AppendError> {
        let record_at = self.buf.len();
        let encoded = encode(self.buf);
        assert!(
            self.buf.len() >= record_at,
            "encode shortened the vector from {record_at} to {} bytes",
            self.buf.len()
        );
        let value_bytes = self.buf.len() - record_at;
        if let Err(error) = encoded.and_then(|()| self.check_record(key, value_bytes)) {
            self.buf.truncate(record_at);
            return Err(error.into());
        }
        let prefix = Prefix::new(self.count, key, value_bytes);
        if prefix.record_bytes > self.free_bytes(record_at - self.start) {
            self.buf.truncate(record_at);
            return Err(self.full(&prefix).into());
        }
        // The length of the prefix depends on the value. Move the value to make space for the prefix
        // and for the header count.
        let value_at = record_at + prefix.bytes(value_bytes);
        self.buf.resize(record_at + prefix.record_bytes, 0);
        self.buf.copy_within(record_at..record_at + value_bytes, value_at);
        if let Some(space) = self.buf.get_mut(record_at..value_at) {
            prefix.put(&mut FixedPut { rest: space }, key);
        }
        if let Some(header_count) = self.buf.last_mut() {
            *header_count = 0;
        }
        self.count += 1;
        Ok(())
    }

    /// Adds a control record with its key and value.
    ///
    /// # Errors
    /// As [`BatchBuilder::append_with`].
    pub fn append_control(&mut self, record: &ControlRecord<'_>) -> Result<(), AppendError> {
        let mut key = Vec::with_capacity(4);
        record.encode_key(&mut key);
        self.append_with(Some(&key), |out| record.encode_value(out))
    }

    /// Writes length, record count, and CRC into the header and ends the batch.
    ///
    /// # Panics
    /// If there is no record ([`BatchBuilder::is_empty`]): a KRaft batch is never empty.
    #[inline]
    pub fn finish(mut self) -> BatchHeader {
        let mut header = self.header();
        header.seal(self.buf.get_mut(self.start..).unwrap_or_default());
        self.finished = true;
        header
    }

    /// Leaves the records in the vector, and returns their header without a CRC. They are no valid batch until
    /// [`resume`](BatchBuilder::resume) and [`finish`](BatchBuilder::finish) have written that header.
    ///
    /// # Panics
    /// As [`finish`](BatchBuilder::finish).
    #[doc(hidden)]
    pub fn pause(mut self) -> BatchHeader {
        self.finished = true;
        self.header()
    }

    #[inline]
    fn header(&self) -> BatchHeader {
        assert!(self.count > 0, "a batch at offset {} without records", self.options.base_offset);
        let size = self.size();
        let Ok(batch_length) = i32::try_from(size - LENGTH_OVERHEAD) else {
            panic!("a batch of {size} bytes, limit {}", self.options.bytes_max);
        };
        BatchHeader {
            base_offset: self.options.base_offset,
            batch_length,
            leader_epoch: self.options.leader_epoch,
            crc: 0,
            attributes: if self.options.control { Attributes::CONTROL } else { Attributes::DATA },
            last_offset_delta: self.count - 1,
            base_timestamp: self.options.timestamp,
            max_timestamp: self.options.timestamp,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            records_count: self.count,
        }
    }

    /// Bytes that a batch of `batch_bytes` may still grow.
    #[inline]
    const fn free_bytes(&self, batch_bytes: usize) -> usize {
        self.options.bytes_max.saturating_sub(batch_bytes)
    }

    #[cold]
    fn full(&self, prefix: &Prefix) -> BatchFull {
        BatchFull {
            record_bytes: prefix.record_bytes,
            batch_bytes: self.size(),
            bytes_max: self.options.bytes_max,
        }
    }

    /// Refuses what [`Records`](super::Records) would refuse.
    #[inline]
    fn check_record(&self, key: Option<&[u8]>, value_bytes: usize) -> Result<(), EncodeError> {
        match key {
            None if self.options.control => return Err(EncodeError::NoControlKey),
            Some(_) if !self.options.control => return Err(EncodeError::KeyInDataBatch),
            Some(key) if key.len() < CONTROL_KEY_BYTES_MIN => return Err(EncodeError::NoControlKey),
            _ => {}
        }
        if value_bytes == 0 && self.options.control { Err(EncodeError::EmptyValue) } else { Ok(()) }
    }
}

impl Drop for BatchBuilder<'_> {
    #[inline]
    fn drop(&mut self) {
        if !self.finished {
            self.buf.truncate(self.start);
        }
    }
}

/// Returns the size of a data record in a batch, length prefix included. `offset_delta` is the offset of the record
/// minus that of the batch.
#[inline]
pub fn data_record_bytes(offset_delta: i32, value_bytes: usize) -> usize {
    Prefix::new(offset_delta, None, value_bytes).record_bytes
}

/// The bytes before a record's value: length, attributes, deltas, key, length of the value.
struct Prefix {
    /// Size of the complete record, length prefix included. `usize::MAX` if it would overflow.
    record_bytes: usize,
    body_bytes: usize,
    offset_delta: i32,
    value_bytes: usize,
}

impl Prefix {
    #[inline]
    fn new(offset_delta: i32, key: Option<&[u8]>, value_bytes: usize) -> Prefix {
        let key_bytes = match key {
            None => varint::size_i32(-1),
            Some(key) => length_size(key.len()).saturating_add(key.len()),
        };
        // Attributes, timestamp delta and header count are one byte each.
        let body_bytes = (3 + varint::size_i32(offset_delta) + length_size(value_bytes))
            .saturating_add(key_bytes)
            .saturating_add(value_bytes);
        let record_bytes = length_size(body_bytes).saturating_add(body_bytes);
        Prefix { record_bytes, body_bytes, offset_delta, value_bytes }
    }

    /// Number of bytes before the value.
    #[inline]
    fn bytes(&self, value_bytes: usize) -> usize {
        self.record_bytes - value_bytes - 1
    }

    #[inline]
    fn put(&self, out: &mut impl Put, key: Option<&[u8]>) {
        put_length(out, self.body_bytes);
        out.put(&[0, 0]);
        out.put_varint(self.offset_delta);
        match key {
            None => out.put_varint(-1),
            Some(key) => {
                put_length(out, key.len());
                out.put(key);
            }
        }
        put_length(out, self.value_bytes);
    }
}

/// Size of a length as a zigzag varint. Lengths are below the limit of the batch, so below 2^31.
#[inline]
fn length_size(length: usize) -> usize {
    varint::size_u64((length as u64).saturating_mul(2))
}

#[inline]
fn put_length(out: &mut impl Put, length: usize) {
    out.put_uvarlong(length as u64 * 2);
}

#[cfg(test)]
#[path = "build_tests.rs"]
mod tests;
