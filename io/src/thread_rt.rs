//! The runtime for real disks: a named thread for each lane, and the clocks and random numbers of the
//! machine.
//!
//! If a lane panics, the panic is logged, and everything that the lane owns is dropped. The owner of its
//! queue can use this drop to notify clients. Threads are not joined: a lane ends when its future ends, and a
//! lane itself may drop the last handle of a directory.

use crate::disk::{BoxFuture, Disk};
use crate::error::{IoError, Op, Result};
use crate::executor::{self, CatchPanic, Ended, Inside};
use crate::portable::PortableDisk;
use crate::probe::{self, Backend, BackendChoice, BackendError, BackendReport};
use crate::rt::{LaneFn, LocalFuture, Rt};
use crate::timer::{self, Sleep};
use crate::uring::Ring;
use std::future::Future;
use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::mpsc::sync_channel;
use std::time::Duration;

/// Threads, clocks, and random numbers of this machine, with one back end.
#[derive(Debug)]
pub struct ThreadRt {
    backend: Backend,
    /// Whether a lane may use the portable back end if it gets no ring.
    may_fall_back: bool,
}

impl ThreadRt {
    /// Chooses the back end for the lanes that will work in `dir`, and reports the choice with its reason.
    ///
    /// This does not read `KRAFTLOG_IO`; see [`BackendChoice::from_env_or`]. To test io_uring, it creates a
    /// file `kraftlog.probe` in `dir` and removes it.
    ///
    /// # Errors
    /// [`BackendError::Unsupported`] if `choice` is io_uring and it is not available. [`BackendError::Io`]
    /// with the path if `dir` cannot be read or tested.
    pub fn open(
        dir: &Path,
        choice: BackendChoice,
    ) -> std::result::Result<(Arc<dyn Rt>, BackendReport), BackendError> {
        let (backend, report) = probe::choose(dir, choice)?;
        timer::start().map_err(|e| IoError::new(Op::StartLane, dir, e))?;
        let may_fall_back = choice == BackendChoice::Auto;
        Ok((Arc::new(ThreadRt { backend, may_fall_back }), report))
    }
}

impl Rt for ThreadRt {
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        let (backend, may_fall_back) = (self.backend, self.may_fall_back);
        let lane_name = name.to_owned();
        start_thread(
            name,
            dir,
            move || Engine::start(backend, may_fall_back, &lane_name),
            |engine| engine.run(lane),
        )
    }

    fn spawn_shared_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        start_thread(name, dir, || Ok(Engine::Portable), |engine| engine.run(lane))
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        Box::pin(Sleep::new(time))
    }

    #[expect(clippy::disallowed_methods, reason = "this is the clock of `Rt`")]
    fn now(&self) -> Duration {
        // A clock before 1970 counts as 1970.
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default()
    }

    fn monotonic(&self) -> Duration {
        timer::monotonic()
    }

    fn random(&self) -> u64 {
        // If the system has no random numbers, the keys of std are good enough for ids.
        getrandom::u64().unwrap_or_else(|_| RandomState::new().hash_one(std::process::id()))
    }

    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        executor::block_on(future);
    }
}

/// Starts the thread of a lane, and returns when `start` has returned on it. Then the thread runs the lane to its end.
fn start_thread<E>(
    name: &str,
    dir: &Path,
    start: impl FnOnce() -> std::io::Result<E> + Send + 'static,
    run: impl FnOnce(E) -> Ended + Send + 'static,
) -> Result<()> {
    let failed = |e| IoError::new(Op::StartLane, dir, e);
    let (tell_started, started) = sync_channel(1);
    let lane = name.to_owned();
    std::thread::Builder::new()
        .name(name.to_owned())
        .spawn(move || match start() {
            Ok(engine) => {
                // Fails only if the caller's thread has ended.
                let _ = tell_started.send(Ok(()));
                if let Err(panic) = run(engine) {
                    let text = executor::panic_text(&*panic);
                    tracing::error!(lane, panic = text, "an I/O lane panicked and has ended");
                }
            }
            Err(error) => drop(tell_started.send(Err(error))),
        })
        .map_err(failed)?;
    match started.recv() {
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => Err(failed(error)),
        Err(_) => Err(failed(std::io::Error::other("the lane's thread ended while it started"))),
    }
}

/// The back end of one lane on its thread.
enum Engine {
    Portable,
    Uring(Ring),
}

impl Engine {
    fn start(backend: Backend, may_fall_back: bool, name: &str) -> std::io::Result<Engine> {
        match backend {
            Backend::Portable => Ok(Engine::Portable),
            Backend::Uring => match Ring::new() {
                Ok(ring) => Ok(Engine::Uring(ring)),
                // The probe got a ring, but this lane does not: memory or descriptors are used up.
                Err(error) if may_fall_back => {
                    tracing::warn!(lane = name, %error, "io_uring is not available for this lane; it uses the portable back end");
                    Ok(Engine::Portable)
                }
                Err(error) => Err(error),
            },
        }
    }

    fn run(self, lane: LaneFn) -> Ended {
        match self {
            Engine::Portable => executor::block_on(guarded(lane, PortableDisk::new())),
            Engine::Uring(ring) => {
                let _inside = Inside::enter();
                ring.run(|disk| guarded(lane, disk))
            }
        }
    }
}

/// Creates the lane's future at its first poll, so that a panic during the creation is caught too.
fn guarded(lane: LaneFn, disk: Arc<dyn Disk>) -> CatchPanic<LocalFuture<'static, ()>> {
    CatchPanic::new(Box::pin(async move { lane(disk).await }))
}
