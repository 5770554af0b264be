//! What the log is: one value, without I/O, clock, or threads.
//!
//! Recovery creates it. `kraftlog.state` is written from it. Lanes and handles share it under one lock, which is
//! held only to move prepared data (see [`Observed`](crate::sync::observed::Observed)).
//!
//! An operation that adds data changes it *after* its I/O: [`append`](LogState::append) when the bytes can be read
//! (perhaps only from memory, see [`end_in_files`](LogState::end_in_files)),
//! [`synced`](LogState::synced) when they are durable. An operation that removes data changes it *before* its first
//! I/O, so that no reader looks for bytes that are being removed.
//!
//! [`check`](LogState::check) states the invariants. It runs after each change in builds with debug assertions.

use crate::log_state::catalog::Catalog;
use crate::log_state::checked::BatchSummary;
use crate::log_state::control::ControlHistory;
use crate::log_state::epochs::{EpochCache, Extent};
use crate::log_state::marks::Marks;
use crate::log_state::recent::RecentBatches;
use crate::log_state::replicas::Replicas;
use crate::log_state::segment::{Floor, Segment};
use crate::log_state::state::{LastBatch, PurgedEnd, SegmentLen, State};
use crate::sync::fence::Fence;
use crate::values::ids::{Epoch, Offset, SnapshotId, VoterSet};
use crate::values::position::EpochEnd;
use bytes::Bytes;
use std::sync::Arc;

/// The offsets of a log at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Ends {
    /// First offset that the log offers.
    pub start: Offset,
    /// The next offset to be written. Everything below can be read uncommitted, unless the log is fenced.
    pub end: Offset,
    /// Everything below is on stable storage.
    pub durable_end: Offset,
    /// Everything below is committed, as far as this log was told.
    pub high_watermark: Offset,
    /// Changes whenever records are removed. So a truncation followed by an append differs from no change,
    /// although the offsets may be the same.
    pub generation: u64,
    /// The log is [fenced](crate::bare_log::Fenced): nothing more is written, and at most what is durable can be read.
    pub is_fenced: bool,
}

impl Ends {
    /// In a fenced log, the records after the durable end may not be in the files.
    pub(crate) fn readable_end(&self) -> Offset {
        if self.is_fenced { self.durable_end } else { self.end }
    }

    /// Everything below is committed, and durable here.
    pub(crate) fn committed(&self) -> Offset {
        self.high_watermark.min(self.durable_end)
    }
}

/// The log, as recovery found it or left it.
pub(crate) struct Recovered {
    pub(crate) start: Offset,
    /// `None` in a KRaft log.
    pub(crate) store_start: Option<StoreStart>,
    pub(crate) end: Offset,
    /// The `committed` offset in the state file. It stays binding until the high watermark reaches it again.
    pub(crate) committed: Offset,
    /// Oldest first, the active one last.
    pub(crate) segments: Vec<Segment>,
    pub(crate) last: Option<LastBatch>,
    pub(crate) epochs: EpochCache,
    pub(crate) control: ControlHistory,
    pub(crate) marks: Marks,
    pub(crate) snapshots: Catalog,
}

/// What a store knows about the records before its start. A KRaft log has a snapshot of them.
#[derive(Clone, Copy)]
pub(crate) struct StoreStart {
    /// The epoch of the record before the start; 0 if there is none.
    pub(crate) epoch: Epoch,
    /// See [`State::first_index`].
    pub(crate) first_index: Offset,
}

/// The identity of a segment. No other segment of an open log ever has it, also not one with the same base offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct SegmentId(u64);

/// What the log is.
pub(crate) struct LogState {
    start: Offset,
    end: Offset,
    /// Epoch of the record before the log start, and so the last one of an empty log; 0 if there is none.
    epoch_before: Epoch,
    pub(super) is_store: bool,
    durable_end: Offset,
    /// If true, the batches above the durable end are in `recent`, and may be missing in the segment.
    pub(crate) has_unwritten_group: bool,
    high_watermark: Offset,
    /// The log was told a high watermark since it was opened.
    #[cfg_attr(not(feature = "metrics"), allow(dead_code, reason = "only a gauge shows it"))]
    pub(crate) is_high_watermark_told: bool,
    /// The first high watermark of the quorum since the open. It may be above the log end. That of a snapshot does not count.
    pub(crate) first_high_watermark: Option<Offset>,
    committed: Offset,
    /// Where the log will end, while a truncation runs. The high watermark stays below it.
    truncating_to: Option<Offset>,
    generation: u64,
    /// The generation that began with the last truncation or replacement of the log.
    last_cut: u64,
    /// Oldest first; the last one is active.
    segments: Vec<(SegmentId, Segment)>,
    next_segment: u64,
    /// The last batch of the log, the evidence in the state file.
    last: Option<LastBatch>,
    epochs: EpochCache,
    control: ControlHistory,
    marks: Marks,
    recent: RecentBatches,
    snapshots: Catalog,
    /// The other logs, while a `Leadership` counts them. They say nothing about a log that was truncated or replaced since.
    pub(super) replicas: Option<Replicas>,
    /// In a store: the records below this offset are committed as soon as they are durable.
    pub(super) commit_goal: Offset,
    /// In a store: its snapshot, also if the file is lost and [`snapshots`](Self::snapshots) does not list it.
    pub(crate) current_snapshot: Option<SnapshotId>,
    /// See [`State::purged_end`].
    pub(crate) purged_end: Option<PurgedEnd>,
    /// See [`State::first_index`].
    pub(crate) first_index: Offset,
    fence: Arc<Fence>,
}

/// Where a read starts, and what the bytes there must agree with.
#[derive(Debug, Clone)]
pub(crate) struct Placed {
    pub(crate) segment: SegmentId,
    pub(crate) base: Offset,
    /// The batches of the segment end here.
    pub(crate) bytes: u64,
    /// The next segment or the end of the log.
    pub(crate) end: Offset,
    pub(crate) floor: Floor,
    /// The first batch that may be read. Its limit is its base offset.
    pub(crate) front: Floor,
    pub(crate) epochs: EpochCache,
}

/// A new end of the log, at the end of a batch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NewEnd {
    pub(crate) offset: Offset,
    /// Length that the segment with this offset keeps.
    pub(crate) segment_bytes: u64,
    /// The last batch that stays.
    pub(crate) last: Option<LastBatch>,
}

impl From<PurgedEnd> for NewEnd {
    fn from(end: PurgedEnd) -> NewEnd {
        NewEnd { offset: end.offset, segment_bytes: end.position, last: Some(end.last) }
    }
}

impl LogState {
    /// The high watermark starts at the end of the newest snapshot, or at the log start.
    pub(crate) fn new(found: Recovered, recent_bytes_max: usize, fence: Arc<Fence>) -> LogState {
        let Recovered {
            start,
            store_start,
            end,
            committed,
            segments,
            last,
            epochs,
            control,
            marks,
            snapshots,
        } = found;
        let snapshot_end = snapshots.latest().map_or(start, |id| id.end_offset);
        let at_start = snapshots.known().filter(|(id, _)| id.end_offset == start);
        let start_epoch = store_start.map(|store| store.epoch);
        let epoch_before = start_epoch.or(at_start.map(|(id, _)| id.epoch).max()).unwrap_or(Epoch::ZERO);
        let mut log_state = LogState {
            start,
            end,
            epoch_before,
            is_store: store_start.is_some(),
            durable_end: end,
            has_unwritten_group: false,
            high_watermark: snapshot_end.clamp(start, end),
            is_high_watermark_told: false,
            first_high_watermark: None,
            committed: committed.min(end),
            truncating_to: None,
            generation: 0,
            last_cut: 0,
            segments: Vec::new(),
            next_segment: 0,
            last,
            epochs,
            control,
            marks,
            recent: RecentBatches::new(recent_bytes_max),
            snapshots,
            replicas: None,
            commit_goal: Offset::ZERO,
            current_snapshot: None,
            purged_end: None,
            first_index: store_start.map_or(Offset::ZERO, |store| store.first_index),
            fence,
        };
        for segment in segments {
            log_state.add_segment(segment);
        }
        log_state.check();
        log_state
    }

    /// Adds batches, which can be read from now on. `bytes` has exactly these batches.
    pub(crate) fn append(&mut self, bytes: Bytes, batches: &[BatchSummary]) {
        for batch in batches {
            assert!(batch.base() == self.end, "append at {}, the log ends at {}", batch.base(), self.end);
            let (_, active) = self.active_mut();
            let (segment, position) = (active.base, active.bytes);
            active.append(&batch.header);
            self.last = Some(LastBatch {
                segment,
                position,
                base: batch.base(),
                epoch: batch.epoch(),
                crc: batch.header.crc,
            });
            if self.epochs.last().is_some_and(|last| last > batch.epoch()) {
                // It was begun and has no batch.
                self.epochs.cut(self.end);
            }
            self.epochs.assign(batch.epoch(), batch.base());
            let control = batch.effects.as_ref().and_then(|effects| effects.control.as_ref());
            self.control.push(batch.base(), batch.next(), control);
            if let Some(effects) = &batch.effects {
                self.marks.extend(&batch.header, effects.marks.iter().copied());
            }
            self.end = batch.next();
        }
        self.recent.push(bytes, batches.iter().map(|batch| &batch.header));
        self.check_end();
    }

    /// Everything below `end` is durable.
    pub(crate) fn synced(&mut self, end: Offset) {
        assert!(end >= self.durable_end, "durable end {} goes back to {end}", self.durable_end);
        (self.durable_end, self.has_unwritten_group) = (end, false);
        self.advance_high_watermark();
        self.check_end();
    }

    /// Raises the high watermark, at most to the log end. It never goes down.
    pub(crate) fn raise_high_watermark(&mut self, offset: Offset) {
        self.is_high_watermark_told |= offset >= Offset::ZERO;
        let highest = self.truncating_to.unwrap_or(self.end);
        self.high_watermark = self.high_watermark.max(offset.min(highest));
        self.check_end();
    }

    /// The quorum has committed everything below `offset`, and this log has the same records below `equal_end`.
    pub(crate) fn quorum_committed(&mut self, offset: Offset, equal_end: Offset) {
        self.first_high_watermark = self.first_high_watermark.or((offset > Offset::ZERO).then_some(offset));
        self.raise_high_watermark(offset.min(equal_end));
    }

    /// An epoch begins at the log end.
    pub(crate) fn begin_epoch(&mut self, epoch: Epoch) {
        self.epochs.assign(epoch, self.end);
        self.check_end();
    }

    /// A new, empty active segment begins at the log end.
    pub(crate) fn roll(&mut self) {
        self.add_segment(Segment::new(self.end));
        self.check();
    }

    /// A snapshot is durable under its name. What it contains of voters and kraft.version is forgotten.
    pub(crate) fn add_snapshot(&mut self, id: SnapshotId, bytes: u64) {
        self.snapshots.insert(id, bytes);
        self.control.truncate_before(id.end_offset);
    }

    /// A snapshot is gone, or must not be used.
    pub(crate) fn remove_snapshot(&mut self, id: SnapshotId) {
        self.snapshots.forget(id);
    }

    /// From now on, nothing at or above `end` becomes committed, until [`truncate`](LogState::truncate) or
    /// [`keep_end`](LogState::keep_end).
    ///
    /// # Errors
    /// The lowest end that is allowed: the high watermark, the recorded `committed` offset, or the end of the newest snapshot.
    pub(crate) fn prepare_truncation(&mut self, end: Offset) -> Result<(), Offset> {
        let lowest = self.lowest_end();
        if end < lowest {
            return Err(lowest);
        }
        self.truncating_to = Some(end);
        Ok(())
    }

    /// As [`prepare_truncation`](LogState::prepare_truncation), for a store that discards its log, which lacks the entry before `id`.
    pub(crate) fn prepare_reset(&mut self, id: SnapshotId) -> Result<(), Offset> {
        let committed = self.lowest_end();
        if id.end_offset <= committed || self.epoch_at(committed - 1) > Some(id.epoch) {
            return Err(committed);
        }
        self.prepare_truncation(id.end_offset.min(self.end))
    }

    /// A store discards its log, which continues after `id`. Returns the old segments.
    pub(crate) fn reset(&mut self, id: SnapshotId, first_index: Offset) -> Vec<Offset> {
        (self.first_index, self.purged_end) = (first_index, None);
        let segments = self.segments().map(|segment| segment.base).collect();
        self.replace_by(id, None, None).expect("there is no kraft.version to refuse");
        segments
    }

    /// The only snapshot of a store is this one now. Returns the previous one, if its file has another name.
    pub(crate) fn set_current_snapshot(&mut self, id: SnapshotId, bytes: u64) -> Option<SnapshotId> {
        self.snapshots = Catalog::default();
        self.snapshots.insert(id, bytes);
        self.raise_high_watermark(id.end_offset);
        self.current_snapshot.replace(id).filter(|previous| *previous != id)
    }

    /// The queued records are gone, so other ones may get their offsets.
    pub(crate) fn forget_queued_commits(&mut self) {
        self.commit_goal = self.commit_goal.min(self.end);
    }

    /// The truncation does not take place.
    pub(crate) fn keep_end(&mut self) {
        self.truncating_to = None;
    }

    /// The log ends earlier. The caller has found the batch that stays the last one. Returns the segments that are removed,
    /// oldest first.
    pub(crate) fn truncate(&mut self, to: NewEnd) -> Vec<Offset> {
        let end = to.offset;
        assert!(end >= self.lowest_end(), "truncation to {end}, {} is committed", self.lowest_end());
        self.truncating_to = None;
        assert!(end <= self.end, "truncation to {end}, the log ends at {}", self.end);
        let keep = self.segments.partition_point(|(_, segment)| segment.base < end).max(1);
        let removed = self.segments.drain(keep..).map(|(_, segment)| segment.base).collect();
        self.active_mut().1.truncate(to.segment_bytes);
        // The file has other bytes from now on.
        let id = self.new_segment_id();
        self.active_mut().0 = id;
        self.end = end;
        self.durable_end = self.durable_end.min(end);
        self.last = to.last;
        self.epochs.cut(end);
        self.control.truncate_to(end);
        self.marks.truncate_to(end);
        self.replicas = None;
        self.recent.clear();
        self.generation += 1;
        self.last_cut = self.generation;
        self.check();
        removed
    }

    /// Changes what `kraftlog.state` says to what it says after this truncation.
    pub(crate) fn truncate_state(&self, state: &mut State, to: NewEnd) {
        state.durable_end = state.durable_end.min(to.offset);
        state.last = to.last;
        // The batches that follow are the old ones.
        let staying = state.epochs.partition_point(|entry| entry.start_offset < to.offset.0);
        (state.next_epochs, state.may_have_zero_sectors) = (Some(state.epochs.split_off(staying)), true);
        let keep = state.segments.partition_point(|segment| segment.base < to.offset).max(1);
        state.segments.truncate(keep);
        if let Some(active) = state.segments.last_mut() {
            // A power cut can leave any part of the removed bytes, as if they were a torn group.
            let removed = (active.bytes - to.segment_bytes).next_power_of_two();
            state.group_bytes_max = state.group_bytes_max.max(removed);
            active.bytes = to.segment_bytes;
        }
        state.control.retain(|offset| *offset < to.offset);
        if let Some(marks) = &mut state.marks {
            marks.truncate_to(to.offset);
        }
    }

    /// An epoch that was begun at the log end and has no batch is forgotten.
    pub(crate) fn forget_empty_epoch(&mut self) {
        self.epochs.cut(self.end);
        self.check_end();
    }

    /// Where this log and the leader's are equal, if `end` is the end of an epoch in the leader's log.
    pub(crate) fn common_end(&self, end: EpochEnd) -> Offset {
        if end.epoch == Epoch::ZERO {
            return end.end_offset.min(self.end);
        }
        let own = self.epochs.end_offset_for(end.epoch, self.extent());
        if own.epoch == end.epoch { own.end_offset.min(end.end_offset) } else { own.end_offset }
    }

    /// Where to search for the end of the last batch before `offset`. `None` at the first byte of the log.
    pub(crate) fn place_before(&self, offset: Offset) -> Option<Placed> {
        // An answer of the leader can have any value.
        self.place_in_segment(Offset(offset.0.saturating_sub(1)))
    }

    /// The log starts later. Returns the segments that are completely below the new start, oldest first.
    pub(crate) fn remove_before(&mut self, start: Offset) -> Vec<Offset> {
        assert!(start >= self.start, "log start {} goes back to {start}", self.start);
        assert!(start <= self.committed(), "log start {start}, only {} is committed", self.committed());
        let below = self.segments.windows(2).take_while(|pair| pair[1].1.base <= start).count();
        let removed = self.segments.drain(..below).map(|(_, segment)| segment.base).collect();
        self.epoch_before = self.epochs.at(start - 1).unwrap_or(self.epoch_before);
        self.start = start;
        let first = self.segments[0].1.base;
        self.last = self.last.filter(|last| last.segment >= first);
        self.purged_end.take_if(|end| end.last.segment < first);
        self.epochs.cut_before(start);
        self.marks.remove_before(start);
        self.generation += 1;
        self.check();
        removed
    }

    /// A snapshot replaces the log, which is empty and starts at the snapshot's end.
    pub(crate) fn replace_by(
        &mut self,
        id: SnapshotId,
        kraft_version: Option<i16>,
        voters: Option<VoterSet>,
    ) -> Result<(), crate::values::outcome::control::ControlFault> {
        let end = id.end_offset;
        assert!(
            end >= self.lowest_end(),
            "a snapshot up to {end} replaces the log, {} is committed",
            self.lowest_end()
        );
        self.control.load_snapshot(id, kraft_version, voters)?;
        self.truncating_to = None;
        self.segments.clear();
        self.add_segment(Segment::new(end));
        (self.start, self.end, self.durable_end, self.high_watermark) = (end, end, end, end);
        self.epoch_before = id.epoch;
        self.last = None;
        self.epochs = EpochCache::default();
        self.marks = Marks::default();
        self.replicas = None;
        self.recent.clear();
        self.generation += 1;
        self.last_cut = self.generation;
        self.check();
        Ok(())
    }

    /// The offsets that readers use.
    pub(crate) fn ends(&self) -> Ends {
        Ends {
            start: self.start,
            end: self.end,
            durable_end: self.durable_end,
            high_watermark: self.high_watermark,
            generation: self.generation,
            is_fenced: self.fence.get().is_some(),
        }
    }

    /// A read that began in an earlier [generation](Ends::generation) may have found records that were replaced since.
    pub(crate) fn last_cut(&self) -> u64 {
        self.last_cut
    }

    /// Everything below can be read from the segments.
    pub(crate) fn end_in_files(&self) -> Offset {
        if self.has_unwritten_group { self.durable_end } else { self.end }
    }

    /// Never to be truncated, also not after a restart.
    pub(crate) fn committed(&self) -> Offset {
        self.committed.max(self.ends().committed())
    }

    /// No truncation goes below this.
    pub(crate) fn lowest_end(&self) -> Offset {
        let snapshot_end = self.snapshots.latest().map_or(Offset::ZERO, |id| id.end_offset);
        self.committed().max(self.high_watermark).max(snapshot_end.min(self.end))
    }

    /// The newest epoch, of the log or of the snapshot before it.
    pub(crate) fn last_epoch(&self) -> Epoch {
        self.epochs.last().unwrap_or(self.epoch_before)
    }

    /// The epoch of the last batch, or of the snapshot before the log.
    pub(crate) fn last_written_epoch(&self) -> Epoch {
        self.last.map_or(self.epoch_before, |last| last.epoch)
    }

    /// The epoch of the record before `offset`, if `offset` is not below the log start.
    pub(crate) fn epoch_before(&self, offset: Offset) -> Option<Epoch> {
        if offset == self.start { Some(self.epoch_before) } else { self.epochs.at(offset - 1) }
    }

    /// The epoch of a record of the log, or of the last one of the snapshot before it.
    pub(crate) fn epoch_at(&self, offset: Offset) -> Option<Epoch> {
        if offset < Offset::ZERO || offset != self.start - 1 {
            return self.epochs.at(offset).filter(|_| offset < self.end);
        }
        if self.is_store {
            return Some(self.epoch_before);
        }
        self.snapshots.known().rfind(|(id, _)| id.end_offset == self.start).map(|(id, _)| id.epoch)
    }

    /// The last epoch and the end of the log.
    pub(crate) fn position(&self) -> EpochEnd {
        EpochEnd { epoch: self.last_epoch(), end_offset: self.end }
    }

    /// As [`position`](LogState::position), without the records that are not durable.
    pub(crate) fn durable_position(&self) -> EpochEnd {
        let epoch = self.epoch_before(self.durable_end).filter(|_| self.durable_end < self.end);
        EpochEnd { epoch: epoch.unwrap_or(self.last_epoch()), end_offset: self.durable_end }
    }

    /// The epoch that was begun at the log end and has no batch.
    pub(crate) fn empty_epoch(&self) -> Option<Epoch> {
        self.epochs.last().filter(|last| *last > self.last_written_epoch())
    }

    pub(crate) fn last_batch(&self) -> Option<LastBatch> {
        self.last
    }

    pub(crate) fn epochs(&self) -> &EpochCache {
        &self.epochs
    }

    pub(crate) fn control(&self) -> &ControlHistory {
        &self.control
    }

    pub(crate) fn marks(&self) -> &Marks {
        &self.marks
    }

    /// The first offset that a replay reads from the log.
    pub(crate) fn replay_start(&self) -> Offset {
        self.snapshots.latest().map_or(self.start, |id| id.end_offset.max(self.start))
    }

    /// The highest offset up to `end` at which no metadata transaction is open.
    pub(crate) fn outside_transaction(&self, end: Offset) -> Offset {
        self.marks.outside_transaction(self.replay_start()..end)
    }

    /// False inside a transaction, and before a batch with a Begin marker: a Kafka controller fails on one that directly follows its
    /// snapshot. The marks do not say whether the marker is the first record of its batch.
    pub(crate) fn may_end_snapshot(&self, end: Offset) -> bool {
        self.outside_transaction(end) == end && !self.marks.begins_at(end)
    }

    pub(crate) fn recent_mut(&mut self) -> &mut RecentBatches {
        &mut self.recent
    }

    pub(crate) fn snapshots(&self) -> &Catalog {
        &self.snapshots
    }

    /// What answers about epochs depend on.
    pub(crate) fn extent(&self) -> Extent {
        Extent {
            start: self.start,
            end: self.end,
            epoch_before: self.epoch_before,
            earliest_snapshot: self.snapshots.earliest(),
            latest_snapshot: self.snapshots.latest(),
        }
    }

    /// The active segment.
    pub(crate) fn active(&self) -> &Segment {
        let Some((_, segment)) = self.segments.last() else { unreachable!("a log has an active segment") };
        segment
    }

    /// The indexes of the active segment, for the lane that writes the index files.
    pub(crate) fn active_segment_mut(&mut self) -> &mut Segment {
        &mut self.active_mut().1
    }

    pub(crate) fn segments(&self) -> impl ExactSizeIterator<Item = &Segment> {
        self.segments.iter().map(|(_, segment)| segment)
    }

    /// True if complete segments before the log start are left of an interrupted removal.
    pub(crate) fn has_segments_before_start(&self) -> bool {
        self.segments.get(1).is_some_and(|(_, second)| second.base <= self.start)
    }

    /// Where to read `offset`. `None` outside of the log.
    pub(crate) fn place(&self, offset: Offset) -> Option<Placed> {
        if offset < self.start || offset >= self.end {
            return None;
        }
        self.place_in_segment(offset)
    }

    /// As [`place`](LogState::place), also for records of the first segment that are below the log start.
    fn place_in_segment(&self, offset: Offset) -> Option<Placed> {
        let above = self.segments.partition_point(|(_, segment)| segment.base <= offset);
        let (id, segment) = &self.segments[above.checked_sub(1)?];
        let end = self.segments.get(above).map_or(self.end, |(_, next)| next.base);
        let front =
            match self.purged_end.filter(|end| end.last.segment == segment.base && end.offset <= offset) {
                Some(end) => Floor { position: end.position, limit: end.offset },
                None => Floor { position: 0, limit: segment.base },
            };
        let indexed = segment.floor(offset);
        Some(Placed {
            segment: *id,
            base: segment.base,
            bytes: segment.bytes,
            end,
            floor: if indexed.position > front.position { indexed } else { front },
            front,
            epochs: self.epochs.clone(),
        })
    }

    /// Bytes of the batches in `[from, to)`, 0 if `to` is not above `from`. Below the log end, this is as exact as the offset
    /// index.
    pub(crate) fn bytes_between(&self, from: Offset, to: Offset) -> u64 {
        let ends = self.segments().skip(1).map(|next| next.base).chain([self.end]);
        let position = |segment: &Segment, end, offset| match offset {
            _ if offset <= segment.base => 0,
            _ if offset >= end => segment.bytes,
            _ => segment.floor(offset).position,
        };
        self.segments()
            .zip(ends)
            .map(|(segment, end)| position(segment, end, to).saturating_sub(position(segment, end, from)))
            .sum()
    }

    /// What `kraftlog.state` says about this log. To be called when everything written is durable.
    ///
    /// Its segments and epochs begin with those of the record before `lists_from`.
    pub(crate) fn state(&self, lists_from: Offset) -> State {
        let first = self.segments.partition_point(|(_, segment)| segment.base < lists_from).saturating_sub(1);
        let segments = self.segments[first..]
            .iter()
            .map(|(_, segment)| SegmentLen { base: segment.base, bytes: segment.bytes });
        State {
            start: self.start,
            start_epoch: if self.is_store { self.epoch_before } else { Epoch::ZERO },
            purged_end: self.purged_end,
            first_index: self.first_index,
            snapshot: self.current_snapshot,
            durable_end: self.durable_end,
            last: self.last,
            committed: self.committed(),
            segments: segments.collect(),
            epochs: self.epochs.since(lists_from - 1).to_vec(),
            control: self.control.offsets().into_iter().filter(|offset| *offset >= self.start).collect(),
            marks: self.marks.to_store(),
            control_from: Some(self.control.complete_from().max(self.start)),
            ..State::blank()
        }
    }

    fn active_mut(&mut self) -> &mut (SegmentId, Segment) {
        let Some(active) = self.segments.last_mut() else { unreachable!("a log has an active segment") };
        active
    }

    fn new_segment_id(&mut self) -> SegmentId {
        self.next_segment += 1;
        SegmentId(self.next_segment)
    }

    fn add_segment(&mut self, segment: Segment) {
        let id = self.new_segment_id();
        self.segments.push((id, segment));
    }

    /// The invariants that an append can break.
    fn check_end(&self) {
        if !cfg!(debug_assertions) {
            return;
        }
        let LogState { start, end, durable_end, high_watermark, committed, .. } = *self;
        assert!(
            start <= durable_end && durable_end <= end,
            "start {start}, durable end {durable_end}, end {end}"
        );
        assert!(
            start <= high_watermark && high_watermark <= end,
            "start {start}, high watermark {high_watermark}, end {end}"
        );
        assert!(committed <= durable_end, "committed up to {committed}, durable up to {durable_end}");
        let active = self.active();
        assert!(active.base <= end, "the active segment begins at {}, the log ends at {end}", active.base);
        assert!(
            (active.bytes == 0) == (active.base == end),
            "segment {} has {} bytes, the log ends at {end}",
            active.base,
            active.bytes
        );
        let epoch_start = self.epochs.entries().last().map_or(0, |entry| entry.start_offset);
        assert!(epoch_start <= end.0, "the last epoch begins at {epoch_start}, the log ends at {end}");
        assert!(
            self.control.next_offset() <= end,
            "control records are known up to {}, the log ends at {end}",
            self.control.next_offset()
        );
        let recent = self.recent.range();
        assert!(
            recent.is_none_or(|(_, next)| next == end),
            "recent batches {recent:?}, the log ends at {end}"
        );
        assert!(
            recent.map_or(end, |(base, _)| base) <= self.end_in_files(),
            "recent batches {recent:?} lack the unwritten ones from {durable_end} on"
        );
    }

    /// All invariants.
    pub(crate) fn check(&self) {
        if !cfg!(debug_assertions) {
            return;
        }
        self.check_end();
        let first = self.segments.first().map(|(_, segment)| segment.base);
        assert!(
            first.is_some_and(|base| base <= self.start),
            "first segment {first:?}, the log starts at {}",
            self.start
        );
        for pair in self.segments.windows(2) {
            let (segment, next) = (&pair[0].1, &pair[1].1);
            assert!(
                segment.base < next.base && segment.bytes > 0,
                "segment {} with {} bytes is followed by {}",
                segment.base,
                segment.bytes,
                next.base
            );
        }
        let last = self.last.map(|last| last.segment);
        assert!(
            last.is_none_or(|last| self.segments().any(|segment| segment.base == last)),
            "the last batch is in segment {last:?}, which does not exist"
        );
        self.segments().for_each(Segment::check);
        self.epochs.check();
    }
}

#[cfg(test)]
#[path = "log_tests.rs"]
mod tests;
