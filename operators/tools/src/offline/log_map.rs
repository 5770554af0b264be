//! Which bytes of a log are sound and which are not. Comparisons and repairs use only the sound ones.

use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_core::internal::{FoundSegment, epoch_at};
use kraftlog_core::{Epoch, Offset, SnapshotId};
use std::ops::Range;
use std::path::PathBuf;

#[derive(Debug, Clone, Default)]
pub(crate) struct LogMap {
    /// The segments that were read, each with the end of its data.
    pub(crate) segments: Vec<(FoundSegment, u64)>,
    /// Where the read began in the first segment.
    pub(super) first_position: u64,
    /// In the order of the log. They do not touch each other.
    pub(crate) gaps: Vec<Gap>,
    /// An end that is torn, or below what other files name. A crash explains it, but a copy may have the records.
    pub(crate) short_end: Option<Gap>,
    /// The snapshots without a finding, oldest first.
    pub(crate) snapshots: Vec<SnapshotId>,
    /// The epochs of the batches.
    pub(crate) epochs: Vec<EpochEntry>,
    /// The epochs that a file beside the log has recorded, and the offset up to which that file is complete.
    pub(super) recorded: (Vec<EpochEntry>, Offset),
    /// Everything below is known to be committed.
    pub(super) committed: Offset,
}

/// A place where batches are damaged or missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Gap {
    /// Base offset of the segment, whose file may be missing.
    pub(crate) segment: Offset,
    /// The bytes that are there instead.
    pub(crate) bytes: Range<u64>,
    /// The first offset that belongs there.
    pub(crate) from: Offset,
    /// The CRCs of batches in these bytes of which only the base offset or the epoch is in doubt.
    pub(crate) intact: Vec<u32>,
    /// If the end of the log is lost: an offset that it had reached. It may have been longer.
    pub(crate) reached: Option<Offset>,
}

/// Sound batches that follow each other in one segment.
#[derive(Debug, Clone)]
pub(crate) struct Run {
    pub(crate) segment: Offset,
    pub(crate) path: PathBuf,
    pub(crate) bytes: Range<u64>,
}

impl Gap {
    fn touches(&self, later: &Gap) -> bool {
        later.segment == self.segment && later.bytes.start <= self.bytes.end
    }
}

impl LogMap {
    /// Nearly all gaps come in the order of the log, so this moves few others.
    pub(super) fn add_gap(&mut self, gap: Gap) {
        let at =
            self.gaps.partition_point(|old| (old.segment, old.bytes.start) <= (gap.segment, gap.bytes.start));
        self.gaps.insert(at, gap);
        let first = if at > 0 && self.gaps[at - 1].touches(&self.gaps[at]) { at - 1 } else { at };
        while self.gaps.get(first + 1).is_some_and(|later| self.gaps[first].touches(later)) {
            let (mut later, earlier) = (self.gaps.remove(first + 1), &mut self.gaps[first]);
            earlier.bytes.end = earlier.bytes.end.max(later.bytes.end);
            earlier.intact.append(&mut later.intact);
            earlier.reached = earlier.reached.max(later.reached);
        }
    }

    /// In the order of the log.
    pub(crate) fn runs(&self) -> Vec<Run> {
        let (mut runs, mut first_position) = (Vec::new(), self.first_position);
        for (segment, data_end) in &self.segments {
            let gaps = &self.gaps[self.gaps.partition_point(|gap| gap.segment < segment.base)..];
            let gaps = gaps.iter().take_while(|gap| gap.segment == segment.base).map(|gap| gap.bytes.clone());
            let mut start = std::mem::take(&mut first_position);
            for left_out in gaps.chain(std::iter::once(*data_end..*data_end)) {
                if start < left_out.start {
                    runs.push(Run {
                        segment: segment.base,
                        path: segment.path.clone(),
                        bytes: start..left_out.start,
                    });
                }
                start = left_out.end;
            }
        }
        runs
    }

    /// The epoch that the other files have for the record at `offset`.
    pub(crate) fn recorded_epoch(&self, offset: Offset) -> Option<Epoch> {
        let next = self.snapshots.get(self.snapshots.partition_point(|id| id.end_offset <= offset));
        let of_snapshot = next.filter(|id| id.end_offset - 1 == offset).map(|id| id.epoch);
        let (entries, end) = &self.recorded;
        of_snapshot.or_else(|| epoch_at(entries, offset).filter(|_| offset < *end))
    }

    /// The highest epoch that the other files have.
    pub(crate) fn last_recorded_epoch(&self) -> Option<Epoch> {
        self.recorded.0.last().map(|entry| Epoch(entry.epoch))
    }

    /// The epochs that the other files have, oldest first.
    pub(crate) fn recorded_epochs(&self) -> &[EpochEntry] {
        &self.recorded.0
    }

    /// The newest snapshot, if all gaps begin before its end.
    pub(crate) fn snapshot_after_gaps(&self) -> Option<SnapshotId> {
        let is_before = |gap: &Gap, id: &SnapshotId| gap.reached.is_none() && gap.from < id.end_offset;
        let newest = self.snapshots.last().copied().filter(|id| id.end_offset > Offset::ZERO);
        newest.filter(|id| self.gaps.iter().all(|gap| is_before(gap, id)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_in_any_order_are_sorted_and_joined_where_they_touch() {
        let mut map = LogMap::default();
        for (segment, bytes) in
            [(9, 0..5), (0, 30..40), (0, 0..10), (0, 15..20), (0, 50..60), (0, 10..30), (9, 5..5)]
        {
            map.add_gap(Gap {
                segment: Offset(segment),
                bytes,
                from: Offset(0),
                intact: vec![7],
                reached: None,
            });
        }
        let gaps = map.gaps.iter().map(|gap| (gap.segment.0, gap.bytes.clone(), gap.intact.len()));
        assert_eq!(Vec::from_iter(gaps), [(0, 0..40, 4), (0, 50..60, 1), (9, 0..5, 2)]);
    }
}
