//! Gives the batches of a snapshot file to the caller's function, on several threads and in any order.

use crate::files::snapshot::file::Source;
use crate::files::snapshot::in_order::{InOrder, Outline, on_threads};
use crate::values::snapshot::fault::SnapshotError;
use kraftlog_codecs::batch::Batch;
use kraftlog_io::{OpenHow, PortableDisk};
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::Path;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// Reads a snapshot file on up to `threads` threads, including this one. Each thread gets a state from `begin` and gives its
/// batches to `fold`. Returns the states.
///
/// The order of the batches is not defined, so `fold` must not depend on it. Header and footer are checked, but not given to
/// `fold`; [`SnapshotFile::head`](crate::snapshot::SnapshotFile::head) has the voters. `fold` cannot return an error: keep it in the state.
///
/// ```
/// # fn load(log: &kraftlog::MetadataLog, id: kraftlog::SnapshotId) -> Result<(), Box<dyn std::error::Error>> {
/// use kraftlog::snapshot::fold_file;
///
/// let threads = std::thread::available_parallelism()?;
/// let counts = fold_file(log.snapshot_path(id), threads, || 0, |records, batch| *records += batch.header().records_count)?;
/// println!("{} records", counts.iter().sum::<i32>());
/// # Ok(())
/// # }
/// ```
///
/// # Errors
/// As [`SnapshotFile::next_batch`](crate::snapshot::SnapshotFile::next_batch): the first fault in the file. `fold` may have seen batches
/// before and after it.
///
/// # Panics
/// If `begin` or `fold` panics.
pub fn fold_file<S: Send>(
    path: impl AsRef<Path>,
    threads: NonZeroUsize,
    begin: impl Fn() -> S + Sync,
    fold: impl Fn(&mut S, &Batch<'_>) + Sync,
) -> Result<Vec<S>, SnapshotError> {
    let (path, len) = (path.as_ref(), Source::open(path.as_ref())?.len);
    let file = at_once(PortableDisk::new().open(path, OpenHow::Read))?;
    let reading = InOrder::new(at_once(Outline::read(&*file, len))?, threads, ());
    let work = || {
        let mut state = begin();
        let prepare = |batch: &Batch<'_>| {
            if !batch.header().is_control() {
                fold(&mut state, batch);
            }
        };
        at_once(reading.serve(&*file, prepare, |(), _, ()| ControlFlow::Continue(())));
        state
    };
    let states = on_threads(threads.get() - 1, work, work);
    reading.finish().map(|()| states)
}

/// The portable disk makes plain calls, so its futures need no executor. One would forbid blocking calls in `fold`.
fn at_once<F: Future>(future: F) -> F::Output {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => output,
        Poll::Pending => unreachable!("the portable disk never waits"),
    }
}
