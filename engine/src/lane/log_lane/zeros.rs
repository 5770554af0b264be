//! Zeros after the data, written while nothing is appended, so that the next appends find written blocks.
//!
//! The lane waits until nothing was appended during a short pause (`pause.rs`). Then it writes zeros to the disk in steps, so that an append that
//! comes meanwhile waits for one step at most. At the end it syncs them, and sleeps until there is something to do.
//!
//! - An error while writing is not an error of an append: the zeros are truncated, and the log continues without zeros in this segment.
//! - A sync that fails fences the log, as every sync of this file. An error of the wait for a step is a failed sync, too.

use crate::lane::shared::state::LogLane;
use kraftlog_io::IoError;

impl LogLane {
    fn is_queue_empty(&self) -> bool {
        // A failed append of a client may have left operations here.
        self.pending.is_empty() && self.shared.log_queue.with(|_, waiting| waiting.is_empty())
    }

    /// Writes zeros after the `written` bytes, until there are enough or something is queued. After an error, the outcome is unknown.
    pub(crate) async fn write_zeros_ahead(&mut self, written: u64) -> Result<(), IoError> {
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
