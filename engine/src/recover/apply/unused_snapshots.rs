//! What open does with snapshot files that it does not use: it renames damaged ones and removes temporary
//! ones.

use crate::log_state::catalog::checkpoint_path;
use crate::values::ids::SnapshotId;
use kraftlog_io::{Disk, IoError};
use std::path::{Path, PathBuf};

/// Renames a snapshot that cannot be used to `<id>.checkpoint.bad`, or to a free name with a number after it.
/// Kafka ignores such names. The change is durable on return.
///
/// # Errors
/// Those of the disk.
pub(crate) async fn set_aside(disk: &dyn Disk, dir: &Path, id: SnapshotId) -> Result<PathBuf, IoError> {
    let from = checkpoint_path(dir, id);
    let mut number = 0u32;
    let to = loop {
        let mut name = from.clone().into_os_string();
        name.push(".bad");
        if number > 0 {
            name.push(number.to_string());
        }
        let to = PathBuf::from(name);
        if disk.stat(&to).await?.is_none() {
            break to;
        }
        number += 1;
    };
    disk.rename(&from, &to).await?;
    disk.sync_dir(dir).await?;
    Ok(to)
}

/// Removes temporary files of earlier processes, durably.
///
/// Call it after all checks that may refuse the directory, and before a snapshot writer starts, whose `.part`
/// file has the same kind of name.
///
/// # Errors
/// Those of the disk.
pub(crate) async fn remove_left_overs(disk: &dyn Disk, dir: &Path, names: &[String]) -> Result<(), IoError> {
    for name in names {
        disk.remove(&dir.join(name)).await?;
    }
    if !names.is_empty() {
        disk.sync_dir(dir).await?;
    }
    Ok(())
}
