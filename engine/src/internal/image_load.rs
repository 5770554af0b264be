//! Packs the batches of a snapshot for an image, on the caller's thread or on several.

use crate::files::snapshot::in_order::{InOrder, Outline, on_threads};
use crate::values::snapshot::fault::SnapshotError;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_image::{BatchPacker, PackedBatch};
use kraftlog_io::File;
use kraftlog_io::rt::block_on;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;

/// Gives each batch with its position to `visit`, in the order of the file. Returns the number of threads that the file is worth.
///
/// With more than one thread, the call blocks, and the file must work on any thread.
pub async fn pack_snapshot(
    file: &dyn File,
    packer: BatchPacker,
    threads_max: NonZeroUsize,
    visit: impl FnMut(u64, &BatchHeader, PackedBatch) + Send,
) -> Result<NonZeroUsize, SnapshotError> {
    let outline = Outline::read(file, file.len().await?).await?;
    let workers = outline.workers(|| threads_max);
    let reading = InOrder::new(outline, workers, visit);

    let serve = async |mut packer: BatchPacker| {
        let serving = reading.serve(
            file,
            |batch| batch.with_decompressed(|batch| packer.pack(batch)),
            |visit, placed, packed| {
                visit(placed.position, &placed.header, packed);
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

    reading.finish().map(|_| workers)
}
