//! The lane that follows the committed log.
//!
//! Order: apply a step; store a cluster id that it brought; publish the image; begin a snapshot that is due. So after a crash, the
//! node knows each cluster id that a reader has seen.

use super::demand::{Demand, Pace};
use super::error::LoadError;
use super::load::load;
use super::old_images::OldImages;
use super::published::Published;
use super::snapshots;
use super::state::State;
use crate::log::handle::MetadataLog;
use crate::log::replay::{Replay, Replayed};
use crate::node::{IdentityFiles, LearnedClusterId};
use crate::sync::observed::Observed;
use crate::values::conflict::ReplayConflict;
use crate::values::error::{ErrorKind, QueueClosed, reason};
use crate::values::ids::{Epoch, Offset};
use crate::values::target::target;
use futures_util::future::{Either, select};
use kraftlog_image::Image;
use kraftlog_io::heap;
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

pub(super) const LANE: &str = "kraftlog-loader";
/// The pause after a step that found no space, no file handle, or no thread.
const RETRY_AFTER: Duration = Duration::from_secs(1);
const CHECK_EVERY: Duration = Duration::from_secs(10);

pub(super) struct LoaderLane {
    pub(super) log: MetadataLog,
    /// Where the cluster id is stored.
    pub(super) identity: Option<Arc<IdentityFiles>>,
    pub(super) published: Arc<Observed<Published>>,
    pub(super) demand: Arc<Demand>,
}

impl LoaderLane {
    /// Publishes images until an error, the close of the log, or the end of `wanted`.
    pub(super) async fn run(self: Arc<Self>, wanted: impl Future) {
        // This wait ends with the log, also during a pause or a long load.
        let closed = self.log.shared().log_state.closed();
        let (wanted, closed, timer) = (pin!(wanted), pin!(closed), pin!(self.watch_the_time()));
        let losses = pin!(snapshots::replace_lost(&self.log, &self.published));
        let beside = select(select(wanted, closed), select(timer, losses));

        let error = match select(beside, pin!(self.follow())).await {
            Either::Left(_) => self.fence_after_panic().unwrap_or(LoadError::Closed),
            Either::Right((Err(error), _)) => error,
        };
        if !matches!(error, LoadError::Closed) {
            tracing::error!(target: target!(), %error, reason = reason(&error), "the loader has stopped, and writes no more snapshots");
        }
        self.published.change(|published| published.ended = Some(error));
    }

    fn fence_after_panic(&self) -> Option<LoadError> {
        let closed = self.log.shared().check_open().err();
        closed.filter(|closed| matches!(closed, QueueClosed::AfterPanic(_))).map(LoadError::from)
    }

    /// After a record that does not fit, the last image has all batches before it.
    async fn follow(&self) -> Result<Infallible, LoadError> {
        let Err(error) = self.apply_all().await;
        if matches!(error, LoadError::Conflict { snapshot: None, .. } | LoadError::History(_))
            && let Some(conflict) = self.log.conflict()
            && let Err(error) = self.publish_before(conflict.offset).await
        {
            tracing::warn!(target: target!(), %error, reason = reason(&error), "the last image lacks some records before the conflict");
        }
        Err(error)
    }

    async fn apply_all(&self) -> Result<Infallible, LoadError> {
        let (mut replay, mut state) = (self.log.replay(None).offering_snapshots(), State::default());
        // Under constant load, a replay may never catch up. So it is enough to reach what was committed
        // when the work on this image began. That part must be durable here, because a fence hides the rest.
        let mut goal = self.log.high_watermark();
        let rt = &**self.log.rt();
        let (mut pace, mut old_images) = (Pace::new(rt), OldImages::default());
        // Where the last step has ended, if it was a batch.
        let mut batch_end = None;
        loop {
            let step = match replay.next_in_memory() {
                Some(batch) => Replayed::Batch(batch),
                None => self.with_retries(async || self.next_step(&mut replay, &mut state).await).await?,
            };
            let of_log = match &step {
                Replayed::Batch(batch) => Some(batch.header()),
                _ => None,
            };
            if of_log.is_some() && pace.count_batch(rt) == 1 {
                old_images.free_unused();
                goal = goal.max(self.log.ends().committed());
            }

            if of_log.map(|batch| batch.base_offset) != batch_end {
                self.advance_to(&step, &mut state)?;
            }
            batch_end = of_log.map(|batch| batch.next_offset());

            state.apply(&step).inspect_err(|error| self.keep_records(error, replay.next_offset()))?;
            if let Some(batch) = of_log {
                self.published
                    .change_quietly(|published| published.position.offset = Offset(batch.next_offset()));
            }
            if let Replayed::Batch(batch) = &step {
                snapshots::note_begin(&self.log, &self.published, batch);
            }
            if let Some(batch) = of_log.filter(|batch| batch.next_offset() >= goal.0) {
                state.advance(Offset(batch.next_offset()), Epoch(batch.leader_epoch))?;
            } else if !matches!(step, Replayed::CaughtUp(_)) {
                continue;
            }
            state.make_image().inspect_err(|error| self.keep_records(error, replay.next_offset()))?;
            self.with_retries(async || self.store_cluster_id(&state).await).await?;

            // After a batch, the replay is sure to have another step, which ends `may_rest`.
            let rest = pace.rest_after_image(rt).filter(|_| of_log.is_some());
            let old = self.publish(&state, rest.is_some());
            snapshots::begin_if_due(&self.log, &self.published);

            // Without a batch, the loader may be idle for long, and must keep no old image meanwhile.
            old_images.push(old);
            if of_log.is_none() {
                old_images = OldImages::default();
            }

            // Earlier images have left free memory in the heaps of many threads. The last one was dropped only now.
            if std::mem::take(&mut state.needs_trim) {
                heap::trim();
            }
            if let Some(at_least) = rest {
                self.demand.rest(rt, at_least).await;
            }
        }
    }

    /// Reads the log a second time, because a conflict discards all batches since the last image.
    async fn publish_before(&self, offset: Offset) -> Result<(), LoadError> {
        let published = self.published.with(|published| published.replayed.end());
        let (mut replay, mut state) = (self.log.replay(None).offering_snapshots(), State::default());
        loop {
            let step = self.next_step(&mut replay, &mut state).await?;
            self.advance_to(&step, &mut state)?;
            match step {
                Replayed::Batch(batch) if batch.header().next_offset() > offset.0 => break,
                Replayed::CaughtUp(_) => break,
                step => state.apply(&step)?,
            }
        }
        state.make_image()?;
        if state.replayed.end() > published {
            self.store_cluster_id(&state).await?;
            self.publish(&state, false);
        }
        Ok(())
    }

    /// If a batch begins a transaction or has a conflict, the image must still pass the control batches before it.
    fn advance_to(&self, step: &Replayed, state: &mut State) -> Result<(), LoadError> {
        let Replayed::Batch(batch) = step else { return Ok(()) };
        let base = Offset(batch.header().base_offset);
        self.log.epoch_at(base - 1).map_or(Ok(()), |epoch| state.advance(base, epoch))
    }

    /// Loads a complete snapshot into `state`, and returns only the step that ends it.
    async fn next_step(&self, replay: &mut Replay, state: &mut State) -> Result<Replayed, LoadError> {
        loop {
            let step = replay.next().await?;
            let Replayed::Snapshot { id, .. } = step else { return Ok(step) };
            // The log start has passed the replay. A conflict in the batches so far must not be forgotten.
            std::mem::take(state)
                .make_image()
                .inspect_err(|error| self.keep_records(error, Some(id.end_offset)))?;
            let read = match load(self.log.shared(), id, &self.published).await {
                Ok(loaded) => {
                    *state = loaded.inspect_err(|error| self.keep_records(error, None))?;
                    Ok(())
                }
                Err(error) => Err(error),
            };
            if let Some(step) = replay.end_offered(read)? {
                return Ok(step);
            }
        }
    }

    /// A snapshot can also become due while no record is committed, or be left over from a pause.
    async fn watch_the_time(&self) -> Infallible {
        let rt = self.log.rt();
        loop {
            let pause_end = self.published.with(|published| published.snapshot_pause.end);
            let pause_left = pause_end.checked_sub(rt.monotonic()).filter(|left| !left.is_zero());

            let next_pause =
                self.published.wait(|published| (published.snapshot_pause.end != pause_end).then_some(()));
            select(rt.sleep(pause_left.unwrap_or(CHECK_EVERY)), pin!(next_pause)).await;
            snapshots::begin_if_due(&self.log, &self.published);
        }
    }

    async fn with_retries<T>(
        &self,
        mut step: impl AsyncFnMut() -> Result<T, LoadError>,
    ) -> Result<T, LoadError> {
        loop {
            match step().await {
                Err(error) if error.kind() == ErrorKind::Retry => {
                    tracing::warn!(target: target!(), %error, reason = reason(&error), "the loader tries again");
                    self.published.change(|published| published.may_rest = false);
                    self.log.rt().sleep(RETRY_AFTER).await;
                }
                result => return result,
            }
        }
    }

    async fn store_cluster_id(&self, state: &State) -> Result<(), LoadError> {
        let (Some(identity), Some(id)) = (&self.identity, state.image().cluster_id()) else { return Ok(()) };
        if identity.cluster_id().get().as_deref() == Some(id) {
            return Ok(());
        }
        let offset = state.replayed.cluster_id_offset().unwrap_or(Offset::ZERO);
        let learned = LearnedClusterId::Record { cluster_id: id.to_owned(), offset };
        let Err(cause) = identity.learn(&learned).await else { return Ok(()) };

        if let Some(panic) = identity.panic.get() {
            self.log.shared().end_after_panic(panic.clone());
        }
        Err(self.fence_after_panic().unwrap_or_else(|| LoadError::ClusterId(Arc::new(cause))))
    }

    /// Returns the previous image, so that the caller decides who frees it.
    fn publish(&self, state: &State, may_rest: bool) -> Image {
        let end = snapshots::id_of(state.image()).end_offset;
        let voters =
            self.log.shared().log_state.with(|log_state| log_state.control().voters_before(end).cloned());
        let (earlier, old) = self.published.change(|published| {
            published.voters = voters.map(Arc::new);
            published.may_rest = may_rest;
            published.position.offset = state.replayed.end();
            let (old, new) = (published.replayed.end(), state.replayed.end());
            assert!(old <= new, "the loader went back from offset {old} to {new}");
            (published.replayed, published.loaded_snapshot) = (state.replayed.clone(), state.snapshot);
            let earlier = std::mem::replace(&mut published.earlier_image, state.earlier_image());
            (earlier, std::mem::replace(&mut published.image, state.image().clone()))
        });
        // Freeing a large image takes time, so this is outside of the lock.
        drop(earlier);
        old
    }

    /// Stops the cleaning, because the records show what went wrong.
    fn keep_records(&self, error: &LoadError, next: Option<Offset>) {
        let (offset, reason) = match error {
            LoadError::Conflict { cause, .. } => (Offset(cause.offset), cause.conflict.to_string()),
            other => (next.map_or(Offset::ZERO, |next| next - 1), other.to_string()),
        };
        let record = if next.is_some() { "a record" } else { "a record of the snapshot" }.to_owned();
        self.log.report_conflict(ReplayConflict { offset, record, reason });
    }
}

/// After a panic, no reader waits for ever.
impl Drop for LoaderLane {
    fn drop(&mut self) {
        let error = self.fence_after_panic().unwrap_or(LoadError::LaneGone);
        self.published.change(|published| _ = published.ended.get_or_insert(error));
    }
}
