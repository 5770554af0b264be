//! The fence of a directory: the first cause for which it is [`Fenced`]. It stays until the log is closed.
//!
//! Invariants: the first cause is the one that everybody gets; a task that has seen the fence never sees the log
//! without it. A group commit that is running when another lane raises the fence still ends by its own sync; what
//! is queued after it is refused.

use crate::sync::OnceLock;
use crate::sync::guard::emit_without_panic;
use crate::values::error::Fenced;
use crate::values::target::target;
use kraftlog_io::IoError;

/// Empty while the log may write.
pub(crate) struct Fence {
    first: OnceLock<Fenced>,
}

impl Fence {
    pub(crate) fn new() -> Fence {
        Fence { first: OnceLock::new() }
    }

    /// Keeps `cause` if it is the first. Returns the first cause. The caller then wakes the tasks that wait.
    pub(crate) fn raise(&self, cause: IoError) -> Fenced {
        let fenced = self.first.get_or_init(|| {
            emit_without_panic(|| {
                tracing::error!(target: target!(), %cause, reason = %cause.cause, path = %cause.path.display(), "the directory is fenced");
            });
            Fenced { cause }
        });
        fenced.clone()
    }

    /// The first cause, if there is one.
    pub(crate) fn get(&self) -> Option<&Fenced> {
        self.first.get()
    }
}
