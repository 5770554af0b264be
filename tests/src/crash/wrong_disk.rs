//! A layer between a node and its disk that does one kind of step wrong, as a mistake in the node would.
//!
//! A node on a disk that answers a sync without doing it cannot be told from a node that forgot the sync.
//! So the product code stays free of mistakes, and the explorations see the same consequences.
//!
//! Each lane gets a [`WrongDisk`]. What a [`Mistake`] concerns is one [`Step`]; everything else goes to the inner
//! disk unchanged.

use super::mistakes::{Covers, Mistake, Wrong};
use crate::support::wrapped::{Layer, Step, with_layer, wrap_lanes};
use bytes::BytesMut;
use kraftlog_io::disk::parent;
use kraftlog_io::error::Result;
use kraftlog_io::{Allocate, Disk, File, Op, OpenHow, Rt};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A runtime whose lanes make this mistake.
pub(super) fn wrong_rt(inner: Arc<dyn Rt>, mistake: &'static Mistake) -> Arc<dyn Rt> {
    wrap_lanes(inner, move |_, lane| {
        let (unsynced, late, written) = Default::default();
        Ok(with_layer(lane, Arc::new(WrongDisk { mistake, unsynced, late, written })))
    })
}

/// A change that the next sync of its file or directory makes durable.
struct Change {
    op: Op,
    path: PathBuf,
    has_failed: bool,
}

/// The steps of one lane, and the mistake in them.
struct WrongDisk {
    mistake: &'static Mistake,
    unsynced: Mutex<Vec<Change>>,
    /// Steps that were answered and not done, each with the operation that it waits for.
    late: Mutex<Vec<(Op, Step)>>,
    /// What was written to each file since it was opened, from position 0; only for [`Wrong::ReadFromMemory`].
    written: Mutex<BTreeMap<PathBuf, Vec<u8>>>,
}

impl Layer for WrongDisk {
    async fn open(&self, disk: &dyn Disk, path: &Path, how: OpenHow) -> Result<Arc<dyn File>> {
        let file = disk.open(path, how).await?;
        if matches!(how, OpenHow::CreateNew { .. } | OpenHow::CreateOrTruncate { .. }) {
            self.changed(Op::Create, path.to_path_buf(), false);
        }
        self.written.lock().remove(path);
        Ok(file)
    }

    async fn read_at(
        &self,
        file: &dyn File,
        position: u64,
        len: usize,
        mut buf: BytesMut,
    ) -> Result<BytesMut> {
        if let Some(written) = self.written.lock().get(file.path()) {
            let rest = written.get(usize::try_from(position).unwrap_or(usize::MAX)..).unwrap_or_default();
            buf.extend_from_slice(&rest[..len.min(rest.len())]);
            return Ok(buf);
        }
        file.read_at(position, len, buf).await
    }

    async fn take(&self, disk: &dyn Disk, step: Step) -> Result<()> {
        let step = match step {
            // No mistake concerns these.
            Step::WriteOut(..)
            | Step::SetMode(..)
            | Step::RemoveDir(_)
            | Step::Allocate(_, Allocate::Extend | Allocate::KeepSize, ..) => return step.take(disk).await,
            Step::SyncData(file) => Step::SyncAll(file),
            step => step,
        };
        self.remember(&step);
        let covered = self.covered(&step);
        let (op, path) = step.subject();
        let path = path.to_path_buf();
        let done = if self.mistake.concerns(op, &path) && self.is_covered(&covered) {
            self.take_wrongly(disk, step).await
        } else {
            step.take(disk).await
        };
        self.changed(op, path, done.is_err());
        self.catch_up(disk, op).await;
        done
    }

    fn splits_appends(&self) -> bool {
        true
    }
}

impl WrongDisk {
    fn remember(&self, step: &Step) {
        if let (Step::Write(file, position, bufs), Wrong::ReadFromMemory) = (step, &self.mistake.wrong)
            && self.mistake.concerns(Op::Read, file.path())
        {
            let mut files = self.written.lock();
            let written = files.entry(file.path().to_path_buf()).or_default();
            written.truncate(usize::try_from(*position).unwrap_or(usize::MAX));
            written.extend(bufs.iter().flatten());
        }
    }

    async fn take_wrongly(&self, disk: &dyn Disk, step: Step) -> Result<()> {
        match self.mistake.wrong {
            Wrong::Skipped => Ok(()),
            Wrong::DoneAfter(op) => {
                self.late.lock().push((op, step));
                Ok(())
            }
            Wrong::FailureIgnored(kind) => match step.take(disk).await {
                Err(error) if error.kind() == kind => Ok(()),
                done => done,
            },
            Wrong::Retried => match step.take(disk).await {
                Err(_) => step.take(disk).await,
                done => done,
            },
            Wrong::BeginsEarlier(bytes) => match step {
                Step::Allocate(file, Allocate::Zeros, position, len) => {
                    let earlier = bytes.min(position);
                    file.allocate(Allocate::Zeros, position - earlier, len + earlier).await
                }
                step => step.take(disk).await,
            },
            Wrong::SkippedIfSame if changes_nothing(&step).await => Ok(()),
            Wrong::SkippedIfSame | Wrong::ReadFromMemory => step.take(disk).await,
        }
    }

    /// Does the late steps that waited for this operation. Nobody learns of their errors.
    async fn catch_up(&self, disk: &dyn Disk, op: Op) {
        let late = std::mem::take(&mut *self.late.lock());
        let (now, later) = late.into_iter().partition(|(awaited, _)| *awaited == op);
        *self.late.lock() = later;
        let now: Vec<(Op, Step)> = now;
        for (_, step) in now {
            let _ = step.take(disk).await;
            if let Step::Rename(_, to) = &step {
                let _ = disk.sync_dir(&parent(to)).await;
            }
        }
    }

    /// Removes and returns the changes that this step makes durable.
    fn covered(&self, step: &Step) -> Vec<Change> {
        let mut unsynced = self.unsynced.lock();
        match step {
            Step::SyncAll(file) => unsynced.extract_if(.., |change| change.path == file.path()).collect(),
            Step::SyncDir(dir) => {
                let is_name = |op| matches!(op, Op::Create | Op::CreateDir | Op::Rename | Op::Remove);
                unsynced.extract_if(.., |one| is_name(one.op) && parent(&one.path) == *dir).collect()
            }
            _ => Vec::new(),
        }
    }

    fn is_covered(&self, covered: &[Change]) -> bool {
        let has = |op: Op, file: &str, has_failed: bool| {
            covered.iter().any(|one| one.op == op && one.has_failed == has_failed && names(&one.path, file))
        };
        match self.mistake.covers {
            Covers::Anything => true,
            Covers::Done(op, file) => has(op, file, false),
            Covers::Failed(op, file) => has(op, file, true),
        }
    }

    fn changed(&self, op: Op, path: PathBuf, has_failed: bool) {
        if !matches!(op, Op::Sync | Op::SyncDir) {
            self.unsynced.lock().push(Change { op, path, has_failed });
        }
    }
}

/// Whether the last component of a path contains this text.
pub(super) fn names(path: &Path, text: &str) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().contains(text))
}

/// Whether a write would write what the file already contains.
async fn changes_nothing(step: &Step) -> bool {
    let Step::Write(file, position, bufs) = step else { return false };
    let new: Vec<u8> = bufs.iter().flatten().copied().collect();
    let old = file.read_at(*position, new.len(), BytesMut::new()).await;
    old.is_ok_and(|old| *old == *new)
}
