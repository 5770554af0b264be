//! Group commit: take a group, write it, sync it once, answer.
//!
//! A group is everything that waits, up to [`LogConfig::group_bytes_max`](crate::LogConfig) and
//! `group_batches_max`. The end of the log moves when its bytes can be read, the durable end after the sync.
//! One group is in flight at a time, because a write during a sync makes the slowest appends many times slower.
//!
//! # The ways of one append
//!
//! An append takes one way of each choice. The last column names a load that is slower without that way.
//!
//! | choice | way | when | faster for |
//! | --- | --- | --- | --- |
//! | who commits | the lane's thread | by default | |
//! | | the caller | it blocks, as in `append_blocking`, and the lane sleeps | one thread |
//! | | a task, and its helper or ring | with a `LocalExecutor` | 64 tasks, in CPU time |
//! | wait before (`gather.rs`) | none | waits have not paid | |
//! | | yield until the clients are back | they came back lately | 1 or 8 tasks |
//! | | yield until three quarters are back | more than eight threads block | 64 threads |
//! | | sleep until they are back | yields take too long | 8 tasks on busy processors |
//! | buffer and answer | new ones | above 4 KiB, and for a follower | |
//! | | those of the append before it (`lane/shared/appends.rs`) | up to 4 KiB | 64 tasks |
//! | batch | its own | by default | |
//! | | shared (`lane/shared/shared_batch.rs`) | small appends of a `Leadership` | 64 tasks of a `Member` |
//! | readers get it | between write and `fdatasync` | by default | |
//! | | during the write | `RWF_DSYNC` is possible, and it fits the tail cache | one task, three voters |
//!
//! A small group in prepared space needs only one call, a write with `RWF_DSYNC`. Followers need not wait for
//! it: until it is durable, they read the group from the tail cache, and never from the file.
//!
//! About one group in 100 needs a sync of its first bytes before that, for Kafka's sake (`files/batch_start.rs`). A store
//! leaves it out.
//!
//! `io/src/system/route.rs` says which calls use a ring.
//!
//! # Failures
//!
//! - A write that fails before the sync is truncated. Its group and all appends queued after it fail, and the log
//!   continues when a caller has received the failure (`lane/shared/failure.rs`).
//! - A sync that fails fences the directory: this log never writes again.
//!
//! A failed write is noted in the same step that takes the offsets back, so no append of the leader gets them before a caller
//! knows of it.
//!
//! A call that both writes and syncs does not tell which of the two has failed, so each error fences the log, even `ENOSPC`.
//! The call needs new space only if the file shares blocks, as after `cp --reflink` on xfs.

use crate::files::batch_start::start_to_sync_first;
use crate::lane::commit_delay::Expected;
use crate::lane::log_lane::roll::must_roll;
use crate::lane::shared::appends::AppendOp;
use crate::lane::shared::failure::{Failed, Failure};
use crate::lane::shared::ops::LogOp;
use crate::lane::shared::order::Order;
use crate::lane::shared::quorum_events::VoterSource;
use crate::lane::shared::state::LogLane;
use crate::log_state::checked::BatchSummary;
use crate::log_state::log::LogState;
use crate::metrics::Metrics;
use crate::values::ids::{Epoch, Offset};
use crate::values::kind::LogKind;
use crate::values::outcome::append::AppendError;
use bytes::Bytes;
use futures_util::future::{FutureExt, join};
use kraftlog_io::task::{move_for_write, move_to_helper, move_to_task, yield_task};
use kraftlog_io::{AppendSyncError, IoError, IoErrorKind};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// Appends that are written and synced together: the first ones of the pending operations. At least one.
#[derive(Debug, Clone, Copy)]
struct Group {
    ops: usize,
    bytes: usize,
    /// Where it begins in the active segment.
    position: u64,
    /// The active segment is full: the group begins the next one.
    needs_roll: bool,
}

impl Group {
    /// Where it ends in the active segment.
    fn end(&self) -> u64 {
        self.position + self.bytes as u64
    }
}

impl LogLane {
    /// Commits the appends at the front of the queue.
    pub(crate) async fn commit_group(&mut self) {
        let mut group = self.form_group();
        let now = self.shared.rt.monotonic();
        self.shared.metrics.writes.begin(now);
        if !self.is_prepared(group) || !self.seems_unchanged(group.position, now).await {
            // This future is on the heap, so that its code and data are not between those of a normal append. The last sync has
            // removed them from the cache of the CPU, and each line that must be loaded again costs time.
            let Some(prepared) = Box::pin(self.prepare(group, now)).await else { return };
            group = prepared;
        }

        move_for_write().await;
        let begun = self.shared.rt.monotonic();
        match self.write_and_sync(group).await {
            Ok(()) => {
                let now = self.shared.rt.monotonic();
                let spent = now.saturating_sub(begun);
                self.shared.metrics.sync_latency.record(spent);
                self.shared.metrics.writes.durable(begun, now);
                self.shared.fastest_commit.add(u64::try_from(spent.as_nanos()).unwrap_or(u64::MAX));
                self.commit_delay.synced(spent);
                self.state_file.appended(group.bytes as u64, spent, now);
                if self.changes_quorum(group) {
                    self.shared.report_voters(VoterSource::Record);
                    // The group is durable, also if this fences the log.
                    let _ = Box::pin(self.update_marker()).await;
                }

                // In a task, the answers to the other tasks wake no thread.
                move_to_task().await;
                let appends = self.appends_to_expect();
                self.answer(group, now);
                self.expected =
                    appends.map(|appends| Expected { appends, since: self.shared.rt.monotonic() });
            }
            Err(AppendSyncError::Write(cause)) => self.failed_before_sync(group, cause).await,
            Err(AppendSyncError::Sync(cause)) => {
                let fenced = self.shared.fence(cause);
                move_to_helper().await;
                self.fail_appends(group, AppendError::Fenced(fenced));
            }
        }
    }

    fn changes_quorum(&self, group: Group) -> bool {
        let mut batches = appends(&self.pending).take(group.ops).flat_map(|op| op.batches.iter());
        batches.any(BatchSummary::changes_quorum)
    }

    /// The next appends that go into one segment, up to the limits of a group; at least one.
    fn form_group(&mut self) -> Group {
        let (group, calls_of_last) = self.select_group();
        self.divide(group.ops - 1, calls_of_last);
        appends_mut(&mut self.pending).take(group.ops).for_each(AppendOp::seal);
        group
    }

    /// Also returns how many appends of its last operation belong to the group.
    fn select_group(&self) -> (Group, usize) {
        let config = &self.shared.config;
        self.shared.log_state.with(|state| {
            let active = state.active();
            let mut group = Group { ops: 0, bytes: 0, position: active.bytes, needs_roll: false };
            let (mut calls, mut calls_of_last) = (0, 0);

            'ops: for (index, op) in appends(&self.pending).enumerate() {
                let calls_before = calls;
                for next in op.parts() {
                    let needs_roll = must_roll(active, group.bytes as u64, &next, config, &*self.shared.rt);
                    let bytes = group.bytes + next.bytes.len();
                    calls += next.calls;

                    if group.ops == 0 {
                        group.needs_roll = needs_roll;
                    } else if needs_roll || bytes > config.group_bytes_max || calls > config.group_batches_max
                    {
                        break 'ops;
                    }
                    (group.ops, group.bytes, calls_of_last) = (index + 1, bytes, calls - calls_before);
                }
            }
            (group, calls_of_last)
        })
    }

    /// Lets the pending operation at `index` end after so many appends. The others become the next operation.
    fn divide(&mut self, index: usize, calls: usize) {
        if let LogOp::Append(op) = &mut self.pending[index]
            && calls < op.calls
        {
            let rest = op.split_off(calls);
            self.pending.insert(index + 1, LogOp::Append(rest));
        }
    }

    /// True if [`prepare`](LogLane::prepare) would do nothing, except to look for other processes.
    fn is_prepared(&self, group: Group) -> bool {
        !group.needs_roll
            && self.active.is_prepared(group.position, group.end(), self.shared.config.preallocation)
            && self.is_announced(group)
            && self.shared.fenced().is_none()
    }

    /// Does everything that a group needs before it is written. `None` if it failed; then its clients have the error.
    async fn prepare(&mut self, mut group: Group, now: Duration) -> Option<Group> {
        move_to_helper().await;
        if let Err(cause) = self.check_before_group(now).await {
            // Nothing was written, and what is in the file may belong to another process: it is not truncated.
            let first = self.first_append(group);
            self.fail_group(first, cause);
            return None;
        }
        if group.needs_roll {
            if let Err(cause) = self.roll().await {
                let first = self.first_append(group);
                self.failed_before_sync(first, cause).await;
                return None;
            }
            group = self.form_group();
        }
        if let Err(cause) = self.prepare_space(group).await {
            self.failed_before_sync(group, cause).await;
            return None;
        }
        Some(group)
    }

    async fn prepare_space(&mut self, group: Group) -> Result<(), IoError> {
        self.keep_spare().await?;
        if !self.is_announced(group) {
            self.announce(group).await.inspect_err(|_| self.state_file.announced.withdraw())?;
        }
        move_for_write().await;
        self.active.reserve(group.position, group.bytes as u64, &self.shared.config).await
    }

    /// Only the next append: it gets the error of a step before the group is prepared, and those after it a reference to it.
    fn first_append(&mut self, group: Group) -> Group {
        let first = appends(&self.pending).flat_map(AppendOp::parts).next().expect("a group has an append");
        let (bytes, calls) = (first.bytes.len(), first.calls);
        self.divide(0, calls);
        Group { ops: 1, bytes, ..group }
    }

    fn is_announced(&self, group: Group) -> bool {
        self.state_file.announced.includes(appends(&self.pending).take(group.ops), group.bytes as u64)
    }

    /// Stores what the next open needs to judge this group: in `kraftlog.state`, or in the state record of a store.
    async fn announce(&mut self, group: Group) -> Result<(), IoError> {
        let announced = &mut self.state_file.announced;
        *announced = announced.with(appends(&self.pending).take(group.ops), group.bytes as u64);
        if self.shared.config.kind.is_store() {
            self.update_state_record(|_, _| {}).await
        } else {
            self.with_space(async |lane| lane.write_state(false).await).await
        }
    }

    /// True if one call writes and syncs the group. Readers then get it from the tail cache meanwhile.
    fn is_one_step(&self, group: Group) -> bool {
        group.bytes <= self.shared.config.tail_cache_bytes_max
            && self.active.file.prefers_one_step(group.position, group.bytes)
    }

    /// On success, the group can be read and is durable.
    async fn write_and_sync(&mut self, group: Group) -> Result<(), AppendSyncError> {
        // Open relies on it to judge a torn group, and to write it again.
        debug_assert!(
            self.state_file.announced.has_room_for(group.bytes as u64),
            "a group is larger than announced"
        );
        let take_bytes = |op: &mut AppendOp| Bytes::from(std::mem::take(&mut op.bytes));
        let bufs = &Vec::from_iter(appends_mut(&mut self.pending).take(group.ops).map(take_bytes))[..];
        let (state, pending) = (&self.shared.log_state, &self.pending);
        let ops = || appends(pending).zip(bufs);

        // A call that writes and syncs makes only its own bytes durable.
        debug_assert_eq!(state.view().durable_end, state.view().end, "an earlier group is not durable");

        let file = &self.active.file;
        if let Some(start) = start_to_sync_first(group.position, &bufs[0])
            && !self.shared.config.kind.is_store()
        {
            file.append_and_sync(group.position, &[start], None).await?;
        }

        let is_one_step = self.is_one_step(group);
        let publish = || {
            state.progress(|state| {
                state.has_unwritten_group = is_one_step;
                ops().for_each(|(op, bytes)| state.append(bytes.clone(), &op.batches));

                let end = state.ends().end;
                if let (Some(times), Some((first, _))) = (state.commit_times(), ops().next()) {
                    times.add_group(end, first.called);
                }
            });
        };

        if is_one_step {
            // `join` polls in order. Publish first, because a plain write blocks this thread. A task yields before
            // that, so that its ring already works while the log's state changes.
            let published = yield_task().map(|()| publish());
            let ((), durable) = join(published, file.append_and_sync(group.position, bufs, None)).await;
            // Readers may have the group, so no failure can take it back.
            if let Err(AppendSyncError::Write(cause) | AppendSyncError::Sync(cause)) = durable {
                return Err(AppendSyncError::Sync(cause));
            }
        } else {
            file.append_and_sync(group.position, bufs, Some(Box::new(publish))).await?;
        }

        self.active.wrote_group(bufs, group.end());
        state.progress(|state| {
            for (op, _) in ops() {
                // What the leader of these records has committed is committed here too, up to the end of what it sent.
                if let Some(high_watermark) = op.high_watermark() {
                    state.quorum_committed(high_watermark, op.appended.end());
                }
            }
            state.synced(state.ends().end);
            self.shared.record_commits(state);
        });
        Ok(())
    }

    /// Tells the callers of a group that it is durable, in order.
    fn answer(&mut self, group: Group, now: Duration) {
        let metrics = &self.shared.metrics;
        Metrics::add(&metrics.groups_committed, 1);
        Metrics::add(&metrics.bytes_appended, group.bytes as u64);
        for _ in 0..group.ops {
            let Some(LogOp::Append(op)) = self.pending.pop_front() else {
                unreachable!("a group has only appends")
            };
            Metrics::add(&metrics.batches_appended, op.batches.len() as u64);
            metrics.append_latency.record_many(now.saturating_sub(op.called), op.calls as u64);
            op.answer_durable();
        }
    }

    /// Nothing of the group is in the log, and nothing was synced: truncates what was written, and fails the group and
    /// all appends queued after it.
    async fn failed_before_sync(&mut self, group: Group, cause: IoError) {
        // A roll and the state file have their own syncs.
        self.fence_if_unknown(&cause);
        move_to_helper().await;
        if self.shared.fenced().is_none() {
            // Otherwise, complete batches of the failed write could follow a later one and look valid.
            let written = self.shared.log_state.with(|state| state.active().bytes);
            if let Err(cause) = self.active.cut_back(written).await {
                self.shared.fence(cause);
            }
        }
        self.fail_group(group, cause);
    }

    /// Fails a group that is not in the log, and all appends queued after it.
    fn fail_group(&mut self, group: Group, cause: IoError) {
        Metrics::add(&self.shared.metrics.groups_failed, 1);
        let error = match (self.shared.fenced(), cause.kind()) {
            (Some(fenced), _) => AppendError::Fenced(fenced.clone()),
            (None, IoErrorKind::NoSpace) => AppendError::NoSpace { bytes: group.bytes, cause },
            (None, _) => AppendError::Io(cause),
        };
        self.fail_appends(group, error);
    }

    /// Fails a group and every append that waits, and takes their offsets back, in one step with what callers queue.
    fn fail_appends(&mut self, group: Group, error: AppendError) {
        let (end, last_epoch) = self.written_end();
        let mut failed = Vec::new();
        let mut rest = VecDeque::new();
        let pending = std::mem::take(&mut self.pending);
        let failure = self.shared.log_queue.with(|order, waiting| {
            for op in pending.into_iter().chain(waiting.drain(..)) {
                match op {
                    LogOp::Append(op) => failed.push(op),
                    other => rest.push_back(other),
                }
            }
            order.continue_at(end, newest_epoch(last_epoch, rest.iter()));
            if self.shared.config.kind == LogKind::RaftStore {
                self.shared.log_state.change_quietly(LogState::forget_queued_commits);
            }
            order.data_end = failed.first().map_or(end, |first| first.data_end_before);
            self.note_failure(order, &failed, error.clone())
        });
        self.pending = rest;
        self.shared.report_role();
        self.shared.log_state.wake_all();

        let later = match &error {
            AppendError::Fenced(fenced) => AppendError::Fenced(fenced.clone()),
            _ => AppendError::EarlierFailed(Arc::clone(failure.error())),
        };
        let errors = Arc::new(Failed { failure, group_end: failed[group.ops - 1].appended.end(), later });
        failed.into_iter().for_each(|op| op.answer_failed(&errors));
    }

    /// From now on, a leader cannot append until a caller has received this failure. A `Leadership` is over.
    pub(crate) fn note_failure(
        &self,
        order: &mut Order,
        failed: &[AppendOp],
        error: AppendError,
    ) -> Arc<Failure> {
        let (Some(first), Some(last)) = (failed.first(), failed.last()) else {
            unreachable!("a failure has an append")
        };
        if self.shared.log_state.change_quietly(|state| state.stop_counting(last.appended.epoch)) {
            order.end_leadership();
        }

        let received = &self.shared.failures_received;
        let last_batches = failed.iter().flat_map(AppendOp::parts).filter_map(|part| part.batches.last());
        let ends = last_batches.map(|batch| (batch.epoch(), batch.next()));
        received.add_ends((first.appended.epoch, first.data_end_before), ends);

        let failure = Failure::after(order.failure.as_deref(), last.appended.epoch, error, received);
        Arc::clone(order.failure.insert(Arc::new(failure)))
    }

    /// Log end and newest epoch of what is written.
    pub(crate) fn written_end(&self) -> (Offset, Epoch) {
        self.shared.log_state.with(|state| (state.ends().end, state.last_epoch()))
    }
}

/// The newest epoch after these operations.
pub(crate) fn newest_epoch<'a>(written: Epoch, waiting: impl Iterator<Item = &'a LogOp>) -> Epoch {
    waiting.filter_map(LogOp::epoch).fold(written, Epoch::max)
}

/// The appends at the front of the pending operations.
fn appends(pending: &VecDeque<LogOp>) -> impl Iterator<Item = &AppendOp> + Clone {
    pending.iter().map_while(|op| if let LogOp::Append(op) = op { Some(op) } else { None })
}

fn appends_mut(pending: &mut VecDeque<LogOp>) -> impl Iterator<Item = &mut AppendOp> {
    pending.iter_mut().map_while(|op| if let LogOp::Append(op) = op { Some(op) } else { None })
}
