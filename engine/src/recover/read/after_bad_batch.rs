//! What a segment file contains after the position of a bad batch.
//!
//! Work is linear in the bytes that were written: holes of a sparse file are not read.

use crate::files::steps::SECTOR_BYTES;
use crate::files::zeros::{is_zero, len_before_zeros};
use crate::values::ids::{Epoch, Offset};
use bytes::BytesMut;
use kraftlog_codecs::batch::{Batches, Found, find_valid_batch};
use kraftlog_io::{File, IoError};
use std::ops::Range;

/// Bytes that are searched at once. Two windows overlap by half, so a batch of up to half this size is found
/// at any position.
const WINDOW_BYTES: u64 = 64 << 20;
/// A segment has at most 2^31 bytes, so more windows than this are needed only for a file that is no segment.
const WINDOWS_MAX: u32 = 80;
/// A batch can begin with this many zeros: its base offset, and the first bytes of its length. They may lie
/// in a hole of the file.
const ZEROS_OF_HEADER_MAX: u64 = 11;
const CHUNK_BYTES: u64 = 1 << 20;
const _: () = assert!(CHUNK_BYTES.is_multiple_of(SECTOR_BYTES));

/// The first valid batch after a bad one, and the valid batches that directly follow it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ValidBatches {
    pub(crate) position: u64,
    pub(crate) base: Offset,
    /// The last offset of the last of these batches.
    pub(crate) last: Offset,
    pub(crate) batches: u64,
}

/// The result of a search for valid batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AfterBadBatch {
    Nothing,
    Valid(ValidBatches),
    /// The search reached its limit, so there may be a valid batch.
    Unknown,
}

/// Searches for a valid batch that could continue the log, from `position` on. CRCs are computed over at most
/// twice the bytes that are searched.
pub(crate) async fn find_valid_batches(
    file: &dyn File,
    file_len: u64,
    position: u64,
    expected: Offset,
    epoch: Epoch,
) -> Result<AfterBadBatch, IoError> {
    let mut at = position;
    let mut gave_up = false;
    for _ in 0..WINDOWS_MAX {
        let Some(data) = next_written(file, file_len, at).await? else {
            return Ok(nothing_or_unknown(gave_up));
        };
        at = at.max(data.start.saturating_sub(ZEROS_OF_HEADER_MAX));
        if at >= file_len {
            return Ok(nothing_or_unknown(gave_up));
        }
        let len = (file_len - at).min(WINDOW_BYTES);
        let buf = file.read_at(at, to_usize(len), BytesMut::new()).await?;
        match find_valid_batch(&buf, 0, expected.0, epoch.0, 2 * buf.len() as u64) {
            Found::At(found) => {
                return Ok(AfterBadBatch::Valid(count_batches(&buf[found..], at + found as u64)));
            }
            Found::None => {}
            Found::GaveUp => gave_up = true,
        }
        if (buf.len() as u64) < len || at + len >= file_len {
            return Ok(nothing_or_unknown(gave_up));
        }
        at += WINDOW_BYTES / 2;
    }
    Ok(AfterBadBatch::Unknown)
}

/// The next part of the file that is not a hole. If the rest of the file fits into one window, all of it
/// counts as written. The file system is not asked then, because it has been wrong about holes before
/// (OpenZFS 2.2.0).
async fn next_written(file: &dyn File, file_len: u64, at: u64) -> Result<Option<Range<u64>>, IoError> {
    if at >= file_len {
        return Ok(None);
    }
    if file_len - at <= WINDOW_BYTES {
        return Ok(Some(at..file_len));
    }
    let data = file.next_data(at).await?;
    Ok(data.map(|data| data.start..data.end.min(file_len)).filter(|data| !data.is_empty()))
}

fn nothing_or_unknown(gave_up: bool) -> AfterBadBatch {
    if gave_up { AfterBadBatch::Unknown } else { AfterBadBatch::Nothing }
}

/// Counts the batches that follow each other from a valid one.
fn count_batches(bytes: &[u8], position: u64) -> ValidBatches {
    let mut valid = ValidBatches { position, base: Offset::ZERO, last: Offset::ZERO, batches: 0 };
    for item in Batches::new(bytes) {
        let (_, Ok(batch)) = item else { break };
        let header = batch.header();
        if valid.batches == 0 {
            valid.base = Offset(header.base_offset);
        }
        valid.last = Offset(header.last_offset());
        valid.batches += 1;
    }
    valid
}

/// True if the sector that contains `position` is zero from there to its end.
pub(crate) async fn sector_is_zero_from(file: &dyn File, position: u64) -> Result<bool, IoError> {
    let len = SECTOR_BYTES - position % SECTOR_BYTES;
    let buf = file.read_at(position, to_usize(len), BytesMut::new()).await?;
    Ok(buf.len() as u64 == len && is_zero(&buf))
}

/// Where the data of a segment ends after a bad batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DataEnd {
    /// End of the last byte that is not zero.
    pub(crate) last_byte: u64,
    /// End of the last sector that is not all zero. The rest of the file was reserved in advance.
    pub(crate) last_sector: u64,
}

/// The length of these bytes of a segment, without the zeros at their end.
pub async fn data_len(file: &dyn File, bytes: Range<u64>) -> Result<u64, IoError> {
    Ok(data_end(file, bytes.start, bytes.end).await?.last_byte - bytes.start)
}

/// Where the data ends that begins at `from`.
///
/// A batch can end with zeros. So open copies the bytes up to the end of the last sector with data, and
/// removes only the rest without a copy.
///
/// Preallocated space ends at the end of a sector. If a file has only zeros after `from` and ends inside of a
/// sector, these zeros count as data. They are the first bytes of a torn batch, because every batch begins
/// with zeros.
pub(crate) async fn data_end(file: &dyn File, from: u64, file_len: u64) -> Result<DataEnd, IoError> {
    let mut written = Vec::new();
    let mut at = from;
    while let Some(data) = next_written(file, file_len, at).await? {
        at = data.end;
        written.push(data);
    }
    for data in written.into_iter().rev() {
        let mut end = data.end;
        while end > data.start {
            let at = end.saturating_sub(CHUNK_BYTES).max(data.start);
            let buf = file.read_at(at, to_usize(end - at), BytesMut::new()).await?;
            if let len @ 1.. = len_before_zeros(&buf) {
                let last_byte = at + len as u64;
                let last_sector = last_byte.next_multiple_of(SECTOR_BYTES).min(file_len);
                return Ok(DataEnd { last_byte, last_sector });
            }
            end = at;
        }
    }
    let last_sector = if file_len.is_multiple_of(SECTOR_BYTES) { from } else { file_len };
    Ok(DataEnd { last_byte: from, last_sector })
}

fn to_usize(n: u64) -> usize {
    usize::try_from(n).unwrap_or(usize::MAX)
}
