//! The async forms of the functions that read a snapshot file. Each call has a thread of its own.

use crate::files::snapshot::complete::SnapshotSummary;
use crate::files::snapshot::file::verify_file;
use crate::files::snapshot::fold::fold_file;
use crate::sync::oneshot::oneshot;
use crate::values::snapshot::fault::SnapshotError;
use kraftlog_codecs::batch::Batch;
use kraftlog_io::{IoError, Op};
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};

/// As [`verify_file`], without blocking this thread.
///
/// # Errors
/// Those of [`verify_file`]; [`SnapshotError::Io`] if no thread is available.
///
/// # Cancel safety
/// If the future is dropped, the file is still read to its end.
pub async fn verify_file_async(path: impl Into<PathBuf>) -> Result<SnapshotSummary, SnapshotError> {
    on_thread(path.into(), |path| verify_file(path)).await
}

/// As [`fold_file`], without blocking this thread.
///
/// # Errors
/// Those of [`fold_file`]; [`SnapshotError::Io`] if no thread is available.
///
/// # Panics
/// If `begin` or `fold` panics.
///
/// # Cancel safety
/// If the future is dropped, `fold` still gets all batches.
pub async fn fold_file_async<S: Send + 'static>(
    path: impl Into<PathBuf>,
    threads: NonZeroUsize,
    begin: impl Fn() -> S + Send + Sync + 'static,
    fold: impl Fn(&mut S, &Batch<'_>) + Send + Sync + 'static,
) -> Result<Vec<S>, SnapshotError> {
    on_thread(path.into(), move |path| fold_file(path, threads, begin, fold)).await
}

async fn on_thread<T: Send + 'static>(
    path: PathBuf,
    read: impl FnOnce(&Path) -> Result<T, SnapshotError> + Send + 'static,
) -> Result<T, SnapshotError> {
    let (answer, done) = oneshot();
    let own_path = path.clone();
    std::thread::Builder::new()
        .name("kraftlog-snapshot-read".to_owned())
        .spawn(move || answer.send(catch_unwind(AssertUnwindSafe(|| read(&own_path)))))
        .map_err(|cause| IoError::new(Op::StartLane, path, cause))?;
    let Some(ended) = done.into_answer().await else { unreachable!("the thread also answers after a panic") };
    ended.unwrap_or_else(|panic| resume_unwind(panic))
}
