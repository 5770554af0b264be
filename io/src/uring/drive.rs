//! The thread of a ring: moves calls from the queue into the ring, answers them, and polls the lane that runs on this thread.
//!
//! tokio-uring submits entries just before its thread sleeps, and ignores an error of that system call. So the thread wakes up
//! every [tick](Ticks) while something is in flight, which submits them again. An empty entry tells a slow disk from a kernel that
//! takes no entries: it ends as soon as it is submitted. If it does not end in [`REFUSED_TICKS_MAX`] ticks, the ring stops.
//!
//! The drop of tokio-uring's runtime submits what is left, and waits for it. That fails if the kernel refuses the entries.
//! So the runtime is dropped only if nothing is in flight. After a panic, or if the ring has stopped, it is leaked with its buffers.

use super::call::Call;
use super::entry::{InRing, begin};
use super::queue::{Owner, Reply, Ring, TICK};
use super::signal::Signal;
use crate::error::panic_text;
use crate::executor::{self, Inside};
use crate::rt::LocalFuture;
use crate::ticks::Ticks;
use crate::timer;
use futures_util::FutureExt;
use std::future::poll_fn;
use std::io;
use std::mem::ManuallyDrop;
use std::panic::{catch_unwind, resume_unwind};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use tokio::task::unconstrained;

/// Small enough for the limits on locked memory of old kernels.
pub(super) const RING_ENTRIES: u32 = 64;
/// With the empty entry, the ring is never more than full. Otherwise tokio-uring would submit at once, and panic after an error.
const IN_FLIGHT_MAX: usize = RING_ENTRIES as usize - 1;
/// Five seconds. These are ticks and not a time, so that a process that was stopped for a while keeps its ring.
const REFUSED_TICKS_MAX: u32 = 500;

/// A ring and its executor, on the thread that created them.
pub(crate) struct Driver {
    runtime: tokio_uring::Runtime,
    in_flight: InFlight,
}

impl Driver {
    /// Creates the ring without flags. With `DEFER_TASKRUN`, tokio-uring never ends. After an error, tokio-uring may have leaked
    /// its executor.
    pub(super) fn new() -> io::Result<Driver> {
        let timer = timer::start()?;
        // It panics if its epoll has no space or no memory for the ring.
        let made = catch_unwind(|| tokio_uring::Runtime::new(tokio_uring::builder().entries(RING_ENTRIES)));
        let runtime = made
            .map_err(|panic| io::Error::new(io::ErrorKind::OutOfMemory, panic_text(&*panic).to_owned()))??;
        Ok(Driver {
            runtime,
            in_flight: InFlight {
                ring: Ring::new(Owner::OwnThread),
                calls: Vec::new(),
                ticks: Ticks::new(timer, TICK),
                empty: None,
            },
        })
    }

    pub(crate) fn ring(&self) -> Arc<Ring> {
        Arc::clone(&self.in_flight.ring)
    }

    /// Runs a lane to its end, and then everything that is still in flight.
    pub(crate) fn run(self, lane: LocalFuture<'static, ()>) {
        if let Some(lane) = self.run_until_stopped(lane) {
            executor::run_lane(lane);
        }
    }

    /// Returns the lane if the ring stopped before its end.
    pub(super) fn run_until_stopped(
        self,
        lane: LocalFuture<'static, ()>,
    ) -> Option<LocalFuture<'static, ()>> {
        let Driver { runtime, mut in_flight } = self;
        let runtime = ManuallyDrop::new(runtime);
        let _inside = Inside::enter();
        let task = async move { (in_flight.drive(lane).await, in_flight) };
        // As a task, because a completion can wake a task without a system call. Unconstrained, because tokio wakes a task that
        // has used its budget only when it runs again, and a parked thread does not run it.
        let ended = runtime.block_on(async { tokio_uring::spawn(unconstrained(task)).await });
        let (lane, in_flight) = ended.unwrap_or_else(|error| resume_unwind(error.into_panic()));
        if in_flight.is_empty() {
            drop(ManuallyDrop::into_inner(runtime));
        } else {
            // A drop would also submit the entries after their callers got an error.
            tracing::error!(
                "the kernel takes no more work from io_uring; plain system calls replace this ring"
            );
        }
        lane
    }
}

/// The entries in the ring.
struct InFlight {
    ring: Arc<Ring>,
    calls: Vec<(InRing, Reply)>,
    ticks: Ticks,
    /// The empty entry, and its age in ticks.
    empty: Option<(InRing, u32)>,
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.ring.close();
    }
}

impl InFlight {
    async fn drive(&mut self, lane: LocalFuture<'static, ()>) -> Option<LocalFuture<'static, ()>> {
        let signal = Signal::new(poll_fn(|context| Poll::Ready(context.waker().clone())).await);
        let (waker, mut lane) = (Waker::from(Arc::clone(&signal)), Some(lane));
        poll_fn(|_| {
            let context = &mut Context::from_waker(&waker);
            loop {
                // Completions arrive only while tokio runs, so none is missed between these two steps.
                self.answer_completed(context);
                signal.clear();
                // A lane that always wakes itself would keep the thread from sleeping, and so from submitting.
                if self.empty.is_none() {
                    lane.take_if(|lane| lane.poll_unpin(context).is_ready());
                }
                while self.calls.len() < IN_FLIGHT_MAX
                    && let Some((call, reply)) = self.ring.next(&waker)
                {
                    self.calls.push((begin(call, context), reply));
                }
                if !self.is_empty() {
                    return self.poll_refused(context);
                }
                if lane.is_none() {
                    return Poll::Ready(());
                }
                signal.park();
            }
        })
        .await;
        lane
    }

    fn is_empty(&self) -> bool {
        self.calls.is_empty() && self.empty.is_none()
    }

    fn answer_completed(&mut self, context: &mut Context<'_>) {
        self.calls.retain_mut(|(call, reply)| {
            call.poll_unpin(context).map(|answer| reply.set(answer)).is_pending()
        });
        self.empty.take_if(|(entry, _)| entry.poll_unpin(context).is_ready());
    }

    /// Ready if the kernel has taken no entry for too long.
    fn poll_refused(&mut self, context: &mut Context<'_>) -> Poll<()> {
        while self.ticks.take(context) {
            let (_, ticks) = self.empty.get_or_insert_with(|| (begin(Call::Nothing, context), 0));
            *ticks += 1;
            if *ticks > REFUSED_TICKS_MAX {
                return Poll::Ready(());
            }
        }
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use std::panic::AssertUnwindSafe;

    #[test]
    fn a_panic_of_the_driver_frees_no_buffer_that_is_in_the_ring() {
        let Ok(driver) = Driver::new() else {
            return kraftlog_not_run::not_run!("io_uring is not available");
        };
        let (ring, buf) = (driver.ring(), Bytes::from(vec![1; 100]));
        let file = Arc::new(tempfile::tempfile().unwrap());
        let write = Call::Write { file, position: 0, bufs: vec![buf.clone()], is_synced: false };
        drop(ring.call(write, &std::path::Path::new("/unnamed").into()));
        // The write enters the ring after the first poll, and a completion can only arrive when the thread sleeps.
        let mut has_run = false;
        let lane = poll_fn(move |context| {
            assert!(!std::mem::replace(&mut has_run, true), "a bug on the thread of the ring");
            context.waker().wake_by_ref();
            Poll::Pending
        });
        assert!(catch_unwind(AssertUnwindSafe(|| driver.run(Box::pin(lane)))).is_err());
        assert!(ring.is_closed());
        assert!(!buf.is_unique(), "the ring has dropped the buffer");
    }
}
