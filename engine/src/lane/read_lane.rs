//! The read lane: positional reads of batches that are not in memory any more. Reads that wait at the same time run together, up to a limit for their bytes.
//!
//! It takes the place of an offset from the log's state, reads without a lock, and then looks at the generation:
//! if records were removed in the meantime, the bytes may belong to two histories, and it reads again.
//!
//! A few segment files stay open, and more for the callers that read the page cache themselves (`log/cached_read.rs`). A file belongs
//! to a segment's identity, not to its name.

use crate::files::open_files::{OpenFiles, Readers};
use crate::files::read_groups::serve_all;
use crate::files::segment_walk::Walk;
use crate::lane::read_ahead::ReadAhead;
use crate::lane::shared::ops::ReadOp;
use crate::lane::shared::state::Shared;
use crate::log_state::log::{Placed, SegmentId};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::{Fetched, Wanted};
use kraftlog_codecs::names;
use kraftlog_io::{Disk, IoErrorKind};
use std::collections::VecDeque;
use std::sync::Arc;

/// Segment files that stay open in any case.
const FILES_MAX: usize = 4;

pub(crate) fn no_open_segments() -> Arc<OpenFiles<(SegmentId, u64)>> {
    let files = Arc::new(OpenFiles::new(FILES_MAX));
    kraftlog_io::kept_files::register(&files);
    files
}

/// Serves the read queue until it is closed and empty.
pub(crate) async fn run(shared: Arc<Shared>, disk: Arc<dyn Disk>) {
    let lane = &ReadLane { shared, disk, ahead: ReadAhead::default() };
    let mut ops = VecDeque::new();
    while lane.shared.read_queue.take(&mut ops).await {
        serve_all(
            &*lane.shared.rt,
            &mut ops,
            |op| lane.planned_bytes(op.wanted),
            async |op, is_alone| lane.answer(op, is_alone).await,
        )
        .await;
        lane.shared.close_old_segments();
    }
}

struct ReadLane {
    shared: Arc<Shared>,
    disk: Arc<dyn Disk>,
    ahead: ReadAhead,
}

/// Otherwise the last handle of the log would close the files, perhaps in a task.
impl Drop for ReadLane {
    fn drop(&mut self) {
        self.shared.open_segments.retain(|_| false);
    }
}

impl ReadLane {
    fn planned_bytes(&self, wanted: Wanted) -> usize {
        let placed = self.shared.log_state.with(|state| state.place(wanted.from));
        placed.map_or(0, |placed| Walk::planned_bytes(&placed, placed.floor.position, wanted.bytes_max))
    }

    /// Answers a read, or gives it back as [`serve_all`] allows.
    async fn answer(&self, op: ReadOp, is_alone: bool) -> Option<ReadOp> {
        let read = self.serve(op.wanted).await;
        if !is_alone
            && matches!(&read, Err(LogError::Io(cause)) if cause.kind() == IoErrorKind::TooManyOpenFiles)
        {
            return Some(op);
        }
        let next = read.as_ref().ok().and_then(|read| self.ahead.after(op.wanted, read));
        let is_idle = is_alone && self.shared.read_queue.with(|(), waiting| waiting.is_empty());
        op.answer.send(read);
        // After an error, the reader gets it from its own read.
        if is_idle
            && let Some(next) = next
            && let Ok(read) = self.serve(next).await
        {
            self.ahead.keep(next, read);
        }
        None
    }

    async fn serve(&self, wanted: Wanted) -> Result<Fetched, LogError> {
        let mut wanted = wanted;
        loop {
            let (ends, last_cut, end_in_files, placed) = self.shared.log_state.with(|state| {
                (state.ends(), state.last_cut(), state.end_in_files(), state.place(wanted.from))
            });
            if wanted.from == ends.end {
                // The log ended later at the time of the call.
                return Ok(Fetched::nothing(wanted.from));
            }
            let Some(placed) = placed else {
                return Err(LogError::OutOfRange { offset: wanted.from, start: ends.start, end: ends.end });
            };
            if last_cut > wanted.generation {
                // The limit was that of another history. Only what is committed in this one is certain.
                wanted.limit = wanted.limit.min(ends.high_watermark);
            }
            wanted.generation = ends.generation;
            wanted.limit = wanted.limit.min(end_in_files);
            if wanted.from >= wanted.limit {
                return Ok(Fetched::nothing(wanted.from));
            }
            let read = self.read(wanted, &placed).await;
            if self.shared.log_state.view().generation == wanted.generation {
                return read;
            }
        }
    }

    async fn read(&self, wanted: Wanted, placed: &Placed) -> Result<Fetched, LogError> {
        if let Some(read) = self.ahead.take(wanted) {
            return Ok(read);
        }
        let path = || self.shared.part_dir.join(names::segment_name(placed.base.0));
        let readers = if wanted.is_small() { Readers::LaneAndCallers } else { Readers::Lane };
        let key = (placed.segment, wanted.generation);
        let file = self.shared.open_segments.get(&*self.disk, key, readers, path).await?;

        Walk::collect_with_index(&*file, placed, wanted).await
    }
}
