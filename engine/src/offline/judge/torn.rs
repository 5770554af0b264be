//! The one rule that is stricter than recovery: a last batch that was written completely is not torn.
//!
//! An interrupted write leaves a short file or sectors of zeros. A batch with all its sectors and a wrong bit was damaged later, so it
//! may be committed. A node removes it, as Kafka does. A repair must not.

use crate::files::steps::SECTOR_BYTES;
use crate::files::zeros::is_zero;
use crate::recover::following::DataEnd;
use crate::recover::foreign_bytes::{MAGIC, MAGIC_AT};
use crate::values::ids::Offset;
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, BatchHeader, CRC_FROM, HEADER_BYTES, LENGTH_OVERHEAD};
use kraftlog_codecs::crc;
use kraftlog_io::{File, IoError};

const SECTOR: usize = SECTOR_BYTES as usize;
/// Every batch ends with two zeros: the numbers of tagged fields and of headers.
const ZEROS_AT_END: usize = 2;

/// True if the bad batch at `position`, where `offset` belongs, has all its bytes.
pub(super) async fn was_complete(
    file: &dyn File,
    position: u64,
    offset: Offset,
    end: DataEnd,
) -> Result<bool, IoError> {
    let data_len = usize::try_from(end.last_byte - position).unwrap_or(usize::MAX).min(BATCH_BYTES_MAX);
    let bytes = file.read_at(position, data_len + SECTOR, BytesMut::new()).await?;
    if data_len < HEADER_BYTES || bytes.len() < data_len {
        return Ok(false);
    }
    let has_base = (&bytes[..]).get_i64() == offset.0;
    let first_sector = SECTOR - (position % SECTOR_BYTES) as usize;
    if is_zero(&bytes[..first_sector.min(bytes.len())]) && (!has_base || first_sector >= LENGTH_OVERHEAD) {
        return Ok(false);
    }
    // A byte that was not written is zero, and so is the rest of its sector.
    let mut known = offset.0.to_be_bytes().into_iter().enumerate().chain([(MAGIC_AT, MAGIC)]);
    let rest_of_sector = |at: usize| {
        let len = SECTOR - (at + SECTOR - first_sector) % SECTOR;
        &bytes[at..bytes.len().min(at + len)]
    };
    if known.any(|(at, byte)| bytes[at] != byte && !is_zero(rest_of_sector(at))) {
        return Ok(true);
    }
    // If the CRC is right for some length, only a field before it is damaged. The batch may end with zeros.
    let stored = (&bytes[CRC_FROM - 4..]).get_u32();
    let of_data = crc::crc32c(&bytes[CRC_FROM..data_len]);
    if (0..=bytes.len() - data_len).any(|zeros| crc::extend_zeros(of_data, zeros) == stored) {
        return Ok(true);
    }
    let length = (&bytes[LENGTH_OVERHEAD - 4..]).get_u32();
    let mut sizes = (0..u32::BITS).map(|bit| LENGTH_OVERHEAD.saturating_add((length ^ (1 << bit)) as usize));
    if sizes.any(|size| size >= HEADER_BYTES && bytes.get(CRC_FROM..size).map(crc::crc32c) == Some(stored)) {
        return Ok(true);
    }
    let Some(batch) = BatchHeader::frame(&bytes)
        .ok()
        .and_then(|size| bytes.get(..size - ZEROS_AT_END).filter(|_| size <= bytes.len()))
    else {
        return Ok(false);
    };
    if !batch.get(first_sector..).unwrap_or_default().chunks(SECTOR).any(is_zero) {
        return Ok(has_base);
    }
    // Records can have zeros, too. No sector was lost if one bit explains the CRC: a bit of the CRC, or one in a sector with data.
    let covered = &bytes[CRC_FROM..batch.len() + ZEROS_AT_END];
    let difference = crc::crc32c(covered) ^ stored;
    let is_in_data = |byte: usize| {
        let Some(after) = (CRC_FROM + byte).checked_sub(first_sector) else { return true };
        !bytes[first_sector..].chunks(SECTOR).nth(after / SECTOR).is_some_and(is_zero)
    };
    let changed = byte_with_one_wrong_bit(covered, difference);
    Ok(has_base && (difference.is_power_of_two() || changed.is_some_and(is_in_data)))
}

/// A CRC is linear: the difference of two depends only on the distance of the changed bit from the end.
fn byte_with_one_wrong_bit(bytes: &[u8], difference: u32) -> Option<usize> {
    const POLYNOMIAL: u32 = 0x82f6_3b78;
    let of_each_bit =
        std::iter::successors(Some(POLYNOMIAL), |last| Some((last >> 1) ^ ((last & 1) * POLYNOMIAL)));
    let distance = of_each_bit.take(bytes.len() * 8).position(|one| one == difference)?;
    Some(bytes.len() - 1 - distance / 8)
}
