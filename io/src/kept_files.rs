//! Files that stay open only so that reads are faster. A call that finds no free handle closes those of the whole process, and
//! tries again. So they never make a write fail.

use parking_lot::Mutex;
use rustix::io::Errno;
use std::io;
use std::sync::{Arc, Weak};

static KEEPERS: Mutex<Vec<Weak<dyn Keeper>>> = Mutex::new(Vec::new());

/// The owner of files that [may stay open](crate::File::may_stay_open).
pub trait Keeper: Send + Sync {
    /// Any thread that may block can call it.
    fn close_kept_files(&self);
}

/// The keeper is asked for as long as it exists.
pub fn register(keeper: &Arc<impl Keeper + 'static>) {
    let mut keepers = KEEPERS.lock();
    keepers.retain(|keeper| keeper.strong_count() > 0);
    keepers.push(Arc::downgrade(keeper) as Weak<dyn Keeper>);
}

pub(crate) fn lacks_handles(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

/// Closes all kept files, and then makes the call.
pub(crate) fn after_closing<T>(call: impl FnOnce() -> T) -> T {
    let keepers = KEEPERS.lock().clone();
    keepers.iter().filter_map(Weak::upgrade).for_each(|keeper| keeper.close_kept_files());
    call()
}
