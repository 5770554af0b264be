//! What a program calls to start a loader and to get its images.

use super::demand::Demand;
use super::error::LoadError;
use super::follow::{LANE, LoaderLane};
use super::published::{Position, Published};
use super::snapshot_pause::SnapshotPause;
use super::snapshots::{self, WantedBy, id_of};
use super::status::LoaderStatus;
use crate::bootstrap::ReplayedState;
use crate::lane::shared::snapshots::check_is_newer;
use crate::log::handle::MetadataLog;
use crate::log::snapshot::write::Frozen;
use crate::node::{IdentityFiles, Node};
use crate::sync::observed::Observed;
use crate::sync::oneshot::{Sender, oneshot};
use crate::values::ids::{Offset, SnapshotId};
use futures_util::future::{Either, select};
use kraftlog_image::Image;
use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// Follows the committed log, publishes its images, and writes snapshots when they are [due](MetadataLog::snapshot_due). The log
/// then removes old records by its retention. Nobody has to ask for images to keep this running.
///
/// In a burst of records, snapshots get a tenth of the time: after one that took 1 s, the next one waits for 9 s. The pause is at most a
/// minute, and shorter on a nearly full disk. A restart directly after a burst replays the records of that pause, too.
/// [`finish_snapshots`](Loader::finish_snapshots) before the close writes the delayed snapshot.
///
/// It stops when the log is closed, or soon after the last clone is dropped. Each clone keeps the log open. The directories of the
/// node stay locked until the loader has stopped, and the next start in this process waits for that.
///
/// All futures are cancel safe; a thread can wait for them with [`block_on`](crate::io::rt::block_on).
#[derive(Clone)]
#[must_use = "a loader that is dropped stops"]
pub struct Loader {
    log: MetadataLog,
    published: Arc<Observed<Published>>,
    demand: Arc<Demand>,
    /// The end of the last image that `next` has returned.
    seen: Offset,
    /// Its drop stops the lane.
    _wanted: Arc<Sender<()>>,
}

impl Loader {
    /// Starts the loader for the log of this node. A committed cluster id is durable in `meta.properties` before an image shows it.
    ///
    /// # Errors
    /// [`LoadError::Io`] if no thread can be started.
    pub fn start(node: &Node, log: &MetadataLog) -> Result<Loader, LoadError> {
        Loader::start_with(log, Some(node.identity_files()))
    }

    /// As [`start`](Loader::start), for a log that was opened without a [`Node`]. The cluster id is not stored or compared.
    ///
    /// # Errors
    /// Those of [`start`](Loader::start).
    pub fn start_without_node(log: &MetadataLog) -> Result<Loader, LoadError> {
        Loader::start_with(log, None)
    }

    /// The newest image. It is empty until the loader has read all that was committed at its start, and stays the same after the loader
    /// has stopped; see [`status`](Loader::status).
    ///
    /// While nobody asks for images, a loader under load waits up to 100 ms between two of them. This call asks for
    /// the next one as [`next`](Loader::next) does, but does not wait for it. To see a certain record, use [`wait_for`](Loader::wait_for) before
    /// the log is closed.
    pub fn image(&self) -> Image {
        self.demand.ask_soon();
        self.published.with(|published| published.image.clone())
    }

    /// The newest image with its voters and the leader, whether it has caught up, and whether the loader has stopped. It does not wait.
    pub fn status(&self) -> LoaderStatus {
        self.demand.ask_soon();
        let Published { image, voters, replayed, ended, .. } = self.published.view();
        LoaderStatus {
            image,
            voters: voters.map(Arc::unwrap_or_clone),
            leader: self.log.election().known_leader(),
            is_caught_up: self.goal().is_some_and(|goal| replayed.end() >= goal),
            stopped: ended,
        }
    }

    /// Waits until the quorum has told this log what is committed, and for an image with all of that. A transaction that is still open
    /// there is left out. The first high watermark since the open counts, from [`apply_fetch`](MetadataLog::apply_fetch) or
    /// [`update_high_watermark`](MetadataLog::update_high_watermark).
    ///
    /// # Errors
    /// Why the loader has stopped before.
    pub async fn caught_up(&self) -> Result<Image, LoadError> {
        let (told, stopped) = (self.log.shared().log_state.wait(|_| self.goal()), self.wait(|_| false));
        let goal = match select(pin!(told), pin!(stopped)).await {
            Either::Left((goal, _)) => self.log.shared().ending.explain(goal).await?,
            Either::Right((stopped, _)) => return stopped.map(|published| published.image),
        };
        Ok(self.wait(|published| published.replayed.end() >= goal).await?.image)
    }

    /// Waits for an image that is newer than the last one of this call, and returns the newest. So a slow reader skips images;
    /// [`Image::differences`] tells what has changed, and [`Image::changes_for_broker`] what concerns one broker.
    /// `None` after the log is closed.
    ///
    /// The loader publishes each commit at once, up to 250 batches a second, and a dozen in a row. Under more load, its images are
    /// 4 ms apart, or more if an image takes longer. [`wait_for`](Loader::wait_for) has no such delay.
    ///
    /// A close does not wait for the next image. If a reader must see the last commit, call `wait_for` before the close.
    ///
    /// # Errors
    /// Why the loader has stopped.
    pub async fn next(&mut self) -> Result<Option<Image>, LoadError> {
        let is_newer = |published: &Published| id_of(&published.image).end_offset > self.seen;
        let image = match self.wait_asking(Demand::ask_soon, is_newer).await {
            Err(LoadError::Closed) => return Ok(None),
            published => published?.image,
        };
        self.seen = id_of(&image).end_offset;
        Ok(Some(image))
    }

    /// Waits for an image with all records below `end`. If `end` is inside a transaction, this waits for the end of that.
    ///
    /// # Errors
    /// Why the loader has stopped before.
    pub async fn wait_for(&self, end: Offset) -> Result<Image, LoadError> {
        Ok(self.wait(|published| id_of(&published.image).end_offset >= end).await?.image)
    }

    /// Waits until all records below `end` are applied, also inside a transaction. A leader without a `Leadership` passes the result to
    /// [`MetadataLog::activate`].
    ///
    /// # Errors
    /// Why the loader has stopped before.
    pub async fn replayed(&self, end: Offset) -> Result<ReplayedState, LoadError> {
        Ok(self.wait(|published| published.replayed.end() >= end).await?.replayed)
    }

    /// The snapshot on which the newest image is built. `None` if the log was read from its start.
    pub fn loaded_snapshot(&self) -> Option<SnapshotId> {
        self.published.with(|published| published.loaded_snapshot)
    }

    /// Writes the newest image as a snapshot, also if none is due. If the log has this snapshot already, it is checked and returned.
    /// It is durable on return.
    ///
    /// # Errors
    /// [`LoadError::Image`] or [`LoadError::Snapshot`], also if the next batch begins a transaction, and if the log has a newer
    /// snapshot. The loader continues after these. If it has stopped, its reason.
    pub async fn write_snapshot(&self) -> Result<Frozen, LoadError> {
        self.catch_up_after_rest().await;
        loop {
            let Published { image, written, .. } =
                self.wait(|published| !published.is_writing && published.ended.is_none()).await?;
            if let Some((_, Ok(frozen))) = written
                && frozen.id == id_of(&image)
                && self.log.latest_snapshot() == Some(frozen.id)
            {
                return Ok(frozen);
            }
            if let Some(frozen) = snapshots::existing(&self.log, id_of(&image)).await {
                return Ok(frozen);
            }
            // These calls come too early. They are no failures of a write, which would delay the next snapshot.
            check_is_newer(&self.log.shared().snapshots, id_of(&image))?;
            if image.provenance().end_offset == 0 {
                image.snapshot_records()?;
            }
            if let Some(written) = snapshots::begin(&self.log, &self.published, &image, WantedBy::Caller) {
                return self.log.shared().answer(written).await?;
            }
        }
    }

    /// Waits for a snapshot that is due or being written, which a close of the log would discard. A program that runs only for a short time
    /// calls this before its end. [`snapshot_failure`](Loader::snapshot_failure) has the result.
    pub async fn finish_snapshots(&self) {
        self.catch_up_after_rest().await;

        // None begins while that of an older image is being written.
        let _ = self.wait(|published| !published.is_writing).await;
        self.published.change_quietly(|published| published.snapshot_pause = SnapshotPause::default());
        snapshots::begin_if_due(&self.log, &self.published);
        let _ = self.wait(|published| !published.is_writing).await;
    }

    /// Why the last snapshot was not written, for example because the image is [incomplete](Image::incomplete). `None` if it was
    /// written. Without snapshots, the log only grows.
    ///
    /// A snapshot that waits for the end of a transaction, or that a newer one or the close has overtaken, changes
    /// nothing here, unless [`write_snapshot`](Loader::write_snapshot) has asked for it.
    pub fn snapshot_failure(&self) -> Option<LoadError> {
        self.published.with(|published| published.written.clone()?.1.err())
    }

    /// When and why the last snapshot has failed, if followers wait for one.
    pub(crate) fn failure_of_lacking_snapshot(&self) -> Option<(Duration, LoadError)> {
        let (at, written) = self.published.with(|published| published.written.clone())?;
        Some((at, written.err()?)).filter(|_| self.log.lacks_snapshot())
    }

    /// The place of the newest image. It asks for no image.
    #[cfg(feature = "metrics")]
    pub(crate) fn provenance(&self) -> kraftlog_image::Provenance {
        self.published.with(|published| published.image.provenance())
    }

    pub(crate) fn position(&self) -> Position {
        self.published.with(|published| published.position)
    }

    fn start_with(log: &MetadataLog, identity: Option<Arc<IdentityFiles>>) -> Result<Loader, LoadError> {
        let published = Arc::new(Observed::new(Published::default()));
        let demand = Arc::new(Demand::new());
        let lane = Arc::new(LoaderLane {
            log: log.for_lane(),
            identity,
            demand: Arc::clone(&demand),
            published: Arc::clone(&published),
        });
        let (wanted, is_dropped) = oneshot();

        // The drop of the lane tells the readers why it has ended.
        log.shared()
            .spawn_lane_keeping(LANE, Arc::clone(&lane), |_, _| lane.run(is_dropped.into_answer()))?;
        Ok(Loader { log: log.clone(), published, demand, seen: Offset::ZERO, _wanted: Arc::new(wanted) })
    }

    /// The offset at which the loader has caught up.
    fn goal(&self) -> Option<Offset> {
        self.log.shared().log_state.with(|state| state.first_high_watermark)
    }

    /// Waits for the records that were committed while the loader rested, unless it has stopped.
    async fn catch_up_after_rest(&self) {
        let seen = self.published.with(|published| published.replayed.end());
        let _ = self.wait(|published| !published.may_rest || published.replayed.end() > seen).await;
    }

    async fn wait(&self, is_ready: impl Fn(&Published) -> bool) -> Result<Published, LoadError> {
        self.wait_asking(Demand::ask_now, is_ready).await
    }

    async fn wait_asking(
        &self,
        ask: fn(&Demand),
        is_ready: impl Fn(&Published) -> bool,
    ) -> Result<Published, LoadError> {
        let answer = |published| {
            if is_ready(&published) {
                return Some(Ok(published));
            }
            ask(&self.demand);
            published.ended.map(Err)
        };
        self.published.wait(answer).await.unwrap_or(Err(LoadError::Closed))
    }
}

impl fmt::Debug for Loader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Loader").field("image", &self.image().provenance()).finish_non_exhaustive()
    }
}
