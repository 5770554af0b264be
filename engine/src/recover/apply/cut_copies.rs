//! `kraftlog.cut/` in the partition directory: copies of the bytes that open removed from the log.
//!
//! At most 64 MiB; the files of earlier cuts are removed first, the oldest of them first. Of a larger cut, the
//! beginning is kept, because the damage is there. A copy is durable before its bytes are removed from
//! the log. The names do not end in a suffix that Kafka acts on, and Kafka ignores the folder.

use crate::files::steps::RECORDS_MODE;
use crate::values::ids::Offset;
use crate::values::outcome::open_report::TornTail;
use bytes::{Bytes, BytesMut};
use kraftlog_io::{Disk, EntryKind, File, IoError, IoErrorKind, OpenHow, atomic};
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Name of the folder.
pub(crate) const CUT_DIR: &str = "kraftlog.cut";
const CHUNK_BYTES: u64 = 1 << 20;
/// Open holds this many removed bytes in memory, if the disk has no space for a copy. This is more than a group of appends.
const HELD_BYTES_MAX: u64 = 16 << 20;

/// The bytes that are removed from the end of a segment.
pub(super) struct End<'a> {
    /// Base offset of the segment.
    pub(super) segment: Offset,
    pub(super) path: &'a Path,
    pub(super) bytes: Range<u64>,
}

impl End<'_> {
    pub(super) fn len_bytes(&self) -> u64 {
        self.bytes.end - self.bytes.start
    }

    /// The time comes first, so that the names sort by age.
    fn copy_name(&self, now_ms: u128) -> String {
        format!("{now_ms:015}-{:020}-{}.bytes", self.segment.0, self.bytes.start)
    }
}

/// A copy in memory, which is written when there is space.
#[derive(Debug)]
pub(super) struct Held {
    name: String,
    bytes: Bytes,
}

/// Reads the ends of segments into memory. Returns nothing if they are too large.
///
/// # Errors
/// Those of the disk.
pub(super) async fn hold(disk: &dyn Disk, ends: &[End<'_>], now_ms: u128) -> Result<Vec<Held>, IoError> {
    let total: u64 = ends.iter().map(End::len_bytes).sum();
    let mut held = Vec::new();
    for end in ends.iter().filter(|_| total <= HELD_BYTES_MAX) {
        let file = disk.open(end.path, OpenHow::Read).await?;
        let len = usize::try_from(end.len_bytes()).unwrap_or(usize::MAX);
        let bytes = file.read_at(end.bytes.start, len, BytesMut::new()).await?.freeze();
        held.push(Held { name: end.copy_name(now_ms), bytes });
    }
    Ok(held)
}

/// Writes copies into the folder, which is empty, until there is no more space.
///
/// # Errors
/// Those of the disk, except for a full one.
pub(super) async fn write_held(
    disk: &dyn Disk,
    part_dir: &Path,
    held: Vec<Held>,
) -> Result<Vec<PathBuf>, IoError> {
    let dir = part_dir.join(CUT_DIR);
    let mut kept = Vec::new();
    for Held { name, bytes } in held {
        let path = dir.join(name);
        let written = async {
            atomic::create_dir_durably(disk, &dir).await?;
            atomic::replace(disk, &path, &bytes, RECORDS_MODE).await
        };
        match written.await {
            Err(cause) if cause.kind() == IoErrorKind::NoSpace => break,
            written => written?,
        }
        kept.push(path);
    }
    Ok(kept)
}

/// Copies the ends of segments into the folder, durably. Of all ends together, the first 64 MiB are kept.
///
/// # Errors
/// Those of the disk. Some copies may be there.
pub(super) async fn keep(
    disk: &dyn Disk,
    part_dir: &Path,
    ends: &[End<'_>],
    now_ms: u128,
) -> Result<Vec<PathBuf>, IoError> {
    debug_assert!(ends.is_sorted_by_key(|end| end.segment), "the beginning of the cut comes first");

    let mut bytes_left = ends.iter().map(End::len_bytes).sum::<u64>().min(TornTail::KEPT_BYTES_MAX);
    if bytes_left == 0 {
        return Ok(Vec::new());
    }

    // Room is made only once, so that no copy of this cut removes another one.
    let dir = part_dir.join(CUT_DIR);
    atomic::create_dir_durably(disk, &dir).await?;
    remove_oldest(disk, &dir, TornTail::KEPT_BYTES_MAX - bytes_left).await?;

    let mut kept = Vec::new();
    for end in ends {
        if bytes_left == 0 {
            break;
        }
        let len = end.len_bytes().min(bytes_left);
        bytes_left -= len;

        let path = dir.join(end.copy_name(now_ms));
        let file = disk.open(end.path, OpenHow::Read).await?;
        let copy_file = disk.open(&path, OpenHow::CreateOrTruncate { mode: RECORDS_MODE }).await?;
        let copied = copy(&*file, end.bytes.start, &*copy_file, len).await;
        if let Err(error) = copied {
            // An incomplete copy only takes space.
            let _ = disk.remove(&path).await;
            return Err(error);
        }
        copy_file.sync_all().await?;
        disk.sync_dir(&dir).await?;
        kept.push(path);
    }
    Ok(kept)
}

async fn copy(file: &dyn File, from: u64, kept: &dyn File, len: u64) -> Result<(), IoError> {
    let mut done = 0;
    while done < len {
        let want = usize::try_from((len - done).min(CHUNK_BYTES)).unwrap_or(usize::MAX);
        let buf = file.read_at(from + done, want, BytesMut::new()).await?;
        if buf.is_empty() {
            break;
        }
        let read = buf.len() as u64;
        kept.write_at(done, vec![Bytes::from(buf)]).await?;
        done += read;
    }
    Ok(())
}

/// Removes all copies, for space on a full disk.
pub(crate) async fn empty_cut_dir(disk: &dyn Disk, part_dir: &Path) -> Result<(), IoError> {
    let dir = part_dir.join(CUT_DIR);
    if disk.stat(&dir).await?.is_some() {
        disk.keep_dir(&dir).await?;
        remove_oldest(disk, &dir, 0).await?;
        // A file system gives the space to other files when the removal is durable.
        disk.sync_dir(&dir).await?;
    }
    Ok(())
}

/// Removes the oldest files until at most `bytes_max` are left.
async fn remove_oldest(disk: &dyn Disk, dir: &Path, bytes_max: u64) -> Result<(), IoError> {
    let mut entries = disk.list(dir).await?;
    entries.retain(|entry| entry.kind == EntryKind::File && entry.name.ends_with(".bytes"));
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    let mut bytes: u64 = entries.iter().map(|entry| entry.len).sum();
    for entry in entries {
        if bytes <= bytes_max {
            break;
        }
        disk.remove(&dir.join(&entry.name)).await?;
        bytes -= entry.len;
    }
    Ok(())
}
