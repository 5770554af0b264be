//! One run of a node, from open to close or crash: its state in memory, its tasks, and its messages.

use super::delay::Delays;
use super::ledger::{Checked, Ledger};
use super::records::NODES;
use crate::crash::check::chain;
use crate::crash::report::Tally;
use crate::crash::trace_event;
use kraftlog::{Epoch, Leader, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_io::sim::Machine;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::fmt::Display;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

const REQUEST_TIMEOUT_MS: u64 = 30;

/// What outlives the runs of the nodes.
#[derive(Default)]
pub(super) struct World {
    pub(super) ledger: RefCell<Ledger>,
    /// The nodes whose log is open.
    pub(super) nodes: RefCell<BTreeMap<NodeId, Rc<Node>>>,
    /// This node gets no messages, and its own are lost.
    pub(super) isolated: Cell<Option<NodeId>>,
    /// The snapshots that were damaged or removed.
    pub(super) damaged: RefCell<BTreeSet<(NodeId, SnapshotId)>>,
    /// The last part of a history has no faults and no delays.
    pub(super) is_calm: Arc<AtomicBool>,
    /// Simulated milliseconds.
    pub(super) ticks: Arc<AtomicU64>,
    pub(super) tally: RefCell<Tally>,
    /// The first one.
    pub(super) violation: RefCell<Option<String>>,
}

impl World {
    pub(super) fn node(&self, id: NodeId) -> Option<Rc<Node>> {
        self.nodes.borrow().get(&id).cloned()
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.ticks.load(Ordering::Relaxed)
    }

    pub(super) fn is_calm(&self) -> bool {
        self.is_calm.load(Ordering::Relaxed)
    }

    pub(super) fn trace(&self, id: NodeId, what: impl Display) {
        trace_event(&format_args!("{:>5} ms  node {id}: {what}", self.now_ms()));
    }

    /// Counts and traces an event.
    pub(super) fn event(&self, id: NodeId, name: &'static str, details: impl Display) {
        *self.tally.borrow_mut().events.entry(name).or_default() += 1;
        self.trace(id, format_args!("{name} {details}"));
    }

    pub(super) fn fail(&self, id: NodeId, what: &str) {
        self.violation.borrow_mut().get_or_insert_with(|| format!("node {id}: {what}"));
    }
}

/// The kinds of tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Task {
    Vote,
    Lead,
    Follow,
    Fetch,
    Answer,
    Transfer,
    Replay,
    Snapshot,
    Clean,
    Close,
    /// Only starts other tasks.
    Timer,
}

impl Task {
    /// One that calls the log.
    pub(super) fn any(rng: &mut fastrand::Rng) -> Task {
        use Task::*;
        let all = [Vote, Lead, Follow, Fetch, Answer, Transfer, Replay, Snapshot, Clean, Close];
        all[rng.usize(..all.len())]
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Role {
    #[default]
    Unattached,
    Candidate,
    Follower(Leader),
    /// `start` is the first offset of the epoch. One follower or the other has everything below `copied`.
    Leader {
        start: Offset,
        copied: Offset,
    },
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
    /// The newest epoch that it has heard of.
    pub(super) epoch: Cell<Epoch>,
    pub(super) role: Cell<Role>,
    /// When it has last heard of a leader, or voted.
    pub(super) heard_ms: Cell<u64>,
    /// The end of the last complete replay.
    pub(super) replayed: Cell<Offset>,
    pub(super) phase: Cell<Phase>,
    /// The tasks that have not ended.
    pub(super) tasks: RefCell<Vec<Task>>,
}

pub(super) struct Node {
    pub(super) id: NodeId,
    pub(super) log: MetadataLog,
    pub(super) world: Rc<World>,
    pub(super) machine: Weak<Machine>,
    pub(super) delays: Delays,
    /// In this run, these tasks are delayed much more often than the others.
    pub(super) slow: [Task; 2],
    pub(super) memory: Memory,
}

impl Node {
    pub(super) fn spawn<T>(self: &Rc<Self>, kind: Task, work: impl AsyncFnOnce(&Rc<Node>) -> T + 'static) {
        let node = Rc::clone(self);
        self.memory.tasks.borrow_mut().push(kind);
        let one_in = if self.slow.contains(&kind) { 8 } else { 200 };
        self.machine().spawn(self.delays.clone().run(one_in, async move {
            work(&node).await;
            let mut tasks = node.memory.tasks.borrow_mut();
            let at = tasks.iter().position(|task| *task == kind).expect("the task was added");
            tasks.remove(at);
        }));
    }

    /// Sends a request, which a new task of the other node handles. Without an answer in time, that task still continues.
    pub(super) async fn ask<T: 'static>(
        &self,
        to: NodeId,
        kind: Task,
        handle: impl AsyncFnOnce(&Rc<Node>) -> Option<T> + 'static,
    ) -> Option<T> {
        let is_connected = || self.world.isolated.get().is_none_or(|id| id != self.id && id != to);
        let answer = Rc::new(Cell::new(None));
        if let Some(peer) = self.world.node(to).filter(|peer| peer.runs() && is_connected()) {
            let answer = Rc::clone(&answer);
            peer.spawn(kind, async move |peer| answer.set(Some(handle(peer).await)));
        }
        let deadline = self.world.now_ms() + REQUEST_TIMEOUT_MS;
        while self.world.now_ms() < deadline {
            self.pause(2).await;
            if let Some(answer) = answer.take().filter(|_| is_connected()) {
                return answer;
            }
        }
        None
    }

    pub(super) fn peers(&self) -> impl Iterator<Item = NodeId> {
        NODES.into_iter().filter(|id| *id != self.id)
    }

    pub(super) fn machine(&self) -> Rc<Machine> {
        self.machine.upgrade().expect("a node stops with its machine")
    }

    /// Tasks continue to call the log until `close` has returned.
    pub(super) fn runs(&self) -> bool {
        self.memory.phase.get() != Phase::Closed
    }

    pub(super) fn leads(&self, epoch: Epoch) -> bool {
        self.runs()
            && self.memory.epoch.get() == epoch
            && matches!(self.memory.role.get(), Role::Leader { .. })
    }

    /// Ends the role of an older epoch. False if the node knows a newer one.
    pub(super) fn enter(&self, epoch: Epoch) -> bool {
        if epoch > self.memory.epoch.get() {
            self.memory.epoch.set(epoch);
            self.memory.role.set(Role::Unattached);
        }
        epoch == self.memory.epoch.get()
    }

    pub(super) fn reset_election_timer(&self) {
        self.memory.heard_ms.set(self.world.now_ms());
    }

    pub(super) fn rng(&self) -> fastrand::Rng {
        fastrand::Rng::with_seed(self.log.rt().random())
    }

    pub(super) async fn pause(&self, ms_max: u64) {
        self.log.rt().sleep(Duration::from_micros(self.rng().u64(1..ms_max * 1000))).await;
    }

    pub(super) fn event(&self, name: &'static str, details: impl Display) {
        self.world.event(self.id, name, details);
    }

    pub(super) fn check(&self, observe: impl FnOnce(&mut Ledger) -> Checked) {
        if let Err(what) = observe(&mut self.world.ledger.borrow_mut()) {
            self.world.fail(self.id, &what);
        }
    }

    /// The result of a call that another task may overtake. One that is refused forever keeps the node from catching up.
    pub(super) fn may_fail<T>(&self, result: Result<T, impl Error>) -> Option<T> {
        result.inspect_err(|error| self.world.trace(self.id, chain(error))).ok()
    }

    /// The result of a call that only `close` may make fail.
    pub(super) fn must_work<T>(&self, call: &str, result: Result<T, impl Error>) -> Option<T> {
        if let (Err(error), Phase::Open) = (&result, self.memory.phase.get()) {
            self.world.fail(self.id, &format!("{call} has failed: {}", chain(error)));
        }
        result.ok()
    }
}
