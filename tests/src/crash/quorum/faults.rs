//! What happens to machines and to their connections. The faults of single messages are in `network`.

use super::cluster::Cluster;
use super::election;
use super::node::{Node, Task};
use crate::crash::report::Tally;
use kraftlog::NodeId;
use kraftlog_io::sim::SimDisk;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

impl Cluster {
    /// What may happen in one millisecond.
    pub(super) fn disturb(&mut self) {
        let setup = self.world.setup;
        setup.ids().for_each(|id| self.disturb_node(id));

        match self.rng.u32(..3000) {
            0 => setup.ids().for_each(|id| self.cut_power(id)),
            1..10 => self.split_network(),
            10..30 => self.join_network(),
            30..35 => self.depose_leader(),
            _ => {}
        }
    }

    pub(super) fn join_network(&self) {
        for id in self.world.separated.take() {
            self.world.trace(id, "is connected again");
        }
    }

    pub(super) fn free_disk(&mut self, id: NodeId) {
        if self.full_disks.remove(&id) {
            self.world.trace(id, "has space again");
            self.machines[&id].disk().set_capacity(None);
        }
    }

    fn disturb_node(&mut self, id: NodeId) {
        let node = self.world.node(id);
        let is_in_task = node.as_ref().is_some_and(|node| node.has_task(self.stops_in[&id]));
        if self.rng.u32(..if is_in_task { 12 } else { 1500 }) == 0 {
            return match (self.rng.u8(..6), node) {
                (0..3, Some(node)) => node.close(),
                (3, _) => self.restart(id, "kill", SimDisk::fork),
                _ => self.cut_power(id),
            };
        }

        let Some(node) = node.filter(|node| node.runs()) else { return };
        match self.rng.u32(..6000) {
            // The simulated disk has no prepared space, so a write in one step would fail, and fence the log.
            0 | 90 if !node.writes.prefers_one_step => self.fill_disk(&node),
            1..80 => self.free_disk(id),
            80..85 => node.spawn(Task::Vote, election::campaign),
            85..90 => self.end_all_timers(),
            91..94 => self.set_clock(&node),
            _ => {}
        }
    }

    /// A node that campaigns grants pre-votes. So this can begin an election while the leader still works.
    pub(super) fn end_all_timers(&self) {
        for node in self.world.nodes.borrow().values().filter(|node| node.runs()) {
            node.spawn(Task::Vote, election::campaign);
        }
    }

    /// The others can elect a successor long before the leader checks its majority.
    fn depose_leader(&self) {
        if let Some(leader) = self.nodes().into_iter().find(|node| node.member.leadership().is_some()) {
            leader.event("isolation of the leader", "");
            self.world.separated.replace(BTreeSet::from([leader.id]));
            self.end_all_timers();
        }
    }

    /// The wall clock becomes wrong by up to ten years, in either direction.
    pub(super) fn set_clock(&mut self, node: &Node) {
        let seconds = self.rng.i64(-300_000_000..300_000_000) >> self.rng.u8(..28);
        node.event("clock jumps", format_args!("to {seconds} s ahead"));
        node.switches.clock_ahead_seconds.store(seconds, Ordering::Relaxed);
    }

    fn cut_power(&mut self, id: NodeId) {
        self.world.tally.borrow_mut().add(Tally { moments: 1, images: 1, ..Tally::default() });
        self.restart(id, "power cut", SimDisk::crash);
    }

    pub(super) fn fill_disk(&mut self, node: &Node) {
        node.event("full disk", "");
        node.memory.had_full_disk.set(true);
        self.world.ledger.borrow_mut().allow_early_start(node.id);

        self.full_disks.insert(node.id);
        self.machines[&node.id].disk().set_capacity(Some(0));
    }

    /// Separates one node from the others, or two of five.
    pub(super) fn split_network(&mut self) {
        let setup = self.world.setup;
        let first = self.rng.choice(Vec::from_iter(setup.ids())).expect("there are nodes");
        let mut group = BTreeSet::from([first]);

        if setup.nodes == 5 && self.rng.bool() {
            let second = setup.any_other(first, &mut self.rng);
            self.world.event(first, "minority group", format_args!("with {second}"));
            group.insert(second);
        } else {
            self.world.event(first, "isolation", "");
        }
        self.world.separated.replace(group);
    }
}
