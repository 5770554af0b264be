//! Closing a log.
//!
//! Order: everything queued before is durable already. Truncate the reserve of the active segment and sync it; write the
//! index files with their exact length, the epoch checkpoint, `kraftlog.has-log`, and then the state file with the clean flag. A crash in
//! between leaves a log that was not closed.

use crate::lane::shared::state::LogLane;
use crate::values::outcome::close::CloseReport;
use crate::values::outcome::log_error::LogError;
use crate::values::target::target;
use kraftlog_io::IoError;

impl LogLane {
    /// The steps of close, at the end of the lane.
    pub(crate) async fn close(&mut self) -> Result<CloseReport, LogError> {
        let written = self.shared.log_state.with(|state| state.active().bytes);
        let trimmed = self.trim(written).await;
        let left = if trimmed.is_ok() { self.write_small_files().await } else { Ok(()) };

        if left.is_err() {
            self.fall_back_to_state_record().await;
        }

        // Also after a failure: a program that has put an old segment back may have put an old vote back, too.
        self.fence_if_vote_is_lost().await;
        if let Some(fenced) = self.shared.fenced() {
            return Err(LogError::Fenced(fenced.clone()));
        }
        trimmed.map_err(LogError::NotTrimmed)?;

        tracing::info!(target: target!(), path = %self.shared.part_dir.display(), clean = left.is_ok(), "log closed");
        Ok(CloseReport {
            durable_end: self.shared.log_state.view().durable_end,
            segment_bytes: written,
            clean: left.is_ok(),
            not_clean_because: left.err().map(|cause| format!("{cause}: {}", cause.cause)),
        })
    }

    async fn trim(&mut self, written: u64) -> Result<(), IoError> {
        self.fence_if_segment_changed().await?;
        self.trim_and_check(written).await
    }

    async fn write_small_files(&mut self) -> Result<(), IoError> {
        self.active
            .write_indexes(&self.shared.log_state)
            .await
            .inspect_err(|cause| self.fence_if_unknown(cause))?;
        if self.shared.log_state.with(|state| self.epochs_are_missing(state)) {
            self.write_epochs().await?;
        }
        self.update_marker().await?;
        self.write_state(true).await
    }
}
