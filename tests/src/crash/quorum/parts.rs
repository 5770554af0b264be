//! The parts of a history, and what the nodes must reach in each.
//!
//! 1. Faults and delays. Then the calm time begins. In three of five histories, `progress.rs` comes next.
//! 2. All nodes follow one leader, and deliver a new commit. In the other two of five histories,
//!    `catch_up.rs` comes next, and then this part again.
//! 3. The leadership does not move, although one follower loses its connection and campaigns.
//! 4. The clients stop. Each node has all committed records, and so each acknowledged append.
//! 5. The leader is replaced while it is paused, and then gets reads (`deposed.rs`).
//! 6. All nodes close, and each call returns.

use super::cluster::Cluster;
use super::election;
use super::node::{Node, Task};
use super::setup::TIMEOUT_MS;
use super::view::View;
use super::world::FAULTS_MS;
use crate::crash::report::Tally;
use kraftlog::Leader;
use kraftlog_io::sim::SimDisk;
use std::rc::Rc;

/// The limit for each wait in the calm time.
const PATIENCE_MS: u64 = 10_000;
/// For this long, the nodes must recover without help.
const OPERATOR_DELAY_MS: u64 = 3000;

impl Cluster {
    /// Returns what was tried, and the first violation with the files of all nodes.
    pub(super) fn run(mut self, shows_progress: bool) -> (Tally, Option<(String, SimDisk)>) {
        let found = self.run_parts(shows_progress).err().map(|what| (what, self.files()));

        // Nodes and world refer to each other.
        self.world.nodes.take();
        (self.world.tally.take(), found)
    }

    fn run_parts(&mut self, shows_progress: bool) -> Result<(), String> {
        while !self.world.clock.is_calm() {
            self.disturb();
            self.tick()?;
            self.restart_closed();
        }

        if shows_progress {
            self.show_progress()?;
        }
        if self.world.has_lost_snapshots.get() {
            return Ok(());
        }

        let mut leader = self.recover()?;
        if !shows_progress {
            self.show_catch_up()?;
            leader = self.recover()?;
        }
        self.keep_leader(leader)?;
        self.compare_nodes()?;
        self.read_on_deposed_leader()?;

        self.nodes().iter().for_each(Node::close);
        self.wait("end its calls after close", |_| {}, Node::has_ended)
    }

    /// Frees the disks, and lets all nodes start and write what they have queued.
    pub(super) fn settle(&mut self) -> Result<(), String> {
        self.world.setup.ids().for_each(|id| self.free_disk(id));

        // What the last faults have begun, such as a close or a resignation, needs this time.
        self.wait_for_starts(TIMEOUT_MS)?;

        // The ledger knows a change of the voters only when it is written, and a late lane may have a long queue.
        for id in self.world.setup.ids() {
            let is_idle = |node: &Node| node.id != id || node.member.metrics().oldest_write_age().is_zero();
            self.wait("write its queue", Cluster::restart_closed, is_idle)?;
        }
        self.wait_for_starts(0)
    }

    pub(super) fn wait_for_starts(&mut self, ms_min: u64) -> Result<(), String> {
        let settled_ms = self.world.clock.now_ms() + ms_min;
        self.wait("start", Cluster::restart_closed, |node| node.is_open() && node.now_ms() >= settled_ms)
    }

    pub(super) fn recover(&mut self) -> Result<Leader, String> {
        self.join_network();
        self.settle()?;

        let end = self.world.ledger.borrow().committed_end();
        self.wait("deliver a new commit", Cluster::help_observers, |node| node.memory.delivered.get() > end)?;
        self.wait("follow the newest leader", Cluster::help_observers, is_with_newest_leader)?;
        Ok(self.world.ledger.borrow().newest_leader().expect("the nodes follow it"))
    }

    /// As in Kafka, no leader serves a fetch with a higher epoch, or adopts that epoch. So an observer that has the epoch of a lost election
    /// waits for the next one. Its follower tells the operator to restart the leader then.
    fn help_observers(&mut self) {
        self.restart_closed();
        if self.world.clock.now_ms() < FAULTS_MS + OPERATOR_DELAY_MS {
            return;
        }

        let nodes = self.nodes();
        let Some(leader) = nodes.iter().find(|node| node.is_open() && node.leads()) else { return };
        let election = leader.member.election();

        if let Some(ahead) = nodes.iter().find(|node| node.memory.ahead_of.get() == election.known_leader()) {
            ahead.event("observer ahead of the leader", election.epoch);
            leader.close();
        }
    }

    fn keep_leader(&mut self, leader: Leader) -> Result<(), String> {
        let other = self.world.setup.any_other(leader.node, &mut self.rng);
        if self.world.ledger.borrow().has_majority_without(other) {
            self.world.separated.borrow_mut().insert(other);
        }
        self.expect_leader(leader, 2 * TIMEOUT_MS)?;

        self.join_network();
        self.world.node(other).expect("all nodes run").spawn(Task::Vote, election::campaign);
        self.expect_leader(leader, TIMEOUT_MS)
    }

    fn expect_leader(&self, leader: Leader, for_ms: u64) -> Result<(), String> {
        for _ in 0..for_ms {
            self.tick()?;
            for node in self.nodes() {
                let election = node.member.election();
                if election.known_leader() != Some(leader) {
                    return Err(format!(
                        "{leader} reaches a majority, but node {} has {election:?}",
                        node.id
                    ));
                }
            }
        }
        Ok(())
    }

    fn compare_nodes(&mut self) -> Result<(), String> {
        self.world.has_clients.set(false);
        self.wait(
            "get all committed records",
            |_| {},
            |node| {
                let end = node.world.ledger.borrow().committed_end();
                [node.member.unchecked_log().end_offset(), node.memory.delivered.get(), node.loaded_end()]
                    == [end; 3]
            },
        )?;

        for node in self.nodes() {
            node.check(|ledger| ledger.ends_with(&node.member.loader().image()));
            node.check(|ledger| ledger.rests(node.id));
        }
        self.tick()
    }

    /// Runs until all nodes are done at one moment, and calls `between` after each tick.
    pub(super) fn wait(
        &mut self,
        what: &str,
        between: fn(&mut Cluster),
        is_done: impl Fn(&Node) -> bool,
    ) -> Result<(), String> {
        let world = Rc::clone(&self.world);
        let deadline = world.clock.now_ms() + PATIENCE_MS;

        while let Some(id) = world.setup.ids().find(|id| !world.node(*id).is_some_and(|node| is_done(&node)))
        {
            if world.clock.now_ms() > deadline {
                let states = self.describe();
                return Err(format!("node {id} does not {what} in {PATIENCE_MS} ms without faults{states}"));
            }
            self.tick()?;
            between(self);
        }
        Ok(())
    }

    pub(super) fn describe(&self) -> String {
        self.nodes().iter().map(|node| describe(node)).collect()
    }

    pub(super) fn nodes(&self) -> Vec<Rc<Node>> {
        self.world.nodes.borrow().values().cloned().collect()
    }
}

/// True if the node is that leader, or was just served by it, and takes part in no election.
fn is_with_newest_leader(node: &Node) -> bool {
    let newest = node.world.ledger.borrow().newest_leader();
    let is_served = node.now_ms() < node.memory.served_ms.get() + TIMEOUT_MS / 4;

    node.member.election().known_leader() == newest
        && (node.leads() || is_served)
        && !node.has_task(Task::Vote)
        && node.now_ms() > node.memory.campaign_ms.get() + TIMEOUT_MS
}

fn describe(node: &Node) -> String {
    let (phase, mut tasks) = (node.memory.phase.get(), node.memory.tasks.borrow().clone());
    tasks.truncate(20);

    let errors = (node.member.obstacle(), node.member.loader().snapshot_failure());
    let (id, view) = (node.id, View::of(&node.member));
    format!("\n  node {id}: {phase:?} with the tasks {tasks:?}, the errors {errors:?}, and {view:?}")
}
