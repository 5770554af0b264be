//! Who may use the draft of a leadership, and when.
//!
//! An append holds the draft while it checks its records, which takes seconds for millions of them. So only the
//! calls that are not async block their thread for it. An async call waits as a task, and never holds the draft
//! across an await. The phase has a lock of its own, which nobody holds for long.
//!
//! Whoever comes first after a release gets the draft. With a queue, a thread could block behind a task that only
//! this thread can run.

use super::draft::Draft;
use super::term::Term;
use crate::contents::observed::{Observed, View};
use crate::error::EngineError;
use crate::quorum::error::QuorumError;
use crate::sync::{ReentrantMutex, ReentrantMutexGuard};
use std::cell::RefCell;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Elected,
    Active,
    HandingOver,
}

pub(super) struct DraftLock {
    /// The tasks that wait for the draft are also woken through this.
    phase: Observed<Phase>,
    /// It exists from the activation on. With a plain mutex, a closure of `write` that calls its leadership would hang.
    draft: ReentrantMutex<RefCell<Option<Draft>>>,
}

/// Wakes the tasks that wait when it is dropped, also after a panic.
struct Held<'a> {
    // Fields are dropped in this order.
    draft: ReentrantMutexGuard<'a, RefCell<Option<Draft>>>,
    waiters: WakeOnDrop<'a>,
}

struct WakeOnDrop<'a>(&'a Observed<Phase>);

impl DraftLock {
    pub(super) fn new() -> DraftLock {
        DraftLock { phase: Observed::new(Phase::Elected), draft: ReentrantMutex::default() }
    }

    pub(super) fn phase(&self) -> Phase {
        self.phase.view()
    }

    /// Changes nothing if a hand-over has begun meanwhile.
    pub(super) async fn activate(&self, first: Draft) {
        self.when_free(|held| held.draft.replace(Some(first))).await;
        self.phase.change(|phase| {
            if *phase == Phase::Elected {
                *phase = Phase::Active;
            }
        });
    }

    /// Refuses each later step. One may still be running.
    pub(super) fn begin_hand_over(&self) {
        self.phase.change(|phase| *phase = Phase::HandingOver);
    }

    /// Waits for the end of the step that is running.
    pub(super) async fn released(&self) {
        self.when_free(|_| ()).await;
    }

    pub(super) fn check_active(&self, term: &Term) -> Result<(), EngineError> {
        check_active(term, self.phase())
    }

    /// Blocks this thread while another one has the draft.
    pub(super) fn run_blocking<T>(
        &self,
        term: &Term,
        step: impl FnOnce(&mut Draft) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        Held { draft: self.draft.lock(), waiters: WakeOnDrop(&self.phase) }.run(term, step)
    }

    /// The future ends in the poll that runs `step`.
    pub(super) async fn run<T>(
        &self,
        term: &Term,
        step: impl FnOnce(&mut Draft) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        self.when_free(|held| held.run(term, step)).await
    }

    async fn when_free<T>(&self, step: impl FnOnce(Held<'_>) -> T) -> T {
        let mut step = Some(step);
        let attempt = |_| {
            let held = Held { draft: self.draft.try_lock()?, waiters: WakeOnDrop(&self.phase) };
            step.take().map(|step| step(held))
        };
        self.phase.wait(attempt).await.expect("the phase is never closed")
    }
}

impl Held<'_> {
    fn run<T>(
        self,
        term: &Term,
        step: impl FnOnce(&mut Draft) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        check_active(term, self.waiters.0.view())?;

        let mut draft = self.draft.try_borrow_mut().map_err(|_| QuorumError::InsideWrite)?;
        step(draft.as_mut().expect("an active leadership has a draft"))
    }
}

impl Drop for WakeOnDrop<'_> {
    fn drop(&mut self) {
        self.0.wake_all();
    }
}

impl View for Phase {
    type Seen = Phase;

    fn view(&self) -> Phase {
        *self
    }
}

fn check_active(term: &Term, phase: Phase) -> Result<(), EngineError> {
    term.check()?;
    match phase {
        Phase::Elected => Err(QuorumError::NotActive { epoch: term.epoch }.into()),
        Phase::Active => Ok(()),
        Phase::HandingOver => Err(QuorumError::HandingOver { epoch: term.epoch }.into()),
    }
}
