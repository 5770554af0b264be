//! The space of a file that is prepared for later appends: written zeros, or reserved blocks. Both begin at the end of the data.
//!
//! An append to the zeros has its blocks, so it needs no space, and one system call can write and sync it. The call makes only the bytes
//! of the append durable, not the zeros after them.
//!
//! Before the zeros are durable, the call is not used: their blocks may not be allocated yet, and then its sync costs as much as a
//! complete one, and can fail for lack of space.
//!
//! An append to reserved blocks needs no space either. There, the one call saves time only with a ring.

use std::sync::atomic::{AtomicU64, Ordering};

/// Where that space ends. A file has one writer, so no order between threads is needed.
#[derive(Debug, Default)]
pub(super) struct PreparedSpace {
    /// The engine keeps it too, as `zeroed` in `engine/src/files/active_segment.rs`, to know when zeros are missing.
    written: AtomicU64,
    durable: AtomicU64,
    /// The engine keeps this too, but for each file system.
    reserved: AtomicU64,
}

impl PreparedSpace {
    /// Zeros were written up to `end`.
    pub(super) fn written(&self, end: u64) {
        self.written.store(end, Ordering::Relaxed);
    }

    /// Blocks were reserved up to `end`, on a file system that writes into them.
    pub(super) fn reserved(&self, end: u64) {
        self.reserved.store(end, Ordering::Relaxed);
    }

    /// Everything that was written to the file is durable.
    pub(super) fn synced(&self) {
        self.durable.store(self.written.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// The length of the file changes to `len`.
    pub(super) fn truncated(&self, len: u64) {
        self.written.fetch_min(len, Ordering::Relaxed);
        self.durable.fetch_min(len, Ordering::Relaxed);
        self.reserved.fetch_min(len, Ordering::Relaxed);
    }

    /// True if these bytes end before the end of the durable zeros.
    pub(super) fn has_zeros_for(&self, position: u64, bytes: usize) -> bool {
        position.saturating_add(bytes as u64) <= self.durable.load(Ordering::Relaxed)
    }

    /// True if these bytes end in the reserved blocks, and no zeros wait for a complete sync.
    pub(super) fn may_use_reserve_for(&self, position: u64, bytes: usize) -> bool {
        position.saturating_add(bytes as u64) <= self.reserved.load(Ordering::Relaxed)
            && self.written.load(Ordering::Relaxed) == self.durable.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_durable_zeros_that_were_not_truncated_are_used() {
        let zeros = PreparedSpace::default();
        zeros.written(100);
        assert!(!zeros.has_zeros_for(0, 10), "they are not durable yet");
        zeros.synced();
        assert!(zeros.has_zeros_for(0, 10) && zeros.has_zeros_for(90, 10));
        assert!(!zeros.has_zeros_for(91, 10), "the last byte is after them");
        zeros.truncated(5);
        assert!(!zeros.has_zeros_for(0, 10), "only 5 are left");
        zeros.synced();
        assert!(!zeros.has_zeros_for(0, 10), "a sync does not bring them back");
    }

    #[test]
    fn reserved_blocks_are_used_until_a_truncation_and_not_while_zeros_wait_for_their_sync() {
        let zeros = PreparedSpace::default();
        zeros.reserved(100);
        assert!(zeros.may_use_reserve_for(90, 10) && !zeros.may_use_reserve_for(91, 10));
        zeros.written(50);
        assert!(!zeros.may_use_reserve_for(0, 10));
        zeros.synced();
        assert!(zeros.may_use_reserve_for(0, 10));
        zeros.truncated(5);
        assert!(!zeros.may_use_reserve_for(0, 10));
    }
}
