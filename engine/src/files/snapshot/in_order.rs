//! Reads a snapshot file with several workers. The headers of the batches are read first, one after the other. Then each worker takes
//! a batch, reads and checks it, and prepares it; the results are joined in the order of the file.
//!
//! So the joined batches and the first fault are those of one worker. A worker does not wait for an earlier batch: it leaves its result
//! for the worker that has that one. It waits only while another worker joins. Each worker has a buffer for one batch, and the results
//! that come early are at most those of the complete file. A worker is a lane or one of [`on_threads`].

use crate::files::snapshot::batches::{READ_BYTES, check_if_large};
use crate::files::snapshot::complete::{FRONT_BYTES, FileCheck, check_crc};
use crate::sync::Mutex;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::SnapshotHead;
use bytes::BytesMut;
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, Batch, BatchHeader, CRC_FROM, HEADER_BYTES};
use kraftlog_codecs::compress::Compression;
use kraftlog_codecs::crc;
use kraftlog_io::File;
use kraftlog_io::buf::{ROOM_STEP_BYTES, for_read, for_short_use};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;

/// Several workers begin with the batches that have these last bytes of the file.
const TAIL_BYTES: u64 = BATCH_BYTES_MAX as u64;

/// A batch in its file.
pub(crate) struct BatchPlace {
    pub(crate) position: u64,
    pub(crate) header: BatchHeader,
}

/// Where the batches of a file are. Only the first one is checked.
pub(crate) struct Outline {
    pub(crate) head: SnapshotHead,
    found: Found,
    /// What comes after these batches.
    end: Result<(), SnapshotError>,
}

#[derive(Default)]
struct Found {
    /// The position after each batch.
    ends: Vec<u64>,
    data_batches: usize,
    has_compression: bool,
}

/// What the workers share. `S` is the state into which their results `T` are joined.
pub(crate) struct InOrder<S, T> {
    outline: Outline,
    /// The batch that is taken first.
    first: usize,
    workers: NonZeroUsize,
    queue: Mutex<Queue<S, T>>,
}

struct Queue<S, T> {
    /// The numbers of batches that workers have taken, and that were joined.
    taken: usize,
    joined: usize,
    early: BTreeMap<usize, Result<(BatchPlace, T), SnapshotError>>,
    /// `None` after `finish`.
    state: Option<S>,
    /// Set by a fault, or if the caller needs no more batches.
    stopped: Option<Result<(), SnapshotError>>,
}

impl Outline {
    /// Returns an error only if not even the first batch can be used.
    pub(crate) async fn read(file: &dyn File, len: u64) -> Result<Outline, SnapshotError> {
        let (mut check, mut found) = (FileCheck::new(len), Found::default());
        let end = find_batches(file, &mut check, &mut found).await;
        match (check.into_head(), end) {
            (Some(head), end) => Ok(Outline { head, found, end }),
            (None, end) => Err(end.expect_err("a complete file has a header")),
        }
    }

    /// How many workers may prepare results that keep the records. `wanted` is called only if that can be more than one.
    ///
    /// A file with compressed batches gets one, because its size does not limit the results that come early.
    pub(crate) fn workers(&self, wanted: impl FnOnce() -> NonZeroUsize) -> NonZeroUsize {
        let Found { data_batches, has_compression, .. } = self.found;
        let most = NonZeroUsize::new(data_batches).filter(|_| data_batches > 1 && !has_compression);
        most.map_or(NonZeroUsize::MIN, |most| most.min(wanted()))
    }
}

impl<S, T> InOrder<S, T> {
    pub(crate) fn new(outline: Outline, workers: NonZeroUsize, state: S) -> InOrder<S, T> {
        // A snapshot ends with configs and ACLs, which take several times as long as the same bytes of partitions. If they came last,
        // one worker would pack them while the others have nothing to do.
        let ends = &outline.found.ends;
        let tail = ends
            .last()
            .filter(|_| workers > NonZeroUsize::MIN)
            .map_or(0, |len| len.saturating_sub(TAIL_BYTES));
        let first = ends.partition_point(|end| *end <= tail);
        let queue = Queue { taken: 0, joined: 0, early: BTreeMap::new(), state: Some(state), stopped: None };
        InOrder { outline, first, workers, queue: Mutex::new(queue) }
    }

    /// The work of one worker: takes batches, including header and footer, until there are no more. `prepare` may get batches after
    /// a fault, and `join` does not.
    pub(crate) async fn serve(
        &self,
        file: &dyn File,
        mut prepare: impl FnMut(&Batch<'_>) -> T,
        join: impl Fn(&mut S, &BatchPlace, T) -> ControlFlow<()>,
    ) {
        let (ends, mut memory) = (&self.outline.found.ends, BytesMut::new());
        let mut needs_own_memory = self.workers > NonZeroUsize::MIN;

        while let Some(index) = self.take() {
            let position = index.checked_sub(1).map_or(0, |before| ends[before]);
            let size = (ends[index] - position) as usize;
            if needs_own_memory && size >= READ_BYTES {
                // With room for any batch of Kafka, so that no later read replaces it.
                memory = for_short_use(BATCH_BYTES_MAX);
                needs_own_memory = false;
            }

            let batch = read_checked(file, position, size, &mut memory).await;
            let prepared =
                batch.map(|batch| (BatchPlace { position, header: *batch.header() }, prepare(&batch)));

            let mut queue = self.queue.lock();
            let Queue { joined, early, state, stopped, .. } = &mut *queue;
            early.insert(index, prepared);
            while let (None, Some(state), Some(next)) = (&stopped, &mut *state, early.remove(joined)) {
                *stopped = match next.map(|(placed, prepared)| join(state, &placed, prepared)) {
                    Ok(ControlFlow::Continue(())) => None,
                    Ok(ControlFlow::Break(())) => Some(Ok(())),
                    Err(error) => Some(Err(error)),
                };
                *joined += 1;
            }
        }
    }

    /// Each worker ends after its current batch.
    pub(crate) fn cancel(&self) {
        self.queue.lock().stopped.get_or_insert(Err(SnapshotError::ClosedDuringRead));
    }

    /// Returns the state after all workers have ended. The error is the first fault in the file, unless `join` has stopped before it.
    pub(crate) fn finish(&self) -> Result<S, SnapshotError> {
        let mut queue = self.queue.lock();
        match queue.stopped.take() {
            Some(stopped) => stopped?,
            // A lane has panicked with a batch. That ends the log, which has the cause.
            None if queue.joined < self.outline.found.ends.len() => {
                return Err(SnapshotError::ClosedDuringRead);
            }
            None => self.outline.end.clone()?,
        }
        Ok(queue.state.take().expect("`finish` is called once"))
    }

    /// The index of a batch that no worker has yet.
    fn take(&self) -> Option<usize> {
        let (mut queue, count) = (self.queue.lock(), self.outline.found.ends.len());
        if queue.taken == count || queue.stopped.is_some() {
            return None;
        }
        queue.taken += 1;
        Some((self.first + queue.taken - 1) % count)
    }
}

/// Runs `work` on this many new threads, or on fewer if the system has no more.
pub(crate) fn on_threads(threads: usize, work: impl Fn() + Sync) {
    std::thread::scope(|scope| {
        let thread = || std::thread::Builder::new().name("kraftlog-snapshot-read".to_owned());
        let started = Vec::from_iter((0..threads).map_while(|_| thread().spawn_scoped(scope, &work).ok()));
        for thread in started {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
    });
}

async fn find_batches(
    file: &dyn File,
    check: &mut FileCheck,
    found: &mut Found,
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
            check_if_large(file, position, &header).await?.map_err(invalid)?;
            check.pass(&header, &bytes);
        }
        found.ends.push(check.position());
        found.data_batches += usize::from(!header.is_control());
        found.has_compression |= header.compression() != Ok(Compression::None);
    }
    check.end().map(drop).map_err(invalid)
}

async fn read_checked<'m>(
    file: &dyn File,
    position: u64,
    size: usize,
    memory: &'m mut BytesMut,
) -> Result<Batch<'m>, SnapshotError> {
    let sum = read(file, position, size, memory).await?;
    let batch =
        Batch::parse(memory).map_err(|cause| invalid(file, SnapshotFault::BadBatch { position, cause }))?;
    check_crc(batch.header(), position, sum).map(|()| batch).map_err(|fault| invalid(file, fault))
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
