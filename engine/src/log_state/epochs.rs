//! Which leader epoch began at which offset, and what that says about another node's log.
//!
//! The batches are the source of truth. The file `leader-epoch-checkpoint` is a copy for Kafka, which the log lane
//! writes later and open rebuilds if it disagrees.
//!
//! Invariant: entries ascend strictly in both epoch and start offset.

use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::position::{EpochEnd, Validity};
use kraftlog_codecs::epochs::EpochEntry;
use std::sync::Arc;

/// The leader epochs of one log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct EpochCache {
    /// Shared, so that a read can take a clone without copying them.
    entries: Arc<Vec<EpochEntry>>,
}

/// What answers about epochs depend on, in addition to the epochs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Extent {
    pub(crate) start: Offset,
    pub(crate) end: Offset,
    /// Of the record before the start.
    pub(crate) epoch_before: Epoch,
    pub(crate) earliest_snapshot: Option<SnapshotId>,
    pub(crate) latest_snapshot: Option<SnapshotId>,
}

impl EpochCache {
    /// From entries in ascending order.
    pub(crate) fn new(entries: Vec<EpochEntry>) -> EpochCache {
        let cache = EpochCache { entries: Arc::new(entries) };
        cache.check();
        cache
    }

    pub(crate) fn entries(&self) -> &[EpochEntry] {
        &self.entries
    }

    /// The newest epoch that has an entry.
    pub(crate) fn last(&self) -> Option<Epoch> {
        self.entries.last().map(|entry| Epoch(entry.epoch))
    }

    /// Batches of `epoch` begin at `start`, unless the epoch has begun before.
    pub(crate) fn assign(&mut self, epoch: Epoch, start: Offset) {
        if self.last().is_some_and(|last| last >= epoch) {
            return;
        }
        // An epoch without any batch leaves no entry.
        self.cut(start);
        Arc::make_mut(&mut self.entries).push(EpochEntry { epoch: epoch.0, start_offset: start.0 });
    }

    /// The log ends at `end`: forgets epochs that begin there or later.
    pub(crate) fn cut(&mut self, end: Offset) {
        let staying = self.entries.partition_point(|entry| entry.start_offset < end.0);
        if staying < self.entries.len() {
            Arc::make_mut(&mut self.entries).truncate(staying);
        }
    }

    /// The log starts at `start`: its epoch begins there, earlier ones are forgotten.
    pub(crate) fn cut_before(&mut self, start: Offset) {
        let covering = self.entries.partition_point(|entry| entry.start_offset <= start.0);
        let Some(index) = covering.checked_sub(1) else { return };
        let entries = Arc::make_mut(&mut self.entries);
        entries.drain(..index);
        entries[0].start_offset = start.0;
    }

    /// Newest epoch of the log, or of the snapshot that it starts with; 0 if there is neither.
    pub(crate) fn last_fetched(&self, extent: Extent) -> Epoch {
        self.last().unwrap_or(extent.epoch_before)
    }

    /// Where `epoch` ends in this log.
    pub(crate) fn end_offset_for(&self, epoch: Epoch, extent: Extent) -> EpochEnd {
        let found = self.end_offset_of_entries(epoch, extent);
        match extent.earliest_snapshot {
            Some(earliest) if found.epoch == epoch && found.end_offset == earliest.end_offset => {
                EpochEnd { epoch: earliest.epoch, end_offset: earliest.end_offset }
            }
            _ => found,
        }
    }

    fn end_offset_of_entries(&self, epoch: Epoch, extent: Extent) -> EpochEnd {
        let end_of_log = EpochEnd { epoch: self.last_fetched(extent), end_offset: extent.end };
        let (Some(first), Some(last)) = (self.entries.first(), self.entries.last()) else {
            return end_of_log;
        };
        if epoch.0 >= last.epoch {
            return end_of_log;
        }
        if epoch.0 < first.epoch {
            return EpochEnd { epoch, end_offset: Offset(first.start_offset) };
        }
        let above = self.entries.partition_point(|entry| entry.epoch <= epoch.0);
        EpochEnd {
            epoch: Epoch(self.entries[above - 1].epoch),
            end_offset: Offset(self.entries[above].start_offset),
        }
    }

    /// Whether another log that ends at `offset` in `epoch` is a prefix of this one.
    pub(crate) fn validate(&self, offset: Offset, epoch: Epoch, extent: Extent) -> Validity {
        if extent.start == Offset::ZERO && offset == Offset::ZERO {
            return Validity::Valid;
        }
        if let (Some(earliest), Some(latest)) = (extent.earliest_snapshot, extent.latest_snapshot)
            && (offset < extent.start
                || (offset == extent.start && epoch != earliest.epoch)
                || epoch < earliest.epoch)
        {
            return Validity::Snapshot(latest);
        }
        let found = self.end_offset_for(epoch, extent);
        match found.epoch != epoch || found.end_offset < offset {
            true => Validity::Diverging(found),
            false => Validity::Valid,
        }
    }

    /// The epoch in which `offset` was written, if it is not below all entries.
    pub(crate) fn at(&self, offset: Offset) -> Option<Epoch> {
        epoch_at(&self.entries, offset)
    }

    /// The epochs of the offsets from `offset` on.
    pub(crate) fn since(&self, offset: Offset) -> &[EpochEntry] {
        let first = self.entries.partition_point(|entry| entry.start_offset <= offset.0).saturating_sub(1);
        &self.entries[first..]
    }

    pub(crate) fn check(&self) {
        for pair in self.entries.windows(2) {
            assert!(
                pair[0].epoch < pair[1].epoch && pair[0].start_offset < pair[1].start_offset,
                "epoch {} at {} is followed by {} at {}",
                pair[0].epoch,
                pair[0].start_offset,
                pair[1].epoch,
                pair[1].start_offset
            );
        }
    }
}

/// The epoch of `offset`, in entries that ascend.
pub fn epoch_at(entries: &[EpochEntry], offset: Offset) -> Option<Epoch> {
    let above = entries.partition_point(|entry| entry.start_offset <= offset.0);
    above.checked_sub(1).map(|at| Epoch(entries[at].epoch))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache() -> EpochCache {
        let mut cache = EpochCache::default();
        cache.assign(Epoch(1), Offset(0));
        cache.assign(Epoch(3), Offset(10));
        cache.assign(Epoch(3), Offset(12));
        cache.assign(Epoch(6), Offset(20));
        assert_eq!(cache.entries().len(), 3, "epoch 3 has begun before");
        cache
    }

    fn extent() -> Extent {
        Extent {
            start: Offset(0),
            end: Offset(25),
            epoch_before: Epoch::ZERO,
            earliest_snapshot: None,
            latest_snapshot: None,
        }
    }

    fn end(epoch: i32, end_offset: i64) -> EpochEnd {
        EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end_offset) }
    }

    #[test]
    fn end_offsets_follow_kafkas_five_cases() {
        let cases = [(6, end(6, 25)), (9, end(6, 25)), (4, end(3, 20)), (3, end(3, 20)), (0, end(0, 0))];
        for (epoch, expected) in cases {
            assert_eq!(cache().end_offset_for(Epoch(epoch), extent()), expected, "epoch {epoch}");
        }
        assert_eq!(EpochCache::default().end_offset_for(Epoch(4), extent()), end(0, 25));
    }

    #[test]
    fn an_epoch_without_batches_leaves_no_entry() {
        let mut cache = cache();
        cache.assign(Epoch(7), Offset(25));
        cache.assign(Epoch(8), Offset(25));
        assert_eq!(cache.entries().last(), Some(&EpochEntry { epoch: 8, start_offset: 25 }));
        assert_eq!(cache.entries().len(), 4);
        cache.cut(Offset(25));
        assert_eq!(cache.last(), Some(Epoch(6)));
    }

    #[test]
    fn the_covering_epoch_is_moved_to_the_start() {
        let mut cache = cache();
        cache.cut_before(Offset(15));
        assert_eq!(cache.entries()[0], EpochEntry { epoch: 3, start_offset: 15 });
        assert_eq!(cache.entries().len(), 2);
    }

    #[test]
    fn a_fetch_position_is_valid_diverging_or_below_the_log() {
        let earliest = SnapshotId::new(10, 1);
        let latest = SnapshotId::new(20, 3);
        let extent = Extent {
            start: Offset(10),
            end: Offset(25),
            epoch_before: earliest.epoch,
            earliest_snapshot: Some(earliest),
            latest_snapshot: Some(latest),
        };
        let cache = cache();
        assert_eq!(cache.validate(Offset(22), Epoch(6), extent), Validity::Valid);
        assert_eq!(cache.validate(Offset(22), Epoch(3), extent), Validity::Diverging(end(3, 20)));
        assert_eq!(cache.validate(Offset(9), Epoch(1), extent), Validity::Snapshot(latest));
        assert_eq!(cache.validate(Offset(10), Epoch(3), extent), Validity::Snapshot(latest));
        assert_eq!(cache.validate(Offset(10), Epoch(1), extent), Validity::Valid);
    }
}
