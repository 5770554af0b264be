//! An open file of a real disk.

use super::cached_reads::CachedReads;
use super::handle::Handle;
use super::prepared::PreparedSpace;
use super::route::{Kind, blocking};
use super::{plain, write};
use crate::disk::{Allocate, AppendSyncError, BoxFuture, File};
use crate::error::{Op, Result};
use bytes::{Bytes, BytesMut};
use rustix::io::Errno;
use rustix::process::{Resource, getrlimit};
use std::ops::Range;
use std::path::Path;

/// Above this size, a second call is only a small part of the time.
const ONE_STEP_BYTES_MAX: usize = 512 * 1024;

pub(super) struct SystemFile {
    handle: Handle,
    prepared: PreparedSpace,
    cached_reads: CachedReads,
}

impl SystemFile {
    pub(super) fn new(handle: Handle) -> SystemFile {
        SystemFile { handle, prepared: PreparedSpace::default(), cached_reads: CachedReads::default() }
    }
}

impl File for SystemFile {
    fn path(&self) -> &Path {
        &self.handle.path
    }

    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>> {
        Box::pin(blocking(move || plain::len(self.handle.fd(), self.path())))
    }

    fn is_at_path<'a>(&'a self) -> BoxFuture<'a, Result<bool>> {
        Box::pin(blocking(move || plain::is_at_path(self.handle.fd(), self.path())))
    }

    fn len_max(&self) -> u64 {
        getrlimit(Resource::Fsize).current.unwrap_or(u64::MAX)
    }

    fn read_at<'a>(
        &'a self,
        position: u64,
        len: usize,
        mut buf: BytesMut,
    ) -> BoxFuture<'a, Result<BytesMut>> {
        Box::pin(async move {
            self.handle.read(position, len, &mut buf).await?;
            Ok(buf)
        })
    }

    fn read_cached(&self, position: u64, len: usize, buf: &mut BytesMut) -> usize {
        self.cached_reads.read(self.handle.fd(), position, len, buf)
    }

    fn may_stay_open(&self) -> bool {
        self.cached_reads.may_stay_open(self.handle.fd())
    }

    fn next_data<'a>(&'a self, position: u64) -> BoxFuture<'a, Result<Option<Range<u64>>>> {
        Box::pin(blocking(move || plain::next_data(self.handle.fd(), self.path(), position)))
    }

    fn write_at<'a>(&'a self, position: u64, bufs: Vec<Bytes>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { write::write_at(&self.handle, position, &bufs).await })
    }

    fn append_and_sync<'a>(
        &'a self,
        position: u64,
        bufs: &'a [Bytes],
        written: Option<Box<dyn FnOnce() + Send + 'a>>,
    ) -> BoxFuture<'a, std::result::Result<(), AppendSyncError>> {
        Box::pin(async move {
            let (file, bytes) = (&self.handle, write::total(bufs));
            if written.is_none()
                && self.prefers_one_step(position, bytes)
                && write::overwrite_and_sync(file, position, bufs).await.map_err(AppendSyncError::Sync)?
            {
                return Ok(());
            }
            write::append_and_sync(file, position, bufs, written).await?;
            self.prepared.synced();
            Ok(())
        })
    }

    fn prefers_one_step(&self, position: u64, bytes: usize) -> bool {
        let has_ring = || self.handle.route.ring(Kind::Sync).is_some();
        bytes <= ONE_STEP_BYTES_MAX
            && (self.prepared.has_zeros_for(position, bytes)
                || (has_ring() && self.prepared.may_use_reserve_for(position, bytes)))
    }

    fn write_out<'a>(&'a self, range: Range<u64>) -> BoxFuture<'a, Result<()>> {
        Box::pin(write::write_out(&self.handle, range))
    }

    fn sync_data<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.handle.sync_data().await?;
            self.prepared.synced();
            Ok(())
        })
    }

    fn sync_all<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.handle.sync_all())
    }

    fn allocate<'a>(&'a self, how: Allocate, position: u64, len: u64) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let failed = |cause| self.handle.failed(Op::Allocate, cause);
            let end = position.checked_add(len).ok_or_else(|| failed(Errno::FBIG.into()))?;
            if how != Allocate::Zeros {
                self.handle.allocate(position..end, how == Allocate::KeepSize).await.map_err(failed)?;
                if self.handle.overwrites_blocks().await.unwrap_or(false) {
                    self.prepared.reserved(end);
                }
                return Ok(());
            }
            write::write_zeros(&self.handle, position..end).await?;
            self.prepared.written(end);
            Ok(())
        })
    }

    fn set_len<'a>(&'a self, len: u64) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.prepared.truncated(len);
            blocking(|| plain::set_len(self.handle.fd(), self.path(), len)).await
        })
    }

    fn set_mode<'a>(&'a self, mode: u32) -> BoxFuture<'a, Result<()>> {
        Box::pin(blocking(move || plain::set_mode(self.handle.fd(), self.path(), mode)))
    }
}
