//! Fences the log if another process has changed the active segment, or has removed or renamed it or its
//! directory.
//!
//! A write to an open file succeeds even if that file has been removed. So the lane checks the segment before
//! a vote, a new epoch, a truncation, and a cleaning, and at a roll and a close.
//!
//! Appends are checked less often. Once in [`CHECK_EVERY`], or after 256 groups if that is earlier, a group
//! checks the name, the length, and the last bytes of the segment. A group that may extend the file always
//! checks the length and the last bytes, because its write could hide a change.
//!
//! If records may be lost, the lane replaces `kraftlog.state` one last time. The next open then knows what was acknowledged.

use crate::files::foreign_change::{ForeignChange, SegmentCheck};
use crate::files::steps::FILE_MODE;
use crate::lane::shared::state::LogLane;
use crate::log_state::state::STATE_FILE;
use crate::values::error::reason;
use crate::values::target::target;
use kraftlog_codecs::names;
use kraftlog_io::{IoError, IoErrorKind, atomic};
use std::time::Duration;

/// The time between two full checks during appends. A check needs system calls, and even a client that waits
/// for each append can send several appends in this time. `docs/durability.md` states this interval.
const CHECK_EVERY: Duration = Duration::from_millis(1);

impl LogLane {
    /// Checks the active segment, if the last check is too old. Returns false if the segment has changed, or
    /// after an error. [`check_before_group`](LogLane::check_before_group) then repeats the check, and reports
    /// the cause.
    ///
    /// Call this only for a group that fits into preallocated space. The file then has zeros after its data.
    /// A Kafka node truncates these zeros when it opens the log, and appends only later. So one check in
    /// [`CHECK_EVERY`] notices that node before it appends.
    pub(crate) async fn seems_unchanged(&mut self, written: u64, now: Duration) -> bool {
        if self.has_checked_recently(now) {
            return true;
        }

        // On the heap, so that the future of the appends between two checks stays small.
        let is_unchanged =
            matches!(Box::pin(self.active.find_change(written, SegmentCheck::Full)).await, Ok(None));
        if is_unchanged {
            self.checked_at = Some(now);
        }
        is_unchanged
    }

    /// As [`fence_if_segment_changed`](LogLane::fence_if_segment_changed), for a group that may extend the
    /// file or roll the segment. It leaves out the name of the file if the last full check is recent.
    pub(crate) async fn check_before_group(&mut self, now: Duration) -> Result<(), IoError> {
        if self.has_checked_recently(now) {
            return self.fence_if_changed(SegmentCheck::Short).await;
        }

        self.fence_if_changed(SegmentCheck::Full).await?;
        self.checked_at = Some(now);
        Ok(())
    }

    /// Fences the log if another process has changed the active segment. What that process has written stays
    /// in the file. If the check itself fails, the log can still be used.
    pub(crate) async fn fence_if_segment_changed(&mut self) -> Result<(), IoError> {
        self.fence_if_changed(SegmentCheck::Full).await
    }

    /// Fences the log if its path now leads to another directory, or to none. The log must not create a file
    /// in that other directory.
    pub(crate) async fn fence_if_other_dir(&self) -> Result<(), IoError> {
        self.check_dir().await.inspect_err(|cause| {
            if is_gone(cause) {
                self.shared.fence(cause.clone());
            }
        })
    }

    /// If the directory is gone, `kraftlog.state` is gone too. So the durable end is kept in memory, and the
    /// next open in this process refuses a shorter log.
    async fn check_dir(&self) -> Result<(), IoError> {
        self.disk.keep_dir(&self.shared.part_dir).await.inspect_err(|cause| {
            if is_gone(cause)
                && let Some(lease) = self.shared.lease.upgrade()
            {
                lease.folder_is_lost(self.shared.log_state.view().durable_end);
            }
        })
    }

    fn has_checked_recently(&self, now: Duration) -> bool {
        self.checked_at.is_some_and(|at| now.saturating_sub(at) < CHECK_EVERY) && !self.active.needs_check()
    }

    async fn fence_if_changed(&mut self, check: SegmentCheck) -> Result<(), IoError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.cause.clone());
        }
        let Some(change) = self.find_change(check).await? else { return Ok(()) };

        if change.may_lose_records() {
            self.record_acknowledged().await;
        }
        Err(self.shared.fence(change.into_error(self.active.file.path())).cause)
    }

    async fn find_change(&mut self, check: SegmentCheck) -> Result<Option<ForeignChange>, IoError> {
        let (end, written) =
            self.shared.log_state.with(|log_state| (log_state.ends().end, log_state.active().bytes));
        let change = self.active.find_change(written, check).await?;
        if change.is_some() || !self.active.seems_complete(written) {
            return Ok(change);
        }

        // A combined Kafka node (broker and controller) asks for the directory's lock only after it has appended to the log.
        let next = self.shared.part_dir.join(names::segment_name(end.0));
        let has_records = self.disk.stat(&next).await?.is_some_and(|segment| segment.len > 0);
        Ok(has_records.then_some(ForeignChange::NextSegment(next)))
    }

    /// Stores the durable end, unless the directory is gone too. It touches no other file, because a Kafka may use the directory.
    async fn record_acknowledged(&self) {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        if self.check_dir().await.is_err() {
            return;
        }

        let state = self.state_text(|_, state| state.is_segment_changed = true);
        let path = part_dir.join(STATE_FILE);
        if let Err(cause) = atomic::replace(disk, &path, state.as_bytes(), FILE_MODE).await {
            tracing::error!(target: target!(), %cause, reason = reason(&cause), "the next open may not notice that records are lost");
        }
    }
}

fn is_gone(cause: &IoError) -> bool {
    matches!(cause.kind(), IoErrorKind::NotFound | IoErrorKind::NotADirectory)
}
