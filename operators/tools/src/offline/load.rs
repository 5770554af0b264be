//! Loads a snapshot file into an image, on one thread or several. All tools that need an image begin here.
//!
//! The result is the same with any number of threads. There are never more threads than batches, and only one if a batch is compressed. The check
//! of a start, a repair, and a restore always use one.

use super::chain::Stop;
use super::progress::{OnProgress, Progress};
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_core::SnapshotId;
use kraftlog_core::internal::{file_changed_error, read_in_order};
use kraftlog_core::snapshot::SnapshotError;
use kraftlog_image::{Image, PackedBatch, ReplayError, SnapshotLoader};
use kraftlog_io::{Disk, OpenHow, heap};
use std::num::NonZeroUsize;
use std::path::Path;

/// How a snapshot is read.
#[derive(Clone, Copy)]
pub(crate) struct Load<'a> {
    pub(crate) disk: &'a dyn Disk,
    /// With more than one, the call blocks, and the disk must work on any thread.
    pub(crate) threads: NonZeroUsize,
    pub(crate) progress: OnProgress<'a>,
}

impl<'a> Load<'a> {
    /// On the thread of the caller, without progress.
    pub(crate) fn plain(disk: &'a dyn Disk) -> Load<'a> {
        Load { disk, threads: NonZeroUsize::MIN, progress: &|_| {} }
    }

    /// Gives each batch with its position to `apply`, in the order of the file, until that returns an error. A fault anywhere in the file comes before
    /// this error. The inner result is that of [`SnapshotLoader::finish`].
    pub(crate) async fn snapshot<E: Send>(
        self,
        id: SnapshotId,
        path: &Path,
        mut apply: impl FnMut(&mut SnapshotLoader, u64, &BatchHeader, PackedBatch) -> Result<(), E> + Send,
    ) -> Result<Result<Image, ReplayError>, Stop<E>> {
        let stop = |error| match error {
            SnapshotError::Invalid { fault, .. } => Stop::Snapshot(fault),
            SnapshotError::Io(error) => Stop::Io(error),
            _ => Stop::Io(file_changed_error(path)),
        };
        let file = self.disk.open(path, OpenHow::Read).await.map_err(Stop::Io)?;
        let mut loader = SnapshotLoader::new(id.end_offset.0, id.epoch.0);

        let mut applied = Ok(());
        let mut packer = loader.packer();
        let pack = move |batch: &Batch<'_>| batch.with_decompressed(|batch| packer.pack(batch));
        let packing = read_in_order(&*file, self.threads, pack, |position, header, packed| {
            if applied.is_ok() {
                applied = apply(&mut loader, position, header, packed);
            }
            (self.progress)(Progress::Bytes(header.size() as u64));
        });
        let workers = packing.await.map_err(stop)?;
        let image = applied.map(|()| loader.finish_with_threads(workers)).map_err(Stop::Visitor);

        // Earlier images have left free memory in the heaps of many threads.
        if workers > NonZeroUsize::MIN {
            heap::trim();
        }
        image
    }
}
