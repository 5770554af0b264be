//! What outlives the runs of the nodes: the time, the network, the ledger, and the counts of events.

use super::catch_up::CatchUp;
use super::ledger::Ledger;
use super::links::Links;
use super::node::Node;
use super::setup::Setup;
use crate::crash::report::Tally;
use crate::crash::trace_event;
use kraftlog::{Leader, NodeId, Offset, SnapshotId};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The length of the first part of a history.
pub(super) const FAULTS_MS: u64 = 3000;

const QUICK: Duration = Duration::from_millis(10);

/// Simulated milliseconds since the start of the history.
#[derive(Clone)]
pub(super) struct Clock(pub(super) Arc<AtomicU64>);

/// An append whose client has got its answer.
#[derive(Clone, Copy)]
pub(super) struct Acknowledged {
    pub(super) called_ms: u64,
    pub(super) leader: Leader,
    pub(super) end: Offset,
}

pub(super) struct World {
    pub(super) setup: Setup,
    pub(super) clock: Clock,
    pub(super) ledger: RefCell<Ledger>,
    /// The nodes whose log is open.
    pub(super) nodes: RefCell<BTreeMap<NodeId, Rc<Node>>>,
    pub(super) links: Links,
    /// These nodes reach only each other.
    pub(super) separated: RefCell<BTreeSet<NodeId>>,
    /// Each request from the first node to the second one is lost.
    pub(super) lost_requests: RefCell<BTreeSet<(NodeId, NodeId)>>,
    /// The same for the answers to these requests.
    pub(super) lost_answers: RefCell<BTreeSet<(NodeId, NodeId)>>,
    /// The answers to the announcements of this node, also those for reads, arrive when this is unset.
    pub(super) holds_answers_to: Cell<Option<NodeId>>,
    /// Between these nodes and the others, each answer with many bytes is lost.
    pub(super) behind_black_hole: RefCell<BTreeSet<NodeId>>,
    /// When each sync or transfer that was not quick has ended, and how long it took, in milliseconds.
    slow_steps: RefCell<Vec<(u64, u64)>>,
    /// One request in ten fails on each link, also in the calm time.
    pub(super) requests_fail: Cell<bool>,
    /// While this is set, a node falls behind or catches up.
    pub(super) catch_up: Cell<Option<CatchUp>>,
    /// Nodes that start from now on have segments for a large batch.
    pub(super) has_large_segments: Cell<bool>,
    /// While this is set, all other requests of candidates are lost.
    pub(super) only_pre_votes_of: Cell<Option<NodeId>>,
    /// Nodes may have lost their last snapshot. Nobody asks them for a new one.
    pub(super) has_lost_snapshots: Cell<bool>,
    /// The last one.
    pub(super) acknowledged: Cell<Option<Acknowledged>>,
    /// The value of the register in the last answer to any client.
    pub(super) last_heard_value: Cell<Option<u64>>,
    /// The nodes that were no new voters when they stopped.
    pub(super) were_not_new: RefCell<BTreeSet<NodeId>>,
    /// The snapshots that were damaged or removed.
    pub(super) damaged: RefCell<BTreeSet<(NodeId, SnapshotId)>>,
    /// Without clients, a leader appends nothing.
    pub(super) has_clients: Cell<bool>,
    pub(super) tally: RefCell<Tally>,
    /// The first one.
    pub(super) violation: RefCell<Option<String>>,
}

impl Clock {
    pub(super) fn tick(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// After its first part, a history has no random faults and no delays.
    pub(super) fn is_calm(&self) -> bool {
        self.now_ms() >= FAULTS_MS
    }

    pub(super) fn until_calm(&self) -> Duration {
        Duration::from_millis(FAULTS_MS.saturating_sub(self.now_ms()))
    }
}

impl World {
    pub(super) fn new(setup: Setup, links: Links, clock: Clock) -> World {
        World {
            setup,
            clock,
            ledger: RefCell::new(Ledger::new(setup)),
            nodes: RefCell::default(),
            links,
            separated: RefCell::default(),
            lost_requests: RefCell::default(),
            lost_answers: RefCell::default(),
            holds_answers_to: Cell::default(),
            behind_black_hole: RefCell::default(),
            slow_steps: RefCell::default(),
            requests_fail: Cell::default(),
            catch_up: Cell::default(),
            has_large_segments: Cell::default(),
            only_pre_votes_of: Cell::default(),
            has_lost_snapshots: Cell::default(),
            acknowledged: Cell::default(),
            last_heard_value: Cell::default(),
            were_not_new: RefCell::default(),
            damaged: RefCell::default(),
            has_clients: Cell::new(true),
            tally: RefCell::default(),
            violation: RefCell::default(),
        }
    }

    pub(super) fn node(&self, id: NodeId) -> Option<Rc<Node>> {
        self.nodes.borrow().get(&id).cloned()
    }

    pub(super) fn connects(&self, one: NodeId, other: NodeId) -> bool {
        let separated = self.separated.borrow();
        separated.contains(&one) == separated.contains(&other)
    }

    /// True if `from` never gets an answer of `to`.
    pub(super) fn is_one_way(&self, from: NodeId, to: NodeId) -> bool {
        [&self.lost_requests, &self.lost_answers].iter().any(|lost| lost.borrow().contains(&(from, to)))
    }

    pub(super) fn has_black_hole(&self, one: NodeId, other: NodeId) -> bool {
        let behind = self.behind_black_hole.borrow();
        behind.contains(&one) != behind.contains(&other)
    }

    /// A sync or a transfer has ended after this time.
    pub(super) fn note_time(&self, time: Duration) {
        if time > QUICK {
            self.slow_steps.borrow_mut().push((self.clock.now_ms(), time.as_millis() as u64));
        }
    }

    /// The slowest sync or transfer that has ended since this time, in milliseconds.
    pub(super) fn slowest_ms_since(&self, since_ms: u64) -> u64 {
        let steps = self.slow_steps.borrow();
        steps.iter().filter(|(ended_ms, _)| *ended_ms >= since_ms).map(|(_, ms)| *ms).max().unwrap_or(0)
    }

    pub(super) fn trace(&self, id: NodeId, what: impl Display) {
        trace_event(&format_args!("{:>5} ms  node {id}: {what}", self.clock.now_ms()));
    }

    /// For an event that is too frequent for the trace.
    pub(super) fn count(&self, name: &'static str) {
        *self.tally.borrow_mut().events.entry(name).or_default() += 1;
    }

    /// Counts and traces an event.
    pub(super) fn event(&self, id: NodeId, name: &'static str, details: impl Display) {
        self.count(name);
        self.trace(id, format_args!("{name} {details}"));
    }

    pub(super) fn fail(&self, id: NodeId, what: &str) {
        self.violation.borrow_mut().get_or_insert_with(|| format!("node {id}: {what}"));
    }
}
