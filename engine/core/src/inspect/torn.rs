//! The one rule that is stricter than recovery: a last batch that was written completely is not torn.
//!
//! An interrupted write leaves a short file or sectors of zeros. A batch with all its sectors and a wrong bit was damaged later, so it
//! may be committed. A node removes it, as Kafka does. A repair must not.

use crate::files::steps::SECTOR_BYTES;
use crate::files::zeros::is_zero;
use crate::recover::read::after_bad_batch::DataEnd;
use crate::recover::read::foreign_bytes::{MAGIC, MAGIC_AT};
use crate::values::ids::Offset;
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, BatchHeader, CRC_FROM, HEADER_BYTES, LENGTH_OVERHEAD};
use kraftlog_codecs::compress::Compression;
use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::{crc, varint};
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

    let first_sector = SECTOR - (position % SECTOR_BYTES) as usize;
    Ok(BadBatch { bytes: &bytes, data_len, first_sector, offset }.was_complete())
}

/// A bad batch that has at least the bytes of a header.
struct BadBatch<'a> {
    /// Its data, and up to one sector of what follows.
    bytes: &'a [u8],
    /// The bytes up to the last one that is not zero.
    data_len: usize,
    /// The bytes up to the end of the sector in which it begins.
    first_sector: usize,
    /// The base offset that it should have.
    offset: Offset,
}

impl BadBatch<'_> {
    fn was_complete(&self) -> bool {
        if self.has_lost_first_sector() {
            return false;
        }
        if self.has_changed_known_byte() || self.crc_fits_data() || self.crc_fits_length_with_one_other_bit()
        {
            return true;
        }

        if self.size_by_records().is_some_and(|size| BatchHeader::frame(self.bytes).ok() != Some(size)) {
            return true;
        }

        // The file ends inside of the batch, or its length is invalid.
        let Some(size) = BatchHeader::frame(self.bytes).ok().filter(|size| *size <= self.bytes.len()) else {
            return false;
        };
        self.has_right_base() && (!self.has_later_sector_of_zeros(size) || self.one_bit_explains_crc(size))
    }

    /// The first sector has only zeros, although the base offset or the length needs other bytes there.
    fn has_lost_first_sector(&self) -> bool {
        is_zero(self.rest_of_sector(0)) && (!self.has_right_base() || self.first_sector >= LENGTH_OVERHEAD)
    }

    /// The base offset or the magic byte is wrong, and was written. A byte that was not written is zero, and so is the rest of its sector.
    fn has_changed_known_byte(&self) -> bool {
        let mut known = self.offset.0.to_be_bytes().into_iter().enumerate().chain([(MAGIC_AT, MAGIC)]);
        known.any(|(at, byte)| self.bytes[at] != byte && !is_zero(self.rest_of_sector(at)))
    }

    /// The CRC is right for the data and some zeros after it. So only a field before the CRC is damaged.
    fn crc_fits_data(&self) -> bool {
        let of_data = crc::crc32c(&self.bytes[CRC_FROM..self.data_len]);
        (0..=self.bytes.len() - self.data_len)
            .any(|zeros| crc::extend_zeros(of_data, zeros) == self.stored_crc())
    }

    /// The CRC is right if one bit of the length is changed. Other data may follow such a batch.
    fn crc_fits_length_with_one_other_bit(&self) -> bool {
        let length = (&self.bytes[LENGTH_OVERHEAD - 4..]).get_u32();
        let sizes = (0..u32::BITS).map(|bit| LENGTH_OVERHEAD.saturating_add((length ^ (1 << bit)) as usize));

        let mut covered =
            sizes.filter(|size| *size >= HEADER_BYTES).filter_map(|size| self.bytes.get(CRC_FROM..size));
        covered.any(|bytes| crc::crc32c(bytes) == self.stored_crc())
    }

    /// The size that the lengths of the records give. `None` if the file ends before it, or if one of these lengths may be unwritten.
    ///
    /// A byte that was not written is zero, and no byte in the length of a record is zero. So after an interrupted write, this is either
    /// `None` or the size in the header.
    fn size_by_records(&self) -> Option<usize> {
        // The length in the header may be too small for a batch, so the other fields are parsed without it.
        let mut header = *self.bytes.first_chunk::<HEADER_BYTES>()?;
        header[LENGTH_OVERHEAD - 4..LENGTH_OVERHEAD].copy_from_slice(&i32::MAX.to_be_bytes());
        let header = BatchHeader::parse(&header).ok()?;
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

    /// A sector after the first one may be lost.
    fn has_later_sector_of_zeros(&self, size: usize) -> bool {
        let later = self.bytes.get(self.first_sector..size - ZEROS_AT_END).unwrap_or_default();
        later.chunks(SECTOR).any(is_zero)
    }

    /// Records can have zeros, too. No sector was lost if one bit explains the CRC: a bit of the CRC, or one in a sector with data.
    fn one_bit_explains_crc(&self, size: usize) -> bool {
        let covered = &self.bytes[CRC_FROM..size];
        let difference = crc::crc32c(covered) ^ self.stored_crc();

        let changed = byte_with_one_wrong_bit(covered, difference);
        difference.is_power_of_two() || changed.is_some_and(|byte| self.is_in_written_sector(CRC_FROM + byte))
    }

    fn is_in_written_sector(&self, at: usize) -> bool {
        let Some(after) = at.checked_sub(self.first_sector) else { return true };
        !self.bytes[self.first_sector..].chunks(SECTOR).nth(after / SECTOR).is_some_and(is_zero)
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
fn byte_with_one_wrong_bit(bytes: &[u8], difference: u32) -> Option<usize> {
    const POLYNOMIAL: u32 = 0x82f6_3b78;
    let of_each_bit =
        std::iter::successors(Some(POLYNOMIAL), |last| Some((last >> 1) ^ ((last & 1) * POLYNOMIAL)));
    let distance = of_each_bit.take(bytes.len() * 8).position(|one| one == difference)?;
    Some(bytes.len() - 1 - distance / 8)
}
