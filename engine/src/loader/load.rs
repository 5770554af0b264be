//! Loads a snapshot of the log on several lanes, each with its own disk. The first one finds the batches, starts the others, and
//! answers. They end after their current batch if nobody waits for the answer.

use super::error::LoadError;
use super::published::Published;
use super::state::State;
use crate::files::snapshot::in_order::{InOrder, Outline};
use crate::lane::shared::snapshots::FileId;
use crate::lane::shared::state::Shared;
use crate::log_state::catalog::checkpoint_path;
use crate::sync::observed::Observed;
use crate::sync::oneshot::{Receiver, oneshot};
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::snapshot::error::SnapshotError;
use kraftlog_codecs::batch::Batch;
use kraftlog_image::{BatchPacker, PackedBatch, SnapshotLoader};
use kraftlog_io::{Disk, File, IoErrorKind, OpenHow, Rt};
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

/// `None` for a control batch.
type Packed = Result<Option<PackedBatch>, LoadError>;
type Reading = InOrder<Result<State, LoadError>, Packed>;

#[derive(Clone)]
struct Job {
    id: SnapshotId,
    file: FileId,
    len: u64,
    dir: PathBuf,
    threads: Option<NonZeroUsize>,
    rt: Arc<dyn Rt>,
    shared: Weak<Shared>,
    published: Arc<Observed<Published>>,
    /// Exists while the answer is wanted.
    wanted: Weak<()>,
}

/// The state after all batches of the snapshot, before its end is applied. The inner error is about its records.
pub(super) async fn load(
    shared: &Arc<Shared>,
    id: SnapshotId,
    published: &Arc<Observed<Published>>,
) -> Result<Result<State, LoadError>, SnapshotError> {
    let snapshots = &shared.snapshots;
    let (file, len) = snapshots.file_of(id).zip(snapshots.len_of(id)).ok_or(SnapshotError::Unknown { id })?;
    let wanted = Arc::new(());
    let job = Job {
        id,
        file,
        len,
        dir: shared.part_dir.clone(),
        threads: shared.config.load_threads,
        rt: Arc::clone(&shared.rt),
        shared: Arc::downgrade(shared),
        published: Arc::clone(published),
        wanted: Arc::downgrade(&wanted),
    };
    let answer = job.spawn(async |job, disk| job.lead(disk).await)?;
    let loaded = match shared.answer(answer).await.map_err(SnapshotError::of_read)? {
        Err(SnapshotError::ClosedDuringRead) => {
            return Err(SnapshotError::of_read(shared.ending.reason().await));
        }
        loaded => loaded,
    };
    loaded.map_err(|error| {
        snapshots.read_failed(file, &error);
        match error {
            SnapshotError::Io(cause) if cause.kind() == IoErrorKind::NotFound => {
                snapshots.file_is_gone(id, &cause.path)
            }
            error => error,
        }
    })
}

impl Job {
    fn spawn<T: Send + 'static>(
        &self,
        lane: impl AsyncFnOnce(&Job, &dyn Disk) -> T + Send + 'static,
    ) -> Result<Receiver<T>, SnapshotError> {
        let (job, (answer, answered)) = (self.clone(), oneshot());
        let shared = self.shared.upgrade().ok_or(SnapshotError::ClosedDuringRead)?;
        shared.spawn_reader(async move |disk| answer.send(lane(&job, &*disk).await))?;
        Ok(answered)
    }

    async fn lead(&self, disk: &dyn Disk) -> Result<Result<State, LoadError>, SnapshotError> {
        let file = self.open(disk).await?;
        let outline = Outline::read(&*file, self.len).await?;
        let workers = outline.workers(|| self.threads.unwrap_or_else(|| self.rt.parallelism()));
        let loader = SnapshotLoader::new(self.id.end_offset.0, self.id.epoch.0)
            .with_timestamp_ms(outline.head.last_contained_log_timestamp);
        let packer = loader.packer();
        let reading = Arc::new(Reading::new(outline, workers, Ok(State::loading(self.id, loader, workers))));
        // With fewer lanes if the system has no more threads or file handles.
        let helpers = Vec::from_iter((1..workers.get()).map_while(|_| {
            let (reading, packer) = (Arc::clone(&reading), packer.clone());
            self.spawn(async move |job, disk| job.help(disk, &reading, packer).await).ok()
        }));
        self.serve(&*file, &reading, packer).await;
        for helper in helpers {
            helper.into_answer().await;
        }
        reading.finish()
    }

    async fn help(&self, disk: &dyn Disk, reading: &Reading, packer: BatchPacker) {
        if let Ok(file) = self.open(disk).await {
            self.serve(&*file, reading, packer).await;
        }
    }

    async fn open(&self, disk: &dyn Disk) -> Result<Arc<dyn File>, SnapshotError> {
        let file = disk.open(&checkpoint_path(&self.dir, self.id), OpenHow::Read).await?;
        // A snapshot that the log has lost in the meantime may be another file under the same name.
        let is_listed = self.shared.upgrade().is_some_and(|shared| shared.snapshots.is_listed(self.file));
        is_listed.then_some(file).ok_or(SnapshotError::Unknown { id: self.id })
    }

    async fn serve(&self, file: &dyn File, reading: &Reading, mut packer: BatchPacker) {
        let serving = reading.serve(
            file,
            |batch| {
                if self.wanted.strong_count() == 0 {
                    reading.cancel();
                }
                pack(&mut packer, batch)
            },
            |loaded, place, packed| {
                self.published.change_quietly(|published| {
                    let furthest = &mut published.position.in_snapshot;
                    *furthest = (self.id.end_offset, place.position).max(*furthest);
                });
                if let (Ok(state), Some(packed)) = (&mut *loaded, packed.transpose())
                    && let Err(error) = packed.and_then(|packed| state.apply_packed(packed))
                {
                    *loaded = Err(error);
                    return ControlFlow::Break(());
                }
                ControlFlow::Continue(())
            },
        );
        serving.await
    }
}

fn pack(packer: &mut BatchPacker, batch: &Batch<'_>) -> Packed {
    if batch.header().is_control() {
        return Ok(None);
    }
    let bad = |cause| LogError::BadBatch { offset: Offset(batch.header().base_offset), cause };
    let plain = batch.decompressed().map_err(bad)?;
    Ok(Some(packer.pack(&plain.as_deref().map_or(Ok(*batch), Batch::parse).map_err(bad)?)))
}
