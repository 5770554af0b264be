//! Reads a snapshot as the loader does, on the caller's thread or on several.

use crate::files::snapshot::in_order::{InOrder, Outline, on_threads};
use crate::values::snapshot::error::SnapshotError;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_io::File;
use kraftlog_io::rt::block_on;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;

/// Each thread calls its clone of `prepare`. `visit` gets each result with the position of its batch, in the order of the file.
/// Returns the number of threads that the file is worth.
///
/// With more than one thread, the call blocks, and the file must work on any thread.
pub async fn read_in_order<T: Send>(
    file: &dyn File,
    threads_max: NonZeroUsize,
    prepare: impl FnMut(&Batch<'_>) -> T + Clone + Sync,
    visit: impl FnMut(u64, &BatchHeader, T) + Send,
) -> Result<NonZeroUsize, SnapshotError> {
    let outline = Outline::read(file, file.len().await?).await?;
    let workers = outline.workers(|| threads_max);
    let reading = InOrder::new(outline, workers, visit);

    let serve = async || {
        let serving = reading.serve(file, prepare.clone(), |visit, placed, prepared| {
            visit(placed.position, &placed.header, prepared);
            ControlFlow::Continue(())
        });
        serving.await
    };
    if workers > NonZeroUsize::MIN {
        // This thread is inside an executor, where `block_on` is refused. So it only waits.
        on_threads(workers.get(), || block_on(serve()));
    }
    // Nothing is left if a thread could be started.
    serve().await;

    reading.finish().map(|_| workers)
}
