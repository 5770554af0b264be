//! The identity of a metadata directory without a `Node`. The rules and the write are those of a start with only this directory.

use super::error::StartError;
use super::findings::StartFindings;
use crate::files::dir::{IdentityWriter, MetadataDir};
use crate::files::steps::write_meta_properties;
use crate::sync::Ordering;
use crate::sync::on_lane::on_lane;
use crate::values::error::fences;
use crate::values::ids::NodeId;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{Disk, LockError};

impl MetadataDir {
    /// Gives the directory its `meta.properties`, for a program without a [`Node`](super::Node). Returns the directory id, which is random
    /// in a new file, and never changes.
    ///
    /// Call it at each start, before you open the log. If the file has these ids, nothing is written. On return, the file is durable;
    /// after a crash, it is complete or as it was. A [`Wal`](crate::Wal) refuses a directory with an identity.
    ///
    /// # Errors
    /// - [`StartError::Identity`] if the file has another id, and [`StartError::MetadataDirUnavailable`] if it is damaged.
    /// - [`StartError::DirectoryHasData`] if there is no file, but a log or a vote, which may be that of another node.
    /// - [`StartError::Locked`] if the file would change, and the directory is that of a `Node`.
    /// - [`StartError::SyncFailed`], until the directory is opened again.
    ///
    /// # Cancel safety
    /// A write that has begun continues. The next call, and the next open of the directory, wait for it.
    pub async fn write_identity(&self, cluster_id: &str, node_id: NodeId) -> Result<Uuid, StartError> {
        if node_id.0 < 0 {
            return Err(StartError::InvalidNodeId { id: node_id });
        }

        let (dir, cluster_id) = (self.clone().into_lock_only(), cluster_id.to_owned());
        let written = on_lane(&**self.rt(), self.path(), move |disk| {
            Box::pin(async move { write(&*disk, &dir, &cluster_id, node_id).await })
        });
        written.await?.ok_or(StartError::LaneGone)?
    }
}

async fn write(
    disk: &dyn Disk,
    dir: &MetadataDir,
    cluster_id: &str,
    node_id: NodeId,
) -> Result<Uuid, StartError> {
    let (path, rt) = (dir.path(), &**dir.rt());
    let mut writer = dir.inner().identity_writer.lock().await;
    if let IdentityWriter::SyncFailed(cause) = &*writer {
        return Err(StartError::SyncFailed { cause: cause.clone() });
    }

    let found = StartFindings::of_dir(disk, path, node_id).await?;
    let plan = found.plan(Some(cluster_id), &mut || rt.random())?;
    let file = plan.files().last().expect("a plan has the metadata directory");

    let written = if !file.needs_write() {
        // A killed process may have renamed the file, and not synced its directory.
        disk.sync_dir(path).await
    } else if matches!(*writer, IdentityWriter::Node) {
        let holder_pid = Some(std::process::id());
        return Err(LockError::Locked { path: path.to_path_buf(), holder_pid, this_process: true }.into());
    } else if !dir.inner().lock_is_intact() {
        return Err(OpenError::LockLost { path: path.to_path_buf() }.into());
    } else {
        write_meta_properties(disk, rt, path, &file.props).await
    };

    match written {
        Ok(()) => {
            dir.inner().has_written_identity.store(true, Ordering::SeqCst);
            Ok(file.props.directory_id.expect("a plan gives each directory an id"))
        }
        Err(cause) if fences(&cause) => {
            *writer = IdentityWriter::SyncFailed(cause.clone());
            Err(StartError::SyncFailed { cause })
        }
        Err(cause) => Err(cause.into()),
    }
}
