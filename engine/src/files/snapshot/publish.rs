//! The two steps that turn a `.part` file into a snapshot.
//!
//! [`prepare`] needs time and changes nothing that a reader can see. [`publish`] is short and gives the file
//! its name. They are separate because another lane can do the second step: a snapshot from the leader
//! replaces the log, so the log lane has to publish it between two groups of appends.
//!
//! Order: read the file again and verify it; fsync; check the id; rename;
//! fsync the directory. A crash leaves a `.part` file, which the next open removes, or the complete snapshot.

use crate::files::snapshot::batches::verify_records;
use crate::files::snapshot::complete::SnapshotSummary;
use crate::files::snapshot::inspect::verify;
use crate::log_state::catalog::checkpoint_path;
use crate::values::ids::SnapshotId;
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::path::{Path, PathBuf};

/// A complete, durable, read-only file that has no name yet. Only [`prepare`] makes one, so no other file can
/// be published.
#[derive(Debug)]
pub(crate) struct Prepared {
    id: SnapshotId,
    part: PathBuf,
    summary: SnapshotSummary,
}

impl Prepared {
    pub(crate) fn id(&self) -> SnapshotId {
        self.id
    }

    /// The `.part` file.
    pub(crate) fn path(&self) -> &Path {
        &self.part
    }

    pub(crate) fn summary(&self) -> SnapshotSummary {
        self.summary
    }
}

/// Verifies the `.part` file of snapshot `id`, which has `len` bytes, and makes it durable.
/// With `check_records`, this build must be able to read every record, too.
///
/// # Errors
/// Those of the disk; inside, what is wrong with the file.
pub(crate) async fn prepare(
    file: &dyn File,
    id: SnapshotId,
    len: u64,
    check_records: bool,
) -> Result<Result<Prepared, SnapshotFault>, IoError> {
    let verified = if check_records { verify_records(file, len).await? } else { verify(file, len).await? };
    let summary = match verified {
        Ok(summary) => summary,
        Err(fault) => return Ok(Err(fault)),
    };
    file.sync_all().await?;
    Ok(Ok(Prepared { id, part: file.path().to_path_buf(), summary }))
}

/// Gives a prepared file its name, durably. Call [`check_is_newer`] immediately before, on the same lane.
/// A file with this name that the log does not list is one that a reader found damaged. It is replaced.
///
/// # Errors
/// Those of the disk.
pub(crate) async fn publish(disk: &dyn Disk, dir: &Path, prepared: &Prepared) -> Result<(), IoError> {
    disk.rename(&prepared.part, &checkpoint_path(dir, prepared.id)).await?;
    disk.sync_dir(dir).await
}

/// Makes a snapshot durable that another program has copied into the directory, perhaps a moment ago. To be called before
/// the records that it contains are removed.
///
/// # Errors
/// Those of the disk.
pub(crate) async fn sync_copied(disk: &dyn Disk, dir: &Path, id: SnapshotId) -> Result<(), IoError> {
    disk.open(&checkpoint_path(dir, id), OpenHow::Read).await?.sync_all().await
}
