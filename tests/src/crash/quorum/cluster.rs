//! Machines that take turns, a millisecond each, and the start of their nodes.

use super::delay::Delays;
use super::links::Links;
use super::node::{Memory, Node, Switches, Task};
use super::setup::{self, Setup};
use super::world::{Clock, World};
use super::writes::Writes;
use super::{leader, running, snapshots, subscriber};
use crate::support::wrapped::{with_layer, with_wall_clock, wrap_lanes};
use kraftlog::quorum::Member;
use kraftlog::{EngineError, NodeId, Offset};
use kraftlog_io::Rt;
use kraftlog_io::sim::{FileSystem, Machine, SimDisk};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::path::Path;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

pub(super) struct Cluster {
    pub(super) world: Rc<World>,
    pub(super) machines: BTreeMap<NodeId, Rc<Machine>>,
    /// A node is likely to stop while it has such a task. Short tasks would rarely meet a stop at a random time.
    pub(super) stops_in: BTreeMap<NodeId, Task>,
    pub(super) full_disks: BTreeSet<NodeId>,
    /// This machine gets no turn, so its clock stands still, too.
    pub(super) paused: Option<NodeId>,
    pub(super) rng: fastrand::Rng,
}

impl Cluster {
    pub(super) fn new(mut rng: fastrand::Rng, ticks: Arc<AtomicU64>) -> Cluster {
        let setup = Setup::any(&mut rng);
        let world = Rc::new(World::new(setup, Links::any(setup, &mut rng), Clock(ticks)));
        world.event(NodeId(0), setup.name(), format_args!("with {:?}", setup.first_voters()));
        if setup.is_distant {
            world.event(NodeId(0), "distant nodes with slow syncs", "");
        }

        let mut cluster = Cluster {
            world,
            machines: BTreeMap::new(),
            stops_in: BTreeMap::new(),
            full_disks: BTreeSet::new(),
            paused: None,
            rng,
        };
        for id in setup.ids() {
            let disk = setup.formatted_disk(id, cluster.rng.u64(..));
            cluster.start(id, disk);
        }
        cluster
    }

    /// The ledger sees each node after its turn. So it knows all other nodes exactly while one of them runs.
    pub(super) fn tick(&self) -> Result<(), String> {
        self.world.clock.tick();
        for (id, machine) in self.machines.iter().filter(|(id, _)| Some(**id) != self.paused) {
            machine.block_on(machine.rt().sleep(Duration::from_millis(1)));
            if let Some(node) = self.world.node(*id) {
                node.show();
                node.time_its_write();
            }
        }
        self.world.violation.take().map_or_else(|| self.world.ledger.borrow().check_majority(), Err)
    }

    pub(super) fn restart_closed(&mut self) {
        for id in self.world.setup.ids() {
            if self.world.node(id).is_some_and(|node| node.has_ended()) {
                self.restart(id, "restart", SimDisk::fork);
            }
        }
    }

    /// Ends all tasks of a node where they are, and starts it on the disk that `leave` returns.
    pub(super) fn restart(
        &mut self,
        id: NodeId,
        event: &'static str,
        leave: impl FnOnce(&SimDisk, u64) -> SimDisk,
    ) {
        self.world.event(id, event, "");
        self.free_disk(id);
        let disk = leave(self.machines[&id].disk(), self.rng.u64(..));

        let node = self.world.nodes.borrow_mut().remove(&id);
        if node.as_ref().is_some_and(|node| !node.member.is_new_voter()) {
            self.world.were_not_new.borrow_mut().insert(id);
        }
        if let Some(node) = node.filter(|_| self.rng.bool()) {
            snapshots::damage(&node, &disk);
        }

        self.world.ledger.borrow_mut().stopped(id);
        self.start(id, disk);
    }

    /// The files of all nodes on one disk.
    pub(super) fn files(&self) -> SimDisk {
        let all = SimDisk::new(FileSystem::Weak, 0);
        for (id, machine) in &self.machines {
            for (path, content) in machine.disk().files() {
                all.write(Path::new(&format!("/{id}{}", path.display())), &content)
                    .expect("the disk has no limit");
            }
        }
        all
    }

    fn start(&mut self, id: NodeId, disk: SimDisk) {
        let rng = &mut self.rng;
        let latency = self.world.setup.latency(rng);
        let machine = Rc::new(Machine::with_disk(disk, latency, rng.u64(..)));

        let (world, weak, own_rng) = (Rc::clone(&self.world), Rc::downgrade(&machine), rng.fork());
        machine.spawn(async move {
            match open(id, &world, weak, own_rng).await {
                Ok(node) => begin(&Rc::new(node)),
                Err(error) => world.fail(id, &format!("the node does not start: {error:?}")),
            }
        });

        let short =
            [Task::Vote, Task::ChangeVoters, Task::Transfer, Task::Snapshot, Task::Clean, Task::Close];
        self.stops_in.insert(id, short[rng.usize(..short.len())]);
        self.machines.insert(id, machine);
        self.world.tally.borrow_mut().runs += 1;
    }
}

/// A task that held its own machine would keep that from stopping.
async fn open(
    id: NodeId,
    world: &Rc<World>,
    machine: Weak<Machine>,
    mut rng: fastrand::Rng,
) -> Result<Node, EngineError> {
    let (rt, backend) = machine.upgrade().map(|machine| (machine.rt(), machine.backend())).expect("it runs");
    let delays = Delays { rt, clock: world.clock.clone() };
    let writes = Arc::new(Writes::new(rng.bool()));
    let switches = Arc::new(Switches { lanes_have_run: AtomicBool::new(true), ..Switches::default() });
    let rt = wrapped_rt(delays.clone(), Arc::clone(&writes), Arc::clone(&switches));

    let builder = Member::builder(world.setup.node_config(id)).runtime(rt, backend);
    let config = setup::log_config(&mut rng, world.has_large_segments.get());
    let member = builder.log_options(|options| *options = config).start().await?;

    Ok(Node {
        id,
        member,
        world: Rc::clone(world),
        machine,
        writes,
        switches,
        delays,
        slow: [Task::any(&mut rng), Task::any(&mut rng)],
        memory: Memory::default(),
    })
}

/// Its lanes can be late, and their writes are copied.
fn wrapped_rt(delays: Delays, writes: Arc<Writes>, switches: Arc<Switches>) -> Arc<dyn Rt> {
    let of_clock = Arc::clone(&switches);
    let rt = with_wall_clock(Arc::clone(&delays.rt), move |now| of_clock.wall_clock(now));

    wrap_lanes(rt, move |name, lane| {
        let (delays, lane) = (delays.clone(), with_layer(lane, Arc::clone(&writes)));
        let (switches, is_loader) = (Arc::clone(&switches), name == "kraftlog-loader");

        Ok(Box::new(move |disk| {
            let mut lane = lane(disk);
            let watched = poll_fn(move |context| {
                if is_loader && switches.is_loader_stuck.load(Ordering::Relaxed) {
                    return Poll::Pending;
                }
                switches.lanes_have_run.store(true, Ordering::Relaxed);
                lane.as_mut().poll(context)
            });
            Box::pin(delays.run(1000, watched))
        }))
    })
}

/// Starts the tasks of a node whose log is open.
fn begin(node: &Rc<Node>) {
    let (election, ends) = (node.member.election(), node.member.unchecked_log().ends());
    node.world.trace(node.id, format_args!("is open with {election:?} and {ends:?}"));
    node.check(|ledger| ledger.rests(node.id));
    check_mark(node);
    node.world.nodes.borrow_mut().insert(node.id, Rc::clone(node));

    node.spawn(Task::Loop, running::run_always);
    node.spawn(Task::Lead, leader::lead_always);
    node.spawn(Task::Subscribe, subscriber::subscribe_always);
    node.spawn(Task::Timer, snapshots::write);
    node.spawn(Task::Timer, snapshots::clean);
}

/// No crash may bring the mark of a new voter back, or lose it.
fn check_mark(node: &Node) {
    let (world, is_new) = (&node.world, node.member.is_new_voter());
    if is_new && world.were_not_new.borrow().contains(&node.id) {
        world.fail(node.id, "it is a new voter again");
    }

    let may_have_voted = world.setup.first_voters().contains(node.id);
    let is_broker = world.setup.is_broker(node.id);
    if !is_new && !may_have_voted && !is_broker && node.member.ends().end == Offset::ZERO {
        world.fail(node.id, "it has never caught up, but is no new voter");
    }
}
