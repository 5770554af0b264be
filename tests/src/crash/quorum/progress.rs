//! Progress: a sound majority commits, whatever has happened before, and whatever the other nodes do.
//!
//! After the random faults, only a majority of voters that are not new is healed. Each other node gets faults
//! that last: of its disk, of its loader, or of its links in one direction; or the links to all of these nodes lose
//! large answers. Clocks jump.
//!
//! **A commit must follow within 30 s, plus four times the slowest sync or transfer of the last minute.** These times
//! are for Kafka's timers, and shrink with those of a history. That commit is the first of three appends in a row,
//! which must each be committed and loaded by all healed nodes within [`APPEND_MS`]. If the nodes are distant,
//! one request in ten fails meanwhile, also between the healed ones. The limits are the same. That is left out
//! beside a black hole: each election that it spoils doubles a period there.
//!
//! - If there is no such majority, the rule for elections needs all voters, and all are healed.
//! - During a change of the voters, the healed nodes are a majority of the old set and of the new one.
//! - A healed node need not have the appends of a leader that it cannot reach, if that leader commits with
//!   others. Nor need an observer in a higher epoch, which reports that. Kafka has both limits, too.
//! - Several voters lose `quorum-state` only after a commit of the newest leader.

use super::cluster::Cluster;
use super::disk_fault::DiskFault;
use super::network::BLACK_HOLE_BYTES;
use super::node::{Node, QUORUM_STATE, Task};
use super::setup::{TIME_DIVISOR, TIMEOUT_MS};
use super::{leader, snapshots};
use kraftlog::{NodeId, Offset};
use kraftlog_io::sim::SimDisk;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

pub(super) const PROGRESS_MS: u64 = 30_000 / TIME_DIVISOR;
const RECENT_MS: u64 = 60_000 / TIME_DIVISOR;
/// Less than one sync of a slow disk, so that a leader with such a disk is not enough.
const APPEND_MS: u64 = 500;

impl Cluster {
    /// Afterwards, all nodes are sound again, unless they have lost their snapshots.
    pub(super) fn show_progress(&mut self) -> Result<(), String> {
        self.settle()?;
        match self.rng.u8(..5) {
            0 => self.lose_votes()?,
            1 => self.lose_snapshots()?,
            _ => {}
        }

        let faulty = if self.rng.u8(..6) == 0 { self.lose_campaigns()? } else { self.break_minority(None) };
        if self.world.setup.is_distant {
            self.let_requests_fail();
        }

        self.join_network();
        let slowest_ms = self.world.slowest_ms_since(self.world.clock.now_ms().saturating_sub(RECENT_MS));
        let ms = self.expect_appends(&faulty, PROGRESS_MS + 4 * slowest_ms)?;
        let event = if ms > PROGRESS_MS { "late progress" } else { "progress" };
        self.world.event(NodeId(0), event, format_args!("after {ms} ms"));

        self.end_lasting_faults(faulty);
        Ok(())
    }

    pub(super) fn let_requests_fail(&self) {
        self.world.event(NodeId(0), "requests fail for ever", "");
        self.world.requests_fail.set(true);
    }

    pub(super) fn end_lasting_faults(&mut self, faulty: BTreeSet<NodeId>) {
        self.world.requests_fail.set(false);
        self.world.lost_requests.take();
        self.world.lost_answers.take();
        self.world.behind_black_hole.take();
        if !self.world.has_lost_snapshots.get() {
            faulty.into_iter().for_each(|id| self.restart(id, "kill", SimDisk::fork));
        }
    }

    /// Some or all nodes start again without `quorum-state`.
    fn lose_votes(&mut self) -> Result<(), String> {
        let mut nodes = self.nodes();
        self.rng.shuffle(&mut nodes);
        // Without records, such a node would look like one that has lost its disk.
        nodes.retain(|node| node.member.ends().durable_end > Offset::ZERO);

        // An epoch that all voters have forgotten can get a second leader, as in Kafka.
        let is_remembered = self.world.ledger.borrow().has_newest_leader_committed();
        nodes.retain(|node| is_remembered || node.member.voters().len() > 1);
        let count = if is_remembered { self.rng.usize(1..=5) } else { 1 };

        let ids: Vec<NodeId> = nodes.into_iter().take(count).map(|node| node.id).collect();
        for id in ids {
            self.restart(id, "start without quorum-state", |disk, seed| {
                let disk = disk.fork(seed);
                disk.remove_file(&QUORUM_STATE).expect("a node with records has a vote");
                disk
            });
            self.world.ledger.borrow_mut().forgets_votes(id);
            self.world.were_not_new.borrow_mut().remove(&id);
        }
        self.wait_for_starts(0)
    }

    /// Some nodes fall behind. The others replace their records by a snapshot, which is then damaged.
    fn lose_snapshots(&mut self) -> Result<(), String> {
        self.split_network();
        self.world.has_lost_snapshots.set(true);
        self.run_for(4 * TIMEOUT_MS)?;

        // Without clients, nothing is committed after the snapshot.
        self.world.has_clients.set(self.rng.bool());
        self.run_for(TIMEOUT_MS / 2)?;
        for node in self.nodes() {
            node.memory.is_excused.set(true);
            node.spawn(Task::Snapshot, snapshots::keep_only_a_damaged_one);
        }

        self.run_for(TIMEOUT_MS)?;
        self.world.has_clients.set(true);
        Ok(())
    }

    /// The faulty nodes, which this returns, only cannot connect to others. Then a few nodes may win the
    /// pre-votes, and so get ahead of the leader. All other requests for votes are lost.
    fn lose_campaigns(&mut self) -> Result<BTreeSet<NodeId>, String> {
        self.join_network();
        self.world.has_clients.set(false);
        self.run_for(3 * TIMEOUT_MS)?;

        let (faulty, setup) = (self.choose_faulty(None), self.world.setup);
        for id in &faulty {
            self.world.lost_requests.borrow_mut().extend(setup.ids().map(|other| (*id, other)));
        }
        for _ in 0..3 {
            self.world.only_pre_votes_of.set(Some(NodeId(self.rng.i32(0..setup.nodes))));
            self.end_all_timers();
            self.run_for(TIMEOUT_MS / 4)?;
        }

        self.world.only_pre_votes_of.set(None);
        self.world.has_clients.set(true);
        Ok(faulty)
    }

    /// Returns the faulty nodes.
    pub(super) fn break_minority(&mut self, spared: Option<NodeId>) -> BTreeSet<NodeId> {
        let faulty = self.choose_faulty(spared);
        if self.rng.u8(..4) == 0 {
            self.open_black_hole(&faulty);
        } else {
            faulty.iter().for_each(|id| self.break_for_ever(*id));
        }

        let anyone = self.rng.choice(self.nodes()).expect("all nodes run");
        self.set_clock(&anyone);
        faulty
    }

    /// As many nodes as the others can do without; often with the leader. Half of the brokers stay sound.
    fn choose_faulty(&mut self, spared: Option<NodeId>) -> BTreeSet<NodeId> {
        let mut nodes = self.nodes();
        self.rng.shuffle(&mut nodes);
        if self.rng.bool() {
            nodes.sort_by_key(|node| !node.leads());
        }

        let sets = self.world.ledger.borrow().possible_voters();
        let is_new = |id| nodes.iter().any(|node| node.id == id && node.member.is_new_voter());
        let can_do_without = |faulty: &BTreeSet<NodeId>| {
            sets.iter().all(|voters| voters.most(|id| !faulty.contains(&id) && !is_new(id)))
        };

        let mut faulty = BTreeSet::new();
        if !can_do_without(&faulty) {
            self.world.event(NodeId(0), "all voters needed", "");
        }
        for node in &nodes {
            if Some(node.id) == spared || (self.world.setup.is_broker(node.id) && self.rng.bool()) {
                continue;
            }

            faulty.insert(node.id);
            if !can_do_without(&faulty) {
                faulty.remove(&node.id);
            }
        }
        faulty
    }

    fn break_for_ever(&mut self, id: NodeId) {
        let node = self.world.node(id).expect("all nodes run");
        node.memory.is_excused.set(true);

        let kinds = self.rng.u8(..8);
        if kinds > 5 {
            node.event("loader stuck for ever", "");
            return node.switches.is_loader_stuck.store(true, Ordering::Relaxed);
        }
        if kinds < 4 {
            self.break_disk(&node);
        }
        if kinds > 2 {
            self.break_links(&node);
        }
    }

    /// If the leader is behind it, only its side gets the next batch.
    fn open_black_hole(&mut self, faulty: &BTreeSet<NodeId>) {
        self.world.behind_black_hole.replace(faulty.clone());
        for node in self.nodes().iter().filter(|node| faulty.contains(&node.id)) {
            node.event("black hole for ever", "");
            node.spawn(Task::Lead, async |node| leader::append_large(node, BLACK_HOLE_BYTES));
        }
    }

    fn break_disk(&mut self, node: &Node) {
        let slow = Duration::from_millis(self.rng.u64(3 * APPEND_MS..8 * APPEND_MS));
        let (event, fault) = match self.rng.u8(..5) {
            0 => ("disk hangs for ever", DiskFault::Hangs),
            1 => ("syncs hang for ever", DiskFault::SyncsHang),
            2 => ("disk slow for ever", DiskFault::SyncsTake(slow, node.machine().rt())),
            3 => {
                self.world.ledger.borrow_mut().allow_fence(node.id);
                ("lane panics", DiskFault::PanicsAfter(self.rng.u32(..20).into()))
            }
            _ => {
                node.event("disk full for ever", "");
                if node.writes.prefers_one_step {
                    self.world.ledger.borrow_mut().allow_fence(node.id);
                }
                return self.fill_disk(node);
            }
        };
        if self.world.setup.is_broker(node.id) && matches!(fault, DiskFault::Hangs | DiskFault::SyncsHang) {
            self.world.count("observer hangs for ever");
        }
        node.event(event, "");
        node.writes.break_disk(fault);
    }

    /// Its links to all or some nodes lose the requests or the answers of one side.
    fn break_links(&mut self, node: &Node) {
        let (is_outward, is_partial, loses_answers) =
            (self.rng.bool(), self.rng.bool(), self.rng.u8(..3) == 0);
        let others =
            self.world.setup.ids().filter(|other| *other != node.id && (!is_partial || self.rng.bool()));
        let links: Vec<_> =
            others.map(|other| if is_outward { (node.id, other) } else { (other, node.id) }).collect();

        node.event("one-way links for ever", format_args!("{links:?}, answers: {loses_answers}"));
        let lost = if loses_answers { &self.world.lost_answers } else { &self.world.lost_requests };
        lost.borrow_mut().extend(links);
    }

    /// Returns the milliseconds until the first of three appends in a row.
    pub(super) fn expect_appends(&self, faulty: &BTreeSet<NodeId>, limit_ms: u64) -> Result<u64, String> {
        let healed_ms = self.world.clock.now_ms();
        loop {
            let is_in_time = self.appends_in_time(faulty)?;
            let ms = self.world.clock.now_ms() - healed_ms;
            if ms > limit_ms {
                return Err(format!("no progress in {limit_ms} ms without {faulty:?}{}", self.describe()));
            }
            if is_in_time && self.appends_in_time(faulty)? && self.appends_in_time(faulty)? {
                return Ok(ms);
            }
        }
    }

    /// True as soon as the healed nodes have an acknowledged append that a client has made after this call.
    fn appends_in_time(&self, faulty: &BTreeSet<NodeId>) -> Result<bool, String> {
        let since_ms = self.world.clock.now_ms();
        let mut healed = self.nodes();
        healed.retain(|node| !faulty.contains(&node.id));

        let mut first = None;
        for _ in 0..APPEND_MS {
            self.tick()?;
            first = first.or(self.world.acknowledged.get().filter(|append| append.called_ms > since_ms));
            let Some(append) = first else { continue };

            let has_append = |node: &Node| {
                node.loaded_end() >= append.end
                    || self.world.is_one_way(node.id, append.leader.node)
                    || self.world.has_black_hole(node.id, append.leader.node)
                    || node.memory.ahead_of.get() == Some(append.leader)
            };
            if healed.iter().all(|node| has_append(node)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub(super) fn run_for(&self, ms: u64) -> Result<(), String> {
        (0..ms).try_for_each(|_| self.tick())
    }
}
