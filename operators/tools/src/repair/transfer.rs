//! Measures and writes planned contents. Zeros are not written: Kafka's index files have 10 MiB of them.

use super::error::RepairError;
use super::view::Pieces;
use crate::offline::progress::{OnProgress, Progress};
use bytes::BytesMut;
use kraftlog_core::internal::{BLOCK_BYTES, file_changed_error, len_before_zeros};
use kraftlog_io::access::Ownership;
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{Disk, File, IoError, OpenHow, atomic, disk};
use std::hash::Hasher;
use std::path::Path;
use twox_hash::XxHash64;

pub(super) const CHUNK_BYTES: usize = 1 << 20;
/// The new content of a file, until it is complete. Kafka ignores this name.
pub(super) const TEMPORARY: &str = "kraftlog.repair.tmp";
/// The mode of the old bytes and of the journal, and of a file until it has its owner.
pub(super) const PRIVATE_MODE: u32 = 0o600;

/// The owner and the mode of a file that is written.
#[derive(Clone, Copy)]
pub(super) enum Access {
    /// For a file that existed before, and for old bytes.
    Exact(Ownership),
    /// The umask is applied to the mode.
    ByUmask(Ownership),
}

/// Identifies a content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Fingerprint {
    pub(super) len: u64,
    pub(super) hash: u64,
    /// The space that a copy needs.
    pub(super) stored: u64,
}

#[derive(Clone, Copy)]
pub(super) struct Transfer<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) progress: OnProgress<'a>,
}

impl Transfer<'_> {
    pub(super) async fn measure(self, content: Option<&Pieces>) -> Result<Option<Fingerprint>, IoError> {
        let Some(content) = content else { return Ok(None) };
        self.hash_and_copy(content, None).await.map(Some)
    }

    /// Writes the end of a file, which ends at `position` now, and syncs it.
    pub(super) async fn append(
        self,
        file: &dyn File,
        position: u64,
        content: &Pieces,
        expected: Fingerprint,
    ) -> Result<(), IoError> {
        if self.hash_and_copy(content, Some((file, position))).await? != expected {
            return Err(file_changed_error(file.path()));
        }
        file.set_len(position + expected.len).await?;
        file.sync_all().await
    }

    /// Creates and syncs a file, but not its name.
    pub(super) async fn create(
        self,
        path: &Path,
        content: &Pieces,
        expected: Fingerprint,
        access: Access,
    ) -> Result<(), IoError> {
        let (owner, mode) = match access {
            Access::Exact(owner) => (owner, PRIVATE_MODE),
            Access::ByUmask(owner) => (owner, owner.mode),
        };
        let file = self.disk.open(path, OpenHow::CreateNew { mode }).await?;

        self.disk.set_owner(path, owner).await?;
        if matches!(access, Access::Exact(_)) {
            file.set_mode(owner.mode).await?;
        }
        self.append(&*file, 0, content, expected).await
    }

    /// Gives a file this content, durably and in one step.
    pub(super) async fn replace(
        self,
        path: &Path,
        content: &Pieces,
        expected: Fingerprint,
        access: Access,
    ) -> Result<(), IoError> {
        let temporary = path.with_file_name(TEMPORARY);
        remove_if_exists(self.disk, &temporary).await?;
        if let Err(error) = self.create(&temporary, content, expected, access).await {
            // It only takes space. The first error is the cause.
            let _ = self.disk.remove(&temporary).await;
            return Err(error);
        }
        atomic::publish(self.disk, &temporary, path).await
    }

    /// Removes a file durably. It may be missing.
    pub(super) async fn remove(self, path: &Path) -> Result<(), IoError> {
        remove_if_exists(self.disk, path).await?;
        self.disk.sync_dir(&disk::parent(path)).await
    }

    /// Each step first takes its first number of bytes, and then frees the second one.
    pub(super) async fn require_space(self, dir: &Path, steps: &[(u64, u64)]) -> Result<(), RepairError> {
        let (mut taken, mut freed, mut needed) = (0_u64, 0_u64, 0);
        for (takes, frees) in steps {
            taken = taken.saturating_add(*takes);
            needed = needed.max(taken.saturating_sub(freed));
            freed = freed.saturating_add(*frees);
        }
        let free = self.disk.free_bytes(dir).await?;
        if needed > free {
            Err(RepairError::NoSpace { dir: dir.to_path_buf(), needed, free })
        } else {
            Ok(())
        }
    }

    async fn hash_and_copy(
        self,
        content: &Pieces,
        to: Option<(&dyn File, u64)>,
    ) -> Result<Fingerprint, IoError> {
        let (source, len) = (content.open(self.disk).await?, content.len());
        let (mut hasher, mut stored, mut buf) = (XxHash64::with_seed(0), 0, BytesMut::new());
        for at in (0..len).step_by(CHUNK_BYTES) {
            buf.clear();
            buf = source.read_at(at, (len - at).min(CHUNK_BYTES as u64) as usize, buf).await?;
            hasher.write(&buf);
            (self.progress)(Progress::Bytes(buf.len() as u64));
            let used = len_before_zeros(&buf).next_multiple_of(BLOCK_BYTES as usize);
            if used == 0 {
                continue;
            }
            stored += used as u64;
            if let Some((file, position)) = to {
                buf.truncate(used);
                file.write_at(position + at, vec![buf.split().freeze()]).await?;
            }
        }
        Ok(Fingerprint { len, hash: hasher.finish(), stored })
    }
}
