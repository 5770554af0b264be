//! Copies and moves files, durably.

use super::error::RestoreError;
use bytes::BytesMut;
use kraftlog_core::internal::RESTORE_MARKS;
use kraftlog_io::{Disk, EntryKind, File, IoError, OpenHow};
use std::ops::Range;
use std::path::Path;

/// Bytes that are copied at once.
const CHUNK_BYTES: usize = 1 << 20;

/// Copies a part of a file into a new one, with `mode` before the umask. The caller syncs the directory.
pub(super) async fn copy_file(
    disk: &dyn Disk,
    from: &Path,
    bytes: Range<u64>,
    to: &Path,
    mode: u32,
    progress: &mut impl FnMut(u64),
) -> Result<(), IoError> {
    let source = disk.open(from, OpenHow::Read).await?;
    let file = disk.open(to, OpenHow::CreateNew { mode }).await?;
    copy_into(&*source, bytes, &*file, 0, progress).await?;
    file.sync_all().await
}

/// Writes a part of `source` into `target`, from `position` on. It does not sync.
pub(super) async fn copy_into(
    source: &dyn File,
    part: Range<u64>,
    target: &dyn File,
    position: u64,
    progress: &mut impl FnMut(u64),
) -> Result<(), IoError> {
    let (mut done, len) = (0, part.end - part.start);
    while done < len {
        let want = CHUNK_BYTES.min(usize::try_from(len - done).unwrap_or(usize::MAX));
        let bytes = source.read_at(part.start + done, want, BytesMut::new()).await?;
        if bytes.is_empty() {
            let cause = std::io::Error::from(std::io::ErrorKind::UnexpectedEof);
            return Err(IoError::new(kraftlog_io::Op::Read, source.path(), cause));
        }

        let read = bytes.len() as u64;
        target.write_at(position + done, vec![bytes.freeze()]).await?;
        done += read;
        progress(read);
    }
    Ok(())
}

/// Moves all files except the identity of this restore. Directories stay.
///
/// # Errors
/// [`RestoreError::InTheWay`] for a file that would be replaced. Then somebody else has written into the directory.
pub(super) async fn move_files(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), RestoreError> {
    for entry in disk.list(from).await? {
        if entry.kind == EntryKind::Dir || RESTORE_MARKS.contains(&entry.name.as_str()) {
            continue;
        }
        let (from, to) = (from.join(&entry.name), to.join(&entry.name));
        if disk.stat(&to).await?.is_some() {
            return Err(RestoreError::InTheWay { from, to });
        }
        disk.rename(&from, &to).await?;
    }
    disk.sync_dir(to).await?;
    Ok(disk.sync_dir(from).await?)
}
