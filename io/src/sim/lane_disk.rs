//! The simulated disk as a program sees it: the traits [`Disk`] and [`File`].
//!
//! An operation changes the cache at its first poll and then waits for its latency. A sync takes effect at
//! its end. If its future is dropped earlier, nothing that it covers becomes durable by it.

use super::clock::{Clock, Latency};
use super::disk::{SimDisk, State};
use super::fault::{Fault, Step};
use super::image::Image;
use super::inode::{Inode, SECTOR_BYTES};
use crate::disk::{Allocate, AppendSyncError, BoxFuture, Disk, Entry, File, OpenHow};
use crate::error::{IoError, Op, Result};
use bytes::{Buf, Bytes, BytesMut};
use rustix::io::Errno;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The disk of one lane.
pub(super) struct LaneDisk {
    disk: SimDisk,
    timing: Timing,
}

#[derive(Clone)]
struct Timing {
    clock: Arc<Clock>,
    latency: Latency,
}

impl Timing {
    async fn wait(&self, op: Op) {
        if let Some(time) = self.clock.latency(self.latency, op) {
            self.clock.sleep(time).await;
        }
    }
}

impl LaneDisk {
    pub(super) fn new(disk: &SimDisk, clock: &Arc<Clock>, latency: Latency) -> LaneDisk {
        LaneDisk { disk: disk.clone(), timing: Timing { clock: Arc::clone(clock), latency } }
    }

    /// A step that takes effect at once.
    async fn take<T>(
        &self,
        step: Step,
        skipped: Option<T>,
        work: impl FnOnce(&mut State) -> std::result::Result<T, Errno>,
    ) -> Result<T> {
        let op = step.op;
        let done = self.disk.take(step, skipped, work);
        self.timing.wait(op).await;
        done
    }
}

impl Disk for LaneDisk {
    fn backend(&self) -> &'static str {
        "sim"
    }

    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>> {
        Box::pin(async move {
            let (op, write) = match how {
                OpenHow::Read => (Op::Open, false),
                OpenHow::Write => (Op::Open, true),
                OpenHow::CreateNew { .. } | OpenHow::CreateOrTruncate { .. } => (Op::Create, true),
            };
            let opened = self.disk.take(Step::new(op, path), None, |state| {
                let inode = match how {
                    OpenHow::Read | OpenHow::Write => state.image.open(path, write)?,
                    OpenHow::CreateNew { mode } => state.image.create(path, mode, true)?,
                    OpenHow::CreateOrTruncate { mode } => state.image.create(path, mode, false)?,
                };
                state.opened(inode);
                Ok(inode)
            });
            // Before the wait, which may be dropped.
            let handle = opened.map(|inode| Handle {
                disk: self.disk.clone(),
                inode,
                path: path.to_path_buf(),
                write,
            });
            self.timing.wait(op).await;
            let file = SimFile { handle: handle?, timing: self.timing.clone() };
            Ok(Arc::new(file) as Arc<dyn File>)
        })
    }

    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        Box::pin(self.take(Step::new(Op::List, dir), None, |state| state.image.list(dir)))
    }

    fn stat<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Entry>>> {
        Box::pin(self.take(Step::new(Op::Stat, path), None, |state| match state.image.stat(path) {
            Err(Errno::NOENT) => Ok(None),
            entry => entry.map(Some),
        }))
    }

    fn free_bytes<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<u64>> {
        Box::pin(self.take(Step::new(Op::Stat, path), None, |state| {
            state.image.look_up(path)?;
            Ok(state.image.free_bytes())
        }))
    }

    fn create_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.take(Step::new(Op::CreateDir, path), None, |state| state.image.create_dir(path)))
    }

    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> BoxFuture<'a, Result<()>> {
        let step = Step { to: Some(to.to_path_buf()), ..Step::new(Op::Rename, from) };
        Box::pin(self.take(step, Some(()), |state| state.image.rename(from, to)))
    }

    fn remove<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.take(Step::new(Op::Remove, path), Some(()), |state| state.image.remove(path)))
    }

    fn remove_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.take(Step::new(Op::Remove, path), Some(()), |state| state.image.remove_dir(path)))
    }

    /// A simulated machine has enough file handles, and nobody replaces a directory.
    fn keep_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        let found = self.disk.dir_id(dir).map(drop);
        Box::pin(std::future::ready(found.map_err(|error| IoError { op: Op::Open, ..error })))
    }

    fn sync_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let sync = self.disk.begin_sync(Step::new(Op::SyncDir, dir), |image| {
                let inode = image.look_up(dir)?;
                image.dir(inode)?;
                Ok(image.begin_sync(inode, None))
            })?;
            self.timing.wait(Op::SyncDir).await;
            self.disk.end_sync(sync)
        })
    }
}

/// An open file; the disk keeps the content of a removed file until its last handle is dropped.
struct Handle {
    disk: SimDisk,
    inode: Inode,
    path: PathBuf,
    write: bool,
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.disk.with(|state| state.closed(self.inode));
    }
}

impl Handle {
    fn failed(&self, op: Op, errno: Errno) -> IoError {
        IoError::new(op, &self.path, errno)
    }

    fn read(&self, position: u64, len: usize, mut buf: BytesMut) -> Result<BytesMut> {
        let fault = self.disk.begin(&mut Step::at(Op::Read, &self.path, position, len as u64));
        if let Some(Fault::Fails(errno)) = fault {
            return Err(self.failed(Op::Read, errno));
        }
        let read = self.disk.with(|state| {
            let from = match fault {
                Some(Fault::Misdirected) => other_sector(state, self.inode, position),
                _ => position,
            };
            let mut bytes = state.image.read(self.inode, from, len)?;
            if let Some(Fault::BitFlip) = fault
                && !bytes.is_empty()
            {
                let at = state.rng.usize(..bytes.len());
                bytes[at] ^= 1 << state.rng.u8(..8);
            }
            Ok(bytes)
        });
        buf.extend_from_slice(&read.map_err(|errno| self.failed(Op::Read, errno))?);
        Ok(buf)
    }

    /// One system call: it may write only a part, and returns its length.
    fn write_some(&self, position: u64, bytes: &[u8]) -> Result<usize> {
        let fault = self.disk.begin(&mut Step::at(Op::Write, &self.path, position, bytes.len() as u64));
        if !self.write {
            return Err(self.failed(Op::Write, Errno::BADF));
        }
        let written = self.disk.with(|state| {
            let (mut at, mut part) = (position, bytes);
            match fault {
                Some(Fault::Skipped) => return Ok(bytes.len()),
                Some(Fault::Fails(errno)) => {
                    let written = state.rng.usize(..=bytes.len());
                    if written > 0 {
                        state.image.write(self.inode, position, &bytes[..written])?;
                    }
                    return Err(errno);
                }
                Some(Fault::ShortWrite) if bytes.len() > 1 => {
                    part = &bytes[..state.rng.usize(1..bytes.len())];
                }
                Some(Fault::Misdirected) => at = other_sector(state, self.inode, position),
                _ => {}
            }
            let written = state.image.write(self.inode, at, part)?;
            if let Some(Fault::BitFlip) = fault {
                let byte = at + state.rng.u64(..written.max(1) as u64);
                let bit = state.rng.u8(..8);
                state.image.flip_bit(self.inode, byte, bit);
            }
            Ok(written)
        });
        written.map_err(|errno| self.failed(Op::Write, errno))
    }

    /// Writes zeros. If it fails, a part of them may be written.
    fn write_zeros(&self, position: u64, len: u64) -> Result<()> {
        let fault = self.disk.begin(&mut Step::at(Op::Allocate, &self.path, position, len));
        let written = self.disk.with(|state| {
            let (part, fails) = match fault {
                Some(Fault::Skipped) => return Ok(()),
                Some(Fault::Fails(errno)) => (state.rng.u64(..=len), Some(errno)),
                _ if !self.write => return Err(Errno::BADF),
                _ => (len, None),
            };
            let zeros = vec![0; usize::try_from(part).map_err(|_| Errno::FBIG)?];
            let written = state.image.write(self.inode, position, &zeros)?;
            match fails {
                Some(errno) => Err(errno),
                None if written < zeros.len() => Err(Errno::NOSPC),
                None => Ok(()),
            }
        });
        written.map_err(|errno| self.failed(Op::Allocate, errno))
    }

    /// Writes all buffers, in as many system calls as necessary. Returns the range that they cover.
    fn write(&self, position: u64, bufs: &[Bytes]) -> Result<Range<u64>> {
        let bytes: Bytes = match bufs {
            [one] => one.clone(),
            many => many.iter().flatten().copied().collect::<Vec<u8>>().into(),
        };
        let (mut at, mut rest) = (position, bytes);
        while !rest.is_empty() {
            let written = self.write_some(at, &rest)?;
            rest.advance(written);
            at += written as u64;
        }
        Ok(position..at)
    }
}

/// Where a misdirected access goes: the same place in another sector of the file.
fn other_sector(state: &mut State, inode: Inode, position: u64) -> u64 {
    let sectors = state.image.len(inode).unwrap_or(0).div_ceil(SECTOR_BYTES as u64).max(2);
    let other = state.rng.u64(..sectors);
    other * SECTOR_BYTES as u64 + position % SECTOR_BYTES as u64
}

struct SimFile {
    handle: Handle,
    timing: Timing,
}

impl SimFile {
    async fn write(&self, position: u64, bufs: Vec<Bytes>) -> Result<Range<u64>> {
        let written = self.handle.write(position, &bufs);
        self.timing.wait(Op::Write).await;
        written
    }

    /// Syncs all of the file, or only some `bytes` and the length.
    async fn sync(&self, bytes: Option<Range<u64>>) -> Result<()> {
        self.run_sync(bytes, false).await
    }

    async fn run_sync(&self, bytes: Option<Range<u64>>, is_write_out: bool) -> Result<()> {
        let Handle { disk, path, inode, .. } = &self.handle;
        let step = Step::new(Op::Sync, path);
        let mut sync = disk.begin_sync(step, |image| Ok(image.begin_sync(*inode, bytes)))?;
        sync.is_write_out = is_write_out;
        self.timing.wait(Op::Sync).await;
        disk.end_sync(sync)
    }

    async fn change(
        &self,
        step: Step,
        work: impl FnOnce(&mut Image) -> std::result::Result<(), Errno>,
    ) -> Result<()> {
        let op = step.op;
        let allowed = self.handle.write || op == Op::SetMode;
        let work = |state: &mut State| if allowed { work(&mut state.image) } else { Err(Errno::INVAL) };
        let done = self.handle.disk.take(step, Some(()), work);
        self.timing.wait(op).await;
        done
    }
}

impl File for SimFile {
    fn path(&self) -> &Path {
        &self.handle.path
    }

    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async move {
            let Handle { disk, path, inode, .. } = &self.handle;
            disk.take(Step::new(Op::Stat, path), None, |state| state.image.len(*inode))
        })
    }

    /// It is no step, and so never fails.
    fn is_at_path<'a>(&'a self) -> BoxFuture<'a, Result<bool>> {
        let Handle { disk, path, inode, .. } = &self.handle;
        Box::pin(async move { Ok(disk.with(|state| state.image.look_up(path)) == Ok(*inode)) })
    }

    fn read_at<'a>(&'a self, position: u64, len: usize, buf: BytesMut) -> BoxFuture<'a, Result<BytesMut>> {
        Box::pin(async move {
            let read = self.handle.read(position, len, buf);
            self.timing.wait(Op::Read).await;
            read
        })
    }

    fn write_at<'a>(&'a self, position: u64, bufs: Vec<Bytes>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.write(position, bufs).await.map(drop) })
    }

    fn append_and_sync<'a>(
        &'a self,
        position: u64,
        bufs: &'a [Bytes],
        written: Option<Box<dyn FnOnce() + Send + 'a>>,
    ) -> BoxFuture<'a, std::result::Result<(), AppendSyncError>> {
        Box::pin(async move {
            let bytes = self.write(position, bufs.to_vec()).await.map_err(AppendSyncError::Write)?;
            let covered = match written {
                Some(written) => {
                    written();
                    None
                }
                // As a write with `RWF_DSYNC`.
                None => (!bytes.is_empty()).then_some(bytes),
            };
            self.sync(covered).await.map_err(AppendSyncError::Sync)
        })
    }

    fn prefers_one_step(&self, _position: u64, _bytes: usize) -> bool {
        self.handle.disk.with(|state| state.prefers_one_step)
    }

    fn write_out<'a>(&'a self, range: Range<u64>) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.run_sync(Some(range), true))
    }

    fn sync_data<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.sync(None))
    }

    fn sync_all<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.sync(None))
    }

    fn allocate<'a>(&'a self, how: Allocate, position: u64, len: u64) -> BoxFuture<'a, Result<()>> {
        if how == Allocate::Zeros {
            return Box::pin(async move {
                let written = self.handle.write_zeros(position, len);
                self.timing.wait(Op::Allocate).await;
                written
            });
        }
        let (inode, extend) = (self.handle.inode, how == Allocate::Extend);
        let step = Step::at(Op::Allocate, &self.handle.path, position, len);
        Box::pin(self.change(step, move |image| image.allocate(inode, extend, position, len)))
    }

    fn set_len<'a>(&'a self, len: u64) -> BoxFuture<'a, Result<()>> {
        let inode = self.handle.inode;
        let step = Step::at(Op::SetLen, &self.handle.path, len, 0);
        Box::pin(self.change(step, move |image| image.set_len(inode, len)))
    }

    fn set_mode<'a>(&'a self, mode: u32) -> BoxFuture<'a, Result<()>> {
        let inode = self.handle.inode;
        let step = Step::new(Op::SetMode, &self.handle.path);
        Box::pin(self.change(step, move |image| image.set_mode(inode, mode)))
    }
}
