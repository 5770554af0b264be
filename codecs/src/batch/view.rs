//! A borrowed batch, and an iterator over consecutive batches.

use super::header::{BatchHeader, CRC_FROM, HEADER_BYTES};
use super::records::{GeneralRecords, Records};
use crate::crc;
use crate::error::DecodeError;
use crate::secrets::Length;
use std::fmt;

/// One complete batch.
#[derive(Clone, Copy)]
pub struct Batch<'a> {
    header: BatchHeader,
    bytes: &'a [u8],
}

impl fmt::Debug for Batch<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batch").field("header", &self.header).field("bytes", &Length::of(self.bytes)).finish()
    }
}

impl<'a> Batch<'a> {
    /// Parses the batch at the front of `bytes` and checks its CRC. The bytes after it are not checked.
    ///
    /// # Errors
    /// [`DecodeError::Truncated`] if the batch is longer than `bytes`, [`DecodeError::BadCrc`], or an error
    /// of [`BatchHeader::parse`].
    #[inline]
    pub fn check(bytes: &'a [u8]) -> Result<Batch<'a>, DecodeError> {
        let batch = Batch::parse(bytes)?;
        batch.check_crc()?;
        Ok(batch)
    }

    /// Parses the batch at the front of `bytes` *without* a check of its CRC, for callers that have already
    /// checked it.
    ///
    /// # Errors
    /// As [`Batch::check`], without the CRC.
    #[inline]
    pub fn parse(bytes: &'a [u8]) -> Result<Batch<'a>, DecodeError> {
        let header = BatchHeader::parse(bytes)?;
        match bytes.get(..header.size()) {
            Some(bytes) => Ok(Batch { header, bytes }),
            None => Err(DecodeError::Truncated),
        }
    }

    /// The batch of a caller that has parsed its header before. `header` must be that of `bytes`, which must be the complete batch.
    #[inline]
    pub fn with_header(header: BatchHeader, bytes: &'a [u8]) -> Batch<'a> {
        debug_assert_eq!(header.size(), bytes.len(), "the header is that of another batch");
        Batch { header, bytes }
    }

    /// Compares the stored CRC with that of the bytes.
    ///
    /// # Errors
    /// [`DecodeError::BadCrc`].
    #[inline]
    pub fn check_crc(&self) -> Result<(), DecodeError> {
        if self.computed_crc() == self.header.crc { Ok(()) } else { Err(DecodeError::BadCrc) }
    }

    /// The CRC of the bytes, which can differ from the one in the header.
    #[inline]
    pub fn computed_crc(&self) -> u32 {
        crc::crc32c(self.bytes.get(CRC_FROM..).unwrap_or_default())
    }

    /// The header.
    #[inline]
    pub const fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// The complete batch, header included.
    #[inline]
    pub const fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The bytes after the header: records, or one compressed stream of records.
    #[inline]
    pub fn records_bytes(&self) -> &'a [u8] {
        self.bytes.get(HEADER_BYTES..).unwrap_or_default()
    }

    /// [`BatchHeader::check_strict`].
    ///
    /// # Errors
    /// The first rule of a KRaft batch that the header breaks.
    #[inline]
    pub fn check_strict(&self) -> Result<(), DecodeError> {
        self.header.check_strict()
    }

    /// Iterates over the records with the rules of a KRaft log or snapshot.
    ///
    /// # Errors
    /// If the header breaks a rule, or the record count is too large for the bytes.
    #[inline]
    pub fn records(&self) -> Result<Records<'a>, DecodeError> {
        Records::new(&self.header, self.records_bytes())
    }

    /// Iterates over the records with the general rules: keys, deltas, headers, and gaps are allowed.
    ///
    /// `bytes` are [`Batch::records_bytes`] or, for a compressed batch, the result of
    /// [`crate::compress::decompress`].
    #[inline]
    pub fn records_general<'b>(&self, bytes: &'b [u8]) -> GeneralRecords<'b> {
        GeneralRecords::new(&self.header, bytes)
    }
}

/// What is at the end of the bytes of [`Batches`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tail {
    /// The end of a batch.
    Clean,
    /// An incomplete batch. The missing bytes could make it valid.
    Partial,
    /// Bytes that are not a batch.
    Corrupt(DecodeError),
}

/// Iterator over consecutive batches. It returns the position of each and the batch, or an error. The first
/// error is the last item.
#[derive(Clone)]
pub struct Batches<'a> {
    bytes: &'a [u8],
    position: usize,
    failed: Option<DecodeError>,
}

impl fmt::Debug for Batches<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batches")
            .field("bytes", &Length::of(self.bytes))
            .field("position", &self.position)
            .field("failed", &self.failed)
            .finish()
    }
}

impl<'a> Batches<'a> {
    /// Iterates over `bytes` from the start and checks CRCs.
    #[inline]
    pub const fn new(bytes: &'a [u8]) -> Batches<'a> {
        Batches { bytes, position: 0, failed: None }
    }

    /// Number of bytes of the valid batches so far.
    #[inline]
    pub const fn valid_bytes(&self) -> usize {
        self.position
    }

    /// What is at the current end.
    #[inline]
    pub const fn tail(&self) -> Tail {
        match self.failed {
            None => Tail::Clean,
            Some(DecodeError::Truncated) => Tail::Partial,
            Some(error) => Tail::Corrupt(error),
        }
    }
}

impl<'a> Iterator for Batches<'a> {
    type Item = (usize, Result<Batch<'a>, DecodeError>);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let rest = self.bytes.get(self.position..).unwrap_or_default();
        if rest.is_empty() || self.failed.is_some() {
            return None;
        }
        let position = self.position;
        let batch = Batch::check(rest);
        match &batch {
            Ok(batch) => self.position += batch.bytes.len(),
            Err(error) => self.failed = Some(*error),
        }
        Some((position, batch))
    }
}

#[cfg(test)]
mod tests {
    use super::super::golden;
    use super::*;

    #[test]
    fn consecutive_batches_are_found_at_their_positions() {
        let bytes = golden::zero_checkpoint_4_4();
        let mut batches = Batches::new(&bytes);
        let positions: Vec<usize> = batches.by_ref().map(|(at, batch)| batch.map(|_| at).unwrap()).collect();
        assert_eq!(positions, [0, 166, 419]);
        assert_eq!((batches.valid_bytes(), batches.tail()), (494, Tail::Clean));
    }

    #[test]
    fn an_incomplete_batch_at_the_end_is_not_reported_as_corrupt() {
        let bytes = golden::zero_checkpoint_4_4();
        let end_of_second = 419;
        for cut in end_of_second + 1..bytes.len() {
            let mut batches = Batches::new(&bytes[..cut]);
            let errors = batches.by_ref().filter(|(_, batch)| batch.is_err()).count();
            assert_eq!(errors, 1, "cut at {cut}");
            assert_eq!(
                (batches.valid_bytes(), batches.tail()),
                (end_of_second, Tail::Partial),
                "cut at {cut}"
            );
        }
        for (at, error) in [
            (end_of_second + 8, DecodeError::BatchTooShort),
            (end_of_second + 16, DecodeError::BadMagic),
            (end_of_second + 17, DecodeError::BadCrc),
            (bytes.len() - 1, DecodeError::BadCrc),
        ] {
            let mut bad = bytes.clone();
            bad[at] ^= 0x80;
            let mut batches = Batches::new(&bad);
            assert_eq!(batches.by_ref().count(), 3);
            assert_eq!(
                (batches.valid_bytes(), batches.tail()),
                (end_of_second, Tail::Corrupt(error)),
                "{at}"
            );
        }
    }

    #[test]
    fn zeros_after_the_last_batch_are_corrupt_and_not_incomplete() {
        let mut bytes = golden::zero_checkpoint_4_4();
        let end = bytes.len();
        bytes.resize(end + 4096, 0);
        let mut batches = Batches::new(&bytes);
        assert_eq!(batches.by_ref().count(), 4);
        assert_eq!((batches.valid_bytes(), batches.tail()), (end, Tail::Corrupt(DecodeError::BatchTooShort)));
    }
}
