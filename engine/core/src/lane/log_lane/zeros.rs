//! Zeros after the data, written while nothing is appended, so that the next appends find written blocks.
//!
//! The lane waits until nothing was appended during a short pause. Then it writes zeros to the disk in steps, so that an append that
//! comes meanwhile waits for one step at most. At the end it syncs them, and sleeps until there is something to do.
//!
//! - An error while writing is not an error of an append: the zeros are truncated, and the log continues without zeros in this segment.
//! - A sync that fails fences the log, as every sync of this file. An error of the wait for a step is a failed sync, too.

use crate::contents::log::Contents;
use crate::lane::shared::state::LogLane;
use kraftlog_io::{BoxFuture, IoError};
use std::time::Duration;

/// This is longer than the time between two appends of a client that waits for each one. While appends come, the end of each pause
/// wakes two threads, which slows down an append at that moment.
const PAUSE: Duration = Duration::from_millis(10);

/// A time in which appends may come.
pub(crate) struct Pause {
    end: BoxFuture<'static, ()>,
    /// Where the data ended when it began.
    written: u64,
}

impl LogLane {
    /// If zeros are missing, begins a pause or continues the current one, and returns its end.
    ///
    /// `pause` is not a field of the lane: the task waits for it while the lane is in the queue.
    pub(crate) fn begin_pause<'a>(
        &mut self,
        pause: &'a mut Option<Pause>,
    ) -> Option<&'a mut BoxFuture<'static, ()>> {
        self.is_in_pause = self.shared.contents.with(|contents| self.wants_zeros(contents));
        if !self.is_in_pause {
            *pause = None;
            return None;
        }
        let (written, rt) = (self.written(), &self.shared.rt);
        Some(&mut pause.get_or_insert_with(|| Pause { end: rt.sleep(PAUSE), written }).end)
    }

    /// Writes zeros if nothing was appended during the pause.
    pub(crate) async fn end_pause(&mut self, pause: &mut Option<Pause>) {
        let was_quiet = pause.take().is_some_and(|pause| pause.written == self.written());
        if was_quiet && let Err(cause) = self.write_zeros_ahead().await {
            self.shared.fence(cause);
        }
    }

    pub(crate) fn wants_zeros(&self, contents: &Contents) -> bool {
        self.active.missing_zeros(contents.active().bytes, &self.shared.config).is_some()
            && self.shared.fenced().is_none()
    }

    fn written(&self) -> u64 {
        self.shared.contents.with(|contents| contents.active().bytes)
    }

    fn is_queue_empty(&self) -> bool {
        // A failed append of a client may have left operations here.
        self.pending.is_empty() && self.shared.log_queue.with(|_, waiting| waiting.is_empty())
    }

    /// Writes zeros until there are enough or something is queued. After an error, the outcome is unknown.
    async fn write_zeros_ahead(&mut self) -> Result<(), IoError> {
        let written = self.written();
        let Some(missing) = self.active.missing_zeros(written, &self.shared.config) else {
            return Ok(());
        };
        let mut end = missing.from;
        while self.is_queue_empty() {
            self.shared.metrics.writes.begin(self.shared.rt.monotonic());
            if end == missing.end {
                return self.active.file.sync_data().await;
            }
            if self.fence_if_segment_changed().await.is_err() {
                // It has fenced the log if necessary.
                return Ok(());
            }
            let begin = end;
            end = missing.end.min(begin + missing.step);
            if !self.active.write_zeros(written, end, &self.shared.config).await? {
                // The disk is full, and other files need the space; or this file system cannot write zeros in advance.
                return self.active.cut_back(written).await;
            }
            self.active.file.write_out(begin..end).await?;
        }
        // These zeros become durable with the next complete sync. Until then, `PreparedSpace` does not use them.
        Ok(())
    }
}
