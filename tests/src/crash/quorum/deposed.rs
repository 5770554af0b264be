//! A leader that was paused answers no read from its old state. Random faults rarely meet these two cases.
//!
//! The machine of the leader stands still, with its clock, until the others have committed under a successor. Then it
//! gets reads, and one of two things that look like a majority:
//!
//! - the answers to requests that it has sent before the pause;
//! - voters that have lost their logs meanwhile, and so have forgotten the successor.

use super::cluster::Cluster;
use super::leader;
use super::node::{Node, Task};
use super::setup::TIMEOUT_MS;
use crate::crash::NODE_DIR;
use kraftlog::NodeId;
use std::path::Path;
use std::rc::Rc;

/// Longer than a round trip, and shorter than the request timeout.
const ANSWERS_MS: u64 = 9;

impl Cluster {
    /// Afterwards, the quorum may have lost committed records.
    pub(super) fn read_on_deposed_leader(&mut self) -> Result<(), String> {
        let Some(old) = self.nodes().into_iter().find(|node| node.member.leadership().is_some()) else {
            return Ok(());
        };
        if !self.world.ledger.borrow().has_majority_without(old.id) {
            return Ok(());
        }

        if self.rng.bool() { self.read_with_late_answers(&old) } else { self.read_with_lost_logs(&old) }
    }

    fn read_with_late_answers(&mut self, old: &Rc<Node>) -> Result<(), String> {
        self.world.holds_answers_to.set(Some(old.id));
        self.read_for(old, ANSWERS_MS)?;
        self.pause_until_replaced(old.id)?;

        old.event("read with late answers", "");
        self.paused = None;
        self.read_for(old, 2)?;
        self.world.holds_answers_to.set(None);
        self.read_for(old, ANSWERS_MS)
    }

    fn read_with_lost_logs(&mut self, old: &Rc<Node>) -> Result<(), String> {
        let mut losers = Vec::from_iter(old.member.voters().iter().map(|voter| NodeId(voter.id)));
        let count = losers.len() / 2;
        losers.retain(|id| *id != old.id);
        self.rng.shuffle(&mut losers);
        losers.truncate(count);

        // They would begin a second cluster.
        if self.world.setup.first_voters().ids().all(|id| losers.contains(&id)) {
            return Ok(());
        }

        self.pause_until_replaced(old.id)?;
        self.world.separated.borrow_mut().extend(&losers);
        losers.into_iter().for_each(|id| self.lose_log(id));
        self.wait_for_starts(0)?;

        old.event("read with voters that have lost their logs", "");
        self.paused = None;
        self.read_for(old, TIMEOUT_MS)
    }

    /// The old leader stays separated from the others.
    fn pause_until_replaced(&mut self, old: NodeId) -> Result<(), String> {
        self.paused = Some(old);
        self.world.separated.borrow_mut().insert(old);

        let is_replaced = |node: &Node| {
            let ledger = node.world.ledger.borrow();
            ledger.newest_leader().is_some_and(|new| new.node != old) && ledger.has_newest_leader_committed()
        };
        self.wait("replace a paused leader", |_| {}, is_replaced)?;
        self.run_for(TIMEOUT_MS)
    }

    /// The node keeps the id of its directory, so that the leader cannot notice the loss.
    fn lose_log(&mut self, id: NodeId) {
        let (setup, identity) = (self.world.setup, Path::new(NODE_DIR).join("meta.properties"));
        self.restart(id, "start without its log", |old, seed| {
            let disk = setup.formatted_disk(id, seed);
            disk.write(&identity, &old.read(&identity).expect("it was formatted"))
                .expect("the disk has space");
            disk
        });

        self.world.ledger.borrow_mut().loses_log(id);
        self.world.were_not_new.borrow_mut().remove(&id);
    }

    /// Begins a read in each millisecond. The ledger judges those that succeed.
    fn read_for(&self, node: &Rc<Node>, ms: u64) -> Result<(), String> {
        for _ in 0..ms {
            node.spawn(Task::Lead, async |node| leader::read(node, &node.member.leadership()?).await);
            self.tick()?;
        }
        Ok(())
    }
}
