//! The steps of writes and appends, the same with plain calls and with a ring. A short or interrupted write continues.
//!
//! A large append is divided into pieces, so that the disk writes the first ones while the next ones are copied to the page cache.
//! Otherwise, the disk begins only with the sync after the write. In a measurement on ext4, write and sync of 8 MiB then took 10 % longer.
//!
//! A small append over prepared zeros can be written and synced in one call. If its error suggests that the system refuses this
//! kind of call, the call is repeated without any bytes. If that fails too, nothing was synced, and a separate write and sync
//! replace it.

use super::handle::Handle;
use super::route::Kind;
use crate::disk::AppendSyncError;
use crate::error::{IoError, IoErrorKind, Op, Result};
use crate::runs_on::{self, RunsOn};
use bytes::{Buf, Bytes};
use futures_util::future::{join, join_all};
use rustix::io::Errno;
use std::borrow::Cow;
use std::io;
use std::ops::Range;

/// `IOV_MAX` of Linux and the BSDs: more buffers than this in one call are `EINVAL`.
const BUFFERS_PER_WRITE_MAX: usize = 1024;
/// The largest size of a piece. For larger ones, Linux uses larger blocks of free memory. If a virtual machine has returned these to its
/// host, their first use takes longer than to write them to the disk.
///
/// A piece ends at a multiple of this size in the file. If it ended inside a memory page, this page would be written twice.
const PIECE_BYTES: usize = 256 * 1024;
/// Flags of `sync_file_range`: begin to write.
const BEGIN: u32 = 2;
/// Flags of `sync_file_range`: wait for earlier writes, write, and wait again.
const WRITE_AND_WAIT: u32 = 1 | BEGIN | 4;

/// Writes all buffers.
pub(super) async fn write_at(file: &Handle, position: u64, bufs: &[Bytes]) -> Result<()> {
    write_all(file, position, bufs, false).await.map_err(|cause| file.failed(Op::Write, cause))
}

/// Writes all buffers, calls `written`, and syncs the content.
pub(super) async fn append_and_sync(
    file: &Handle,
    position: u64,
    bufs: &[Bytes],
    written: Option<Box<dyn FnOnce() + Send + '_>>,
) -> std::result::Result<(), AppendSyncError> {
    // In a task, each piece would wait for a turn of the executor.
    let result = if total(bufs) > PIECE_BYTES && runs_on::current() != Some(RunsOn::Task) {
        // On the heap, so that the future of a small append stays small.
        Box::pin(write_pieces(file, position, bufs)).await
    } else {
        write_at(file, position, bufs).await
    };
    result.map_err(|error| match error.op {
        Op::Sync => AppendSyncError::Sync(error),
        _ => AppendSyncError::Write(error),
    })?;
    if let Some(written) = written {
        written();
    }
    file.sync_data().await.map_err(AppendSyncError::Sync)
}

/// Writes all buffers over blocks that are on the disk already, and makes these bytes durable in the same call. False if this call
/// is not available.
///
/// # Errors
/// Always as a failed sync: the call does not tell which of its two steps failed.
pub(super) async fn overwrite_and_sync(file: &Handle, position: u64, bufs: &[Bytes]) -> Result<bool> {
    let Err(cause) = write_all(file, position, bufs, true).await else { return Ok(true) };
    let error = file.failed(Op::Sync, cause);
    // A failed sync can have any error number. Without bytes, the call syncs nothing, and fails only if it is refused.
    if is_refused(&error) && file.write(position, &[], true).await.is_err() { Ok(false) } else { Err(error) }
}

/// Writes a range from the page cache to the disk, and waits for it. A complete sync would also write metadata of the file system and
/// empty the cache of the disk: with pieces of 256 KiB, that took five times as long in a measurement on ext4.
pub(super) async fn write_out(file: &Handle, range: Range<u64>) -> Result<()> {
    // On some others, such as overlayfs, the call does nothing.
    if file.overwrites_blocks().await.unwrap_or(false) {
        let Err(cause) = file.sync_range(range.clone(), WRITE_AND_WAIT).await else { return Ok(()) };
        // The kernel reports a failed write only once, with any error number. Without flags, the call writes nothing, and fails only
        // if it is refused.
        let error = file.failed(Op::Sync, cause);
        if !is_refused(&error) || file.sync_range(range, 0).await.is_ok() {
            return Err(error);
        }
    }
    file.sync_data().await
}

/// Writes zeros, 16 KiB at a time. The page cache keeps each piece in one folio. With larger folios, later appends of 512 B take a few
/// percent longer; with single pages, those of 32 KiB take a quarter longer, and those of 256 KiB twice as long (ext4, Linux 7.3).
pub(super) async fn write_zeros(file: &Handle, range: Range<u64>) -> Result<()> {
    static PIECE: [u8; 16 * 1024] = [0; 16 * 1024];

    let failed = |cause| file.failed(Op::Allocate, cause);
    if !file.overwrites_blocks().await.map_err(failed)? {
        return Err(failed(Errno::OPNOTSUPP.into()));
    }
    let mut next = range.start;
    let mut writes = std::iter::from_fn(|| {
        let (at, len) = (next, (PIECE.len() as u64 - next % PIECE.len() as u64).min(range.end - next));
        next += len;
        let piece = [Bytes::from_static(&PIECE[..len as usize])];
        (len > 0).then_some(async move { write_all(file, at, &piece, false).await.map_err(failed) })
    });
    while let Some(first) = writes.next() {
        if file.route.ring(Kind::Buffered).is_none() {
            first.await?;
        } else {
            // A ring takes 16 pieces with one hand-over.
            let all = join_all(std::iter::once(first).chain(writes.by_ref().take(15)).collect::<Vec<_>>());
            worst(all.await)?;
        }
    }
    Ok(())
}

/// Writes all buffers in pieces, one after the other, and lets the disk begin with each complete one.
///
/// # Errors
/// With [`Op::Sync`] if the disk could not begin. Then the content of the file is unknown, as after a failed sync.
async fn write_pieces(file: &Handle, position: u64, bufs: &[Bytes]) -> Result<()> {
    let mut rest = bufs.iter().cloned();
    let mut next = rest.next();
    let (mut at, mut piece, mut complete) = (position, Vec::new(), None);
    while next.is_some() {
        let most = PIECE_BYTES - (at % PIECE_BYTES as u64) as usize;
        let mut len = 0;
        while len < most
            && let Some(buf) = &mut next
        {
            let part = buf.split_to(buf.len().min(most - len));
            len += part.len();
            piece.push(part);
            if buf.is_empty() {
                next = rest.next();
            }
        }
        let (begun, written) = join(begin_to_sync(file, complete), write_at(file, at, &piece)).await;
        worst([begun, written])?;
        piece.clear();
        complete = (len == most).then_some(at..at + len as u64);
        at += len as u64;
    }
    begin_to_sync(file, complete).await
}

/// Lets the disk begin to write a range, and does not wait for it. The later sync has less left to do.
async fn begin_to_sync(file: &Handle, range: Option<Range<u64>>) -> Result<()> {
    let Some(range) = range else { return Ok(()) };
    let Err(cause) = file.sync_range(range, BEGIN).await else { return Ok(()) };
    let error = file.failed(Op::Sync, cause);
    // Then the sync writes everything.
    if is_refused(&error) { Ok(()) } else { Err(error) }
}

async fn write_all(file: &Handle, mut position: u64, bufs: &[Bytes], is_synced: bool) -> io::Result<()> {
    for chunk in bufs.chunks(BUFFERS_PER_WRITE_MAX) {
        let (mut rest, mut left) = (Cow::Borrowed(chunk), total(chunk));
        while left > 0 {
            let count = match file.write(position, &rest, is_synced).await {
                Ok(0) => return Err(io::Error::new(io::ErrorKind::WriteZero, "the write returned 0 bytes")),
                Err(cause) if cause.kind() == io::ErrorKind::Interrupted && !is_synced => continue,
                written => written?,
            };
            (position, left) = (position + count as u64, left - count);
            if left > 0 {
                skip(rest.to_mut(), count);
            }
        }
    }
    Ok(())
}

/// Removes the first `count` bytes.
fn skip(bufs: &mut Vec<Bytes>, mut count: usize) {
    bufs.retain_mut(|buf| {
        let part = count.min(buf.len());
        buf.advance(part);
        count -= part;
        !buf.is_empty()
    });
}

pub(super) fn total(bufs: &[Bytes]) -> usize {
    bufs.iter().map(Bytes::len).sum()
}

/// The result of calls that ran at the same time. No other error may hide a failed sync.
fn worst(results: impl IntoIterator<Item = Result<()>>) -> Result<()> {
    results.into_iter().filter_map(Result::err).min_by_key(|error| error.op != Op::Sync).map_or(Ok(()), Err)
}

/// True if an old kernel, the file system, or a sandbox may have refused a call that others can replace, or if memory is short.
/// `ESPIPE`: not a file on a disk.
fn is_refused(error: &IoError) -> bool {
    let kinds = [IoErrorKind::Unsupported, IoErrorKind::PermissionDenied, IoErrorKind::NoResources];
    matches!(Errno::from_io_error(&error.cause), Some(Errno::INVAL | Errno::SPIPE))
        || kinds.contains(&error.kind())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file_system::FileSystem;
    use crate::system::Route;

    #[test]
    fn after_a_short_write_the_other_bytes_are_left() {
        for count in 0..=6 {
            let mut bufs = ["ab", "", "cde", "f"].map(Bytes::from).to_vec();
            skip(&mut bufs, count);
            assert_eq!(bufs.concat(), b"abcdef"[count..]);
        }
    }

    #[test]
    fn a_failed_write_does_not_hide_a_failed_sync() {
        for ops in [[Op::Write, Op::Sync], [Op::Sync, Op::Write]] {
            let results = ops.map(|op| Err(IoError::new(op, "file", Errno::IO)));
            assert_eq!(worst(results).unwrap_err().op, Op::Sync);
        }
    }

    #[test]
    fn zeros_are_written_where_they_help() {
        for dir in [std::env::temp_dir(), env!("CARGO_MANIFEST_DIR").into()] {
            let Ok(file) = tempfile::tempfile_in(&dir) else { continue };
            let at = FileSystem::at(&dir).expect("its type");
            let written = crate::rt::block_on(write_zeros(&Handle::new(file, &dir, &Route::Plain), 0..4096));
            assert_eq!(
                written.is_ok(),
                at.overwrites_blocks,
                "{} on {}: {written:?}",
                dir.display(),
                at.name
            );
        }
    }
}
