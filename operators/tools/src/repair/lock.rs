//! Keeps nodes out while files change.

use super::error::RepairError;
use super::journal::{NodeFiles, differences, node_files};
use super::transfer::Transfer;
use super::view::View;
use crate::offline::place::Place;
use kraftlog_codecs::names;
use kraftlog_io::{HeldLock, Rt};

/// Locks all log directories, and refuses if the files are not those for which a plan was made.
pub(super) async fn lock_unchanged(
    transfer: Transfer<'_>,
    rt: &dyn Rt,
    place: &Place,
    planned: &NodeFiles,
) -> Result<Vec<Box<dyn HeldLock>>, RepairError> {
    let (disk, mut locks) = (transfer.disk, Vec::new());
    for dir in &place.dirs {
        locks.push(rt.lock_dir(dir)?);
        // If this process is killed, the file stays. The node could not open one of root.
        if let Some(owner) = disk.ownership(dir).await? {
            disk.set_owner(&dir.join(names::LOCK), owner).await?;
        }
    }
    let now = node_files(transfer, &View::new(disk), place).await?;
    differences(planned, &now)
        .next()
        .map_or(Ok(locks), |path| Err(RepairError::Changed { path: path.clone() }))
}
