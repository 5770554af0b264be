//! A node on a simulated machine, for tests that need its disk or two calls at once.

use super::answer::answer;
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::{Epoch, LogConfig, MetadataLog, NodeId, OpenReport};
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use kraftlog_io::{Disk, LaneFn};
use std::future::{Future, poll_fn};
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex};
use std::task::Poll;

pub const DIR: &str = "/node";

pub fn part(name: &str) -> PathBuf {
    Path::new(DIR).join("__cluster_metadata-0").join(name)
}

pub fn machine(latency: Latency) -> Machine {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new(DIR)).unwrap();
    Machine::with_disk(disk, latency, 1)
}

pub async fn try_open(machine: &Machine, config: LogConfig) -> Result<(MetadataLog, OpenReport), OpenError> {
    try_open_in(machine, DIR, config).await
}

/// For machines with several nodes.
pub async fn try_open_in(
    machine: &Machine,
    dir: &str,
    config: LogConfig,
) -> Result<(MetadataLog, OpenReport), OpenError> {
    let dir = MetadataDir::with_rt(Path::new(dir), machine.rt(), machine.backend()).await.unwrap();
    MetadataLog::open(dir, config).await
}

pub async fn open(machine: &Machine) -> MetadataLog {
    try_open(machine, LogConfig::default()).await.unwrap_or_else(|error| panic!("{error}")).0
}

/// A new log that leads epoch 1.
pub async fn leader(machine: &Machine) -> MetadataLog {
    let log = open(machine).await;
    log.initialize_leader_epoch(Epoch(1)).await.unwrap();
    log
}

pub fn node_1() -> LogConfig {
    let mut config = LogConfig::default();
    config.node_id = Some(NodeId(1));
    config
}

pub fn state(epoch: i32, leader: Option<i32>, voted: Option<i32>) -> QuorumState {
    let voted = voted.map(|id| Vote { id, directory_id: Uuid::ZERO });
    QuorumState { leader_id: leader, leader_epoch: epoch, voted, version_data: VersionData::V1 }
}

/// The bytes of all files. With this capacity, the disk is full.
pub fn used_bytes(disk: &SimDisk) -> u64 {
    disk.files().values().map(|content| content.len() as u64).sum()
}

/// Runs two calls at once; the first is queued first.
pub async fn both<A, B>(a: impl Future<Output = A>, b: impl Future<Output = B>) -> (A, B) {
    let (mut a, mut b) = (pin!(a), pin!(b));
    let (mut x, mut y) = (None, None);
    poll_fn(|context| {
        if x.is_none()
            && let Poll::Ready(answer) = a.as_mut().poll(context)
        {
            x = Some(answer);
        }
        if y.is_none()
            && let Poll::Ready(answer) = b.as_mut().poll(context)
        {
            y = Some(answer);
        }
        if x.is_some() && y.is_some() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    (x.unwrap(), y.unwrap())
}

/// A part of what runs at once.
pub type Work<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

/// As [`both`], for any number of calls.
pub async fn together(mut work: Vec<Work<'_>>) {
    poll_fn(|context| {
        work.retain_mut(|one| one.as_mut().poll(context).is_pending());
        if work.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

/// Polls a future once and drops it, as a timeout does.
pub async fn begin_and_drop<A>(future: impl Future<Output = A>) {
    let mut future = pin!(future);
    poll_fn(|context| {
        assert!(future.as_mut().poll(context).is_pending());
        Poll::Ready(())
    })
    .await;
}

/// Runs work that needs a `Disk`.
pub async fn in_lane<T: Send + 'static, F: Future<Output = T> + 'static>(
    machine: &Machine,
    work: impl FnOnce(Arc<dyn Disk>) -> F + Send + 'static,
) -> T {
    let (done, is_done) = answer();
    let lane: LaneFn = Box::new(move |disk| Box::pin(async move { done.give(work(disk).await) }));
    machine.rt().spawn_lane("test", Path::new("/"), lane).unwrap();
    is_done.get().await
}

/// The disk before each step of `work` that changes something.
pub fn disks_during(machine: &Machine, work: impl FnOnce()) -> Vec<SimDisk> {
    let disks: Arc<Mutex<Vec<SimDisk>>> = Arc::default();
    let taken = Arc::clone(&disks);
    machine.disk().on_step(move |disk, step| {
        if step.changes() {
            taken.lock().unwrap().push(disk.fork(1));
        }
        None
    });
    work();
    machine.disk().clear_hook();
    std::mem::take(&mut *disks.lock().unwrap())
}

/// What a power cut at this moment can leave, as machines that can be started.
pub fn crashes(machine: &Machine) -> impl Iterator<Item = Machine> {
    (0..8).map(|seed| Machine::with_disk(machine.disk().crash(seed), Latency::None, seed))
}
