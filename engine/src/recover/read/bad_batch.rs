//! Whether a bad batch was written completely. If so, it was damaged later, and it may be committed.
//!
//! An interrupted write leaves a short file, sectors of zeros, or zeros in the place of its last bytes. A complete batch can have
//! zeros there, too. It is then recognized by its CRC, which one changed bit explains.
//!
//! By chance, one bit also explains the CRC of one in 500 torn batches of 1 MB. So that test is left out if `kraftlog.state` says that
//! the log has written no sector of zeros. And with the bit corrected, the records must have the lengths of the batch.

use crate::files::steps::SECTOR_BYTES;
use crate::files::zeros::is_zero;
use crate::recover::read::after_bad_batch::DataEnd;
use crate::recover::read::foreign_bytes::{MAGIC, MAGIC_AT};
use crate::values::ids::Offset;
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::{BatchHeader, CRC_FROM, HEADER_BYTES, LENGTH_OVERHEAD};
use kraftlog_codecs::compress::Compression;
use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::{crc, varint};
use kraftlog_io::{File, IoError};

const SECTOR: usize = SECTOR_BYTES as usize;
const CRC_POLYNOMIAL: u32 = 0x82f6_3b78;

/// What is known of the write that a crash may have interrupted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LastWrite {
    /// No batch of it is larger.
    pub(crate) bytes_max: u64,
    /// Its records may fill a sector with zeros.
    pub(crate) may_have_zero_sectors: bool,
}

/// What the bytes of a bad batch say about its write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Written {
    /// It has all its bytes.
    Completely,
    /// It has a sector of zeros that was never written.
    WithoutSector,
    /// Its header continues the log, and the data ends before it has this size.
    ShorterThan(u64),
    /// It has no usable header.
    Unclear,
}

/// Examines the bad batch at `position`, where `offset` belongs.
pub(crate) async fn how_written(
    file: &dyn File,
    position: u64,
    offset: Offset,
    end: DataEnd,
    write: LastWrite,
) -> Result<Written, IoError> {
    let to_usize = |len: u64| usize::try_from(len).unwrap_or(usize::MAX);
    let data_len = to_usize(end.last_byte - position);
    if data_len < HEADER_BYTES {
        return Ok(Written::Unclear);
    }

    let len = file.len().await?.saturating_sub(position).min(write.bytes_max.saturating_add(SECTOR_BYTES));
    let bytes = file.read_at(position, to_usize(len), BytesMut::new()).await?;
    if bytes.len() < HEADER_BYTES {
        return Ok(Written::Unclear);
    }

    let first_sector = SECTOR - (position % SECTOR_BYTES) as usize;
    Ok(BadBatch { bytes: &bytes, data_len: data_len.min(bytes.len()), first_sector, offset, write }
        .how_written())
}

/// A bad batch that has at least the bytes of a header.
struct BadBatch<'a> {
    /// Its bytes, and what follows them.
    bytes: &'a [u8],
    /// The bytes up to the last one that is not zero.
    data_len: usize,
    /// The bytes up to the end of the sector in which it begins.
    first_sector: usize,
    /// The base offset that it should have.
    offset: Offset,
    write: LastWrite,
}

impl BadBatch<'_> {
    fn how_written(&self) -> Written {
        if self.has_lost_header_sector() {
            return Written::WithoutSector;
        }
        if self.has_changed_known_byte() || self.has_all_its_bytes() {
            return Written::Completely;
        }

        let Some(size) = BatchHeader::frame(self.bytes).ok().filter(|_| self.has_right_base()) else {
            return Written::Unclear;
        };
        if size > self.bytes.len() {
            return Written::ShorterThan(size as u64);
        }

        let has_zero_sector = self.later_sectors(size).any(|(start, zero)| zero && start + SECTOR <= size);
        if has_zero_sector && !self.write.may_have_zero_sectors {
            return Written::WithoutSector;
        }

        let difference = crc::crc32c(&self.bytes[CRC_FROM..size]) ^ self.stored_crc();
        let lost_end = self.last_zero_sector(size);
        // A short write into preallocated space leaves zeros from any byte on.
        let short_end = Some(self.data_len).filter(|len| *len < size && size < self.bytes.len());
        let explains = |from: usize| last_bytes_explain(size - from, difference);

        if difference == 0 || self.one_bit_explains(size, difference) {
            Written::Completely
        } else if has_zero_sector || lost_end.is_some_and(explains) {
            Written::WithoutSector
        } else if short_end.is_some_and(explains) {
            Written::ShorterThan(size as u64)
        } else {
            Written::Completely
        }
    }

    /// A sector has only zeros, although the base offset, the length, or the magic byte needs other bytes there.
    fn has_lost_header_sector(&self) -> bool {
        let needs_data = !self.has_right_base() || self.first_sector >= LENGTH_OVERHEAD;
        let has_lost_first = needs_data && is_zero(self.rest_of_sector(0));
        has_lost_first || (self.first_sector <= MAGIC_AT && is_zero(self.rest_of_sector(self.first_sector)))
    }

    /// The base offset or the magic byte is wrong, and was written. A byte that was not written is zero, and so is the rest of its sector.
    fn has_changed_known_byte(&self) -> bool {
        let mut known = self.offset.0.to_be_bytes().into_iter().enumerate().chain([(MAGIC_AT, MAGIC)]);
        known.any(|(at, byte)| self.bytes[at] != byte && !is_zero(self.rest_of_sector(at)))
    }

    /// The CRC or the records show where the batch ends, although its length may say otherwise.
    fn has_all_its_bytes(&self) -> bool {
        self.crc_fits_data()
            || self.crc_fits_up_to_next_offset()
            || self.size_by_records().is_some_and(|size| BatchHeader::frame(self.bytes).ok() != Some(size))
    }

    /// The CRC is right for the data and up to a sector of zeros after it.
    fn crc_fits_data(&self) -> bool {
        let of_data = crc::crc32c(&self.bytes[CRC_FROM..self.data_len]);
        (0..=SECTOR.min(self.bytes.len() - self.data_len))
            .any(|zeros| crc::extend_zeros(of_data, zeros) == self.stored_crc())
    }

    /// The CRC is right for the bytes before a place that has the base offset of the next batch.
    fn crc_fits_up_to_next_offset(&self) -> bool {
        let Some(header) = self.header_without_length() else { return false };
        let next_offset = header.next_offset().to_be_bytes();
        let (mut crc, mut covered) = (0, CRC_FROM);

        let places = self.bytes[..self.data_len].windows(next_offset.len()).enumerate().skip(HEADER_BYTES);
        places.filter(|(_, bytes)| *bytes == next_offset).any(|(at, _)| {
            (crc, covered) = (crc::extend(crc, &self.bytes[covered..at]), at);
            crc == self.stored_crc()
        })
    }

    /// The size that the lengths of the records give. `None` if the file ends before it, or if one of these lengths may be unwritten.
    ///
    /// A byte that was not written is zero, and no byte in the length of a record is zero. So after an interrupted write, this is either
    /// `None` or the size in the header.
    fn size_by_records(&self) -> Option<usize> {
        let header = self.header_without_length()?;
        if header.records_count <= 0 || !matches!(header.compression(), Ok(Compression::None)) {
            return None;
        }

        let mut records = Reader::new(&self.bytes[HEADER_BYTES..]);
        for _ in 0..header.records_count {
            let before = records.len();
            let length = records.varint().ok()?;
            let has_zero_byte = length == 0 || before - records.len() != varint::size_i32(length);
            if has_zero_byte {
                return None;
            }
            records.take(usize::try_from(length).ok()?).ok()?;
        }
        Some(self.bytes.len() - records.len())
    }

    /// The length in the header may be too small for a batch, so the other fields are parsed without it.
    fn header_without_length(&self) -> Option<BatchHeader> {
        let mut header = *self.bytes.first_chunk::<HEADER_BYTES>()?;
        header[LENGTH_OVERHEAD - 4..LENGTH_OVERHEAD].copy_from_slice(&i32::MAX.to_be_bytes());
        BatchHeader::parse(&header).ok()
    }

    /// Where each sector after the first one begins in a batch of this size, and whether it is zero.
    fn later_sectors(&self, size: usize) -> impl DoubleEndedIterator<Item = (usize, bool)> {
        (self.first_sector..size).step_by(SECTOR).map(|start| (start, is_zero(self.rest_of_sector(start))))
    }

    /// Where the last sector of the batch begins, if it is zero.
    fn last_zero_sector(&self, size: usize) -> Option<usize> {
        self.later_sectors(size).next_back().and_then(|(start, zero)| zero.then_some(start))
    }

    /// True if a bit of the CRC, or one in a sector with data, explains the `difference` between the two CRCs.
    fn one_bit_explains(&self, size: usize, difference: u32) -> bool {
        if difference.is_power_of_two() {
            return true;
        }
        let Some(bits_after) = bits_after_one_wrong_bit(size - CRC_FROM, difference) else { return false };
        let at = size - 1 - bits_after / 8;

        let mut corrected = self.bytes[..size].to_vec();
        corrected[at] ^= 0x80 >> (bits_after % 8);
        self.is_in_written_sector(at) && BadBatch { bytes: &corrected, ..*self }.has_whole_records()
    }

    fn has_whole_records(&self) -> bool {
        let is_plain = |header: BatchHeader| {
            header.records_count > 0 && matches!(header.compression(), Ok(Compression::None))
        };
        !self.header_without_length().is_some_and(is_plain)
            || self.size_by_records() == Some(self.bytes.len())
    }

    fn is_in_written_sector(&self, at: usize) -> bool {
        let Some(after) = at.checked_sub(self.first_sector) else { return true };
        !is_zero(self.rest_of_sector(at - after % SECTOR))
    }

    fn rest_of_sector(&self, at: usize) -> &[u8] {
        let len = SECTOR - (at + SECTOR - self.first_sector) % SECTOR;
        &self.bytes[at..self.bytes.len().min(at + len)]
    }

    fn has_right_base(&self) -> bool {
        self.bytes.starts_with(&self.offset.0.to_be_bytes())
    }

    fn stored_crc(&self) -> u32 {
        (&self.bytes[CRC_FROM - 4..]).get_u32()
    }
}

/// A CRC is linear: the difference of two depends only on the distance of the changed bit from the end.
fn difference_of_each_bit() -> impl Iterator<Item = u32> {
    std::iter::successors(Some(CRC_POLYNOMIAL), |last| Some((last >> 1) ^ ((last & 1) * CRC_POLYNOMIAL)))
}

/// Searches `len` bytes for the bit that explains the difference of two CRCs. Returns the number of bits after it; the highest one of a byte is its last.
fn bits_after_one_wrong_bit(len: usize, difference: u32) -> Option<usize> {
    difference_of_each_bit().take(len * 8).position(|one| one == difference)
}

/// True if other values of the last `len` bytes explain the difference of two CRCs. Four bytes explain each one.
fn last_bytes_explain(len: usize, difference: u32) -> bool {
    let bits = len.saturating_mul(8);
    let undo_one_bit = |crc: u32| if crc >> 31 == 1 { ((crc ^ CRC_POLYNOMIAL) << 1) | 1 } else { crc << 1 };
    bits >= 32 || (0..bits).fold(difference, |crc, _| undo_one_bit(crc)) >> bits == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crc_shows_which_bit_has_changed() {
        let bytes = *b"the bytes of a batch";
        for bits_after in 0..bytes.len() * 8 {
            let mut other = bytes;
            other[bytes.len() - 1 - bits_after / 8] ^= 0x80 >> (bits_after % 8);

            let difference = crc::crc32c(&bytes) ^ crc::crc32c(&other);
            assert_eq!(bits_after_one_wrong_bit(bytes.len(), difference), Some(bits_after));
        }
    }

    #[test]
    fn a_crc_shows_whether_only_the_last_bytes_have_changed() {
        let bytes = *b"the last bytes of a batch";
        for changed in 1..=6 {
            let mut other = bytes;
            other[bytes.len() - changed..].fill(0);
            let difference = crc::crc32c(&bytes) ^ crc::crc32c(&other);

            for len in 1..=4 {
                assert_eq!(last_bytes_explain(len, difference), len >= changed.min(4), "{len} of {changed}");
            }
        }
    }
}
