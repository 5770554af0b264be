//! Stops the log if another process has changed the active segment, or has taken its name or its directory away.
//!
//! A write to an open file succeeds also if no name leads to that file any more. So the lane looks before a vote, an epoch, a truncation,
//! and a cleaning, and at a roll and a close. Groups share one full look in [`LOOK_EVERY`]. One that may change the length of the segment
//! has at least a short one.
//!
//! If records may be lost, the lane replaces `kraftlog.state` one last time. The next open then knows what was acknowledged.

use crate::contents::state::STATE_FILE;
use crate::files::foreign_change::{ForeignChange, Look};
use crate::files::steps::FILE_MODE;
use crate::lane::shared::state::LogLane;
use crate::values::error::reason;
use crate::values::target::target;
use kraftlog_codecs::names;
use kraftlog_io::{IoError, IoErrorKind, atomic};
use std::time::Duration;

/// One client that waits for each append sends several in this time, and a look needs system calls. `docs/durability.md` states it.
const LOOK_EVERY: Duration = Duration::from_millis(1);

impl LogLane {
    /// Looks at the active segment, if the last look is too old. False if it has changed, or after an error: then
    /// [`look_before_group`](LogLane::look_before_group) looks again and reports it.
    ///
    /// Only for a prepared group. The file has zeros after its data, and a Kafka removes them when it opens the log. It appends only
    /// later, so this interval is enough to find it in time.
    pub(crate) async fn seems_unchanged(&mut self, written: u64, now: Duration) -> bool {
        if self.has_looked_recently(now) {
            return true;
        }

        // On the heap, so that the future of the appends between two looks stays small.
        let is_unchanged = matches!(Box::pin(self.active.find_change(written, Look::Full)).await, Ok(None));
        if is_unchanged {
            self.looked_at = Some(now);
        }
        is_unchanged
    }

    /// As [`fence_if_segment_changed`](LogLane::fence_if_segment_changed), for a group that is not prepared.
    pub(crate) async fn look_before_group(&mut self, now: Duration) -> Result<(), IoError> {
        if self.has_looked_recently(now) {
            return self.fence_if_changed(Look::Short).await;
        }

        self.fence_if_changed(Look::Full).await?;
        self.looked_at = Some(now);
        Ok(())
    }

    /// Fences the log if another process has changed it. Nothing of that process is truncated. After any other error, the log
    /// can still be used.
    pub(crate) async fn fence_if_segment_changed(&mut self) -> Result<(), IoError> {
        self.fence_if_changed(Look::Full).await
    }

    /// Fences the log if its path leads to another directory, or to none. That one must not get a file.
    pub(crate) async fn fence_if_other_dir(&self) -> Result<(), IoError> {
        self.check_dir().await.inspect_err(|cause| {
            if is_gone(cause) {
                self.shared.fence(cause.clone());
            }
        })
    }

    /// If the directory is gone, only this process can remember what it had.
    async fn check_dir(&self) -> Result<(), IoError> {
        self.disk.keep_dir(&self.shared.part_dir).await.inspect_err(|cause| {
            if is_gone(cause)
                && let Some(lease) = self.shared.lease.upgrade()
            {
                lease.folder_is_lost(self.shared.contents.view().durable_end);
            }
        })
    }

    fn has_looked_recently(&self, now: Duration) -> bool {
        self.looked_at.is_some_and(|at| now.saturating_sub(at) < LOOK_EVERY) && !self.active.needs_look()
    }

    async fn fence_if_changed(&mut self, look: Look) -> Result<(), IoError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.cause.clone());
        }
        let Some(change) = self.find_change(look).await? else { return Ok(()) };

        if change.may_lose_records() {
            self.record_acknowledged().await;
        }
        Err(self.shared.fence(change.into_error(self.active.file.path())).cause)
    }

    async fn find_change(&mut self, look: Look) -> Result<Option<ForeignChange>, IoError> {
        let (end, written) =
            self.shared.contents.with(|contents| (contents.ends().end, contents.active().bytes));
        let change = self.active.find_change(written, look).await?;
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

        let state = self.state(false, |_, state| state.is_segment_changed = true);
        let path = part_dir.join(STATE_FILE);
        if let Err(cause) = atomic::replace(disk, &path, state.as_bytes(), FILE_MODE).await {
            tracing::error!(target: target!(), %cause, reason = reason(&cause), "the next open may not notice that records are lost");
        }
    }
}

fn is_gone(cause: &IoError) -> bool {
    matches!(cause.kind(), IoErrorKind::NotFound | IoErrorKind::NotADirectory)
}
