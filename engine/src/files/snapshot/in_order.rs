//! Reads a snapshot file with several workers. The headers of the batches are read first, one after the other. Then each worker takes
//! a batch, reads and checks it, and prepares it; the results are joined in the order of the file.
//!
//! So the joined batches and the first fault are those of one worker. No worker waits for another: a result that comes early is
//! left for the worker that has the batch before it. Each worker has the memory of one batch. The caller provides the threads.

use crate::files::snapshot::complete::{FRONT_BYTES, FileCheck, check_crc};
use crate::files::snapshot::file::READ_BYTES;
use crate::sync::Mutex;
use crate::values::snapshot::fault::{SnapshotError, SnapshotFault};
use crate::values::snapshot::head::SnapshotHead;
use bytes::BytesMut;
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, Batch, BatchHeader, CRC_FROM, HEADER_BYTES};
use kraftlog_codecs::crc;
use kraftlog_io::File;
use kraftlog_io::buf::{ROOM_STEP_BYTES, for_read};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;

/// A batch in its file.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Placed {
    pub(crate) position: u64,
    pub(crate) header: BatchHeader,
}

/// Where the batches of a file are. Only the first one is checked.
pub(crate) struct Outline {
    pub(crate) head: SnapshotHead,
    batches: Vec<Placed>,
    /// What comes after these batches.
    end: Result<(), SnapshotError>,
}

/// What the workers share. `S` is the state into which their results `T` are joined.
pub(crate) struct InOrder<S, T> {
    outline: Outline,
    /// The batch that is taken first.
    first: usize,
    progress: Mutex<Progress<S, T>>,
}

struct Progress<S, T> {
    /// The numbers of batches that workers have taken, and that were joined.
    taken: usize,
    joined: usize,
    early: BTreeMap<usize, Result<T, SnapshotError>>,
    /// `None` after `finish`.
    state: Option<S>,
    /// Set by a fault, or if the caller needs no more batches.
    stopped: Option<Result<(), SnapshotError>>,
}

impl Outline {
    /// Returns an error only if not even the first batch can be used.
    pub(crate) async fn read(file: &dyn File, len: u64) -> Result<Outline, SnapshotError> {
        let (mut check, mut batches) = (FileCheck::new(len), Vec::new());
        let end = find_batches(file, &mut check, &mut batches).await;
        match (check.into_head(), end) {
            (Some(head), end) => Ok(Outline { head, batches, end }),
            (None, end) => Err(end.expect_err("a complete file has a header")),
        }
    }

    /// How many workers find work. `wanted` is not called for a file with one batch of records.
    pub(crate) fn workers(&self, wanted: impl FnOnce() -> NonZeroUsize) -> NonZeroUsize {
        let data = self.batches.iter().filter(|batch| !batch.header.is_control()).count();
        NonZeroUsize::new(data).filter(|_| data > 1).map_or(NonZeroUsize::MIN, |data| data.min(wanted()))
    }
}

impl<S, T> InOrder<S, T> {
    pub(crate) fn new(outline: Outline, state: S) -> InOrder<S, T> {
        let progress =
            Progress { taken: 0, joined: 0, early: BTreeMap::new(), state: Some(state), stopped: None };
        // A snapshot ends with configs and ACLs, which take several times as long as the same bytes of partitions. If they came last,
        // one worker would pack them while the others have nothing to do.
        let last_ones = outline
            .batches
            .last()
            .map_or(0, |last| last.position)
            .saturating_sub(BATCH_BYTES_MAX as u64 * 3 / 2);
        let first = outline.batches.partition_point(|batch| batch.position < last_ones);
        InOrder { outline, first, progress: Mutex::new(progress) }
    }

    /// The work of one worker: takes batches, including header and footer, until there are no more. `prepare` may get batches after
    /// a fault, and `join` does not.
    pub(crate) async fn serve(
        &self,
        file: &dyn File,
        mut prepare: impl FnMut(&Batch<'_>) -> T,
        join: impl Fn(&mut S, &Placed, T) -> ControlFlow<()>,
    ) {
        let mut memory = BytesMut::new();
        while let Some((index, placed)) = self.take() {
            let prepared = read_checked(file, placed, &mut memory).await.map(|batch| prepare(&batch));
            let mut progress = self.progress.lock();
            let Progress { joined, early, state, stopped, .. } = &mut *progress;
            early.insert(index, prepared);
            while let (None, Some(state), Some(next)) = (&stopped, &mut *state, early.remove(joined)) {
                let flow = next.map(|prepared| join(state, &self.outline.batches[*joined], prepared));
                *stopped = flow.map(ControlFlow::break_value).transpose();
                *joined += 1;
            }
        }
    }

    /// Returns the state after all workers have ended. The error is the first fault in the file, unless `join` has stopped before it.
    pub(crate) fn finish(&self) -> Result<S, SnapshotError> {
        let mut progress = self.progress.lock();
        match progress.stopped.take() {
            Some(stopped) => stopped?,
            // A worker has panicked.
            None if progress.joined < self.outline.batches.len() => return Err(SnapshotError::Closed),
            None => self.outline.end.clone()?,
        }
        Ok(progress.state.take().expect("`finish` is called once"))
    }

    fn take(&self) -> Option<(usize, &Placed)> {
        let mut progress = self.progress.lock();
        let batches = &self.outline.batches;
        if progress.taken == batches.len() || progress.stopped.is_some() {
            return None;
        }
        let index = (self.first + progress.taken) % batches.len();
        progress.taken += 1;
        Some((index, &batches[index]))
    }
}

/// Runs `work` on this many new threads, or on fewer if the system has no more, and `own` on this one.
pub(crate) fn on_threads<R: Send>(
    threads: usize,
    work: impl Fn() -> R + Sync,
    own: impl FnOnce() -> R,
) -> Vec<R> {
    std::thread::scope(|scope| {
        let thread = || std::thread::Builder::new().name("kraftlog-snapshot-read".to_owned());
        let others = Vec::from_iter((0..threads).map_while(|_| thread().spawn_scoped(scope, &work).ok()));
        let own = own();
        let others = others
            .into_iter()
            .map(|other| other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        std::iter::once(own).chain(others).collect()
    })
}

async fn find_batches(
    file: &dyn File,
    check: &mut FileCheck,
    batches: &mut Vec<Placed>,
) -> Result<(), SnapshotError> {
    let (invalid, mut bytes) = (|fault| invalid(file, fault), BytesMut::new());
    while check.left() >= HEADER_BYTES as u64 {
        let position = check.position();
        let front = FRONT_BYTES.min(usize::try_from(check.left()).unwrap_or(usize::MAX));
        read(file, position, front, &mut bytes).await?;
        let header = check.header(&bytes).map_err(invalid)?;
        if check.is_at_start() {
            let sum = read(file, position, header.size(), &mut bytes).await?;
            check.batch(&header, &bytes, sum).map_err(invalid)?;
        } else {
            check.pass(&header, &bytes);
        }
        batches.push(Placed { position, header });
    }
    check.end().map(drop).map_err(invalid)
}

async fn read_checked<'m>(
    file: &dyn File,
    placed: &Placed,
    memory: &'m mut BytesMut,
) -> Result<Batch<'m>, SnapshotError> {
    let Placed { position, header } = *placed;
    let sum = read(file, position, header.size(), memory).await?;
    check_crc(&header, position, sum)
        .and_then(|()| Batch::parse(memory).map_err(|cause| SnapshotFault::BadBatch { position, cause }))
        .map_err(|fault| invalid(file, fault))
}

/// Replaces `bytes` with the first `size` bytes of the batch at `position`. Returns their CRC, which is computed while the CPU cache
/// has them.
async fn read(
    file: &dyn File,
    position: u64,
    size: usize,
    bytes: &mut BytesMut,
) -> Result<u32, SnapshotError> {
    let room = if size < READ_BYTES { size } else { size.next_multiple_of(ROOM_STEP_BYTES) };
    *bytes = for_read(std::mem::take(bytes), room, position);
    let mut sum = 0;
    while bytes.len() < size {
        let had = bytes.len();
        *bytes =
            file.read_at(position + had as u64, READ_BYTES.min(size - had), std::mem::take(bytes)).await?;
        if bytes.len() == had {
            return Err(invalid(
                file,
                SnapshotFault::Truncated { position, size: size as u64, left: had as u64 },
            ));
        }
        sum = crc::extend(sum, bytes.get(had.max(CRC_FROM)..).unwrap_or_default());
    }
    Ok(sum)
}

fn invalid(file: &dyn File, fault: SnapshotFault) -> SnapshotError {
    SnapshotError::Invalid { path: file.path().to_path_buf(), fault }
}
