//! Runs one piece of work on a lane of its own.
//!
//! The caller waits for the answer in a future, and the system calls block only the lane.
//! Dropping that future does not stop the work. Everything that must exist until the I/O ends, such as a lock,
//! must be moved into `work`.

use crate::sync::oneshot::oneshot;
use kraftlog_io::{Disk, IoError, LocalFuture, Rt};
use std::path::Path;
use std::sync::Arc;

/// Runs `work` with a disk for files in `dir`. Returns `None` if the lane panicked.
///
/// # Errors
/// If the lane cannot start. `work` did not run.
pub(crate) async fn on_lane<T: Send + 'static>(
    rt: &dyn Rt,
    dir: &Path,
    work: impl FnOnce(Arc<dyn Disk>) -> LocalFuture<'static, T> + Send + 'static,
) -> Result<Option<T>, IoError> {
    let (answer, done) = oneshot();
    rt.spawn_lane(
        "kraftlog-files",
        dir,
        Box::new(move |disk| Box::pin(async move { answer.send(work(disk).await) })),
    )?;
    Ok(done.into_answer().await)
}
