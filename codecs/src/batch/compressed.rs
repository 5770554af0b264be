//! Compressed batches. Neither Kafka nor kraftlog writes them to a metadata log, but both read those of other writers.
//!
//! If a batch expands beyond the limit, an open of the log skips its records, and a replay fails. Outside of a replay, the
//! `records()` functions refuse a compressed batch.

use super::header::{Attributes, BATCH_BYTES_MAX, HEADER_BYTES, LENGTH_OVERHEAD};
use super::view::Batch;
use crate::compress::{Compression, decompress};
use crate::error::DecodeError;

impl Batch<'_> {
    /// The bytes of the same batch without compression, or `None` if it is not compressed. They have a new CRC, so check the old one first.
    ///
    /// # Errors
    /// The compression is unknown, the data is damaged, or the result would be larger than 8 MiB.
    pub fn decompressed(&self) -> Result<Option<Vec<u8>>, DecodeError> {
        let compression = self.header().compression()?;
        if compression == Compression::None {
            return Ok(None);
        }

        let (mut header, mut bytes) = (*self.header(), vec![0; HEADER_BYTES]);
        decompress(compression, self.records_bytes(), BATCH_BYTES_MAX - HEADER_BYTES, &mut bytes)?;

        header.attributes = Attributes(header.attributes.0 & !Attributes::COMPRESSION_BITS);
        header.batch_length =
            i32::try_from(bytes.len() - LENGTH_OVERHEAD).map_err(|_| DecodeError::DecompressedTooLong)?;
        header.seal(&mut bytes);
        Ok(Some(bytes))
    }

    /// Gives the batch to `read`, [without compression](Batch::decompressed) if that is possible. Otherwise its records are an error.
    pub fn with_decompressed<T>(&self, read: impl FnOnce(&Batch<'_>) -> T) -> T {
        match self.decompressed() {
            Ok(Some(bytes)) => read(&Batch::parse(&bytes).unwrap_or(*self)),
            Ok(None) | Err(_) => read(self),
        }
    }
}
