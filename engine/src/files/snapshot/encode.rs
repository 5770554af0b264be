//! Encodes records into the batches of a snapshot, with the same bytes as Kafka's `RecordsSnapshotWriter`.
//!
//! A file has a header batch, data batches, and a footer batch. Offsets start at 0 in each file. Every batch
//! has the epoch of the snapshot and the time at which the batch was started. The records of one call are
//! in one batch if they fit. Records of several calls share a batch while they fit into 8 MiB. The records that do
//! not fit any more get a batch of their own, because Kafka's writer completes all batches when one is full,
//! also the one that it has just started. It refuses more than 8 MiB in a call; here they are divided, and a larger record is a batch of its own.
//!
//! The encoder keeps one incomplete batch in memory, returns complete ones, and does no I/O.

use crate::values::ids::{Epoch, VoterSet};
use crate::values::snapshot::encode_refusal::EncodeRefusal;
use kraftlog_codecs::batch::{
    Attributes, BATCH_BYTES_MAX, BatchBuilder, BatchHeader, BatchOptions, CRC_FROM, HEADER_BYTES,
    LENGTH_OVERHEAD, patch_offset_and_epoch,
};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion, SnapshotFooter, SnapshotHeader};
use kraftlog_codecs::cursor::{Put, Sizer};
use kraftlog_codecs::secrets::Length;
use kraftlog_codecs::{crc, varint};
use std::fmt;

/// Bytes of a record in addition to its value, its lengths, and its offset: attributes, timestamp delta, null
/// key, header count.
const RECORD_FIXED_BYTES: usize = 4;
/// More than a batch of one record has in addition to its value.
const RECORD_ROOM_BYTES: usize = 128;
/// The length of a batch has 31 bits.
const VALUE_BYTES_MAX: usize = i32::MAX as usize - RECORD_ROOM_BYTES;
/// A batch with a stream of bytes ends at about this size. The CPU cache keeps it from its copy until its CRC.
const STREAM_BATCH_BYTES: usize = 1 << 20;

/// The contents of the first batch of a new snapshot.
#[derive(Debug, Clone)]
pub struct Head {
    /// Append time of the last log batch that the snapshot covers, in milliseconds.
    pub last_contained_log_timestamp: i64,
    /// kraft.version at the last offset covered. At version 0, the batch contains neither version nor voters.
    pub kraft_version: i16,
    /// The voter set at the last offset covered, if the log or an earlier snapshot has one.
    pub voters: Option<VoterSet>,
}

/// Encodes records into the batches of a snapshot.
pub struct SnapshotEncoder {
    epoch: Epoch,
    bytes_max: usize,
    next_offset: i64,
    /// The incomplete data batch: space for its header, then its records. Empty if there is none.
    open: Vec<u8>,
    /// Time and record count of the incomplete batch.
    opened_at: i64,
    count: i32,
}

impl fmt::Debug for SnapshotEncoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotEncoder")
            .field("epoch", &self.epoch)
            .field("bytes_max", &self.bytes_max)
            .field("next_offset", &self.next_offset)
            .field("open", &Length::of(&self.open))
            .field("opened_at", &self.opened_at)
            .field("count", &self.count)
            .finish()
    }
}

impl SnapshotEncoder {
    /// Starts a snapshot at time `now` and appends its header batch to `out`.
    pub fn new(epoch: Epoch, head: &Head, now: i64, out: &mut Vec<u8>) -> SnapshotEncoder {
        let mut builder = BatchBuilder::new(out, BatchOptions::control(0, epoch.0, now));
        let last_contained_log_timestamp = head.last_contained_log_timestamp;
        let header = SnapshotHeader { last_contained_log_timestamp, ..SnapshotHeader::default() };
        append(&mut builder, &ControlRecord::SnapshotHeader(header));
        if head.kraft_version > 0 {
            let version = KRaftVersion { kraft_version: head.kraft_version, ..KRaftVersion::default() };
            append(&mut builder, &ControlRecord::KRaftVersion(version));
            if let Some(voters) = &head.voters {
                append(&mut builder, &ControlRecord::Voters(voters.clone()));
            }
        }
        let next_offset = builder.finish().next_offset();
        let (open, opened_at, count) = (Vec::new(), 0, 0);
        SnapshotEncoder { epoch, bytes_max: BATCH_BYTES_MAX, next_offset, open, opened_at, count }
    }

    /// Lowers the limit of a batch, to test the rules at the limit.
    #[cfg(test)]
    pub(crate) fn with_batch_bytes_max(mut self, bytes_max: usize) -> SnapshotEncoder {
        self.bytes_max = bytes_max;
        self
    }

    /// Adds encoded records. If they do not fit into the incomplete batch, returns this batch and
    /// those with only the new records. A new batch gets the time `now()`.
    ///
    /// # Errors
    /// [`EncodeRefusal::RecordTooLarge`]; nothing changed.
    pub fn append<R: AsRef<[u8]>>(
        &mut self,
        records: &[R],
        now: impl Fn() -> i64,
    ) -> Result<Option<Vec<u8>>, EncodeRefusal> {
        let values = || records.iter().map(AsRef::as_ref);
        if !self.completes_batch(records) {
            values().for_each(|value| self.put_record(value, &now));
            return Ok(None);
        }
        if let Some(value) = values().find(|value| value.len() > VALUE_BYTES_MAX) {
            return Err(EncodeRefusal::RecordTooLarge { bytes: value.len(), bytes_max: VALUE_BYTES_MAX });
        }

        let mut complete = self.close_batch().unwrap_or_default();
        for value in values() {
            if self.completes_batch(&[value]) {
                complete.extend(self.close_batch().unwrap_or_default());
            }
            self.put_record(value, &now);
        }
        complete.extend(self.close_batch().unwrap_or_default());
        Ok(Some(complete))
    }

    /// Adds one record with the first of these bytes, and takes them from the slice. Returns the batch if it is complete.
    pub(crate) fn append_bytes(&mut self, bytes: &mut &[u8], now: impl Fn() -> i64) -> Option<Vec<u8>> {
        let room = STREAM_BATCH_BYTES.saturating_sub(self.open.len());
        let (value, rest) = bytes.split_at(room.min(bytes.len()));
        *bytes = rest;

        if !value.is_empty() {
            self.open.reserve(room + RECORD_ROOM_BYTES);
            self.put_record(value, now);
        }
        if value.len() == room { self.close_batch() } else { None }
    }

    /// Gives a caller's batch of `count` records the next offsets. Returns the batch that was incomplete, which comes before it.
    pub(crate) fn place_batch(&mut self, batch: &mut [u8], count: usize) -> Option<Vec<u8>> {
        let earlier = self.close_batch();

        patch_offset_and_epoch(batch, self.next_offset, self.epoch.0);
        self.next_offset += i64::from(length(count));
        earlier
    }

    /// True if [`append`](Self::append) of these records would complete a batch.
    pub fn completes_batch<R: AsRef<[u8]>>(&self, records: &[R]) -> bool {
        // As in Kafka, the size is computed for the offsets in the incomplete batch, not for those in a new one.
        !records.is_empty() && self.open.len().max(HEADER_BYTES) + self.bytes_of(records) > self.bytes_max
    }

    /// Ends the snapshot. Returns the last batches, including the footer.
    pub fn finish(mut self, now: i64) -> Vec<u8> {
        let mut out = self.close_batch().unwrap_or_default();
        let mut builder =
            BatchBuilder::new(&mut out, BatchOptions::control(self.next_offset, self.epoch.0, now));
        append(&mut builder, &ControlRecord::SnapshotFooter(SnapshotFooter::default()));
        builder.finish();
        out
    }

    /// Size of the records in the incomplete batch.
    fn bytes_of<R: AsRef<[u8]>>(&self, records: &[R]) -> usize {
        let record_bytes = |(delta, record): (i32, &R)| {
            let body = body_bytes(delta, record.as_ref().len());
            varint_bytes(body) + body
        };
        (self.count..).zip(records).map(record_bytes).sum()
    }

    fn put_record(&mut self, value: &[u8], now: impl Fn() -> i64) {
        if self.open.is_empty() {
            self.open.resize(HEADER_BYTES, 0);
            self.opened_at = now();
        }

        let out = &mut self.open;
        out.put_varint(length(body_bytes(self.count, value.len())));
        out.put_u8(0);
        out.put_u8(0);
        out.put_varint(self.count);
        out.put_varint(-1);
        out.put_varint(length(value.len()));
        out.put(value);
        out.put_u8(0);
        self.count += 1;
    }

    fn close_batch(&mut self) -> Option<Vec<u8>> {
        if self.count == 0 {
            return None;
        }
        let mut batch = std::mem::take(&mut self.open);
        assert!(batch.len() <= self.bytes_max || self.count == 1, "a batch of {} bytes", batch.len());
        let mut header = BatchHeader {
            base_offset: self.next_offset,
            batch_length: length(batch.len() - LENGTH_OVERHEAD),
            leader_epoch: self.epoch.0,
            crc: 0,
            attributes: Attributes::DATA,
            last_offset_delta: self.count - 1,
            base_timestamp: self.opened_at,
            max_timestamp: self.opened_at,
            producer_id: -1,
            producer_epoch: -1,
            base_sequence: -1,
            records_count: self.count,
        };
        batch[..HEADER_BYTES].copy_from_slice(&header.encode());
        header.crc = crc::crc32c(&batch[CRC_FROM..]);
        batch[..HEADER_BYTES].copy_from_slice(&header.encode());
        self.next_offset = header.next_offset();
        self.count = 0;
        Some(batch)
    }
}

fn append(builder: &mut BatchBuilder<'_>, record: &ControlRecord<'_>) {
    let appended = builder.append_control(record);
    assert!(appended.is_ok(), "control records fit into a batch: {appended:?}");
}

/// Size of a record without its length field.
fn body_bytes(offset_delta: i32, value_bytes: usize) -> usize {
    let mut delta = Sizer::default();
    delta.put_varint(offset_delta);
    RECORD_FIXED_BYTES + delta.0 + varint_bytes(value_bytes) + value_bytes
}

fn varint_bytes(length_value: usize) -> usize {
    varint::size_u32(varint::zigzag32(length(length_value)))
}

/// No batch with a longer value is built.
fn length(bytes: usize) -> i32 {
    i32::try_from(bytes).unwrap_or(i32::MAX)
}

#[cfg(test)]
#[path = "encode_tests.rs"]
mod tests;
