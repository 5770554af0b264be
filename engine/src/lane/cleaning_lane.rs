//! The cleaning lane removes old records and snapshots while the log lane appends.
//!
//! Order: read the complete snapshot and check it, unless this process has done so before; the log lane moves the log
//! start and records it; remove the segments before it, the oldest first, each durably before the next one; remove older
//! snapshots. A crash leaves a log that starts earlier, and the next cleaning continues if the new start was stored.
//! Files that could not be removed are tried again first.
//!
//! The lane starts when it is first needed: for a call, as soon as the log has two snapshots, because without a second
//! one nothing is removed, or to continue a removal that was interrupted before a restart. From then on it cleans every
//! [`clean_every_ms`](crate::LogConfig::clean_every_ms).
//!
//! Kafka waits for 60 seconds before it removes a file. This lane does not, so that a full disk gets space. The log start is stored,
//! so that nobody fetches records whose removal has begun.
//!
//! For a store, the lane only deletes the files that the log lane hands it (`log_lane/purge.rs`).

use crate::files::snapshot::inspect::inspect;
use crate::files::steps::{now_ms, remove_segment};
use crate::lane::shared::cleaning::CleanOp;
use crate::lane::shared::ops::{LogOp, MoveStartOp};
use crate::lane::shared::state::Shared;
use crate::lane::snapshot_reader::SnapshotReader;
use crate::log_state::catalog::checkpoint_path;
use crate::log_state::log::LogState;
use crate::log_state::removal::{Removed, age};
use crate::metrics::Metrics;
use crate::sync::oneshot::oneshot;
use crate::values::error::fences;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::snapshot::error::SnapshotError;
use crate::values::target::target;
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{BoxFuture, Disk, IoError, IoErrorKind, OpenHow};
use std::collections::VecDeque;
use std::future::{Future, pending, poll_fn};
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

/// Starts the lane, unless it was started. A failure counts as a failed cleaning.
pub(crate) fn start_cleaning(shared: &Arc<Shared>) -> Result<(), LogError> {
    let started = shared.cleaning.start(|| shared.spawn_lane("kraftlog-clean", run));
    started.map_err(LogError::NotCleaned).inspect_err(|error| record(shared, &Err(error.clone())))
}

/// Starts the lane if there may be something to clean. To be called at open, and when the log has a new snapshot.
pub(crate) fn start_cleaning_if_needed(shared: &Arc<Shared>) {
    if shared.config.clean_every_ms > 0
        && !shared.config.kind.is_store()
        && (shared.snapshots.all().len() > 1 || shared.log_state.with(LogState::has_segments_before_start))
    {
        // The failure is recorded and logged, and the next snapshot tries again.
        let _ = start_cleaning(shared);
    }
}

/// Tells the operator how a cleaning has ended.
fn record(shared: &Shared, cleaned: &Result<Offset, LogError>) {
    shared.cleaning.ended(cleaned);
    Metrics::add(&shared.metrics.cleanings_failed, u64::from(cleaned.is_err()));
}

/// Serves the queue until it is closed and empty, and cleans from time to time.
async fn run(shared: Arc<Shared>, disk: Arc<dyn Disk>) {
    let mut lane = CleaningLane { shared, disk, left: Removed::default(), due: Duration::ZERO };
    lane.clean_later();
    let mut ops = VecDeque::new();
    loop {
        match lane.next(&mut ops).await {
            Next::Calls => {
                for op in ops.drain(..) {
                    match op {
                        CleanOp::Clean { before, answer } => answer.send(lane.clean(before).await),
                        CleanOp::Delete(files) => lane.delete(files).await,
                    }
                }
            }
            Next::Closed => break,
            Next::Due => {
                let _ = lane.clean(None).await;
                lane.clean_later();
            }
        }
    }
}

/// What the lane does next.
enum Next {
    /// Serves the calls that have waited.
    Calls,
    /// Cleans, because it is time.
    Due,
    /// Ends.
    Closed,
}

struct CleaningLane {
    shared: Arc<Shared>,
    disk: Arc<dyn Disk>,
    /// What is not in the log any more, and still on the disk.
    left: Removed,
    /// When the lane cleans without a call.
    due: Duration,
}

impl CleaningLane {
    fn clean_later(&mut self) {
        let every = Duration::from_millis(self.shared.config.clean_every_ms);
        self.due = self.shared.rt.monotonic().saturating_add(every);
    }

    /// Waits for calls, which are moved to `ops`, or until it is time to clean.
    async fn next(&self, ops: &mut VecDeque<CleanOp>) -> Next {
        let mut take = pin!(self.shared.cleaning.queue().take(ops));
        let mut timer: BoxFuture<'static, ()> = match self.shared.config.clean_every_ms {
            0 => Box::pin(pending()),
            _ => self.shared.rt.sleep(self.due.saturating_sub(self.shared.rt.monotonic())),
        };
        poll_fn(|context| match take.as_mut().poll(context) {
            Poll::Ready(true) => Poll::Ready(Next::Calls),
            Poll::Ready(false) => Poll::Ready(Next::Closed),
            Poll::Pending => timer.as_mut().poll(context).map(|()| Next::Due),
        })
        .await
    }

    #[tracing::instrument(
        name = "kraftlog.clean",
        target = "kraftlog::lane::cleaning_lane",
        skip_all,
        fields(start, segments, snapshots)
    )]
    async fn clean(&mut self, before: Option<SnapshotId>) -> Result<Offset, LogError> {
        let cleaned = self.try_clean(before).await;
        // The other errors refuse a call, and say nothing about the next cleaning.
        if matches!(
            cleaned,
            Ok(_) | Err(LogError::UnusableSnapshot(_) | LogError::NotCleaned(_) | LogError::Conflict(_))
        ) {
            record(&self.shared, &cleaned);
        }
        cleaned
    }

    async fn try_clean(&mut self, before: Option<SnapshotId>) -> Result<Offset, LogError> {
        self.check_fence()?;
        if let Some(conflict) = self.shared.conflict.get() {
            return Err(LogError::Conflict(conflict.clone()));
        }
        self.disk.keep_dir(&self.shared.part_dir).await.map_err(LogError::NotCleaned)?;
        self.remove_left_files().await?;
        let id = match before {
            Some(id) => Some(id),
            None => self.expired().await?,
        };
        if let Some(id) = id {
            self.verify(id).await?;

            let (answer, moved) = oneshot();
            self.shared.log_queue.push(LogOp::MoveStart(MoveStartOp { id, answer }))?;
            self.left = match self.shared.answer(moved).await? {
                // A follower has begun to fetch an older snapshot since `expired` looked.
                Err(LogError::Fetched { .. }) if before.is_none() => Removed::default(),
                moved => moved?,
            };
            self.remove_files().await?;
        }
        Ok(self.shared.log_state.view().start)
    }

    /// Deletes the purged files of a store. After a failure, the next call or the next open tries again.
    async fn delete(&mut self, files: Removed) {
        self.left.segments.extend(files.segments);
        self.left.snapshots.extend(files.snapshots);
        if self.shared.fenced().is_some() {
            return;
        }

        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        let deleted = async {
            disk.keep_dir(part_dir).await?;
            self.shared.delete_files(disk, &self.left).await
        };
        let deleted = deleted.await.map_err(|cause| self.failed(cause));
        if deleted.is_ok() {
            self.left = Removed::default();
        }
        record(&self.shared, &deleted.map(|()| self.shared.log_state.view().start));
    }

    /// The snapshot before which everything can go: Kafka's rules for size and age.
    async fn expired(&self) -> Result<Option<SnapshotId>, LogError> {
        let shared = &self.shared;
        let now = shared.rt.monotonic();
        let mut snapshots = shared.snapshots.all();
        // If only this one could free space, the cleaning fails with its damage, so that the operator learns of it.
        let damaged = shared.snapshots.damaged_newest();
        snapshots.extend(damaged.map(|id| (id, 0)));
        snapshots.sort_by_key(|(id, _)| age(*id));
        let (start, committed, segments) = shared.log_state.with(|log_state| {
            let segments = log_state.segments().map(|segment| (segment.base, segment.bytes));
            (log_state.ends().start, log_state.ends().committed(), segments.collect::<Vec<(Offset, u64)>>())
        });
        let mut found = None;
        if shared.log_state.with(LogState::has_segments_before_start) {
            // An interrupted removal continues.
            found = snapshots.iter().map(|(id, _)| *id).find(|id| id.end_offset == start);
        }
        for (pair, bytes) in snapshots.windows(2).zip(bytes_kept(&segments, &snapshots)) {
            let [(oldest, len), (next, _)] = pair else { continue };
            if next.end_offset > committed || shared.snapshots.is_fetched(*oldest, now) {
                break;
            }
            let extra_bytes = bytes.saturating_sub(shared.config.retention_bytes.unwrap_or(u64::MAX));
            if shared
                .config
                .retention_hold
                .as_ref()
                .is_some_and(|hold| hold.forbids(next.end_offset, extra_bytes))
            {
                break;
            }
            let is_expired =
                if extra_bytes > 0 { Some(true) } else { self.is_too_old(*oldest, *len).await? };
            match is_expired {
                Some(true) => {}
                Some(false) => break,
                // It goes with the next one that has expired.
                None => continue,
            }
            // The log never starts at a snapshot of another history.
            let epoch = shared.log_state.with(|log_state| log_state.epochs().at(next.end_offset - 1));
            if epoch.is_none_or(|epoch| epoch == next.epoch) && (found.is_none() || damaged != Some(*next)) {
                found = Some(*next);
            }
        }
        Ok(found)
    }

    /// `None` if the time of the snapshot is in the future. One of the two clocks is wrong then, so its age is unknown.
    async fn is_too_old(&self, id: SnapshotId, len: u64) -> Result<Option<bool>, LogError> {
        let Some(retention_ms) = self.shared.config.retention_ms else { return Ok(Some(false)) };
        let path = checkpoint_path(&self.shared.part_dir, id);
        let head = match inspect(&*self.disk, &path, len).await {
            // Another program has removed it.
            Err(cause) if cause.kind() == IoErrorKind::NotFound => return Ok(Some(true)),
            head => head.map_err(unreadable)?,
        };
        // Nobody can use a damaged one.
        let timestamp = head.map_or(i64::MIN, |head| head.last_contained_log_timestamp);
        let age = now_ms(&*self.shared.rt).saturating_sub(timestamp);
        Ok(u64::try_from(age).ok().map(|age| age > retention_ms))
    }

    /// Checks that the snapshot can replace records: its file exists, every checksum is right, and it is durable. If this
    /// process has checked it before, only the length of the file is compared.
    async fn verify(&self, id: SnapshotId) -> Result<(), LogError> {
        let snapshots = &self.shared.snapshots;
        let Some(known) = snapshots.len_of(id) else {
            return Err(snapshots
                .damage_of(id)
                .map_or(LogError::UnknownSnapshot { id }, LogError::UnusableSnapshot));
        };
        let path = checkpoint_path(&self.shared.part_dir, id);
        let Some(entry) = self.disk.stat(&path).await.map_err(unreadable)? else {
            return Err(LogError::UnusableSnapshot(snapshots.file_is_gone(id, &path)));
        };
        if snapshots.is_verified(id) && entry.len == known {
            return Ok(());
        }
        let read = async {
            let mut reader = SnapshotReader::open(&self.shared, id, entry.len).await?;
            while reader.next_batch().await?.is_some() {}
            Ok::<_, SnapshotError>(())
        };
        // Closing the log must not wait until a large snapshot is read.
        let (mut read, mut closed) = (pin!(read), pin!(self.shared.log_state.closed()));
        poll_fn(|context| match closed.as_mut().poll(context) {
            Poll::Ready(_) => Poll::Ready(Err(self.shared.fenced_or(LogError::Closed))),
            Poll::Pending => read.as_mut().poll(context).map_err(LogError::UnusableSnapshot),
        })
        .await?;
        // Another program may have written it a moment ago.
        self.sync(&path).await.map_err(|cause| self.failed(cause))?;
        snapshots.verified(id);
        Ok(())
    }

    async fn sync(&self, path: &Path) -> Result<(), IoError> {
        self.disk.open(path, OpenHow::Read).await?.sync_all().await?;
        self.disk.sync_dir(&self.shared.part_dir).await
    }

    /// After a failed sync, nobody knows whether the snapshot or an earlier removal is durable.
    fn check_fence(&self) -> Result<(), LogError> {
        self.shared.fenced().map_or(Ok(()), |fenced| Err(fenced.clone().into()))
    }

    fn failed(&self, cause: IoError) -> LogError {
        if fences(&cause) { LogError::Fenced(self.shared.fence(cause)) } else { LogError::NotCleaned(cause) }
    }

    /// Tries again to remove the files of an earlier cleaning, unless the snapshot that replaces them was lost since then.
    async fn remove_left_files(&mut self) -> Result<(), LogError> {
        if self.left.segments.is_empty() && self.left.snapshots.is_empty() {
            return Ok(());
        }
        let start = self.shared.log_state.view().start;
        let Some(id) = self.shared.snapshots.latest().filter(|id| id.end_offset >= start) else {
            return Ok(());
        };
        self.verify(id).await?;
        self.remove_files().await
    }

    /// Removes what is not in the log any more, durably.
    async fn remove_files(&mut self) -> Result<(), LogError> {
        let (segments, snapshots) = (self.left.segments.len(), self.left.snapshots.len());
        if segments + snapshots == 0 {
            return Ok(());
        }
        let removed = self.remove_left().await;
        // Their open files would keep the space.
        self.shared.close_removed_files();
        removed?;
        let start = self.shared.log_state.view().start;
        let span = tracing::Span::current();
        span.record("start", start.0).record("segments", segments).record("snapshots", snapshots);
        tracing::info!(target: target!(), %start, segments, snapshots, "old records removed");
        Ok(())
    }

    async fn remove_left(&mut self) -> Result<(), LogError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        while let Some(base) = self.left.segments.first() {
            self.check_fence()?;
            remove_segment(disk, part_dir, *base).await.map_err(|cause| self.failed(cause))?;
            self.left.segments.remove(0);
            Metrics::add(&self.shared.metrics.segments_removed, 1);
        }
        for id in &self.left.snapshots {
            self.check_fence()?;
            remove_if_exists(disk, &checkpoint_path(part_dir, *id))
                .await
                .map_err(|cause| self.failed(cause))?;
        }
        disk.sync_dir(part_dir).await.map_err(|cause| self.failed(cause))?;
        self.left.snapshots.clear();
        Ok(())
    }
}

/// For each snapshot: the size of the snapshots from it on, and of the log when everything before it is removed.
fn bytes_kept(segments: &[(Offset, u64)], snapshots: &[(SnapshotId, u64)]) -> Vec<u64> {
    let log_from = sums_from(segments.iter().map(|(_, bytes)| *bytes));
    let mut kept = sums_from(snapshots.iter().map(|(_, bytes)| *bytes));
    for (at, bytes) in kept.iter_mut().enumerate() {
        let start = if at == 0 { Offset::ZERO } else { snapshots[at].0.end_offset };
        let first = segments.partition_point(|(base, _)| *base <= start).saturating_sub(1);
        *bytes += log_from.get(first).copied().unwrap_or(0);
    }
    kept
}

/// For each size: the sum from it to the last one.
fn sums_from(sizes: impl DoubleEndedIterator<Item = u64>) -> Vec<u64> {
    let mut sums: Vec<u64> = sizes
        .rev()
        .scan(0, |sum, bytes| {
            *sum += bytes;
            Some(*sum)
        })
        .collect();
    sums.reverse();
    sums
}

fn unreadable(cause: IoError) -> LogError {
    LogError::UnusableSnapshot(SnapshotError::Io(cause))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::ids::Epoch;

    #[test]
    fn each_snapshot_keeps_itself_all_later_ones_and_the_segments_from_its_end_on() {
        let segments = [(Offset(0), 1000), (Offset(10), 2000), (Offset(20), 4000)];
        let snapshot = |end, bytes| (SnapshotId { end_offset: Offset(end), epoch: Epoch(1) }, bytes);
        let snapshots = [snapshot(5, 1), snapshot(9, 2), snapshot(10, 4), snapshot(25, 8)];
        assert_eq!(bytes_kept(&segments, &snapshots), [7015, 7014, 6012, 4008]);
        assert_eq!(bytes_kept(&[], &snapshots), [15, 14, 12, 8]);
        assert!(bytes_kept(&segments, &[]).is_empty());
    }
}
