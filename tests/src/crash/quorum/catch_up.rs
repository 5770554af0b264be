//! Progress with a node that is behind: a slow link is slow, and never stalls.
//!
//! All nodes follow one leader. Then one of them is separated until it lacks a [`Backlog`]. It comes back
//! with a slow link, or with links that fail one request in ten, or both. In half of the cases, a minority
//! gets the lasting faults of `progress.rs`, so that a voter that is behind is often needed for each commit.
//!
//! The property of `progress.rs` must then hold, also for that node. Its limit grows with the time that the
//! link needs for the bytes, and with the number of the parts.
//!
//! No link can catch up with clients that are faster than it, or with a leader that removes each record
//! before it is fetched. So the clients append less often meanwhile, and no node cleans its log.

use super::cluster::Cluster;
use super::node::{Node, Task};
use super::progress::PROGRESS_MS;
use super::setup::{REQUEST_TIMEOUT_MS, TIMEOUT_MS};
use super::{leader, snapshots};
use kraftlog::{Leader, NodeId};
use kraftlog_io::sim::SimDisk;
use std::collections::BTreeSet;
use std::rc::Rc;

/// The sizes that the loop asks for are divided by this, as its timers are shorter: 1 MiB becomes 16 KiB.
const SIZE_DIVISOR: usize = 64;
/// With one failure in ten requests, this many almost never succeed in a row.
const MANY_PARTS: u64 = 120;
/// A node may need this many times as long as its link: it must find the right time limit, its requests
/// share the link, and a new leader begins the transfer again.
const TRANSFERS_MAX: u64 = 10;

/// What the node lacks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Backlog {
    /// A snapshot in [`MANY_PARTS`]. Its link is not slow, but requests fail.
    ManyParts,
    /// A snapshot, whose parts the loop can make smaller for the slow link.
    Snapshot,
    /// One batch, for which the slow link needs up to ten request timeouts.
    LargeBatch,
}

/// The limits for fetches while a node catches up.
#[derive(Clone, Copy)]
pub(super) struct CatchUp {
    part_bytes_max: usize,
}

impl CatchUp {
    /// The size of a fetch for which the loop has chosen `asked`.
    pub(super) fn bytes_max(self, asked: usize, is_snapshot: bool) -> usize {
        let scaled = asked.div_ceil(SIZE_DIVISOR);
        if is_snapshot { scaled.min(self.part_bytes_max) } else { scaled }
    }
}

impl Cluster {
    /// Afterwards, all nodes and links are sound again.
    pub(super) fn show_catch_up(&mut self) -> Result<(), String> {
        let world = Rc::clone(&self.world);
        let backlog = [Backlog::ManyParts, Backlog::Snapshot, Backlog::LargeBatch][self.rng.usize(..3)];
        let bytes_per_ms = if backlog == Backlog::ManyParts { 4000 } else { self.rng.u64(40..64) };

        world.has_large_segments.set(backlog == Backlog::LargeBatch);
        let leader = self.restart_without_cleaning()?;
        let behind = self.separate_follower(leader)?;
        let bytes = if backlog == Backlog::LargeBatch {
            self.append_large_batch(leader, bytes_per_ms)?
        } else {
            self.replace_logs_by_snapshots(&behind)?
        };

        let parts = if backlog == Backlog::ManyParts { MANY_PARTS } else { 1 };
        if parts > 1 {
            world.catch_up.set(Some(CatchUp { part_bytes_max: bytes.div_ceil(parts) as usize }));
        }
        let usual_bandwidth = world.links.replace_inbound(behind.id, Some(bytes_per_ms));
        if parts > 1 || self.rng.bool() {
            self.let_requests_fail();
        }

        let faulty = if self.rng.bool() { self.break_minority(Some(behind.id)) } else { BTreeSet::new() };
        let case =
            format!("node {} is {} of {bytes} bytes, at {bytes_per_ms} bytes/ms", behind.id, backlog.name());
        behind.event(backlog.name(), format_args!("of {bytes} bytes, at {bytes_per_ms} bytes/ms"));
        if self.is_needed(behind.id, &faulty) {
            behind.event("needed voter behind", "");
        }

        let limit_ms = PROGRESS_MS + TRANSFERS_MAX * bytes / bytes_per_ms + parts * REQUEST_TIMEOUT_MS;
        self.join_network();
        let ms = self.expect_appends(&faulty, limit_ms).map_err(|what| format!("{case}: {what}"))?;
        behind.event(
            if ms > limit_ms / 2 { "caught up late" } else { "caught up" },
            format_args!("after {ms} ms"),
        );

        world.links.replace_inbound(behind.id, usual_bandwidth);
        world.catch_up.set(None);
        self.end_lasting_faults(faulty);
        Ok(())
    }

    /// A leader keeps a snapshot for a minute after a fetch of it, unless it starts again. Without cleaning,
    /// no node needs a snapshot after that start.
    fn restart_without_cleaning(&mut self) -> Result<Leader, String> {
        self.world.catch_up.set(Some(CatchUp { part_bytes_max: usize::MAX }));
        self.recover()?;

        self.world.setup.ids().for_each(|id| self.restart(id, "kill", SimDisk::fork));
        self.recover()
    }

    /// Separates a voter or an observer without which the leader can commit.
    fn separate_follower(&mut self, leader: Leader) -> Result<Rc<Node>, String> {
        let mut nodes = self.nodes();
        nodes.retain(|node| {
            node.id != leader.node && self.world.ledger.borrow().has_majority_without(node.id)
        });
        let node = self.rng.choice(nodes).expect("of three nodes, one is not needed");

        self.world.separated.replace(BTreeSet::from([node.id]));
        self.run_for(TIMEOUT_MS / 2)?;
        Ok(node)
    }

    /// Returns its bytes. Sometimes only the leader has the batch on return.
    fn append_large_batch(&mut self, leader: Leader, bytes_per_ms: u64) -> Result<u64, String> {
        let transfer_ms = self.rng.u64(REQUEST_TIMEOUT_MS * 3 / 2..REQUEST_TIMEOUT_MS * 10);
        let bytes = transfer_ms * bytes_per_ms;

        let node = self.world.node(leader.node).expect("all nodes run");
        node.spawn(Task::Lead, async move |node| leader::append_large(node, bytes as usize));
        let ms = self.rng.u64(1..TIMEOUT_MS / 2);
        self.run_for(ms)?;
        Ok(bytes)
    }

    /// The other nodes remove the records that this one needs next. Returns the bytes of a new snapshot.
    fn replace_logs_by_snapshots(&mut self, behind: &Node) -> Result<u64, String> {
        let end = behind.member.ends().end;
        let mut others = self.nodes();
        others.retain(|node| node.id != behind.id);
        for node in &others {
            node.spawn(Task::Snapshot, async move |node| snapshots::remove_beyond(node, end).await);
        }

        let is_done = |node: &Node| node.id == behind.id || node.member.ends().start > end;
        self.wait("replace its log by a snapshot", |_| {}, is_done)?;

        let newest = others.iter().filter_map(|node| node.member.unchecked_log().snapshots().pop());
        Ok(newest.map(|(_, bytes)| bytes).max().expect("each log starts at a snapshot"))
    }

    fn is_needed(&self, id: NodeId, faulty: &BTreeSet<NodeId>) -> bool {
        let sets = self.world.ledger.borrow().possible_voters();
        sets.iter().any(|voters| !voters.most(|voter| voter != id && !faulty.contains(&voter)))
    }
}

impl Backlog {
    fn name(self) -> &'static str {
        match self {
            Backlog::ManyParts => "behind by a snapshot in many parts",
            Backlog::Snapshot => "behind by a snapshot",
            Backlog::LargeBatch => "behind by a large batch",
        }
    }
}
