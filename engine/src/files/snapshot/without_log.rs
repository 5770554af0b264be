//! Reads a snapshot file without an open log, in the caller's task, with the readers that a log uses.

use crate::files::snapshot::batches::{Batches, Next};
use crate::files::snapshot::complete::SnapshotSummary;
use crate::files::snapshot::inspect;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::SnapshotHead;
use kraftlog_codecs::batch::Batch;
use kraftlog_io::{Disk, File, IoError, Op, OpenHow};
use std::io;
use std::path::Path;

/// Checks header, footer, and every CRC of a snapshot file. It keeps no batch in memory except the first one.
///
/// # Errors
/// [`SnapshotError::Io`], or [`SnapshotError::Invalid`] with the first fault.
pub async fn verify(disk: &dyn Disk, path: &Path) -> Result<SnapshotSummary, SnapshotError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let len = file.len().await?;
    match inspect::verify(&*file, len).await? {
        Ok(summary) => Ok(summary),
        Err(fault) => Err(explain(&*file, len, fault).await),
    }
}

/// Gives each checked batch of a snapshot file to `visit`, with its position. Header and footer are among them, as control batches.
///
/// The file of a [`SnapshotId`](crate::SnapshotId) is `__cluster_metadata-0/{id}.checkpoint`, and `PortableDisk::new()` is a real disk.
/// Unlike a log and [`verify`], it also reads a file with a kraft.version that only a newer build knows.
///
/// # Errors
/// [`SnapshotError::Io`], or [`SnapshotError::Invalid`] with the first fault. The batches before it are not the complete state.
pub async fn read_batches(
    disk: &dyn Disk,
    path: &Path,
    mut visit: impl FnMut(u64, &Batch<'_>),
) -> Result<SnapshotHead, SnapshotError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let len = file.len().await?;
    let mut batches = Batches::of_any_quorum(&*file, len);
    loop {
        match batches.next().await? {
            Ok(Next::Batch(batch)) => visit(batch.position(), &batch.view()),
            Ok(Next::End(_)) => return Ok(batches.head().expect("a complete file has a header").clone()),
            Err(fault) => return Err(explain(&*file, len, fault).await),
        }
    }
}

/// A file that another program has shortened meanwhile need not be damaged.
async fn explain(file: &dyn File, len: u64, fault: SnapshotFault) -> SnapshotError {
    match file.len().await {
        Ok(now) if now < len => file_changed_error(file.path()).into(),
        _ => SnapshotError::Invalid { path: file.path().to_path_buf(), fault },
    }
}

/// The error for bytes that were there a moment ago. Its kind is that of a file that has vanished.
pub fn file_changed_error(path: &Path) -> IoError {
    IoError::new(
        Op::Read,
        path,
        io::Error::new(io::ErrorKind::NotFound, "the file has changed while it was read; try again"),
    )
}
