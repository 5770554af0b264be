//! Three machines that take turns, a millisecond each, and the faults of a history.
//!
//! A history has three parts: faults and delays; a calm time, in which every node must replay a new commit; and the close of all logs.

use super::delay::Delays;
use super::ledger::index;
use super::node::{Memory, Node, Phase, Task, World};
use super::records::{self, NODES};
use super::{election, replication, snapshots};
use crate::crash::check::chain;
use crate::crash::report::Tally;
use crate::crash::wrapped::wrap_lanes;
use crate::crash::{NODE_DIR, configs};
use kraftlog::{Epoch, LogConfig, MetadataDir, MetadataLog, NodeId, Role};
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The length of the first part.
const FAULTS_MS: u64 = 3000;
/// The limit for each of the other parts.
const PATIENCE_MS: u64 = 10_000;

pub(super) struct Cluster {
    world: Rc<World>,
    machines: BTreeMap<NodeId, Rc<Machine>>,
    /// A node is likely to stop while it has such a task. Short tasks would rarely meet a stop at a random time.
    stops_in: BTreeMap<NodeId, Task>,
    rng: fastrand::Rng,
}

impl Cluster {
    pub(super) fn new(rng: fastrand::Rng, ticks: Arc<AtomicU64>) -> Cluster {
        let world = Rc::new(World { ticks, ..World::default() });
        Cluster { world, machines: BTreeMap::new(), stops_in: BTreeMap::new(), rng }
    }

    /// Returns what was tried, and the first violation with the files of all nodes.
    pub(super) fn run(mut self) -> (Tally, Option<(String, SimDisk)>) {
        let found = self.run_parts().err().map(|what| (what, self.files()));
        // Nodes and world refer to each other.
        self.world.nodes.take();
        (self.world.tally.take(), found)
    }

    fn run_parts(&mut self) -> Result<(), String> {
        for id in NODES {
            let disk = SimDisk::new(FileSystem::Weak, self.rng.u64(..));
            disk.make_dir(Path::new(NODE_DIR)).expect("the disk is empty");
            self.start(id, disk);
        }
        for _ in 0..FAULTS_MS {
            NODES.into_iter().for_each(|id| self.disturb(id));
            self.tick()?;
            self.restart_closed();
        }
        self.world.is_calm.store(true, Ordering::Relaxed);
        self.world.isolated.set(None);
        let end = self.world.ledger.borrow().committed_end();
        self.wait("replay a new commit", Cluster::restart_closed, |node| {
            index(node.memory.replayed.get()) > end
        })?;
        self.world.nodes.borrow().values().for_each(close);
        self.wait("end its calls after close", |_| {}, has_ended)
    }

    /// Runs until all nodes are done, and calls `between` after each tick.
    fn wait(
        &mut self,
        what: &str,
        between: fn(&mut Cluster),
        is_done: impl Fn(&Node) -> bool,
    ) -> Result<(), String> {
        let deadline = self.world.now_ms() + PATIENCE_MS;
        while let Some(id) =
            NODES.into_iter().find(|id| !self.world.node(*id).is_some_and(|node| is_done(&node)))
        {
            if self.world.now_ms() > deadline {
                let state = self
                    .world
                    .node(id)
                    .map(|node| (node.memory.phase.get(), node.memory.tasks.borrow().clone()));
                return Err(format!(
                    "node {id} does not {what} in {PATIENCE_MS} ms without faults; its log and tasks: {state:?}"
                ));
            }
            self.tick()?;
            between(self);
        }
        Ok(())
    }

    fn tick(&self) -> Result<(), String> {
        self.world.ticks.fetch_add(1, Ordering::Relaxed);
        for (id, machine) in &self.machines {
            machine.block_on(machine.rt().sleep(Duration::from_millis(1)));
            if let Some(node) = self.world.node(*id) {
                node.check(|ledger| ledger.look(*id, &node.log));
            }
        }
        self.world.violation.take().map_or_else(|| self.world.ledger.borrow().check_majority(), Err)
    }

    /// What may happen to a node in one millisecond.
    fn disturb(&mut self, id: NodeId) {
        let node = self.world.node(id);
        let is_in_task =
            node.as_ref().is_some_and(|node| node.memory.tasks.borrow().contains(&self.stops_in[&id]));
        if self.rng.u32(..if is_in_task { 12 } else { 1000 }) == 0 {
            return match (self.rng.u8(..6), node) {
                (0..3, Some(node)) => close(&node),
                (3, _) => self.restart(id, "kill", SimDisk::fork),
                _ => self.cut_power(id),
            };
        }
        match (self.rng.u32(..3000), node) {
            (0..4, Some(node)) if node.runs() => node.spawn(Task::Vote, election::campaign),
            (4..8, _) => {
                self.world.event(id, "isolation", "");
                self.world.isolated.set(Some(id));
            }
            (8..32, _) if self.world.isolated.get() == Some(id) => {
                self.world.trace(id, "is connected again");
                self.world.isolated.set(None);
            }
            (32, _) if id == NODES[0] => NODES.into_iter().for_each(|id| self.cut_power(id)),
            _ => {}
        }
    }

    fn cut_power(&mut self, id: NodeId) {
        self.world.tally.borrow_mut().add(Tally { moments: 1, images: 1, ..Tally::default() });
        self.restart(id, "power cut", SimDisk::crash);
    }

    fn restart_closed(&mut self) {
        for id in NODES {
            if self.world.node(id).is_some_and(|node| has_ended(&node)) {
                self.restart(id, "restart", SimDisk::fork);
            }
        }
    }

    /// Ends all tasks of a node where they are, and starts it on the disk that `leave` returns.
    fn restart(&mut self, id: NodeId, event: &'static str, leave: fn(&SimDisk, u64) -> SimDisk) {
        self.world.event(id, event, "");
        let disk = leave(self.machines[&id].disk(), self.rng.u64(..));
        let node = self.world.nodes.borrow_mut().remove(&id);
        if let Some(node) = node.filter(|_| self.rng.bool()) {
            snapshots::damage(&node, &disk);
        }
        self.start(id, disk);
    }

    fn start(&mut self, id: NodeId, disk: SimDisk) {
        let rng = &mut self.rng;
        let latency = Latency::Between(1, rng.u64(20..300));
        let machine = Rc::new(Machine::with_disk(disk, latency, rng.u64(..)));
        let delays = Delays { rt: machine.rt(), is_calm: Arc::clone(&self.world.is_calm) };
        let of_lanes = delays.clone();
        let rt = wrap_lanes(machine.rt(), move |_, lane| {
            let delays = of_lanes.clone();
            Ok(Box::new(move |disk| Box::pin(delays.run(1000, lane(disk)))))
        });
        let (config, slow) = (config(id, rng), [Task::any(rng), Task::any(rng)]);
        let (world, weak, backend) = (Rc::clone(&self.world), Rc::downgrade(&machine), machine.backend());
        let open = async move {
            let dir = MetadataDir::with_rt(Path::new(NODE_DIR), rt, backend).await?;
            let (log, _) = MetadataLog::open(dir, config).await?;
            let epoch = log.quorum_state().read().await?.map_or(0, |state| state.leader_epoch);
            Ok::<_, Box<dyn Error>>((log, Epoch(epoch)))
        };
        machine.spawn(async move {
            match open.await {
                Ok((log, epoch)) => {
                    let memory = Memory::default();
                    begin(&Rc::new(Node { id, log, world, machine: weak, delays, slow, memory }), epoch);
                }
                Err(error) => world.fail(id, &format!("the log does not open: {}", chain(&*error))),
            }
        });
        let short = [Task::Vote, Task::Transfer, Task::Snapshot, Task::Clean, Task::Close];
        self.stops_in.insert(id, short[rng.usize(..short.len())]);
        self.machines.insert(id, machine);
        self.world.tally.borrow_mut().runs += 1;
    }

    /// The files of all nodes on one disk.
    fn files(&self) -> SimDisk {
        let all = SimDisk::new(FileSystem::Weak, 0);
        for (id, machine) in &self.machines {
            for (path, content) in machine.disk().files() {
                all.write(Path::new(&format!("/{id}{}", path.display())), &content)
                    .expect("the disk has no limit");
            }
        }
        all
    }
}

fn config(id: NodeId, rng: &mut fastrand::Rng) -> LogConfig {
    let mut config = rng.choice(configs()).expect("there are configurations");
    config.role = Role::Voter;
    config.node_id = Some(id);
    config.static_voters = Some(records::voters(0));
    config.check_records = false;
    config.retention_bytes = Some(rng.u64(..10_000));
    // Only a read from disk has an await.
    config.tail_cache_bytes_max = if rng.u8(..4) == 0 { 2000 } else { 0 };
    config
}

/// Starts the tasks of a node whose log is open.
fn begin(node: &Rc<Node>, epoch: Epoch) {
    node.world.trace(node.id, format_args!("is open in epoch {epoch} with {:?}", node.log.ends()));
    node.check(|ledger| ledger.opened(node.id, epoch));
    node.enter(epoch);
    node.world.nodes.borrow_mut().insert(node.id, Rc::clone(node));
    node.spawn(Task::Timer, election::watch_leader);
    node.spawn(Task::Fetch, replication::fetch_always);
    node.spawn(Task::Replay, snapshots::replay);
    node.spawn(Task::Timer, snapshots::clean);
}

fn close(node: &Rc<Node>) {
    if node.memory.phase.get() != Phase::Open {
        return;
    }
    node.memory.phase.set(Phase::Closing);
    node.spawn(Task::Close, async |node| {
        node.event("close", "");
        if let Err(error) = node.log.clone().close().await {
            node.world.fail(node.id, &format!("close has failed: {}", chain(&error)));
        }
        node.memory.phase.set(Phase::Closed);
    });
}

fn has_ended(node: &Node) -> bool {
    !node.runs() && node.memory.tasks.borrow().is_empty()
}
