//! Reads the batches of a segment file one after another.
//!
//! The caller checks the CRC. A very large batch is also checked here, in pieces, before memory is allocated
//! for it: a damaged header in a sparse file can claim gigabytes that the disk does not have.

use crate::files::crc::crc_in_pieces;
use bytes::BytesMut;
use kraftlog_codecs::batch::{BatchHeader, CRC_FROM, HEADER_BYTES};
use kraftlog_codecs::error::DecodeError;
use kraftlog_io::{File, IoError};

/// Batches of up to 16 MiB are read before their CRC is checked. Kafka writes at most 8 MiB.
const UNCHECKED_BYTES_MAX: usize = 16 << 20;

/// The CRC in a batch header, and the CRC of its bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Crcs {
    pub(crate) stored: u32,
    pub(crate) computed: u32,
}

/// Reads one file batch by batch.
pub struct BatchReader {
    file_len: u64,
    /// Where the next batch begins.
    pub position: u64,
    chunk_bytes: u64,
    /// The bytes of the file from `position` on, as far as they were read.
    buf: BytesMut,
    /// Set when [`next`](BatchReader::next) has refused a batch because of its CRC.
    pub(crate) bad_crcs: Option<Crcs>,
}

impl BatchReader {
    /// Begins at `position`. Each read takes `chunk_bytes`, or one complete batch if that is larger.
    pub fn new(file_len: u64, position: u64, chunk_bytes: u64) -> BatchReader {
        BatchReader { file_len, position, chunk_bytes, buf: BytesMut::new(), bad_crcs: None }
    }

    /// The header of the batch at `position`, whose bytes are all in `buf` then; `None` at the end of the
    /// file.
    pub async fn next(
        &mut self,
        file: &dyn File,
    ) -> Result<Option<Result<BatchHeader, DecodeError>>, IoError> {
        let left = self.file_len.saturating_sub(self.position);
        if left == 0 {
            return Ok(None);
        }
        loop {
            let header = BatchHeader::parse(&self.buf);
            let size = match &header {
                Ok(header) => header.size(),
                Err(DecodeError::Truncated) => HEADER_BYTES,
                Err(_) => return Ok(Some(header)),
            };
            if self.buf.len() >= size {
                return Ok(Some(header));
            }
            if size as u64 > left {
                return Ok(Some(Err(DecodeError::Truncated)));
            }
            if size > UNCHECKED_BYTES_MAX
                && let Ok(header) = header
            {
                let covered = self.position + CRC_FROM as u64..self.position + size as u64;
                let computed = crc_in_pieces(file, covered).await?;
                if computed != header.crc {
                    self.bad_crcs = Some(Crcs { stored: header.crc, computed });
                    return Ok(Some(Err(DecodeError::BadCrc)));
                }
            }
            if !self.fill(file, size).await? {
                return Ok(Some(Err(DecodeError::Truncated)));
            }
        }
    }

    /// Reads at least the first `size` bytes of the batch; false if the file does not contain them.
    async fn fill(&mut self, file: &dyn File, size: usize) -> Result<bool, IoError> {
        let at = self.position + self.buf.len() as u64;
        let missing = (size - self.buf.len()) as u64;
        let want = self.chunk_bytes.max(missing).min(self.file_len - at);
        let buf = std::mem::take(&mut self.buf);
        self.buf = file.read_at(at, usize::try_from(want).unwrap_or(usize::MAX), buf).await?;
        Ok(self.buf.len() >= size)
    }

    /// The bytes of the batch at `position`.
    pub fn bytes(&self, header: &BatchHeader) -> &[u8] {
        &self.buf[..header.size()]
    }

    /// Continues after the batch at `position`.
    pub fn advance(&mut self, header: &BatchHeader) {
        self.position += header.size() as u64;
        let _ = self.buf.split_to(header.size());
    }
}
