//! A runtime whose disk fails where a test says.

use super::wrapped::{Appended, Layer, Step, Written, with_layer, wrap_lanes};
use bytes::{Bytes, BytesMut};
use kraftlog_io::error::Result;
use kraftlog_io::{AppendSyncError, BoxFuture, Disk, File, IoError, Op, OpenHow};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::ThreadId;

pub type StepFilter = fn(&Step) -> bool;

/// What fails, switched while a test runs.
#[derive(Default)]
pub struct Faults {
    /// Writes and new files find no space.
    pub full: AtomicBool,
    /// `append_and_sync` writes, then its sync fails.
    pub sync_fails: AtomicBool,
    /// The first step for which this is true has an unknown outcome, as in a ring that stops.
    pub loses_outcome: Mutex<Option<StepFilter>>,
    /// The files say that they prefer one step for write and sync, as real ones do in prepared space.
    pub prefers_one_step: AtomicBool,
    /// The next append waits for this before it writes.
    pub before_append: Mutex<Option<BoxFuture<'static, ()>>>,
    /// Bytes given out by `read_at`.
    pub bytes_read: AtomicU64,
    /// The thread of the last append.
    pub appended_by: Mutex<Option<ThreadId>>,
}

fn no_space(op: Op, path: &Path) -> IoError {
    IoError::new(op, path, std::io::Error::from(std::io::ErrorKind::StorageFull))
}

impl Layer for Faults {
    async fn open(&self, disk: &dyn Disk, path: &Path, how: OpenHow) -> Result<Arc<dyn File>> {
        let makes = matches!(how, OpenHow::CreateNew { .. } | OpenHow::CreateOrTruncate { .. });
        if makes && self.full.load(Ordering::SeqCst) {
            return Err(no_space(Op::Create, path));
        }
        disk.open(path, how).await
    }

    async fn read_at(&self, file: &dyn File, position: u64, len: usize, buf: BytesMut) -> Result<BytesMut> {
        let before = buf.len();
        let buf = file.read_at(position, len, buf).await?;
        self.bytes_read.fetch_add((buf.len() - before) as u64, Ordering::SeqCst);
        Ok(buf)
    }

    async fn take(&self, disk: &dyn Disk, step: Step) -> Result<()> {
        if self.loses_outcome.lock().unwrap().take_if(|is_lost| is_lost(&step)).is_some() {
            return Err(IoError::new(Op::Sync, step.subject().1, std::io::ErrorKind::Other));
        }

        let is_refused = self.full.load(Ordering::SeqCst)
            && match &step {
                // Bytes that are there can be written again.
                Step::Write(file, position, bufs) => {
                    position + bufs.iter().map(|buf| buf.len() as u64).sum::<u64>() > file.len().await?
                }
                Step::Allocate(..) => true,
                _ => false,
            };
        let (op, path) = step.subject();
        if is_refused { Err(no_space(op, path)) } else { step.take(disk).await }
    }

    fn prefers_one_step(&self) -> bool {
        self.prefers_one_step.load(Ordering::SeqCst)
    }

    async fn append_and_sync(
        &self,
        _disk: &dyn Disk,
        file: &Arc<dyn File>,
        position: u64,
        bufs: &[Bytes],
        written: Written<'_>,
    ) -> Appended {
        let before = self.before_append.lock().unwrap().take();
        if let Some(before) = before {
            before.await;
        }

        *self.appended_by.lock().unwrap() = Some(std::thread::current().id());
        if self.full.load(Ordering::SeqCst) {
            // A full disk takes what fits.
            let part = bufs[0].slice(..bufs[0].len() / 2);
            file.write_at(position, vec![part]).await.map_err(AppendSyncError::Write)?;
            return Err(AppendSyncError::Write(no_space(Op::Write, file.path())));
        }
        if self.sync_fails.load(Ordering::SeqCst) {
            file.write_at(position, bufs.to_vec()).await.map_err(AppendSyncError::Write)?;
            if let Some(written) = written {
                written();
            }
            let cause = std::io::Error::from_raw_os_error(5);
            return Err(AppendSyncError::Sync(IoError::new(Op::Sync, file.path(), cause)));
        }
        file.append_and_sync(position, bufs, written).await
    }
}

impl super::Place {
    /// Another directory, on a disk that can be made to fail.
    pub fn faulty(&self) -> (super::Place, Arc<Faults>) {
        let faults = Arc::new(Faults::default());
        let mut place = self.another();
        let layer = Arc::clone(&faults);
        place.rt = wrap_lanes(Arc::clone(&self.rt), move |_, lane| Ok(with_layer(lane, Arc::clone(&layer))));
        (place, faults)
    }
}
