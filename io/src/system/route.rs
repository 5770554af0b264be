//! Which calls go through a ring. This is the only difference between the back ends of a real disk.
//!
//! A lane with a [task](crate::task) ignores the route of its disk. Only its writes and syncs in the task use a ring, that of the caller.

use crate::error::{IoError, Op};
use crate::runs_on::{self, RunsOn};
use crate::together::is_together;
use crate::uring::call::{Answer, OutcomeUnknown};
use crate::uring::{self, Ring};
use std::path::Path;
use std::sync::Arc;
use std::{fmt, io};

/// Which calls of one disk use a ring.
#[derive(Clone)]
pub(crate) enum Route {
    /// Plain system calls.
    Plain,
    /// Everything goes through the ring.
    Ring(Arc<Ring>),
    /// Everything on the thread of the ring goes through it. Another thread would have to wake that one, so it makes plain calls.
    OwnRing(Arc<Ring>),
    /// Only reads go through the ring, because the kernel is too old for more.
    RingForReads(Arc<Ring>),
    /// The ring for calls that wait for the disk [`together`](crate::together()), and plain calls for all others.
    RingIfTogether(Arc<Ring>),
}

/// The kind of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Read,
    Sync,
    /// A write that usually needs only the memory of the kernel, and takes less time than a hand-over to another thread.
    Buffered,
    /// A call on a path. It usually takes as little time as a buffered write.
    Name,
}

impl Route {
    /// The back end that appends, as [`Disk::backend`](crate::Disk::backend) names it.
    pub(crate) fn backend(&self) -> &'static str {
        match self {
            Route::Plain | Route::RingIfTogether(_) => "portable",
            Route::Ring(_) | Route::OwnRing(_) | Route::RingForReads(_) => "uring",
        }
    }

    /// The ring for a call that begins now; `None` for a plain call.
    #[inline]
    pub(super) fn ring(&self, kind: Kind) -> Option<Arc<Ring>> {
        match runs_on::current() {
            Some(RunsOn::Task) if matches!(kind, Kind::Sync | Kind::Buffered) => return uring::of_task(),
            Some(_) => return None,
            None => {}
        }

        let ring = match self {
            Route::Ring(ring) => ring,
            Route::OwnRing(ring) if ring.is_driven_here() => ring,
            Route::RingForReads(ring) if kind == Kind::Read => ring,
            Route::RingIfTogether(ring) if matches!(kind, Kind::Read | Kind::Sync) && is_together() => ring,
            _ => return None,
        };
        Some(Arc::clone(ring))
    }

    /// True if a read first takes what the page cache has with a plain call, and uses the ring only for the rest.
    pub(super) fn reads_cache_first(&self) -> bool {
        matches!(self, Route::RingIfTogether(_))
    }
}

impl fmt::Debug for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.backend())
    }
}

/// Makes a plain call. A lane that runs in a task first moves to its helper thread.
#[inline]
pub(super) async fn blocking<T>(call: impl FnOnce() -> T) -> T {
    runs_on::move_to_helper().await;
    call()
}

/// The result from the ring, or that of a plain call if the ring has not made it.
#[inline]
pub(super) async fn or_plain(answer: Answer, plain: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    match answer {
        Some(result) => result.map(drop),
        None => blocking(plain).await,
    }
}

/// The error of a call. A change with an unknown outcome counts as a failed sync, so that nobody builds on it.
pub(super) fn failed(op: Op, path: &Path, cause: io::Error) -> IoError {
    IoError::new(if OutcomeUnknown::of(&cause).is_some() { Op::Sync } else { op }, path, cause)
}

#[cfg(all(test, feature = "testing"))]
mod tests {
    use super::*;
    use crate::conformance::{Outcome, behaviours};
    use crate::system::SystemDisk;

    /// `tests/conformance.rs` has the two other routes.
    #[test]
    fn the_mixed_routes_have_every_behaviour() {
        let ring = match crate::uring::shared() {
            Ok((ring, _)) => ring,
            Err(reason) => return kraftlog_not_run::not_run!("{reason}"),
        };
        for route in [Route::RingIfTogether(Arc::clone(&ring)), Route::RingForReads(ring)] {
            for behaviour in behaviours() {
                let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
                let runs = dirs
                    .iter()
                    .map(|dir| (behaviour.run)(SystemDisk::with(route.clone()), dir.path().into()));
                if let Outcome::NotRun(reason) = &crate::rt::block_on(crate::together(runs.collect()))[0] {
                    kraftlog_not_run::not_run!("{}: {reason}", behaviour.name);
                }
            }
        }
    }
}
