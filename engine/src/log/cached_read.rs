//! A small read from the page cache, on the thread of the caller.
//!
//! It uses only a file that the read lane has open, and follows the rules of that lane. It reports no error: whatever it cannot answer,
//! the lane reads again.

use crate::files::segment_walk::Walk;
use crate::lane::shared::state::Shared;
use crate::log_state::log::{LogState, Placed};
use crate::values::outcome::read::{Fetched, Wanted};
use std::cell::Cell;
use std::future::poll_fn;
use std::task::Poll;

/// A task lets the others run after so many bytes, which take about 100 microseconds.
const TURN_BYTES: usize = 256 << 10;
/// Even the smallest read takes as long as these bytes.
const READ_BYTES_MIN: usize = 8 << 10;

thread_local! {
    /// What this thread has read since one of its tasks has yielded.
    static BYTES_IN_TURN: Cell<usize> = const { Cell::new(0) };
}

/// A read, and where its bytes were at the time of the call.
pub(super) struct CachedRead {
    wanted: Wanted,
    placed: Placed,
}

impl CachedRead {
    /// `None` if this read is for the lane.
    pub(super) fn plan(state: &LogState, wanted: Wanted) -> Option<CachedRead> {
        let wanted = Wanted { limit: wanted.limit.min(state.end_in_files()), ..wanted };
        if !wanted.is_small() || wanted.from >= wanted.limit {
            return None;
        }
        Some(CachedRead { wanted, placed: state.place(wanted.from)? })
    }

    /// `None` if the lane has to read.
    pub(super) async fn run(self, shared: &Shared) -> Option<Fetched> {
        let CachedRead { wanted, placed } = self;
        let fetched = shared.open_segments.borrow(&(placed.segment, wanted.generation), |file| {
            Walk::new(file, &placed, placed.floor, wanted).collect_cached()
        })?;
        yield_if_due(fetched.bytes.len()).await;

        // If records were removed meanwhile, the bytes may belong to two histories.
        (shared.log_state.view().generation == wanted.generation).then_some(fetched)
    }
}

/// A loop of reads that never wait would keep all other tasks of its thread from running.
async fn yield_if_due(read_bytes: usize) {
    let in_turn = BYTES_IN_TURN.get() + read_bytes.max(READ_BYTES_MIN);
    let mut is_due = in_turn >= TURN_BYTES;
    BYTES_IN_TURN.set(if is_due { 0 } else { in_turn });

    poll_fn(|context| {
        if !std::mem::take(&mut is_due) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
