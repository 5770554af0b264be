//! Where each codec puts what it has decompressed.

use crate::error::DecodeError;

/// The output vector and its limit.
pub(super) struct Sink<'o> {
    pub(super) out: &'o mut Vec<u8>,
    pub(super) start: usize,
    pub(super) bytes_max: usize,
}

impl Sink<'_> {
    /// Number of bytes that can still be appended.
    pub(super) fn free_bytes(&self) -> usize {
        self.bytes_max - (self.out.len() - self.start)
    }

    pub(super) fn extend(&mut self, bytes: &[u8]) -> Result<(), DecodeError> {
        if bytes.len() > self.free_bytes() {
            return Err(DecodeError::DecompressedTooLong);
        }
        self.out.extend_from_slice(bytes);
        Ok(())
    }

    /// Lets `fill` write into up to `len` zero bytes at the end, and keeps the number of bytes that it
    /// returns.
    #[cfg(any(feature = "snappy", feature = "lz4"))]
    pub(super) fn fill<E>(
        &mut self,
        len: usize,
        fill: impl FnOnce(&mut [u8]) -> Result<usize, E>,
    ) -> Result<(), E> {
        let before = self.out.len();
        self.out.resize(before + len.min(self.free_bytes()), 0);
        let written = fill(self.out.get_mut(before..).unwrap_or_default());
        self.out.truncate(before + written.as_ref().map_or(0, |written| *written));
        written.map(|_| ())
    }
}
