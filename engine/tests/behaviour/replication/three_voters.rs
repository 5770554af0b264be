//! Three voters with changing leaders. Answers to fetches come late or twice, nodes restart, snapshots replace logs, and at
//! some moments the power fails. No node loses a record that it has called committed, and each leader can give its log to
//! the other nodes.
//!
//! `SEEDS=0..100` tries more seeds.

use crate::support::sim_node::{Work, state, together, try_open_in};
use crate::support::{NO_OP, batch, chain, seeds};
use kraftlog::bare_log::{FetchOutcome, Isolation};
use kraftlog::snapshot::{SnapshotError, SnapshotReceiver};
use kraftlog::{Epoch, EpochEnd, FetchAnswer, Leader, LogConfig, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::cell::RefCell;
use std::panic::catch_unwind;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

const DIRS: [&str; 3] = ["/node-0", "/node-1", "/node-2"];

/// A leader's answer to a fetch from a position.
type Answer = (Leader, EpochEnd, FetchAnswer);

struct Quorum<'a> {
    machine: &'a Machine,
    seed: u64,
    logs: Vec<MetadataLog>,
    /// What each node got so far. Each answer may come again.
    answers: [RefCell<Vec<Answer>>; 3],
    /// What each node has called committed.
    committed: [Offset; 3],
}

async fn open(machine: &Machine, seed: u64, node: usize) -> MetadataLog {
    let mut config = LogConfig::default();
    config.node_id = Some(NodeId(node as i32));
    config.segment_bytes_max = [300, 1000][seed as usize % 2];
    config.tail_cache_bytes_max = [0, 400, 1 << 20][seed as usize % 3];
    config.disk_free_bytes_min = 0;
    config.clean_every_ms = 0;
    let opened = try_open_in(machine, DIRS[node], config).await;
    opened.unwrap_or_else(|error| panic!("open of node {node}: {}", chain(&error))).0
}

async fn assert_same_batches(one: &MetadataLog, other: &MetadataLog) {
    let mut next = one.start_offset().max(other.start_offset());
    while next < one.end_offset() {
        let read = one.read(next, Isolation::Uncommitted, 1).await.unwrap();
        assert_eq!(read, other.read(next, Isolation::Uncommitted, 1).await.unwrap());
        next = read.next;
    }
}

impl<'a> Quorum<'a> {
    async fn open(machine: &'a Machine, seed: u64, committed: [Offset; 3]) -> Quorum<'a> {
        let logs =
            vec![open(machine, seed, 0).await, open(machine, seed, 1).await, open(machine, seed, 2).await];
        Quorum { machine, seed, logs, answers: Default::default(), committed }
    }

    fn below(&self, limit: u64) -> usize {
        (self.machine.rt().random() % limit) as usize
    }

    async fn pause(&self) {
        self.machine.rt().sleep(Duration::from_micros(self.below(1500) as u64)).await;
    }

    /// Two of three nodes vote, for the one of them with the newer log.
    async fn elect(&self, epoch: i32) -> Leader {
        for (log, committed) in self.logs.iter().zip(self.committed) {
            assert!(log.end_offset() >= committed, "{:?}, but {committed} is committed", log.ends());
        }
        let away = self.below(3);
        let newest = (0..3).filter(|node| *node != away).max_by_key(|node| {
            let position = self.logs[*node].position();
            (position.epoch, position.end_offset)
        });
        let (node, log) = (newest.unwrap() as i32, &self.logs[newest.unwrap()]);
        self.logs.iter().for_each(MetadataLog::resign);
        log.quorum_state().write(&state(epoch, Some(node), None)).await.unwrap();
        log.initialize_leader_epoch(Epoch(epoch)).await.unwrap();
        log.append_as_leader(Epoch(epoch), batch(0, epoch, 1)).unwrap().durable().await.unwrap();
        Leader { node: NodeId(node), epoch: Epoch(epoch) }
    }

    fn leading(&self, by: Leader) -> &MetadataLog {
        &self.logs[by.node.0 as usize]
    }

    async fn append(&self, by: Leader) {
        for _ in 0..self.below(12) {
            let records = batch(0, by.epoch.0, 1 + self.below(4));
            self.leading(by).append_as_leader(by.epoch, records).unwrap().durable().await.unwrap();
            self.pause().await;
        }
    }

    async fn fetch(&self, node: usize, by: Leader) {
        self.pause().await;
        self.logs[node].follow(by.epoch, by.node).await.unwrap();
        for _ in 0..self.below(12) {
            self.pause().await;
            let (asked, bytes_max) = (self.logs[node].position(), 50 + self.below(400));
            let Ok(answer) = self.leading(by).answer_fetch(asked, bytes_max).await else { continue };
            self.answers[node].borrow_mut().push((by, asked, answer));
            self.pause().await;
            let known = self.answers[node].borrow().len();
            let at = if self.below(4) == 0 { self.below(known as u64) } else { known - 1 };
            let answer = self.answers[node].borrow()[at].clone();
            self.apply(node, answer).await;
        }
    }

    /// A node may refuse an answer, but that does not stop it.
    async fn apply(&self, node: usize, (by, asked, answer): Answer) {
        let log = &self.logs[node];
        let refused = match log.apply_fetch(by, asked, answer).await {
            Ok(FetchOutcome::Queued(ticket)) => ticket.durable().await.err().map(|error| chain(&error)),
            Ok(FetchOutcome::Snapshot(to)) => self.receive(to, by).await.err().map(|error| chain(&error)),
            Ok(_) => None,
            Err(error) => Some(chain(&error)),
        };
        assert!(!log.ends().is_fenced, "node {node}: {refused:?}");
    }

    async fn receive(&self, mut to: SnapshotReceiver, by: Leader) -> Result<(), SnapshotError> {
        while !to.is_complete() {
            let part = self.leading(by).snapshot_bytes(to.id(), to.position(), 150 + self.below(300)).await;
            // The leader may have removed it.
            let Ok(part) = part else { return Ok(()) };
            to.write(by, part).await?;
        }
        to.finish().await.map(drop)
    }

    /// The node gets everything that its leader has.
    async fn catch_up(&self, node: usize, by: Leader) {
        let (log, leading) = (&self.logs[node], self.leading(by));
        log.follow(by.epoch, by.node).await.unwrap();
        for _ in 0..400 {
            let asked = log.position();
            if asked == leading.position() {
                return assert_same_batches(log, leading).await;
            }
            let answer = leading.answer_fetch(asked, 300).await.unwrap();
            self.apply(node, (by, asked, answer)).await;
        }
        panic!("node {node} with {:?} does not reach {by:?} with {:?}", log.ends(), leading.ends());
    }

    /// A majority has everything that the leader has.
    async fn commit(&mut self, by: Leader) {
        let follower = (by.node.0 as usize + 1 + self.below(2)) % 3;
        self.catch_up(follower, by).await;
        let end = self.leading(by).end_offset();
        for node in [by.node.0 as usize, follower] {
            assert_eq!(self.logs[node].update_high_watermark(end), end);
            self.committed[node] = end;
        }
    }

    async fn write_snapshot_and_clean(&self, node: usize) {
        let log = &self.logs[node];
        let end_offset = log.high_watermark();
        let Some(epoch) = log.epoch_at(end_offset - 1) else { return };
        let id = SnapshotId { end_offset, epoch };
        let Ok(mut writer) = log.create_snapshot(id).await else { return };
        if writer.append(&[NO_OP]).await.is_ok() && writer.freeze().await.is_ok() && self.below(3) > 0 {
            let cleaned = log.delete_before(id).await;
            assert!(!log.ends().is_fenced, "{cleaned:?}");
        }
    }

    async fn restart(&mut self, node: usize) {
        let log = self.logs.remove(node);
        let before = (log.start_offset(), log.end_offset());
        match self.below(2) {
            0 => drop(log.close().await.unwrap()),
            _ => drop(log),
        }
        let log = open(self.machine, self.seed, node).await;
        assert_eq!((log.start_offset(), log.end_offset()), before, "restart of node {node}");
        self.logs.insert(node, log);
    }

    /// Returns what each power cut leaves, and what was committed before it.
    async fn run(mut self, cuts: &Mutex<Vec<SimDisk>>) -> Vec<(SimDisk, [Offset; 3])> {
        let (mut epoch, mut left) = (0, Vec::new());
        for _ in 0..16 {
            epoch += 1 + self.below(2) as i32;
            let (by, committed) = (self.elect(epoch).await, self.committed);
            let mut work: Vec<Work<'_>> = vec![Box::pin(self.append(by))];
            for node in (0..3).filter(|node| *node != by.node.0 as usize) {
                work.push(Box::pin(self.fetch(node, by)));
                work.push(Box::pin(self.fetch(node, by)));
            }
            work.push(Box::pin(self.write_snapshot_and_clean(self.below(3))));
            together(work).await;
            if self.below(2) == 0 {
                self.commit(by).await;
                self.write_snapshot_and_clean(by.node.0 as usize).await;
            }
            if self.below(3) == 0 {
                self.restart(self.below(3)).await;
            }
            left.extend(cuts.lock().unwrap().drain(..).map(|disk| (disk, committed)));
        }
        left
    }
}

fn try_seed(seed: u64) {
    let disk = SimDisk::new(FileSystem::Weak, seed);
    DIRS.iter().for_each(|dir| disk.make_dir(Path::new(dir)).unwrap());
    let machine = Machine::with_disk(disk, Latency::Between(1, 300), seed);
    let cuts: Arc<Mutex<Vec<SimDisk>>> = Arc::default();
    let taken = Arc::clone(&cuts);
    machine.disk().on_step(move |disk, step| {
        if step.changes() && step.number % 97 == 0 {
            taken.lock().unwrap().push(disk.fork(1));
        }
        None
    });
    let left =
        machine.block_on(async { Quorum::open(&machine, seed, [Offset(0); 3]).await.run(&cuts).await });
    machine.disk().clear_hook();
    for (disk, committed) in left {
        let machine = Machine::with_disk(disk.crash(seed), Latency::None, seed);
        machine.block_on(async {
            let quorum = Quorum::open(&machine, seed, committed).await;
            let by = quorum.elect(1000).await;
            for node in (0..3).filter(|node| *node != by.node.0 as usize) {
                quorum.catch_up(node, by).await;
            }
        });
    }
}

#[test]
fn committed_records_survive_late_answers_restarts_and_power_cuts() {
    for seed in seeds(0..5) {
        if let Err(panic) = catch_unwind(|| try_seed(seed)) {
            panic!("SEEDS={seed}: {:?}", panic.downcast_ref::<String>());
        }
    }
}
