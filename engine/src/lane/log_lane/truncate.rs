//! Truncation: a follower removes the records that the new leader does not have.
//!
//! Order: `kraftlog.state`, which lowers the durable end; the end in memory, so that no reader looks for bytes that are being
//! removed; newer segments, the newest first; the end of the last segment (`files/batch_start.rs`); its index files; `leader-epoch-checkpoint`;
//! `kraftlog.state` again, because the first one allows a torn write as large as what was removed. A crash leaves a prefix of
//! the old log, and the leader finds the divergence again.
//!
//! A store takes two syncs: its state record, and the last segment. The next append announces itself in the record.
//! The index and the directory are synced later. Until then, each record tells open to discard all later segments.
//!
//! From the call until the answer, no append is accepted, and appends that wait fail.

use crate::files::active_segment::ActiveSegment;
use crate::files::batch_start::shorten_segment;
use crate::files::segment_walk::Walk;
use crate::files::steps::{remove_files, remove_segment};
use crate::lane::log_lane::commit::newest_epoch;
use crate::lane::shared::failure::Failed;
use crate::lane::shared::ops::{Asked, LogOp, TruncateTo};
use crate::lane::shared::order::Order;
use crate::lane::shared::quorum_events::VoterSource;
use crate::lane::shared::state::LogLane;
use crate::log_state::log::{LogState, NewEnd};
use crate::log_state::removal::Removed;
use crate::log_state::state::{STATE_FILE, State};
use crate::recover::read::index_files::IndexFiles;
use crate::values::error::reason;
use crate::values::ids::Offset;
use crate::values::outcome::append::AppendError;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Wanted;
use crate::values::target::target;
use kraftlog_codecs::names;
use kraftlog_io::{IoError, Op, OpenHow};
use std::sync::Arc;

impl LogLane {
    /// Appends that were queued before a truncation are not written, except in a store: a Raft library needs each
    /// entry below the truncation, and does not append it again.
    pub(crate) fn fail_appends_before_truncation(&mut self) {
        if self.shared.config.kind.is_store() {
            return;
        }
        let Some(truncation) = self.pending.iter().rposition(LogOp::removes_records) else { return };
        let rest = self.pending.split_off(truncation);
        self.fail_pending_appends();
        self.pending.extend(rest);
    }

    /// Fails all pending appends, in their order. The other operations stay.
    pub(crate) fn fail_pending_appends(&mut self) {
        let mut failed = Vec::new();
        for op in std::mem::take(&mut self.pending) {
            match op {
                LogOp::Append(op) => failed.push(op),
                other => self.pending.push_back(other),
            }
        }
        if failed.is_empty() {
            return;
        }

        // They may be those of a leader, whose leadership continues if the vote that has ended it fails.
        let failure =
            self.shared.log_queue.with(|order, _| self.note_failure(order, &failed, AppendError::Truncated));
        self.shared.report_role();
        let errors = Arc::new(Failed { failure, group_end: Offset::ZERO, later: AppendError::Truncated });
        failed.into_iter().for_each(|op| op.answer_failed(&errors));
    }

    /// Truncates, and accepts appends again.
    pub(crate) async fn serve_truncate(
        &mut self,
        to: TruncateTo,
        asked: Option<Asked>,
    ) -> Result<Offset, LogError> {
        let truncated = self.truncate(to, asked).await;
        self.continue_at_end(|order| order.holds -= 1);
        self.shared.log_state.wake_all();
        truncated
    }

    /// The next append begins at the end of the log, because those that waited have failed. `change` is made in the same
    /// step.
    pub(crate) fn continue_at_end(&self, change: impl FnOnce(&mut Order)) {
        let (end, last_epoch) = self.written_end();
        let pending = &self.pending;
        self.shared.log_queue.with(|order, waiting| {
            change(order);
            self.shared.log_state.change_quietly(LogState::forget_queued_commits);
            order.continue_at(end, newest_epoch(last_epoch, pending.iter().chain(waiting.iter())));
        });
    }

    #[tracing::instrument(
        name = "kraftlog.truncate",
        target = "kraftlog::lane::log_lane::truncate",
        skip_all,
        fields(was, end)
    )]
    async fn truncate(&mut self, to: TruncateTo, asked: Option<Asked>) -> Result<Offset, LogError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(LogError::Fenced(fenced.clone()));
        }
        // An epoch may have begun since the call.
        if let Some(leading) = self.shared.log_queue.with(|order, _| order.leading) {
            return Err(LogError::IsLeader { epoch: leading.epoch });
        }
        if let Some(asked) = asked {
            self.check_asked(asked)?;
        }
        let (end, wanted) = self.shared.log_state.with(|log_state| {
            let wanted = match to {
                TruncateTo::Offset(offset) => offset,
                TruncateTo::EndOf(end) => log_state.common_end(end),
            };
            (log_state.ends().end, wanted)
        });
        let span = tracing::Span::current();
        span.record("was", end.0);
        if wanted >= end {
            span.record("end", end.0);
            self.shared.log_state.change_quietly(|log_state| log_state.forget_empty_epoch());
            return Ok(end);
        }
        self.fence_if_segment_changed().await.map_err(|cause| self.not_truncated(cause))?;
        if !self.shared.config.kind.is_store() {
            // The times of the records that stay are read from the file.
            self.write_index_entries().await.map_err(|cause| self.not_truncated(cause))?;
        }
        let to = self.find_end(wanted).await.map_err(|cause| match cause {
            LogError::Io(cause) => LogError::NotTruncated(cause),
            damaged => LogError::Damaged(Box::new(damaged)),
        })?;
        if self.shared.config.kind.is_store() && to.offset < wanted {
            let text = format!(
                "entries {} and {wanted} are in one batch of an earlier release; truncate before the first one",
                to.offset
            );
            let cause = IoError::new(Op::Write, &self.shared.part_dir, std::io::Error::other(text));
            return Err(LogError::NotTruncated(cause));
        }
        span.record("end", to.offset.0);
        let spare = self.active.spare_handles(&*self.disk).await.map_err(LogError::NotTruncated)?;
        let prepared =
            self.shared.log_state.change_quietly(|log_state| log_state.prepare_truncation(to.offset));
        prepared.map_err(|committed| LogError::Committed { given: to.offset, committed })?;
        let removes_segments = self.shared.log_state.with(|log_state| log_state.active().base >= to.offset);
        self.is_shortened |= removes_segments || !self.shared.config.kind.is_store();
        self.state_file.announced.withdraw();
        if let Err(cause) = self.record_truncation(to).await {
            self.shared.log_state.change_quietly(|log_state| log_state.keep_end());
            return Err(self.not_truncated(cause));
        }
        let removed = self.cut_log(|log_state| log_state.truncate(to));
        self.shared.report_voters(VoterSource::Truncation);
        self.shared.close_removed_files();
        drop(spare);
        let result = if self.shared.config.kind.is_store() {
            self.remove_from_store(to, Removed::of_segments(removed)).await
        } else {
            self.remove_after(to, &removed).await
        };
        match result {
            Ok(()) => {
                tracing::info!(target: target!(), node = self.shared.node(), end = %to.offset, was = %end, "log truncated");
                Ok(to.offset)
            }
            Err(cause) => Err(LogError::Fenced(self.shared.fence(cause))),
        }
    }

    /// Lowers the recorded durable end.
    async fn record_truncation(&mut self, to: NewEnd) -> Result<(), IoError> {
        let change = |log_state: &LogState, state: &mut State| log_state.truncate_state(state, to);
        if !self.shared.config.kind.is_store() {
            return self.replace_or_free(STATE_FILE, self.state_text(change).as_bytes()).await;
        }

        if let Some(point) = self.record.resume_point.as_mut().filter(|point| point.continues.end > to.offset)
        {
            (point.continues.end, point.last) = (to.offset, to.last);
        }
        self.update_state_record(change).await
    }

    /// Removes the end of the log in memory, while no append is queued. A reader that includes queued appends sees
    /// the new end at the same moment.
    pub(crate) fn cut_log<T>(&self, cut: impl FnOnce(&mut LogState) -> T) -> T {
        let result = self.shared.log_queue.with(|order, _| {
            self.shared.log_state.change_quietly(|log_state| {
                let result = cut(log_state);
                order.next = log_state.ends().end;
                result
            })
        });
        self.shared.log_state.wake_all();
        result
    }

    /// The error for a step that has changed nothing, unless it fenced the log.
    fn not_truncated(&self, cause: IoError) -> LogError {
        match self.shared.fenced() {
            Some(fenced) => LogError::Fenced(fenced.clone()),
            None => LogError::NotTruncated(cause),
        }
    }

    /// Refuses an answer that comes late: records that were written since must not be removed.
    fn check_asked(&self, asked: Asked) -> Result<(), LogError> {
        let has_node_id = self.shared.config.node_id.is_some();
        let follows = self.shared.log_queue.with(|order, _| order.follows(asked.leader, has_node_id));
        let now = self.shared.log_state.with(LogState::position);
        if !follows || now != asked.position {
            return Err(LogError::Late { asked: asked.position, now });
        }
        Ok(())
    }

    /// The end of the last batch that ends at or below `offset`.
    pub(crate) async fn find_end(&mut self, offset: Offset) -> Result<NewEnd, LogError> {
        let found = self.search_end(offset).await;
        if found.as_ref().is_err_and(LogError::is_damage) {
            self.record_damage(offset - 1).await;
        }
        found
    }

    async fn search_end(&self, mut offset: Offset) -> Result<NewEnd, LogError> {
        loop {
            let (purged_end, placed) = self
                .shared
                .log_state
                .with(|log_state| (log_state.purged_end, log_state.place_before(offset)));
            if let Some(end) = purged_end.filter(|end| end.offset == offset) {
                return Ok(end.into());
            }
            let Some(placed) = placed else {
                return Ok(NewEnd { offset, segment_bytes: 0, last: None });
            };
            let path = self.shared.part_dir.join(names::segment_name(placed.base.0));
            let file = self.disk.open(&path, OpenHow::Read).await?;
            let wanted = Wanted { from: offset, limit: placed.end, bytes_max: 0, generation: 0 };
            let mut found = Walk::new(&*file, &placed, placed.floor, wanted).end_before().await;
            if placed.floor.position > placed.front.position && !matches!(found, Ok(Some(_))) {
                // The index is a cache and may be wrong: search again from the front of the segment.
                found = Walk::new(&*file, &placed, placed.front, wanted).end_before().await;
            }
            match found? {
                Some(end) => return Ok(end),
                // The first batch of the segment contains `offset`.
                None => offset = placed.front.limit,
            }
        }
    }

    /// As [`remove_after`](LogLane::remove_after), with at most one sync.
    async fn remove_from_store(&mut self, to: NewEnd, removed: Removed) -> Result<(), IoError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        remove_files(disk, part_dir, &removed).await?;

        let segment = self.shared.log_state.with(|log_state| log_state.active().clone());
        self.active = ActiveSegment::open(disk, part_dir, &segment, 0, 0, self.shared.config.kind).await?;
        if self.active.file.len().await? > to.segment_bytes {
            self.active.file.set_len(to.segment_bytes).await?;
            self.active.file.sync_all().await?;
        }
        self.record.is_index_unsynced |= self.active.shorten_index(segment.index_len()).await?;
        Ok(())
    }

    /// True if a crash can bring back segments that a truncation has removed from a store.
    pub(super) fn has_unsynced_removals(&self) -> bool {
        self.shared.config.kind.is_store() && self.is_shortened
    }

    /// To be called after a sync of the directory. The next record no longer discards later segments, and no append
    /// comes before it.
    pub(super) fn forget_removed_segments(&mut self) {
        if self.has_unsynced_removals() {
            self.is_shortened = false;
            self.state_file.announced.withdraw();
        }
    }

    /// Removes from the disk what is not in the log any more.
    async fn remove_after(&mut self, to: NewEnd, removed: &[Offset]) -> Result<(), IoError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        for base in removed.iter().rev() {
            remove_segment(disk, part_dir, *base).await?;
        }
        let segment = self.shared.log_state.with(|log_state| log_state.active().clone());
        let file = disk.open(&part_dir.join(names::segment_name(segment.base.0)), OpenHow::Write).await?;
        let kind = self.shared.config.kind;
        shorten_segment(&*file, to.segment_bytes).await?;
        file.sync_all().await?;
        // The index files are written again from memory. Times come from the old file, if it can be read.
        let times = IndexFiles::read(disk, part_dir, segment.base)
            .await
            .unwrap_or_default()
            .times
            .unwrap_or_default();
        let relative_end = to.offset - segment.base;
        let kept = times.partition_point(|entry| i64::from(entry.relative_offset) < relative_end);
        self.active = ActiveSegment::open(disk, part_dir, &segment, 0, 0, kind).await?;
        self.active.clear_indexes().await?;
        self.shared.log_state.change_quietly(|log_state| {
            log_state.active_segment_mut().indexer.take_over(&times[..kept]);
        });
        self.write_index_entries().await?;
        self.epochs_on_disk = None;
        // From now on, a torn write is at most as large as a group again.
        match self.write_epochs_and_state().await {
            Err(cause) if self.is_full(&cause) => {
                tracing::warn!(target: target!(), %cause, reason = reason(&cause), "the next append writes the small files");
                Ok(())
            }
            written => written,
        }
    }
}
