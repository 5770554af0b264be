//! Iterators over the records of one batch. They borrow the records and do not allocate.
//!
//! [`Records`] accepts only what KRaft writes. It is stricter than Kafka's own reader, which does not
//! detect some damage (extra bytes, headers that end with zero, wrong counts and deltas). Every start of a
//! node depends on its speed: its state stays in registers, [`data_record`] reads the usual record with few
//! checks, and errors have one byte.
//!
//! [`GeneralRecords`] accepts everything that a Kafka producer can write.

use super::header::BatchHeader;
use crate::cursor::Reader;
use crate::error::DecodeError;
use crate::secrets::Length;
use std::fmt;

/// Smallest size of a KRaft record: length, attributes, two deltas, key length, value length, header count.
const RECORD_BYTES_MIN: usize = 7;
/// Smallest size of a control record's key.
pub(super) const CONTROL_KEY_BYTES_MIN: usize = 4;

/// One record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Record<'a> {
    /// The offset.
    pub offset: i64,
    /// The timestamp in milliseconds. -1 means none.
    pub timestamp: i64,
    /// The key. In a KRaft batch, control records have one and data records have none.
    pub key: Option<&'a [u8]>,
    /// The value. In a KRaft batch, it is present. It can be empty only in a WAL or a Raft store.
    pub value: Option<&'a [u8]>,
}

impl fmt::Debug for Record<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Record")
            .field("offset", &self.offset)
            .field("timestamp", &self.timestamp)
            .field("key", &self.key.map(Length::of))
            .field("value", &self.value.map(Length::of))
            .finish()
    }
}

impl<'a> Record<'a> {
    /// The value, or an empty slice if there is none. A record of a KRaft batch always has a value.
    #[inline]
    pub const fn payload(&self) -> &'a [u8] {
        match self.value {
            Some(value) => value,
            None => &[],
        }
    }
}

/// Iterator over the records of a KRaft batch. The first error is the last item. Extra bytes after the last
/// record are an error too.
#[derive(Clone, Debug)]
pub struct Records<'a> {
    reader: Reader<'a>,
    base_offset: i64,
    timestamp: i64,
    /// Number of records that were returned.
    index: i32,
    /// Number of records. 0 after an error.
    count: i32,
    control: bool,
    /// What the next record must contain after its attributes.
    front: Front,
}

/// A place between two [`Records`] of a batch. It does not borrow the batch. The default is before the first record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordPosition {
    index: i32,
    bytes_left: usize,
}

impl<'a> Records<'a> {
    #[inline]
    pub(super) fn new(header: &BatchHeader, bytes: &'a [u8]) -> Result<Records<'a>, DecodeError> {
        header.check_strict()?;
        // The count was checked to be positive. Refuse a count that is too large for the bytes before any
        // other work.
        if header.records_count.cast_unsigned() as usize > bytes.len() / RECORD_BYTES_MIN {
            return Err(DecodeError::BadRecordCount);
        }
        let timestamp = if header.attributes.is_log_append_time() {
            header.max_timestamp
        } else if header.attributes.has_delete_horizon() {
            -1
        } else {
            header.base_timestamp
        };
        Ok(Records {
            reader: Reader::new(bytes),
            base_offset: header.base_offset,
            timestamp,
            index: 0,
            count: header.records_count,
            control: header.is_control(),
            front: if header.is_control() { Front::NONE } else { Front::of(0) },
        })
    }

    /// Number of records that were not returned yet.
    #[inline]
    pub const fn remaining(&self) -> usize {
        (self.count - self.index).cast_unsigned() as usize
    }

    /// The place before the next record.
    #[inline]
    pub fn position(&self) -> RecordPosition {
        RecordPosition { index: self.index, bytes_left: self.reader.len() }
    }

    /// Continues at a later [position](Records::position) in the same batch, without reading the records before it.
    #[inline]
    pub fn skip_to(&mut self, position: RecordPosition) {
        if position.index <= self.index || position.index > self.count {
            return;
        }

        let rest = self.reader.rest();
        self.reader =
            Reader::new(rest.get(rest.len().saturating_sub(position.bytes_left)..).unwrap_or_default());
        self.index = position.index;
        self.front = if self.control { Front::NONE } else { Front::of(self.index) };
    }

    /// Ends the iteration. All functions that use `self` are inlined, so that a loop keeps it in registers.
    #[inline(always)]
    fn stop(&mut self) {
        self.reader = Reader::new(&[]);
        self.count = 0;
        self.index = 0;
    }
}

impl<'a> Iterator for Records<'a> {
    type Item = Result<Record<'a>, DecodeError>;

    // Without this attribute, the compiler does not inline the function, and its state is kept in memory.
    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        if self.index == self.count {
            let has_extra_bytes = !self.reader.is_empty();
            self.stop();
            return has_extra_bytes.then_some(Err(DecodeError::TrailingBytes));
        }
        let (key, value, rest) = match data_record(self.reader.rest(), self.front) {
            Some((value, rest)) => (None, value, Reader::new(rest)),
            None => match strict_record(self.reader, self.index, self.control) {
                Ok(record) => record,
                Err(error) => {
                    self.stop();
                    return Some(Err(error));
                }
            },
        };
        let offset = self.base_offset + i64::from(self.index);
        self.reader = rest;
        self.index += 1;
        self.front = self.front.next(self.index);
        Some(Ok(Record { offset, timestamp: self.timestamp, key, value: Some(value) }))
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        // There is one more item if there are extra bytes, and fewer after an error.
        (0, Some(self.remaining().saturating_add(1)))
    }
}

impl std::iter::FusedIterator for Records<'_> {}

/// Reads a data record of usual size: a length of one or two bytes, an index below 2^20. Returns its value and the bytes after
/// it; `None` if the record is of another kind or not valid, which [`strict_record`] decides.
///
/// Between its attributes and the length of its value, the bytes of such a record depend only on its index. So they are
/// compared as one number.
#[inline(always)]
fn data_record(bytes: &[u8], expected: Front) -> Option<(&[u8], &[u8])> {
    // Every record with a byte of value has at least eight bytes.
    #[expect(clippy::little_endian_bytes, reason = "varints begin with their lowest bits")]
    let first = u64::from_le_bytes(*bytes.first_chunk()?);
    // The length, whose lowest bit is the sign; the position of the timestamp delta; and the bytes from there on. The attributes
    // before it have no meaning.
    let (length, start, front) = if first & 0x8081 == 0x80 {
        ((first >> 1 & 0x3f) as usize | (first >> 2 & 0x1fc0) as usize, 3, first >> 24)
    } else if first & 0x81 == 0 {
        ((first >> 1 & 0x3f) as usize, 2, first >> 16)
    } else {
        return None;
    };
    if front & expected.mask != expected.bytes {
        return None;
    }
    let (record, rest) = bytes.split_at_checked(start - 1 + length)?;
    let (twice_the_length, value) = match *record.get(start + expected.size..)? {
        [a @ 0x80..=0xff, b @ 1..0x80, ref value @ .., 0] => {
            (usize::from(a & 0x7f) | usize::from(b) << 7, value)
        }
        [a @ 1..0x80, ref value @ .., 0] => (usize::from(a), value),
        _ => return None,
    };
    (twice_the_length == 2 * value.len()).then_some((value, rest))
}

/// The bytes of a data record between its attributes and the length of its value: no timestamp delta, the index as offset
/// delta, no key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Front {
    /// As a little-endian number.
    bytes: u64,
    /// Ones for the bits of these bytes, zeros above.
    mask: u64,
    /// How many they are.
    size: usize,
}

impl Front {
    /// No record has it: for control batches, and for an index of 2^20 or more.
    const NONE: Front = Front { bytes: 1, mask: 0, size: 0 };

    #[inline]
    fn of(index: i32) -> Front {
        const NO_KEY: u64 = 1;
        const MORE: u64 = 0x80;
        let delta = u64::from(index.cast_unsigned()) << 1;
        let (low, middle, high) = (delta & 0x7f, delta >> 7 & 0x7f, delta >> 14);
        let (bytes, size) = match delta {
            ..0x80 => (low << 8 | NO_KEY << 16, 3),
            0x80..0x4000 => ((low | MORE) << 8 | middle << 16 | NO_KEY << 24, 4),
            0x4000..0x20_0000 => ((low | MORE) << 8 | (middle | MORE) << 16 | high << 24 | NO_KEY << 32, 5),
            _ => return Front::NONE,
        };
        Front { bytes, mask: (1 << (8 * size)) - 1, size }
    }

    /// The front of the next record, which has this index.
    #[inline(always)]
    fn next(self, index: i32) -> Front {
        if index & 0x3f != 0 {
            // 64 records in a row differ only in the first byte of the offset delta, which grows by two.
            Front { bytes: self.bytes + (2 << 8), ..self }
        } else if self.mask != 0 {
            Front::of(index)
        } else {
            Front::NONE
        }
    }
}

type KeyValueRest<'a> = (Option<&'a [u8]>, &'a [u8], Reader<'a>);

/// Reads any record and checks all of it. Takes the reader by value, so that it stays in registers.
#[cold]
#[inline(never)]
fn strict_record(mut reader: Reader<'_>, index: i32, control: bool) -> Result<KeyValueRest<'_>, DecodeError> {
    let length = reader.varint()?;
    if length <= 0 {
        return Err(DecodeError::BadRecordLength);
    }
    let mut body = Reader::new(reader.take(length.cast_unsigned() as usize)?);
    // The attributes of a record have no meaning.
    body.u8()?;
    if body.varlong()? != 0 {
        return Err(DecodeError::BadTimestampDelta);
    }
    if body.varint()? != index {
        return Err(DecodeError::BadOffsetDelta);
    }
    let key_length = body.varint()?;
    let key = if control {
        Some(control_key(&mut body, key_length)?)
    } else if key_length == -1 {
        None
    } else {
        return Err(DecodeError::BadKey);
    };
    let value_length = body.varint()?;
    // A control record needs a value. A data record may be empty; the decoder of metadata records refuses that.
    if value_length < i32::from(control) {
        return Err(DecodeError::BadValue);
    }
    let value = body.take(value_length.cast_unsigned() as usize)?;
    match body.rest() {
        [0] => Ok((key, value, reader)),
        rest => Err(strict_end(rest)),
    }
}

#[inline]
fn control_key<'a>(body: &mut Reader<'a>, length: i32) -> Result<&'a [u8], DecodeError> {
    match usize::try_from(length) {
        Ok(length) if length >= CONTROL_KEY_BYTES_MIN => body.take(length),
        _ => Err(DecodeError::BadKey),
    }
}

/// The error for the end of a record that is not the single byte for "no headers".
#[cold]
#[inline(never)]
fn strict_end(rest: &[u8]) -> DecodeError {
    match Reader::new(rest).varint() {
        Ok(0) => DecodeError::BadRecordLength,
        Ok(_) => DecodeError::HasHeaders,
        Err(error) => error,
    }
}

/// A record of any Kafka batch.
#[derive(Clone, Copy, Debug)]
pub struct GeneralRecord<'a> {
    /// Offset, timestamp, key, and value.
    pub record: Record<'a>,
    /// The attributes, which are not used.
    pub attributes: u8,
    /// Its headers.
    pub headers: RecordHeaders<'a>,
}

/// Iterator over the records of any Kafka batch. The first error is the last item. Extra bytes after the
/// last record are an error too.
#[derive(Clone, Debug)]
pub struct GeneralRecords<'a> {
    reader: Reader<'a>,
    base_offset: i64,
    base_timestamp: i64,
    log_append_time: Option<i64>,
    left: i32,
}

impl<'a> GeneralRecords<'a> {
    pub(super) fn new(header: &BatchHeader, bytes: &'a [u8]) -> GeneralRecords<'a> {
        let attributes = header.attributes;
        GeneralRecords {
            reader: Reader::new(bytes),
            base_offset: header.base_offset,
            base_timestamp: header.base_timestamp,
            log_append_time: attributes.is_log_append_time().then_some(header.max_timestamp),
            left: header.records_count,
        }
    }

    fn record(&mut self) -> Result<GeneralRecord<'a>, DecodeError> {
        let length = usize::try_from(self.reader.varint()?).map_err(|_| DecodeError::BadRecordLength)?;
        let mut body = Reader::new(self.reader.take(length)?);
        let attributes = body.u8()?;
        let timestamp_delta = body.varlong()?;
        let offset_delta = body.varint()?;
        let key = nullable(&mut body)?;
        let value = nullable(&mut body)?;
        let count = body.varint()?;
        match usize::try_from(count) {
            Ok(count) if count <= body.len() => {}
            _ => return Err(DecodeError::NegativeLength),
        }
        let headers = RecordHeaders { reader: body, left: count };
        // Check all headers here, so that damage is an error of this record.
        let mut walk = headers;
        for _ in 0..count {
            walk.header()?;
        }
        if !walk.reader.is_empty() {
            return Err(DecodeError::BadRecordLength);
        }
        let offset = self.base_offset.checked_add(i64::from(offset_delta)).ok_or(DecodeError::BadOffset)?;
        let timestamp =
            self.log_append_time.unwrap_or_else(|| self.base_timestamp.wrapping_add(timestamp_delta));
        Ok(GeneralRecord { record: Record { offset, timestamp, key, value }, attributes, headers })
    }
}

impl<'a> Iterator for GeneralRecords<'a> {
    type Item = Result<GeneralRecord<'a>, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        let item = match self.left {
            0 if self.reader.is_empty() => return None,
            0 => Err(DecodeError::TrailingBytes),
            ..0 => Err(DecodeError::BadRecordCount),
            1.. => self.record(),
        };
        if item.is_ok() {
            self.left -= 1;
        } else {
            self.left = 0;
            self.reader = Reader::new(&[]);
        }
        Some(item)
    }
}

impl std::iter::FusedIterator for GeneralRecords<'_> {}

/// Reads a value with its length. Every negative length means null, as in Kafka.
fn nullable<'a>(body: &mut Reader<'a>) -> Result<Option<&'a [u8]>, DecodeError> {
    match usize::try_from(body.varint()?) {
        Ok(length) => Ok(Some(body.take(length)?)),
        Err(_) => Ok(None),
    }
}

/// The headers of a record: key (UTF-8 in Kafka, bytes here) and value. They were already checked, so the
/// iteration cannot fail.
#[derive(Clone, Copy, Debug)]
pub struct RecordHeaders<'a> {
    reader: Reader<'a>,
    left: i32,
}

impl<'a> RecordHeaders<'a> {
    /// Number of headers that were not returned yet.
    #[inline]
    pub const fn len(&self) -> usize {
        self.left.cast_unsigned() as usize
    }

    /// True if there are none.
    #[inline]
    pub const fn is_empty(&self) -> bool {
        self.left == 0
    }

    fn header(&mut self) -> Result<(&'a [u8], Option<&'a [u8]>), DecodeError> {
        let length = usize::try_from(self.reader.varint()?).map_err(|_| DecodeError::NegativeLength)?;
        Ok((self.reader.take(length)?, nullable(&mut self.reader)?))
    }
}

impl<'a> Iterator for RecordHeaders<'a> {
    type Item = (&'a [u8], Option<&'a [u8]>);

    fn next(&mut self) -> Option<Self::Item> {
        if self.left == 0 {
            return None;
        }
        self.left -= 1;
        self.header().ok()
    }
}

#[cfg(test)]
#[path = "records_tests.rs"]
mod tests;
