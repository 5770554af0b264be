//! Threads of a command. `Scope::spawn` panics if the machine has no free thread.

use std::io;
use std::thread::{Builder, Scope, ScopedJoinHandle};

/// Starts a thread in a scope.
pub(crate) fn spawn<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    work: impl FnOnce() -> T + Send + 'scope,
) -> Result<ScopedJoinHandle<'scope, T>, NoThread> {
    Builder::new().spawn_scoped(scope, work).map_err(NoThread)
}

#[derive(Debug, thiserror::Error)]
#[error("could not start a thread; raise the limit on threads, or try again later")]
pub(crate) struct NoThread(#[source] io::Error);
