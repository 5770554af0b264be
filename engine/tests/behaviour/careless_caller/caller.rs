//! What the tasks share while the log is open, and the rules for every call: it ends, it returns `Closed` after a close, and a
//! refusal changes nothing.

use super::following::{Answer, Transfer};
use super::history::Serial;
use super::leading::HeldTicket;
use super::ledger::Ledger;
use super::outcome::{NoResult, Outcome, variant};
use super::quorum::Quorum;
use super::reading::Subscriber;
use super::trace::Trace;
use crate::support::faulty::Faults;
use crate::support::sim_node::part;
use fastrand::Rng;
use kraftlog::bootstrap::ReplayedState;
use kraftlog::loader::Loader;
use kraftlog::snapshot::SnapshotWriter;
use kraftlog::{Ends, Epoch, EpochEnd, MetadataLog, SnapshotId};
use kraftlog_codecs::names;
use kraftlog_io::sim::Machine;
use std::cell::{Cell, RefCell, RefMut};
use std::fmt::Debug;
use std::future::poll_fn;
use std::ops::Range;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

/// Simulated time after which the lanes have done all that was queued.
const SETTLED: Duration = Duration::from_millis(100);

/// Time after which a call counts as endless.
const ENDLESS: Duration = Duration::from_secs(600);

/// These refusals look only at the arguments, so a closed log may give them, too.
const WRONG_FOR_ANY_LOG: [&str; 4] = ["BadRecord", "Incomplete", "NegativeId", "OwnId"];

/// What stays from one open to the next.
pub(super) struct World {
    pub(super) rng: RefCell<Rng>,
    pub(super) quorum: RefCell<Quorum>,
    pub(super) ledger: RefCell<Ledger>,
    /// States of any age, for `activate`.
    pub(super) states: RefCell<Vec<ReplayedState>>,
    /// Answers of any age, for `apply_fetch`.
    pub(super) answers: RefCell<Vec<Answer>>,
}

impl World {
    pub(super) fn new(rng: &mut Rng) -> World {
        World {
            rng: RefCell::new(rng.fork()),
            quorum: RefCell::new(Quorum::new(rng.fork())),
            ledger: RefCell::default(),
            states: RefCell::default(),
            answers: RefCell::default(),
        }
    }
}

/// What calls have returned, and a later action of any task may use or drop.
#[derive(Default)]
pub(super) struct Held {
    pub(super) tickets: Vec<Rc<HeldTicket>>,
    pub(super) transfers: Vec<Transfer>,
    pub(super) writers: Vec<SnapshotWriter>,
    pub(super) subscribers: Vec<Subscriber>,
    pub(super) loader: Option<Loader>,
    /// The epochs that the node has won since this open.
    pub(super) wins: Vec<Epoch>,
    /// The last epoch that it has begun since this open.
    pub(super) led: Option<Epoch>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Open,
    Closing,
    Closed,
}

/// How a call differs from most others.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Rules {
    /// It waits for something that may never happen while the log is open.
    pub(super) waits: bool,
    /// It can succeed after a close, because it needs nothing more from the log.
    pub(super) outlives_log: bool,
    /// Its documentation says that the first steps may be done although it is refused.
    pub(super) has_steps: bool,
    /// Its documentation says that the future must not be dropped.
    pub(super) must_finish: bool,
}

/// All that a refused call must leave as it is.
#[derive(Debug, PartialEq, Eq)]
struct View {
    ends: Ends,
    position: EpochEnd,
    /// `None` while a loader runs, which writes snapshots at times of its own.
    snapshots: Option<Vec<(SnapshotId, u64)>>,
    quorum_state: Option<String>,
}

/// What the node runs on.
#[derive(Clone, Copy)]
pub(super) enum Ground<'a> {
    Sim(&'a Machine),
    Real(&'a Faults),
}

pub(super) struct Caller<'a> {
    pub(super) world: &'a World,
    pub(super) trace: &'a Trace,
    pub(super) ground: Ground<'a>,
    pub(super) log: MetadataLog,
    pub(super) has_node_id: bool,
    pub(super) held: RefCell<Held>,
    pub(super) phase: Cell<Phase>,
    /// There is one task, and the lanes finish their work after each call. So each change belongs to one call.
    pub(super) is_alone: Cell<bool>,
}

impl<'a> Caller<'a> {
    pub(super) fn new(
        world: &'a World,
        trace: &'a Trace,
        ground: Ground<'a>,
        log: MetadataLog,
        has_node_id: bool,
    ) -> Caller<'a> {
        let (phase, is_alone) = (Cell::new(Phase::Open), Cell::new(false));
        Caller { world, trace, ground, log, has_node_id, held: RefCell::default(), phase, is_alone }
    }

    pub(super) fn machine(&self) -> &Machine {
        let Ground::Sim(machine) = self.ground else { panic!("this step needs a simulated machine") };
        machine
    }

    pub(super) fn quorum(&self) -> RefMut<'_, Quorum> {
        self.world.quorum.borrow_mut()
    }

    pub(super) fn ledger(&self) -> RefMut<'_, Ledger> {
        self.world.ledger.borrow_mut()
    }

    pub(super) fn held(&self) -> RefMut<'_, Held> {
        self.held.borrow_mut()
    }

    pub(super) fn new_serial(&self) -> Serial {
        self.quorum().new_serial()
    }

    pub(super) fn one_in(&self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn below(&self, limit: usize) -> usize {
        self.world.rng.borrow_mut().usize(..limit)
    }

    pub(super) fn within(&self, range: Range<i64>) -> i64 {
        self.world.rng.borrow_mut().i64(range)
    }

    /// Mostly the last item, often one shortly before it, and sometimes any.
    pub(super) fn recent<T: Clone>(&self, items: &[T]) -> Option<T> {
        let age = match self.below(8) {
            0 => self.below(items.len().max(1)),
            1 | 2 => self.below(items.len().clamp(1, 4)),
            _ => 0,
        };
        items.iter().rev().nth(age).cloned()
    }

    /// Removes any item.
    pub(super) fn take_any<T>(&self, items: &mut Vec<T>) -> Option<T> {
        (!items.is_empty()).then(|| items.remove(self.below(items.len())))
    }

    /// Lets others run, for less than one step of the disk or for many.
    pub(super) async fn pause(&self) {
        let limit_us = [20, 300, 3000][self.below(3)];
        self.log.rt().sleep(Duration::from_micros(self.below(limit_us) as u64)).await;
    }

    pub(super) async fn settle(&self) {
        // On a real disk, no time is sure to be enough, and so no check relies on this.
        if let Ground::Sim(_) = self.ground {
            self.log.rt().sleep(SETTLED).await;
        }
    }

    pub(super) async fn call<T, E: Debug>(
        &self,
        name: &str,
        arguments: impl Debug,
        future: impl Future<Output = Result<T, E>>,
    ) -> Outcome<T> {
        self.call_with(Rules::default(), name, arguments, future).await
    }

    /// Makes one call, or begins it and drops it. No other task runs before its first poll, or between its end and the return.
    pub(super) async fn call_with<T, E: Debug>(
        &self,
        rules: Rules,
        name: &str,
        arguments: impl Debug,
        future: impl Future<Output = Result<T, E>>,
    ) -> Outcome<T> {
        let call = format!("{name} {arguments:?}");
        self.trace.step(format!("> {call}"));
        let was_closed = self.phase.get() == Phase::Closed;
        let before = self.is_alone.get().then(|| self.view());

        let (outcome, label) = match self.finish_or_drop(rules, &call, future).await {
            Some(Ok(value)) => (Ok(value), "ok".to_owned()),
            Some(Err(error)) => {
                let label = variant(&error);
                (Err(NoResult::of(&label)), label)
            }
            None => (Err(NoResult::Dropped), "dropped".to_owned()),
        };
        self.trace.count(&format!("{name}: {label}"));
        self.trace.step(format!("    {call}: {label}"));

        if was_closed && !rules.outlives_log && !WRONG_FOR_ANY_LOG.contains(&label.as_str()) {
            let is_closed = matches!(outcome, Err(NoResult::Closed | NoResult::Dropped));
            assert!(is_closed, "after the close, the answer to {call} is {label}");
        }
        if let Some(before) = before {
            self.settle().await;
            if matches!(outcome, Err(NoResult::Refused)) && !rules.has_steps {
                let after = self.view();
                assert!(
                    before == after,
                    "{call} is refused with {label}, but changes {before:?} to {after:?}"
                );
                self.trace.count("a refusal has changed nothing");
            }
        }
        outcome
    }

    async fn finish_or_drop<T>(
        &self,
        rules: Rules,
        call: &str,
        future: impl Future<Output = T>,
    ) -> Option<T> {
        let mut future = pin!(future);
        if !rules.must_finish && self.one_in(10) {
            return until(future, self.pause()).await;
        }

        if rules.waits {
            let result = until(future.as_mut(), self.log.rt().sleep(Duration::from_millis(3))).await;
            if result.is_some() || self.phase.get() == Phase::Open {
                return result;
            }
        }
        let result = until(future, self.log.rt().sleep(ENDLESS)).await;
        assert!(result.is_some(), "{call} does not end; the log is {:?}", self.phase.get());
        result
    }

    fn view(&self) -> View {
        let quorum_state = self.machine().disk().read(&part(names::QUORUM_STATE));
        let mut ends = self.log.ends();
        // The failed sync may be that of a loader, or of a file that the log writes at intervals.
        ends.is_fenced = false;

        View {
            ends,
            position: self.log.position(),
            snapshots: self.held().loader.is_none().then(|| self.log.snapshots()),
            quorum_state: quorum_state.map(|bytes| String::from_utf8(bytes).unwrap()),
        }
    }
}

/// The result of `future`, unless `limit` ends first.
pub(super) async fn until<T>(future: impl Future<Output = T>, limit: impl Future<Output = ()>) -> Option<T> {
    let (mut future, mut limit) = (pin!(future), pin!(limit));
    poll_fn(|context| match future.as_mut().poll(context) {
        Poll::Ready(result) => Poll::Ready(Some(result)),
        Poll::Pending => limit.as_mut().poll(context).map(|()| None),
    })
    .await
}

/// A call acts for `epoch`, and was not refused. The node had stored `stored` before it began.
pub(super) fn check_not_outdated(name: &str, epoch: Epoch, stored: Epoch) {
    assert!(
        epoch >= stored,
        "{name} is accepted for epoch {epoch}, after the node has stored epoch {stored}"
    );
}
