//! What outlives the runs of the nodes: the time, the network, the ledger, and the counts of events.

use super::ledger::Ledger;
use super::node::Node;
use super::setup::Setup;
use crate::crash::report::Tally;
use crate::crash::trace_event;
use kraftlog::{NodeId, SnapshotId};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The length of the first part of a history.
pub(super) const FAULTS_MS: u64 = 3000;

/// Simulated milliseconds since the start of the history.
#[derive(Clone)]
pub(super) struct Clock(pub(super) Arc<AtomicU64>);

pub(super) struct World {
    pub(super) setup: Setup,
    pub(super) clock: Clock,
    pub(super) ledger: RefCell<Ledger>,
    /// The nodes whose log is open.
    pub(super) nodes: RefCell<BTreeMap<NodeId, Rc<Node>>>,
    /// These nodes reach only each other.
    pub(super) separated: RefCell<BTreeSet<NodeId>>,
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
    pub(super) fn new(setup: Setup, clock: Clock) -> World {
        World {
            setup,
            clock,
            ledger: RefCell::new(Ledger::new(setup)),
            nodes: RefCell::default(),
            separated: RefCell::default(),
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

    pub(super) fn trace(&self, id: NodeId, what: impl Display) {
        trace_event(&format_args!("{:>5} ms  node {id}: {what}", self.clock.now_ms()));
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
