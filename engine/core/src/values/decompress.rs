//! Compressed batches. Neither Kafka nor this crate writes them to a metadata log, but both read those of other writers.

use kraftlog_codecs::batch::{Attributes, BATCH_BYTES_MAX, Batch, CRC_FROM, HEADER_BYTES, LENGTH_OVERHEAD};
use kraftlog_codecs::compress::{Compression, decompress};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::error::DecodeError;

const COMPRESSION_BITS: i16 = 0b111;

/// The same batch without compression, of at most 8 MiB; `None` if it is not compressed.
pub(crate) fn decompressed(batch: &Batch<'_>) -> Result<Option<Vec<u8>>, DecodeError> {
    let compression = batch.header().compression()?;
    if compression == Compression::None {
        return Ok(None);
    }
    let (mut header, mut bytes) = (*batch.header(), vec![0; HEADER_BYTES]);
    decompress(compression, batch.records_bytes(), BATCH_BYTES_MAX - HEADER_BYTES, &mut bytes)?;
    header.attributes = Attributes(header.attributes.0 & !COMPRESSION_BITS);
    header.batch_length =
        i32::try_from(bytes.len() - LENGTH_OVERHEAD).map_err(|_| DecodeError::DecompressedTooLong)?;
    bytes[..HEADER_BYTES].copy_from_slice(&header.encode());
    header.crc = crc32c(&bytes[CRC_FROM..]);
    bytes[..HEADER_BYTES].copy_from_slice(&header.encode());
    Ok(Some(bytes))
}

/// Gives the batch to `read`, without compression if that is possible. Otherwise its records are an error.
pub fn with_decompressed<T>(batch: &Batch<'_>, read: impl FnOnce(&Batch<'_>) -> T) -> T {
    match decompressed(batch) {
        Ok(Some(bytes)) => read(&Batch::parse(&bytes).unwrap_or(*batch)),
        Ok(None) | Err(_) => read(batch),
    }
}
