//! The memory of small batches, from their append until they leave the cache of recent batches.
//!
//! The log lane is the last owner of a batch. If it freed the buffers of its clients, it would compete with them for the lock of their
//! heap, just when they build their next batches. So a client copies a small batch into a shared block, and frees its own buffer.

use bytes::{Bytes, BytesMut};

/// A reader that keeps one batch keeps its whole block.
const BLOCK_BYTES: usize = 16 * 1024;
/// At most this many bytes at the end of a block stay unused.
const BATCH_BYTES_MAX: usize = 1024;

/// The unused part of the newest block.
#[derive(Debug, Default)]
pub(crate) struct SmallBatches {
    free: BytesMut,
}

impl SmallBatches {
    /// The same bytes, in a shared block if they are few.
    pub(crate) fn pack(&mut self, bytes: Vec<u8>) -> Bytes {
        if bytes.len() > BATCH_BYTES_MAX {
            return Bytes::from(bytes);
        }

        if self.free.capacity() < bytes.len() {
            self.free = BytesMut::with_capacity(BLOCK_BYTES);
        }
        self.free.extend_from_slice(&bytes);
        self.free.split().freeze()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_batches_follow_each_other_in_a_block_and_a_large_one_is_not_copied() {
        let mut batches = SmallBatches::default();
        let packed: Vec<Bytes> = (0..=255).map(|byte| batches.pack(vec![byte; 1000])).collect();
        assert!(packed.iter().zip(0..=255).all(|(bytes, byte)| bytes[..] == [byte; 1000]));
        for block in packed.chunks(16) {
            assert!(block.windows(2).all(|two| two[0].as_ptr_range().end == two[1].as_ptr()));
        }

        let large = vec![1; BATCH_BYTES_MAX + 1];
        let address = large.as_ptr();
        assert_eq!(batches.pack(large).as_ptr(), address);
    }
}
