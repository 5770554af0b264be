//! Loads a snapshot file into an image, on one thread or several. All tools that need an image begin here.

use super::chain::Stop;
use super::progress::{OnProgress, Progress};
use super::walk::changed;
use crate::files::snapshot::in_order::{BatchPlace, InOrder, Outline, on_threads};
use crate::values::decompress::with_decompressed;
use crate::values::ids::SnapshotId;
use crate::values::snapshot::fault::SnapshotError;
use kraftlog_image::{BatchPacker, Image, PackedBatch, ReplayError, SnapshotLoader};
use kraftlog_io::rt::block_on;
use kraftlog_io::{Disk, OpenHow, heap};
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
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
    #[cfg(feature = "image")]
    pub(crate) fn plain(disk: &'a dyn Disk) -> Load<'a> {
        Load { disk, threads: NonZeroUsize::MIN, progress: &|_| {} }
    }

    /// Gives each batch to `apply`, in the order of the file, until that returns an error. A fault anywhere in the file comes before
    /// this error. The inner result is that of [`SnapshotLoader::finish`].
    pub(crate) async fn snapshot<E: Send>(
        self,
        id: SnapshotId,
        path: &Path,
        apply: impl FnMut(&mut SnapshotLoader, &BatchPlace, PackedBatch) -> Result<(), E> + Send,
    ) -> Result<Result<Image, ReplayError>, Stop<E>> {
        let stop = |error| match error {
            SnapshotError::Invalid { fault, .. } => Stop::Snapshot(fault),
            SnapshotError::Io(error) => Stop::Io(error),
            _ => Stop::Io(changed(path)),
        };
        let file = self.disk.open(path, OpenHow::Read).await.map_err(Stop::Io)?;
        let outline = Outline::read(&*file, file.len().await.map_err(Stop::Io)?).await.map_err(stop)?;
        let workers = outline.workers(|| self.threads);
        let loader = SnapshotLoader::new(id.end_offset.0, id.epoch.0);
        let packer = loader.packer();
        let reading = InOrder::new(outline, workers, (loader, apply, Ok(())));
        let serve = async |mut packer: BatchPacker| {
            let serving = reading.serve(
                &*file,
                |batch| with_decompressed(batch, |batch| packer.pack(batch)),
                |(loader, apply, applied), placed, packed| {
                    if applied.is_ok() {
                        *applied = apply(loader, placed, packed);
                    }
                    (self.progress)(Progress::Bytes(placed.header.size() as u64));
                    ControlFlow::Continue(())
                },
            );
            serving.await
        };
        if workers > NonZeroUsize::MIN {
            // This thread is inside an executor, where `block_on` is refused. So it only waits.
            on_threads(workers.get(), || block_on(serve(packer.clone())), || ());
        }
        // Nothing is left if a thread could be started.
        serve(packer).await;
        let (loader, _, applied) = reading.finish().map_err(stop)?;
        let image = applied.map(|()| loader.finish_with_threads(workers)).map_err(Stop::Visitor);

        // Earlier images have left free memory in the heaps of many threads.
        if workers > NonZeroUsize::MIN {
            heap::trim();
        }
        image
    }
}
