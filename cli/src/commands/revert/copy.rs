//! The copy from which a revert knows the cluster. It is temporary, until the revert is about to change something.

use crate::base::exit::{Exit, Failure, next_step};
use crate::base::temporary_dir::{PREFIX, TemporaryDir};
use jiff::Timestamp;
use kraftlog_image::Image;
use kraftlog_io::{PortableDisk, disk, rt};
use kraftlog_tools::offline::{Point, state_at};
use std::path::{Path, PathBuf};

const KEPT_PREFIX: &str = "kraftlog.before-revert-";
/// Each copy that is read takes as long as the start of a node.
const COPIES_READ_MAX: usize = 20;

pub(crate) struct ClusterCopy {
    temporary: TemporaryDir,
}

impl ClusterCopy {
    /// `keep_in` is the directory in which it may be kept.
    pub(crate) fn create(keep_in: Option<&Path>) -> Result<ClusterCopy, Failure> {
        let temporary = match keep_in {
            Some(parent) => TemporaryDir::for_copies(parent, "name another one with --keep-in")?,
            None => TemporaryDir::for_copies_in_tmp()?,
        };
        Ok(ClusterCopy { temporary })
    }

    pub(crate) fn dir(&self) -> PathBuf {
        self.temporary.path().join("copy")
    }

    /// Gives the closed copy a durable name of its own, and returns that. [`dir`](ClusterCopy::dir) is then free for the next one.
    pub(crate) fn keep(&self) -> Result<PathBuf, Failure> {
        let path = self.temporary.path();
        let time = Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let (disk, parent) = (PortableDisk::new(), disk::parent(path));
        let kept = parent.join(name.replacen(PREFIX, &format!("{KEPT_PREFIX}{time}-"), 1));
        let renamed = rt::block_on(async {
            disk.rename(&self.dir(), &kept).await?;
            disk.sync_dir(path).await?;
            disk.sync_dir(&parent).await
        });
        renamed
            .map(|()| kept)
            .map_err(|error| Failure::of(Exit::IO, "IoError", &error).with(next_step(&error)))
    }
}

/// The states of this cluster that earlier reverts have kept in `keep_in`, each with its folder, the newest first. A copy that cannot be read is left out.
pub(super) fn kept_states(
    keep_in: &Path,
    cluster_id: Option<&str>,
) -> impl Iterator<Item = (PathBuf, Image)> {
    let entries = keep_in.read_dir().into_iter().flatten().flatten();
    let is_kept = |entry: &std::fs::DirEntry| entry.file_name().to_string_lossy().starts_with(KEPT_PREFIX);
    let mut dirs = Vec::from_iter(entries.filter(is_kept).map(|entry| entry.path()));
    // A name begins with its time.
    dirs.sort();

    let disk = PortableDisk::new();
    dirs.into_iter().rev().take(COPIES_READ_MAX).filter_map(move |dir| {
        let state = rt::block_on(state_at(&*disk, &dir, Point::End, &|_| {})).ok()?;
        (state.cluster_id.as_deref() == cluster_id).then_some((dir, state.image))
    })
}
