//! The calls that flush and close the log. The steps are in `lane/log_lane/close.rs`.

use crate::lane::shared::ops::LogOp;
use crate::log::handle::MetadataLog;
use crate::sync::blocking::block_on;
use crate::sync::oneshot::oneshot;
use crate::values::outcome::close::{CloseError, CloseReport, WaitError};

impl MetadataLog {
    /// Waits until everything queued before is done: durable, or failed with its own error.
    ///
    /// # Errors
    /// [`WaitError`].
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn flush(&self) -> Result<(), WaitError> {
        let (answer, flushed) = oneshot();
        self.shared().log_queue.push(LogOp::Flush { answer })?;
        Ok(self.shared().answer(flushed).await??)
    }

    /// As [`flush`](MetadataLog::flush), blocking this thread.
    ///
    /// # Errors
    /// Those of [`flush`](MetadataLog::flush).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn flush_blocking(&self) -> Result<(), WaitError> {
        block_on(&*self.shared().rt, self.flush())
    }

    /// Closes the log: everything queued before becomes durable, the active segment gets its exact length, and the next
    /// open reads only the end of the log.
    ///
    /// This closes all clones of the handle; later calls on them return `Closed`. On return the directory is free for
    /// other processes, unless there are clones of its [`MetadataDir`](crate::MetadataDir).
    ///
    /// # Errors
    /// [`CloseError`]; everything acknowledged is durable, unless another process has changed the files. A disk that is too full for the small files is not
    /// an error: the report says that the log is not clean.
    ///
    /// # Cancel safety
    /// Dropping the future loses only the report.
    pub async fn close(self) -> Result<CloseReport, CloseError> {
        let (answer, closed) = oneshot();
        // This comes first, so that the lanes have the last reference and free the directory.
        if let Some(lease) = self.shared().lease.upgrade() {
            lease.drains();
        }
        let closed = match self.shared().log_queue.push_last(LogOp::Close { answer }) {
            Ok(()) => self.shared().answer(closed).await,
            Err(refused) => Err(refused),
        };

        // The lanes hold the lock of the directory.
        self.shared().running.ended().await;
        closed?
    }

    /// As [`close`](MetadataLog::close), blocking this thread.
    ///
    /// # Errors
    /// Those of [`close`](MetadataLog::close).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn close_blocking(self) -> Result<CloseReport, CloseError> {
        let rt = std::sync::Arc::clone(&self.shared().rt);
        block_on(&*rt, self.close())
    }
}
