//! A `.snapshot` file beside a segment: the producers that wrote to a partition below the offset in its name.

use crate::crc::crc32c;
use crate::cursor::Reader;
use crate::error::DecodeError;

const VERSION: i16 = 1;

/// A file without producers.
pub const EMPTY: [u8; 10] = [0, 1, 0x48, 0x67, 0x4b, 0xc7, 0, 0, 0, 0];

/// The state of one producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Producer {
    /// The producer id.
    pub id: i64,
    /// The epoch of the producer.
    pub epoch: i16,
    /// The sequence number of its last record.
    pub last_sequence: i32,
    /// The offset of its last record.
    pub last_offset: i64,
    /// The last offset of its last batch, minus the first.
    pub offset_delta: i32,
    /// The time of its last batch, in milliseconds.
    pub timestamp: i64,
    /// The epoch of the coordinator that ended its last transaction, or -1.
    pub coordinator_epoch: i32,
    /// Where its open transaction begins, or -1.
    pub transaction_first_offset: i64,
}

/// Checks the version and the CRC of a file, and returns its entries.
///
/// # Errors
/// [`DecodeError`]. The caller stops at the first entry that is an error.
pub fn parse(bytes: &[u8]) -> Result<impl Iterator<Item = Result<Producer, DecodeError>>, DecodeError> {
    let mut reader = Reader::new(bytes);
    let (version, crc) = (reader.i16()?, reader.i32()?.cast_unsigned());
    if version != VERSION {
        return Err(DecodeError::BadFieldValue);
    }
    if crc != crc32c(reader.rest()) {
        return Err(DecodeError::BadCrc);
    }
    let count = reader.i32()?;
    Ok((0..count).map(move |_| {
        Ok(Producer {
            id: reader.i64()?,
            epoch: reader.i16()?,
            last_sequence: reader.i32()?,
            last_offset: reader.i64()?,
            offset_delta: reader.i32()?,
            timestamp: reader.i64()?,
            coordinator_epoch: reader.i32()?,
            transaction_first_offset: reader.i64()?,
        })
    }))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_empty_file_is_valid() {
        assert_eq!(super::parse(&super::EMPTY).unwrap().count(), 0);
    }
}
