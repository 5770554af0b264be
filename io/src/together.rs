//! Runs independent operations at the same time, on every back end.
//!
//! With io_uring and on the simulated disk, they overlap. A plain system call ends before the next one begins, so the portable
//! back end runs them one after the other. `Auto` uses io_uring only for the operations in [`together`].

use futures_util::StreamExt;
use futures_util::stream::iter;
use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;

/// The largest number of futures that [`together`] runs at once. It limits their open files and their buffers.
pub const TOGETHER_MAX: usize = 32;

thread_local! {
    static IS_TOGETHER: Cell<bool> = const { Cell::new(false) };
}

/// Runs all futures, up to [`TOGETHER_MAX`] at once, and returns their results in the order of the futures. Their steps reach the
/// disk in any order. One that fails does not stop the others, so nothing is in flight on return.
///
/// ```
/// use kraftlog_io::{PortableDisk, atomic, rt, together};
///
/// let (dir, disk) = (tempfile::tempdir()?, PortableDisk::new());
/// let paths = [dir.path().join("a"), dir.path().join("b")];
/// let writes = paths.iter().map(|path| atomic::replace(&*disk, path, b"new", 0o644));
/// for written in rt::block_on(together(writes.collect())) {
///     written?;
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Cancel safety
/// Dropping the future drops all of them. See [`disk`](crate::disk) for changes that have begun.
pub async fn together<F: Future>(mut futures: Vec<F>) -> Vec<F::Output> {
    if futures.len() == 1 {
        return vec![futures.remove(0).await];
    }
    let mut all = pin!(iter(futures).buffered(TOGETHER_MAX).collect());
    poll_fn(|context| {
        let _outer = Restore(IS_TOGETHER.replace(true));
        all.as_mut().poll(context)
    })
    .await
}

/// True if the caller is one of several futures in [`together`]. This is not an argument of the operations, so that it also
/// passes through a disk that wraps another one.
pub(crate) fn is_together() -> bool {
    IS_TOGETHER.get()
}

/// Sets the earlier value again, also after a panic.
struct Restore(bool);

impl Drop for Restore {
    fn drop(&mut self) {
        IS_TOGETHER.set(self.0);
    }
}
