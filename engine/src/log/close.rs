//! The calls that flush and close the log. The steps are in `lane/log_lane/close.rs`.

use crate::lane::shared::ops::LogOp;
use crate::log::handle::{Closing, MetadataLog};
use crate::sync::blocking::block_on;
use crate::sync::oneshot::oneshot;
use crate::values::outcome::close::CloseReport;
use crate::values::outcome::log_error::LogError;
use std::sync::Arc;

impl MetadataLog {
    /// Waits until everything queued before is durable.
    ///
    /// # Errors
    /// [`LogError::AppendLost`] if an append has failed, and no caller had received that failure when this call began.
    /// [`LogError::Closed`] or [`LogError::Fenced`].
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn flush(&self) -> Result<(), LogError> {
        let known = self.shared().failures_received.now();
        self.wait_for_queue().await?;
        self.shared().check_no_lost_append(known)
    }

    /// Waits until everything queued before is done. It leaves the failure of an append to the caller of that append.
    #[doc(hidden)]
    pub async fn wait_for_queue(&self) -> Result<(), LogError> {
        let (answer, flushed) = oneshot();
        self.shared().log_queue.push(LogOp::Flush { answer })?;
        Ok(self.shared().answer(flushed).await??)
    }

    /// Closes the log: everything queued before becomes durable, the active segment gets its exact length, and the next
    /// open reads only the end of the log.
    ///
    /// This closes all clones of the handle; later calls on them return `Closed`. On return the directory is free for
    /// other processes, unless there are clones of its [`MetadataDir`](crate::bare_log::MetadataDir).
    ///
    /// # Errors
    /// [`LogError::AppendLost`] as for [`flush`](MetadataLog::flush), [`LogError::NotTrimmed`], `Fenced`, or `Closed`.
    /// The log is closed anyway, and everything acknowledged is durable, unless another process has changed the files. A disk that is too full for the small files is not
    /// an error: the report says that the log is not clean.
    ///
    /// # Cancel safety
    /// Dropping the future loses only the report. The next open in this process waits for the end of the close.
    pub async fn close(self) -> Result<CloseReport, LogError> {
        let mut is_first = false;
        let closing = self.closing().get_or_init(|| {
            is_first = true;
            self.begin_close()
        });

        let closed = self.end_of_close(closing).await;
        if is_first || closing.is_err() { closed } else { Err(LogError::Closed) }
    }

    /// As [`close`](MetadataLog::close), but each call has the result of the first one. The lanes release `locks` at their end, also
    /// if the future is dropped.
    pub(crate) async fn close_and_release(
        &self,
        mut locks: Option<Arc<impl Send + Sync + 'static>>,
    ) -> Result<CloseReport, LogError> {
        if locks.is_some()
            && let Some(lease) = self.shared().lease.upgrade()
        {
            *lease.other_locks.lock() = locks.take().map(|locks| locks as _);
        }
        let closed = self.end_of_close(self.closing().get_or_init(|| self.begin_close())).await;

        // The lanes have ended before this call, for example after a panic.
        if let Some(locks) = locks {
            kraftlog_io::task::unblock(move || drop(locks)).await;
        }
        closed
    }

    /// As [`close`](MetadataLog::close), blocking this thread.
    ///
    /// # Errors
    /// Those of [`close`](MetadataLog::close).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn close_blocking(self) -> Result<CloseReport, LogError> {
        let rt = Arc::clone(&self.shared().rt);
        block_on(&*rt, self.close())
    }

    fn begin_close(&self) -> Closing {
        // This comes first, so that the lanes have the last reference and free the directory.
        if let Some(lease) = self.shared().lease.upgrade() {
            lease.drains();
        }
        self.dir_in_use().begin_close();

        let (answer, closed) = oneshot();
        let known = self.shared().failures_received.now();
        self.shared().log_queue.push_last(LogOp::Close { known, answer }).map(|()| closed)
    }

    async fn end_of_close(&self, closing: &Closing) -> Result<CloseReport, LogError> {
        let closed = match closing {
            Ok(answer) => self.shared().ending.explain(answer.get().await).await,
            Err(refused) => Err(refused.clone()),
        };

        // The lanes hold the lock of the directory.
        self.shared().running.ended().await;
        closed?
    }
}
