//! Reads entries and terms. Both include the entries that are still queued.

use crate::log_state::epochs::epoch_at;
use crate::log_state::log::Ends;
use crate::raft_store::entry::Entry;
use crate::store::handle::{Store, bound, translate_log_error};
use crate::store::records::for_each_record;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::{Isolation, Wanted};
use std::ops::{Bound, ControlFlow, Range, RangeBounds};

/// The largest read that the caller's thread can take from the page cache.
const READ_BYTES_MAX: usize = Wanted::LARGE_BYTES - 1;
/// The size of an entry on disk that the first read assumes.
const ENTRY_BYTES_GUESS: usize = 1024;

pub(super) fn term(store: &Store, index: Offset) -> Option<Epoch> {
    let shared = store.log.shared();
    shared.log_queue.with(|order, _| {
        shared.log_state.with(|log| {
            let ends = log.ends();
            if index < ends.readable_end() {
                return log.epoch_at(index);
            }
            let is_queued = index < order.next && !ends.is_fenced;
            is_queued.then(|| epoch_at(&order.queued_epochs, index).unwrap_or(log.last_epoch()))
        })
    })
}

/// The first index, unless the range has no lower bound, and the index after the last one.
pub(super) fn bounds(range: impl RangeBounds<u64>) -> (Option<Offset>, Offset) {
    let from = match range.start_bound() {
        Bound::Included(index) => Some(*index),
        Bound::Excluded(index) => Some(index.saturating_add(1)),
        Bound::Unbounded => None,
    };
    let end = match range.end_bound() {
        Bound::Included(index) => index.saturating_add(1),
        Bound::Excluded(index) => *index,
        Bound::Unbounded => u64::MAX,
    };
    (from.map(bound), bound(end))
}

/// The result belongs to one history: it is read again if a truncation came in between.
pub(super) async fn entries(
    store: &Store,
    (from, end): (Option<Offset>, Offset),
    bytes_max: usize,
) -> Result<Vec<Entry>, EngineError> {
    let last_cut = || store.log.shared().log_state.with(|log| log.last_cut());
    store.log.shared().check_open()?;
    loop {
        let (cut_before, queued) = (last_cut(), store.queued_range());
        let range = from.unwrap_or(queued.start)..end.min(queued.end);
        if range.start < queued.start && range.start < end {
            return Err(translate_log_error(LogError::OutOfRange {
                offset: range.start,
                start: queued.start,
                end: queued.end,
            }));
        }

        let read = read_range(store, range.clone(), bytes_max).await;
        let has_lost_start = from.is_none() && store.log.start_offset() > range.start;
        if last_cut() == cut_before && !(read.is_err() && has_lost_start) {
            return read;
        }
    }
}

async fn read_range(
    store: &Store,
    range: Range<Offset>,
    bytes_max: usize,
) -> Result<Vec<Entry>, EngineError> {
    let log = &store.log;
    // A queued entry can be read once it is written. It can also fail, which shortens the log.
    let has_range = |ends: Ends| ends.end >= range.end.min(store.queued_range().end) || ends.is_fenced;
    if log.ends().end < range.end {
        log.wait_from(Offset::ZERO, |ends| has_range(ends).then_some(())).await?;
    }

    let (mut entries, mut bytes) = (Vec::new(), 0_usize);
    let (mut next, mut entry_bytes) = (range.start, ENTRY_BYTES_GUESS);
    while next < range.end {
        let left = usize::try_from(range.end - next).unwrap_or(usize::MAX);
        let likely_bytes = if left == 1 { 1 } else { left.saturating_mul(entry_bytes) };
        let read_bytes = likely_bytes.min(bytes_max.saturating_mul(4)).min(READ_BYTES_MAX);

        let fetched = match log.read(next, Isolation::Uncommitted, read_bytes).await {
            Err(LogError::OutOfRange { end, .. }) if next > end => break,
            fetched => fetched.map_err(translate_log_error)?,
        };
        if fetched.next <= next {
            break;
        }

        let flow = for_each_record(&fetched, next..range.end, |offset, epoch, value| {
            bytes = bytes.saturating_add(value.len());
            if bytes > bytes_max && !entries.is_empty() {
                return ControlFlow::Break(());
            }
            entries.push(Entry { index: offset.position(), term: epoch.term(), bytes: value });
            ControlFlow::Continue(())
        })?;
        if flow.is_break() {
            break;
        }

        entry_bytes = fetched.bytes.len().div_ceil((fetched.next - fetched.start) as usize);
        next = fetched.next;
    }
    Ok(entries)
}
