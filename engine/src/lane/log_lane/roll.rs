//! When a new active segment begins, and how.
//!
//! Order: truncate the reserve of the old segment and sync it; create the new files; sync the directory; usually `kraftlog.state`; then
//! the first write. A crash leaves the old segment complete, and perhaps an empty new one.

use crate::files::active_segment::ActiveSegment;
use crate::files::steps::{now_ms, remove_segment};
use crate::lane::shared::appends::Part;
use crate::lane::shared::state::LogLane;
use crate::log_state::segment::{INDEX_ENTRIES_MAX, Segment, TIME_ENTRIES_MAX};
use crate::metrics::Metrics;
use crate::values::config::LogConfig;
use crate::values::error::{Fenced, fences};
use crate::values::target::target;
use kraftlog_io::{IoError, Rt};

/// True if these batches begin a new segment. `waiting` bytes are written to the segment before them.
///
/// A segment is full when it would exceed its size or age, when an index is full, or when an offset would not fit the
/// index.
pub(crate) fn must_roll(
    segment: &Segment,
    waiting: u64,
    next: &Part<'_>,
    config: &LogConfig,
    rt: &dyn Rt,
) -> bool {
    let size = segment.bytes + waiting;
    if size == 0 {
        return false;
    }
    let (first, last) = (&next.batches[0].header, &next.batches[next.batches.len() - 1].header);
    let is_old = |begun| is_too_old(begun, first.max_timestamp, config.segment_ms, rt);
    size + next.bytes.len() as u64 > config.segment_bytes_max
        || segment.first_timestamp.is_some_and(is_old)
        || segment.index_len() >= INDEX_ENTRIES_MAX
        || segment.indexer.time_entries() >= TIME_ENTRIES_MAX
        || last.last_offset() - segment.base.0 > i64::from(i32::MAX)
}

/// As in Kafka, the times of the batches decide. If they have gone back by more than the limit, one of them is from a wrong
/// clock. Then the segment ends as soon as its begin is that far from this node's clock, in either direction.
fn is_too_old(begun_ms: i64, next_ms: i64, limit_ms: i64, rt: &dyn Rt) -> bool {
    let is_far = |time_ms: i64| time_ms.abs_diff(begun_ms) > limit_ms.unsigned_abs();
    is_far(next_ms) && (next_ms > begun_ms || is_far(now_ms(rt)))
}

impl LogLane {
    /// Begins a segment at the log end. On return its name is durable.
    #[tracing::instrument(
        name = "kraftlog.roll",
        target = "kraftlog::lane::log_lane::roll",
        level = "debug",
        skip_all,
        fields(base, bytes)
    )]
    pub(crate) async fn roll(&mut self) -> Result<(), IoError> {
        let (written, base) = self.shared.log_state.change_quietly(|state| {
            state.active_segment_mut().indexer.add_time();
            (state.active().bytes, state.ends().end)
        });
        tracing::Span::current().record("base", base.0).record("bytes", written);
        self.write_index_entries().await?;
        self.sync_shortened_index().await?;
        self.trim_and_check(written).await?;
        self.fence_if_other_dir().await?;

        let shared = &self.shared;
        let (disk, part_dir) = (&*self.disk, &shared.part_dir);
        let next = match ActiveSegment::create(disk, part_dir, base, shared.config.kind).await {
            Ok(next) => next,
            Err(cause) => {
                self.fence_if_unknown(&cause);
                // The log continues in the old segment. Kafka refuses a log with an empty segment in the middle; our
                // own open removes it.
                remove_segment(disk, part_dir, base)
                    .await
                    .inspect_err(|cause| self.fence_if_unknown(cause))?;
                return Err(cause);
            }
        };
        disk.sync_dir(part_dir).await.inspect_err(|cause| self.fence_if_unknown(cause))?;
        self.active = next;
        self.forget_removed_segments();
        self.state_file.rolled();
        self.shared.log_state.change_quietly(|state| state.roll());
        Metrics::add(&self.shared.metrics.segments_rolled, 1);
        tracing::debug!(target: target!(), %base, "new segment");
        Ok(())
    }

    /// Gives the active segment its exact length. The check after that is the last one of this file.
    pub(crate) async fn trim_and_check(&mut self, written: u64) -> Result<(), IoError> {
        self.active.trim_and_sync(written).await.inspect_err(|cause| self.fence_if_unknown(cause))?;
        self.fence_if_segment_changed().await
    }

    /// The error for a step that has failed. A failed sync fences the log.
    pub(crate) fn step_failed<E: From<Fenced> + From<IoError>>(&self, cause: IoError) -> E {
        self.fence_if_unknown(&cause);
        self.shared.fenced_or(cause.into())
    }

    /// Fences the log if `cause` leaves open what is on stable storage.
    pub(crate) fn fence_if_unknown(&self, cause: &IoError) {
        if fences(cause) {
            self.shared.fence(cause.clone());
        }
    }
}
