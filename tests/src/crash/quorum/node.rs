//! One run of a node, from open to close or crash: its tasks, its timers, and what it shows to the ledger.

use super::delay::Delays;
use super::ledger::{Checked, Ledger};
use super::view::View;
use super::world::World;
use super::writes::Writes;
use crate::crash::check::chain;
use futures_util::future::{Either, select};
use kraftlog::quorum::{Member, QuorumError, Response};
use kraftlog::{Election, Ends, EngineError, ErrorKind, Leader, NodeId, Offset};
use kraftlog_io::sim::Machine;
use std::cell::{Cell, RefCell};
use std::error::Error;
use std::fmt::Display;
use std::mem::Discriminant;
use std::path::PathBuf;
use std::pin::pin;
use std::rc::{Rc, Weak};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

pub(super) static QUORUM_STATE: LazyLock<PathBuf> =
    LazyLock::new(|| crate::crash::part_dir().join("quorum-state"));

/// The kinds of tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Task {
    Vote,
    Lead,
    ChangeVoters,
    Follow,
    Loop,
    Answer,
    Transfer,
    Subscribe,
    Snapshot,
    Clean,
    Close,
    /// Only starts other tasks.
    Timer,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    Open,
    Closing,
    Closed,
}

/// What a node forgets when it stops.
#[derive(Default)]
pub(super) struct Memory {
    /// When it has last asked for a vote.
    pub(super) campaign_ms: Cell<u64>,
    /// When a leader has last served its fetch.
    pub(super) served_ms: Cell<u64>,
    /// The leader that its follower has last advised to restart.
    pub(super) ahead_of: Cell<Option<Leader>>,
    /// The end of what its subscription has delivered.
    pub(super) delivered: Cell<Offset>,
    /// The kind of its last obstacle.
    pub(super) obstacle: Cell<Option<Discriminant<QuorumError>>>,
    /// With these errors, its loop may fail, because it has got a part of a damaged snapshot.
    pub(super) transfer_excuses: Cell<&'static [ErrorKind]>,
    pub(super) had_full_disk: Cell<bool>,
    /// It has a fault with which any call may fail.
    pub(super) is_excused: Cell<bool>,
    pub(super) phase: Cell<Phase>,
    /// The tasks that have not ended.
    pub(super) tasks: RefCell<Vec<Task>>,
    /// Answers that have reached it after its timeout, or for the second time.
    pub(super) strays: Rc<RefCell<Vec<Response>>>,
    /// The age of its write at the last tick.
    write_age: Cell<Duration>,
    /// What the ledger has last seen.
    shown: Cell<Option<(Election, Ends)>>,
}

/// What a node shares with its runtime.
#[derive(Default)]
pub(super) struct Switches {
    /// Since the ledger has last seen this node.
    pub(super) lanes_have_run: AtomicBool,
    pub(super) is_loader_stuck: AtomicBool,
    pub(super) clock_ahead_seconds: AtomicI64,
}

pub(super) struct Node {
    pub(super) id: NodeId,
    pub(super) member: Member,
    pub(super) world: Rc<World>,
    pub(super) machine: Weak<Machine>,
    pub(super) writes: Arc<Writes>,
    pub(super) switches: Arc<Switches>,
    pub(super) delays: Delays,
    /// In this run, these tasks are delayed much more often than the others.
    pub(super) slow: [Task; 2],
    pub(super) memory: Memory,
}

impl Switches {
    pub(super) fn wall_clock(&self, now: Duration) -> Duration {
        let ahead = self.clock_ahead_seconds.load(Ordering::Relaxed);
        Duration::new(now.as_secs().saturating_add_signed(ahead), now.subsec_nanos())
    }
}

impl Task {
    /// One that calls the engine.
    pub(super) fn any(rng: &mut fastrand::Rng) -> Task {
        use Task::*;
        let all = [Vote, Lead, Follow, Loop, Answer, Transfer, Subscribe, Snapshot, Clean, Close];
        all[rng.usize(..all.len())]
    }
}

impl Node {
    pub(super) fn spawn<T>(self: &Rc<Self>, kind: Task, work: impl AsyncFnOnce(&Rc<Node>) -> T + 'static) {
        let node = Rc::clone(self);
        self.machine().spawn(async move {
            node.run_as(kind, Box::pin(work(&node))).await;
        });
    }

    /// Runs the work with the delays of its kind. This future must be polled to its end.
    pub(super) async fn run_as<T>(&self, kind: Task, work: impl Future<Output = T>) -> T {
        self.memory.tasks.borrow_mut().push(kind);
        let one_in = if self.slow.contains(&kind) { 8 } else { 200 };
        let result = self.delays.clone().run(one_in, work).await;

        let mut tasks = self.memory.tasks.borrow_mut();
        let at = tasks.iter().position(|task| *task == kind).expect("the task was added");
        tasks.remove(at);
        result
    }

    pub(super) fn has_task(&self, kind: Task) -> bool {
        self.memory.tasks.borrow().contains(&kind)
    }

    pub(super) fn machine(&self) -> Rc<Machine> {
        self.machine.upgrade().expect("a node stops with its machine")
    }

    pub(super) fn close(self: &Rc<Self>) {
        if !self.is_open() {
            return;
        }

        self.memory.phase.set(Phase::Closing);
        self.spawn(Task::Close, async |node| {
            node.event("close", "");
            if let Err(error) = node.member.close().await
                && !node.lacks_space(&error)
            {
                node.world.fail(node.id, &format!("close has failed: {error:?}"));
            }
            node.memory.phase.set(Phase::Closed);
        });
    }

    pub(super) fn is_open(&self) -> bool {
        self.memory.phase.get() == Phase::Open
    }

    /// Tasks continue to call the engine until `close` has returned.
    pub(super) fn runs(&self) -> bool {
        self.memory.phase.get() != Phase::Closed
    }

    pub(super) fn has_ended(&self) -> bool {
        !self.runs() && self.memory.tasks.borrow().is_empty()
    }

    pub(super) fn leads(&self) -> bool {
        self.member.election().leader == Some(self.id)
    }

    pub(super) fn loaded_end(&self) -> Offset {
        Offset(self.member.loader().image().provenance().end_offset)
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.world.clock.now_ms()
    }

    pub(super) fn rng(&self) -> fastrand::Rng {
        fastrand::Rng::with_seed(self.delays.rt.random())
    }

    /// True once in this many calls, and never in the calm time.
    pub(super) fn chance(&self, one_in: u64) -> bool {
        !self.world.clock.is_calm() && self.rng().u64(..one_in) == 0
    }

    /// Decides by [`chance`](Node::chance) whether a fault happens, and counts it.
    pub(super) fn suffers(&self, fault: &'static str, one_in: u64) -> bool {
        let happens = self.chance(one_in);
        if happens {
            self.event(fault, "");
        }
        happens
    }

    pub(super) async fn pause(&self, ms_max: u64) {
        self.delays.rt.sleep(Duration::from_micros(self.rng().u64(1..ms_max * 1000))).await;
    }

    pub(super) async fn timeout<T>(&self, limit: Duration, call: impl Future<Output = T>) -> Option<T> {
        match select(pin!(call), self.delays.rt.sleep(limit)).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(_) => None,
        }
    }

    /// Sometimes drops the future of a call before its end.
    pub(super) async fn may_drop<T>(&self, call: impl Future<Output = T>) -> Option<T> {
        if !self.chance(12) {
            return Some(call.await);
        }

        let micros_max = 250 << self.rng().u32(..7);
        let result = self.timeout(Duration::from_micros(self.rng().u64(..micros_max)), call).await;
        if result.is_none() {
            self.event("future dropped", "");
        }
        result
    }

    pub(super) fn event(&self, name: &'static str, details: impl Display) {
        self.world.event(self.id, name, details);
    }

    /// Shows the ledger what this node has written, and its state.
    pub(super) fn show(&self) {
        // In most ticks, nothing happens. Without a lane, a call can only end a leadership or raise the high watermark.
        let state = Some((self.member.election(), self.member.unchecked_log().ends()));
        let lanes_have_run = self.switches.lanes_have_run.swap(false, Ordering::Relaxed);
        if self.memory.shown.replace(state) == state && !lanes_have_run {
            return;
        }

        let quorum_state = self.machine().disk().read(&QUORUM_STATE);
        self.tell(|ledger| {
            ledger.stores(self.id, quorum_state)?;
            self.writes.take_batches().iter().try_for_each(|batch| ledger.writes(self.id, batch))?;
            ledger.look(self.id, View::of(&self.member))
        });
    }

    /// A write counts when it has ended, so one that hangs excuses nothing.
    pub(super) fn time_its_write(&self) {
        let age = self.member.metrics().oldest_write_age();
        let before = self.memory.write_age.replace(age);
        if age < before {
            self.world.note_time(before);
        }
    }

    /// Gives the ledger an observation, after the state that belongs to it.
    pub(super) fn check(&self, observe: impl FnOnce(&mut Ledger) -> Checked) {
        self.show();
        self.tell(observe);
    }

    /// The result of a call that another task may overtake. One that is refused forever keeps the node from catching up.
    pub(super) fn may_fail<T>(&self, result: Result<T, impl Error>) -> Option<T> {
        result.inspect_err(|error| self.world.trace(self.id, chain(error))).ok()
    }

    /// The result of a call that may fail only with one of these kinds, during a close, or for lack of space.
    pub(super) fn allow<T>(
        &self,
        kinds: &[ErrorKind],
        call: &str,
        result: Result<T, EngineError>,
    ) -> Option<T> {
        if let Err(error) = &result
            && self.is_open()
            && !self.memory.is_excused.get()
            && !self.lacks_space(error)
            && !kinds.contains(&error.kind())
        {
            self.world.fail(self.id, &format!("{call} has failed: {error:?}"));
        }
        self.may_fail(result)
    }

    pub(super) fn must_work<T>(&self, call: &str, result: Result<T, EngineError>) -> Option<T> {
        self.allow(&[], call, result)
    }

    fn lacks_space(&self, error: &EngineError) -> bool {
        self.memory.had_full_disk.get() && error.kind() == ErrorKind::Retry
    }

    fn tell(&self, observe: impl FnOnce(&mut Ledger) -> Checked) {
        // After a violation, the ledger may lack what the next observation builds on.
        if self.world.violation.borrow().is_some() {
            return;
        }

        let mut ledger = self.world.ledger.borrow_mut();
        if let Err(what) = observe(&mut ledger) {
            self.world.fail(self.id, &what);
        }
        for (name, offset) in ledger.take_events() {
            self.event(name, offset);
        }
    }
}
