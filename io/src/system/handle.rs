//! The single calls on an open file or directory. Each goes through the ring if the route says so and the ring can make it, and
//! is a plain call otherwise.

use super::plain;
use super::route::{Kind, Route, blocking, failed, or_plain};
use crate::buf::reserve;
use crate::error::{IoError, Op, Result};
use crate::file_system::FileSystem;
use crate::runs_on::{self, RunsOn};
use crate::uring::Ring;
use crate::uring::call::{Answer, Call, Value};
use bytes::{Bytes, BytesMut};
use rustix::fd::{AsFd, BorrowedFd};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, OnceLock};

/// An open file or directory.
#[derive(Clone)]
pub(super) struct Handle {
    file: Arc<File>,
    pub(super) path: Arc<Path>,
    pub(super) route: Route,
    overwrites_blocks: OnceLock<bool>,
}

impl Handle {
    pub(super) fn new(file: File, path: &Path, route: &Route) -> Handle {
        Handle {
            file: Arc::new(file),
            path: path.into(),
            route: route.clone(),
            overwrites_blocks: OnceLock::new(),
        }
    }

    pub(super) fn fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }

    pub(super) fn failed(&self, op: Op, cause: io::Error) -> IoError {
        failed(op, &self.path, cause)
    }

    /// Appends `len` bytes to `buf`, or fewer at the end of the file.
    pub(super) async fn read(&self, position: u64, len: usize, buf: &mut BytesMut) -> Result<()> {
        reserve(buf, len, position);
        let mut done = 0;
        while done < len {
            let (at, left) = (position.saturating_add(done as u64), len - done);
            let read = match self.route.ring(Kind::Read) {
                Some(ring) => self.read_with(&ring, at, left, buf).await,
                None => blocking(|| plain::read(self.fd(), at, left, buf)).await,
            };
            match read {
                Ok(0) => break,
                Ok(count) => done += count,
                Err(cause) if cause.kind() == io::ErrorKind::Interrupted => {}
                Err(cause) => return Err(self.failed(Op::Read, cause)),
            }
        }
        Ok(())
    }

    async fn read_with(
        &self,
        ring: &Ring,
        position: u64,
        len: usize,
        buf: &mut BytesMut,
    ) -> io::Result<usize> {
        debug_assert!(runs_on::current() != Some(RunsOn::Task), "a task has no ring for reads");
        if self.route.reads_cache_first()
            && let Some(count) = plain::read_cached(self.fd(), position, len, buf)
        {
            return Ok(count);
        }
        // The ring gets only the spare capacity, so the earlier bytes are not lost if the ring stops.
        let call = Call::Read { file: Arc::clone(&self.file), position, len, buf: buf.split_off(buf.len()) };
        if let Some(Value::Read(new)) = ring.call(call, &self.path).await.transpose()? {
            let count = new.len();
            buf.unsplit(new);
            return Ok(count);
        }
        reserve(buf, len, position);
        plain::read(self.fd(), position, len, buf)
    }

    /// Writes the buffers, or their first bytes, and returns how many. If `is_synced`, these bytes are durable.
    pub(super) async fn write(&self, position: u64, bufs: &[Bytes], is_synced: bool) -> io::Result<usize> {
        let call = |file| Call::Write { file, position, bufs: bufs.to_vec(), is_synced };
        if let Some(ring) = self.route.ring(if is_synced { Kind::Sync } else { Kind::Buffered })
            && let Some(value) = ring.call(call(Arc::clone(&self.file)), &self.path).await.transpose()?
        {
            let Value::Count(count) = value else { unreachable!("a write returns a count") };
            return Ok(count);
        }
        blocking(|| plain::write(self.fd(), position, bufs, is_synced)).await
    }

    pub(super) fn sync_data(&self) -> impl Future<Output = Result<()>> {
        self.sync(true)
    }

    pub(super) fn sync_all(&self) -> impl Future<Output = Result<()>> {
        self.sync(false)
    }

    /// The first result is final, because after a failed sync the kernel may forget what it did not write.
    async fn sync(&self, is_data_only: bool) -> Result<()> {
        let answer = self.through_ring(Kind::Sync, |file| Call::Sync { file, is_data_only }).await;
        or_plain(answer, || plain::sync(self.fd(), is_data_only))
            .await
            .map_err(|cause| self.failed(Op::Sync, cause))
    }

    /// `sync_file_range`.
    pub(super) async fn sync_range(&self, range: Range<u64>, flags: u32) -> io::Result<()> {
        // A length of 0 means everything up to the end of the file.
        let (position, len) = (range.start, u32::try_from(range.end - range.start).unwrap_or(0));
        let answer =
            self.through_ring(Kind::Sync, |file| Call::SyncRange { file, position, len, flags }).await;
        or_plain(answer, || plain::sync_range(self.fd(), range, flags)).await
    }

    /// `fallocate`.
    pub(super) async fn allocate(&self, range: Range<u64>, keeps_size: bool) -> io::Result<()> {
        let call = |file| Call::Allocate { file, range: range.clone(), keeps_size };
        let answer = self.through_ring(Kind::Buffered, call).await;
        or_plain(answer, || plain::allocate(self.fd(), range, keeps_size)).await
    }

    /// True if the file system [overwrites blocks in place](FileSystem::overwrites_blocks). A lane returns to its place.
    pub(super) async fn overwrites_blocks(&self) -> io::Result<bool> {
        if let Some(known) = self.overwrites_blocks.get() {
            return Ok(*known);
        }

        let is_in_task = runs_on::current() == Some(RunsOn::Task);
        let found = blocking(|| FileSystem::of_file(self.fd())).await?;
        if is_in_task {
            runs_on::move_to_task().await;
        }
        Ok(*self.overwrites_blocks.get_or_init(|| found.overwrites_blocks))
    }

    async fn through_ring(&self, kind: Kind, call: impl FnOnce(Arc<File>) -> Call) -> Answer {
        self.route.ring(kind)?.call(call(Arc::clone(&self.file)), &self.path).await
    }
}
