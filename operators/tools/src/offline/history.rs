//! How two logs are related, as far as their epochs show it. No I/O, so a log on another machine can be compared, too.
//!
//! One leader writes all batches of an epoch, epochs never fall, and what a snapshot contains is committed. Two logs that break one of
//! these rules do not come from one quorum.

use kraftlog_codecs::batch::BatchHeader;
use kraftlog_core::{Epoch, Offset, SnapshotId};

/// The distance of the new epoch from every known one. Old controllers that still run continue to elect leaders; they must not
/// reach the epoch of the restored quorum.
pub const EPOCH_DISTANCE: i32 = kraftlog_core::internal::RESTORE_EPOCH_DISTANCE;

/// A restore appends kraft.version, the voters, the end of a transaction, and the next producer id.
const RESTORE_RECORDS_MAX: i64 = 4;

/// How one log is related to another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relation {
    /// They end with the same record.
    Equal,
    /// It continues the other one.
    Ahead,
    /// The other one continues it.
    Behind,
    /// They differ from this offset on, as after an election: the older one has records that are not known to be committed.
    Diverged(Offset),
    /// One was restored from a copy that lacked the records of the other one from this offset on.
    Restored(Offset),
    /// They differ from this offset on, or earlier, and cannot both come from one quorum.
    DifferentHistories(Offset),
    /// They have no offset in common, and nothing shows that they do not belong together.
    Unknown,
}

impl Relation {
    /// Returns false if the files show that the log with the higher epoch and end offset lacks committed records of the other one.
    pub fn may_be_one_history(self) -> bool {
        !matches!(self, Relation::Restored(_) | Relation::DifferentHistories(_))
    }
}

/// The first batch that a log has of an epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EpochStart {
    /// Its leader epoch.
    pub epoch: Epoch,
    /// Its base offset.
    pub offset: Offset,
    /// Its CRC, which also covers the time of the append.
    pub crc: u32,
    /// False if the epoch may have begun before it.
    pub is_first: bool,
}

impl EpochStart {
    /// Makes one from its fields.
    pub fn new(epoch: Epoch, offset: Offset, crc: u32, is_first: bool) -> EpochStart {
        EpochStart { epoch, offset, crc, is_first }
    }

    pub(super) fn of(header: &BatchHeader, follows_a_batch: bool) -> EpochStart {
        let is_first = follows_a_batch || header.base_offset == 0;
        EpochStart::new(Epoch(header.leader_epoch), Offset(header.base_offset), header.crc, is_first)
    }
}

/// The last restore of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastRestore {
    /// The epoch that it began. Logs that follow the restored controller have it or a higher one.
    pub epoch: Epoch,
    /// Where the copy ended that was restored.
    pub copy_end: Offset,
    /// The epoch of the last record of that copy.
    pub copy_epoch: Epoch,
}

impl LastRestore {
    /// The restore that has begun `epoch`, if that follows a copy with this end. Elections do not skip that many epochs.
    pub(crate) fn after((copy_epoch, copy_end): (Epoch, Offset), epoch: Epoch) -> Option<LastRestore> {
        (epoch.0.saturating_sub(copy_epoch.0) >= EPOCH_DISTANCE).then_some(LastRestore {
            epoch,
            copy_end,
            copy_epoch,
        })
    }

    /// True if a log that ends here is newer than the copy of this restore, and has no restore after that copy.
    pub(crate) fn leaves_out(&self, (epoch, end): (Epoch, Offset)) -> bool {
        let is_restored_too = epoch.0.saturating_sub(self.copy_epoch.0) >= EPOCH_DISTANCE;
        (epoch, end) > (self.copy_epoch, self.copy_end) && !is_restored_too
    }
}

/// The epochs of a log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct History {
    /// In the order of the log.
    pub starts: Vec<EpochStart>,
    /// The offset after the last record.
    pub end: Offset,
    /// The newest snapshot, unless it is the zero checkpoint.
    pub snapshot: Option<SnapshotId>,
}

/// An epoch, from the first offset that is known to have it.
#[derive(Clone, Copy)]
struct Span {
    epoch: Epoch,
    first: Offset,
}

impl History {
    /// Makes one from its fields.
    pub fn new(starts: Vec<EpochStart>, end: Offset, snapshot: Option<SnapshotId>) -> History {
        History { starts, end, snapshot: snapshot.filter(|id| id.end_offset > Offset::ZERO) }
    }

    /// Returns the epoch of the last record, and the end offset. In one history, the greater one is the newer log.
    pub fn position(&self) -> (Epoch, Offset) {
        (self.spans().last().map_or(Epoch::ZERO, |span| span.epoch), self.end)
    }

    /// Returns the restores of this log, oldest first, except those whose records are only in a snapshot.
    pub fn restores(&self) -> Vec<LastRestore> {
        let restore = |pair: &[Span]| LastRestore::after((pair[0].epoch, pair[1].first), pair[1].epoch);
        self.spans().windows(2).filter_map(restore).collect()
    }

    /// True if a restore wrote its last record.
    pub(crate) fn ends_with_restore(&self) -> bool {
        self.restores().last().is_some_and(|restore| restore.epoch == self.position().0)
    }

    /// Returns how this log is related to another one. [`relation`](super::relation) also compares all batches and the topics.
    pub fn relation(&self, other: &History) -> Relation {
        let common = self.common_end(other);
        if let Some(at) =
            self.has_other_leader(other).or(self.rival_restore(other)).or(other.rival_restore(self))
        {
            return Relation::DifferentHistories(at.min(common));
        }
        if let Some(at) = self.restored_without(other).or(other.restored_without(self)) {
            return Relation::Restored(at.min(common));
        }
        if let Some(at) = self.contradicts_snapshot(other).or(other.contradicts_snapshot(self)) {
            return Relation::DifferentHistories(at.min(common));
        }
        let first = |history: &History| history.spans().first().map_or(Offset::ZERO, |span| span.first);
        if common < self.end.min(other.end) {
            Relation::Diverged(common)
        } else if common <= first(self).max(first(other)) && common > Offset::ZERO {
            Relation::Unknown
        } else if self.end == other.end {
            Relation::Equal
        } else if self.end > other.end {
            Relation::Ahead
        } else {
            Relation::Behind
        }
    }

    /// Returns the offset from which the epochs of the logs differ. Earlier records may differ, too, if one of them starts later.
    pub fn common_end(&self, other: &History) -> Offset {
        let (ours, theirs) = (self.spans(), other.spans());
        let before = |spans: &[Span], end: Offset| {
            spans[..spans.partition_point(|span| span.first < end)].last().copied()
        };
        let mut end = self.end.min(other.end);
        while let (Some(one), Some(two)) = (before(&ours, end), before(&theirs, end))
            && one.epoch != two.epoch
        {
            // The other log has no record of the higher epoch.
            end = if one.epoch > two.epoch { one.first } else { two.first };
        }
        end
    }

    /// The offset from which this log has a later epoch in place of the last records of `older`, as after an election.
    pub(crate) fn replaces(&self, older: &History) -> Option<Offset> {
        let Relation::Diverged(from) = self.relation(older) else { return None };
        (older.position() < self.position() && !older.is_restored_from(from)).then_some(from)
    }

    /// True if a restore begins at or after this offset. If a controller had led it, it would be a rival; so its records are no loss.
    pub(super) fn is_restored_from(&self, offset: Offset) -> bool {
        self.restores().last().is_some_and(|restore| restore.copy_end >= offset)
    }

    /// Where both have one epoch, but not from one leader.
    fn has_other_leader(&self, other: &History) -> Option<Offset> {
        self.starts.iter().find_map(|ours| {
            let theirs = other.starts.get(other.starts.partition_point(|start| start.epoch < ours.epoch))?;
            let is_other = match ours.offset.cmp(&theirs.offset) {
                std::cmp::Ordering::Less => theirs.is_first,
                std::cmp::Ordering::Equal => ours.crc != theirs.crc,
                std::cmp::Ordering::Greater => ours.is_first,
            };
            (theirs.epoch == ours.epoch && is_other).then(|| ours.offset.min(theirs.offset))
        })
    }

    /// The end of the copy from which this log was restored, if the other log is newer than that copy.
    fn restored_without(&self, other: &History) -> Option<Offset> {
        let position = other.position();
        let restore = self.restores().into_iter().find(|restore| restore.epoch > position.0)?;
        restore.leaves_out(position).then_some(restore.copy_end)
    }

    /// Where the other log has a restore of its own, with a lower epoch, and with records that this one lacks. Which of two restores has the
    /// higher epoch is chance.
    fn rival_restore(&self, other: &History) -> Option<Offset> {
        let (ours, theirs) = (self.restores(), other.restores().pop()?);
        let rival = ours.iter().find(|own| own.copy_epoch < theirs.epoch && own.epoch > theirs.epoch)?;
        let has_run = other.end - theirs.copy_end > RESTORE_RECORDS_MAX || other.position().0 > theirs.epoch;
        (has_run || (theirs.copy_epoch, theirs.copy_end) > (rival.copy_epoch, rival.copy_end))
            .then_some(theirs.copy_end.min(rival.copy_end))
    }

    /// Where this log contradicts the snapshot of the other one. Every later leader has the records of that snapshot.
    fn contradicts_snapshot(&self, other: &History) -> Option<Offset> {
        let id = other.snapshot?;
        let in_log =
            self.spans().into_iter().find(|span| span.epoch > id.epoch && span.first < id.end_offset);
        let of_snapshot = self.snapshot.filter(|own| own.epoch > id.epoch && own.end_offset <= id.end_offset);
        in_log.map(|span| span.first).or(of_snapshot.map(|own| own.end_offset - 1))
    }

    /// Those of the log, and that of the snapshot where the log has no records.
    fn spans(&self) -> Vec<Span> {
        let mut spans =
            Vec::from_iter(self.starts.iter().map(|start| Span { epoch: start.epoch, first: start.offset }));
        if let Some(id) =
            self.snapshot.filter(|id| spans.first().is_none_or(|span| span.first >= id.end_offset))
        {
            spans.insert(0, Span { epoch: id.epoch, first: id.end_offset - 1 });
        }
        spans
    }
}

#[cfg(test)]
mod tests {
    use super::Relation::*;
    use super::*;

    const RESTORED: i32 = 2 + EPOCH_DISTANCE;

    /// Each start is an epoch, an offset, and a CRC. A snapshot is an end offset and an epoch.
    fn history(starts: &[(i32, i64, u32)], end: i64, snapshot: Option<(i64, i32)>) -> History {
        let start = |(number, &(epoch, offset, crc))| {
            EpochStart::new(Epoch(epoch), Offset(offset), crc, number > 0 || offset == 0)
        };
        let snapshot =
            snapshot.map(|(end, epoch)| SnapshotId { end_offset: Offset(end), epoch: Epoch(epoch) });
        History::new(starts.iter().enumerate().map(start).collect(), Offset(end), snapshot)
    }

    #[test]
    fn of_two_restores_the_higher_epoch_is_newer_only_if_the_other_one_has_nothing_of_its_own() {
        let restored = |epoch, from, end| history(&[(2, 0, 7), (RESTORED + epoch, from, 1)], end, None);
        assert_eq!(restored(9, 20, 23).relation(&restored(5, 20, 23)), Diverged(Offset(20)));
        assert_eq!(restored(9, 20, 23).relation(&restored(5, 20, 70)), DifferentHistories(Offset(20)));
        assert_eq!(restored(5, 30, 33).relation(&restored(9, 20, 23)), DifferentHistories(Offset(20)));
    }

    #[test]
    fn each_relation_follows_from_the_epochs_in_both_directions() {
        let log = history(&[(1, 0, 7), (2, 10, 8)], 20, Some((12, 2)));
        for (other, expected) in [
            (log.clone(), Equal),
            (history(&[(1, 0, 7)], 9, None), Ahead),
            (history(&[(2, 15, 9), (3, 20, 1)], 25, Some((15, 2))), Behind),
            (history(&[(1, 0, 7), (2, 10, 8), (3, 17, 1)], 25, None), Diverged(Offset(17))),
            (history(&[(4, 50, 1)], 60, Some((50, 4))), Unknown),
            (history(&[(1, 0, 7), (2, 10, 8), (RESTORED, 20, 1)], 23, None), Behind),
            (history(&[(1, 0, 7), (2, 10, 8), (RESTORED, 15, 1)], 23, None), Restored(Offset(15))),
            (history(&[(1, 0, 6)], 5, None), DifferentHistories(Offset(0))),
            (history(&[(1, 0, 7), (2, 11, 8)], 20, None), DifferentHistories(Offset(10))),
            (history(&[(5, 0, 1)], 4, None), DifferentHistories(Offset(0))),
        ] {
            assert_eq!(log.relation(&other), expected, "{other:?}");
            let mirrored = [(Ahead, Behind), (Behind, Ahead)]
                .iter()
                .find(|(one, _)| *one == expected)
                .map_or(expected, |pair| pair.1);
            assert_eq!(other.relation(&log), mirrored, "{other:?}");
        }
    }
}
