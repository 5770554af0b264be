//! Whether an interrupted write can have left the bytes of a bad batch.
//!
//! A log writes only over zeros and at the end of a file. So an interrupted write leaves each byte as it
//! should be, or zero: it never sets a bit that the batch does not have. Bytes with such a bit are *foreign*.
//! Something else has written them, perhaps over acknowledged batches.
//!
//! Only headers are examined, because records can have any bytes.

use crate::files::steps::SECTOR_BYTES;
use crate::recover::read::after_bad_batch::DataEnd;
use crate::values::ids::Offset;
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::{BatchHeader, HEADER_BYTES};
use kraftlog_io::{File, IoError};

/// Where the length begins in a header.
const LENGTH_AT: usize = 8;
/// Where the magic byte is.
pub(crate) const MAGIC_AT: usize = 16;
pub(crate) const MAGIC: u8 = 2;
/// The first bytes of the numbers that are never negative: length, leader epoch, last offset delta, and count of records.
const SIGNS_AT: [usize; 4] = [LENGTH_AT, 12, 23, 57];
/// A batch has at most this many offsets.
const OFFSETS_MAX: u64 = 1 << 31;

/// True if the bytes at `position` are neither zeros nor parts of a batch at offset `expected` and of the batch after it.
pub(crate) async fn are_at(
    file: &dyn File,
    position: u64,
    expected: Offset,
    end: DataEnd,
) -> Result<bool, IoError> {
    let expected = expected.0.cast_unsigned();
    let Some(first) = header_at(file, position, end).await? else { return Ok(false) };
    if (&first[..]).get_u64() & !expected != 0 || has_foreign_bit(&first) {
        return Ok(true);
    }
    // The length was written if the magic byte was, and both are in one sector.
    let sector_of = |at: usize| (position + at as u64) / SECTOR_BYTES;
    let has_length = first[MAGIC_AT] == MAGIC && sector_of(LENGTH_AT) == sector_of(MAGIC_AT);
    let Some(size) = BatchHeader::frame(&first).ok().filter(|_| has_length) else { return Ok(false) };
    let next = header_at(file, position + size as u64, end).await?;
    Ok(next.is_some_and(|next| (&next[..]).get_u64() > expected + OFFSETS_MAX || has_foreign_bit(&next)))
}

/// `None` if less data is left than a header has. So few bytes cannot be the remains of an acknowledged
/// batch.
async fn header_at(file: &dyn File, position: u64, end: DataEnd) -> Result<Option<BytesMut>, IoError> {
    if end.last_byte.saturating_sub(position) < HEADER_BYTES as u64 {
        return Ok(None);
    }
    let header = file.read_at(position, HEADER_BYTES, BytesMut::new()).await?;
    Ok((header.len() == HEADER_BYTES).then_some(header))
}

fn has_foreign_bit(header: &[u8]) -> bool {
    header[MAGIC_AT] & !MAGIC != 0 || SIGNS_AT.iter().any(|at| header[*at].cast_signed() < 0)
}
