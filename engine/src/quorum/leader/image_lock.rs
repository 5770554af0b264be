//! Who may use the image of a leadership, and when.
//!
//! An append holds the leader's image while it checks its records, which takes seconds for millions of them. So only the
//! calls that are not async block their thread for it. An async call waits as a task, and never holds the leader's image
//! across an await. Two flags tell without that lock whether the leadership is active.
//!
//! Whoever comes first after a release gets the leader's image. With a queue, a thread could block behind a task that only
//! this thread can run.

use super::leader_image::LeaderImage;
use super::tenure::Tenure;
use crate::quorum::error::QuorumError;
use crate::sync::observed::Observed;
use crate::sync::{AtomicBool, Ordering, ReentrantMutex, ReentrantMutexGuard};
use crate::values::engine_error::EngineError;
use std::cell::RefCell;
use std::time::Duration;

/// Most steps take a microsecond, and to wake a task costs more. So a task blocks for up to this time before it waits as a
/// task, unless another one waits already. Without that, 1,000 clients on two threads lost a third of their rate.
const SHORT_STEP: Duration = Duration::from_micros(200);

pub(crate) struct ImageLock {
    has_activated: AtomicBool,
    is_handing_over: AtomicBool,
    /// The tasks that wait for the leader's image.
    waiters: Observed<()>,
    /// It exists from the activation on. With a plain mutex, a closure of `write` that calls its leadership would hang.
    leader_image: ReentrantMutex<RefCell<Option<LeaderImage>>>,
}

/// Wakes the tasks that wait when it is dropped, also after a panic.
struct Held<'a> {
    // Fields are dropped in this order.
    leader_image: ReentrantMutexGuard<'a, RefCell<Option<LeaderImage>>>,
    _waiters: WakeOnDrop<'a>,
}

struct WakeOnDrop<'a>(&'a Observed<()>);

impl ImageLock {
    pub(super) fn new() -> ImageLock {
        ImageLock {
            has_activated: AtomicBool::new(false),
            is_handing_over: AtomicBool::new(false),
            waiters: Observed::new(()),
            leader_image: ReentrantMutex::default(),
        }
    }

    /// True if [`activate`](ImageLock::activate) can still change something.
    pub(super) fn awaits_activation(&self) -> bool {
        !self.has_activated.load(Ordering::Acquire) && !self.is_handing_over()
    }

    pub(super) async fn activate(&self, first: LeaderImage) {
        self.when_free(|held| held.leader_image.replace(Some(first))).await;
        self.has_activated.store(true, Ordering::Release);
    }

    pub(crate) fn is_handing_over(&self) -> bool {
        self.is_handing_over.load(Ordering::Acquire)
    }

    /// Refuses each later step. One may still be running.
    pub(super) fn begin_hand_over(&self) {
        self.is_handing_over.store(true, Ordering::Release);
    }

    /// Waits for the end of the step that is running.
    pub(super) async fn released(&self) {
        self.when_free(|_| ()).await;
    }

    pub(super) fn check_active(&self, tenure: &Tenure) -> Result<(), EngineError> {
        tenure.check()?;
        if self.is_handing_over() {
            return Err(QuorumError::HandingOver { epoch: tenure.epoch }.into());
        }
        if !self.has_activated.load(Ordering::Acquire) {
            return Err(QuorumError::NotActive { epoch: tenure.epoch }.into());
        }
        Ok(())
    }

    /// Blocks this thread while another one has the leader's image.
    pub(super) fn run_blocking<T>(
        &self,
        tenure: &Tenure,
        step: impl FnOnce(&mut LeaderImage) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        self.run_held(
            Held { leader_image: self.leader_image.lock(), _waiters: WakeOnDrop(&self.waiters) },
            tenure,
            step,
        )
    }

    /// The future ends in the poll that runs `step`.
    pub(super) async fn run<T>(
        &self,
        tenure: &Tenure,
        step: impl FnOnce(&mut LeaderImage) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        self.when_free(|held| self.run_held(held, tenure, step)).await
    }

    async fn when_free<T>(&self, step: impl FnOnce(Held<'_>) -> T) -> T {
        let mut step = Some(step);
        let attempt = |()| {
            let leader_image = if self.waiters.has_waiters() {
                self.leader_image.try_lock()
            } else {
                self.leader_image.try_lock_for(SHORT_STEP)
            };

            let held = Held { leader_image: leader_image?, _waiters: WakeOnDrop(&self.waiters) };
            step.take().map(|step| step(held))
        };

        self.waiters.wait(attempt).await.expect("the waiters are never closed")
    }

    fn run_held<T>(
        &self,
        held: Held<'_>,
        tenure: &Tenure,
        step: impl FnOnce(&mut LeaderImage) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        self.check_active(tenure)?;

        let mut leader_image = held.leader_image.try_borrow_mut().map_err(|_| QuorumError::InsideWrite)?;
        step(leader_image.as_mut().expect("an active leadership has an image"))
    }
}

impl Drop for WakeOnDrop<'_> {
    fn drop(&mut self) {
        self.0.wake_all();
    }
}
