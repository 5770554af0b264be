//! Voters that run the loop of `docs/embedding.md` with timeouts, on simulated disks that can be slow.

use super::nodes::{topic, voter};
use crate::support::Place;
use crate::support::wrapped::{Appended, Layer, Step, Written, append_in_steps, with_layer, wrap_lanes};
use futures_util::future::{Either, join, join_all, select};
use kraftlog::bytes::{Bytes, BytesMut};
use kraftlog::io::error::Result as IoResult;
use kraftlog::io::sim::Latency;
use kraftlog::io::{BoxFuture, Disk, File, Op, OpenHow, Rt};
use kraftlog::prelude::*;
use std::cell::{Cell, RefCell};
use std::path::Path;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Each sync of a path that contains `name` takes this long.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Delay {
    pub(super) name: &'static str,
    pub(super) sync_ms: u64,
}

pub(super) struct Running {
    pub(super) place: Place,
    pub(super) nodes: Vec<Member>,
    disks: Vec<Arc<SlowDisk>>,
    /// The newest one, with the index of its node.
    pub(super) leadership: RefCell<Option<(usize, Leadership)>>,
    pub(super) errors: RefCell<Vec<EngineError>>,
    /// This node sends and gets nothing.
    pub(super) cut_off: Cell<Option<usize>>,
    pub(super) fetches: Cell<u64>,
}

struct SlowDisk {
    rt: Arc<dyn Rt>,
    delay: Mutex<Delay>,
}

impl Running {
    pub(super) fn new(seed: u64, voters: i32) -> Running {
        let place = Place::simulated(seed, Latency::Between(1, 20));
        let start = |id| {
            let disk = Arc::new(SlowDisk { rt: Arc::clone(&place.rt), delay: Mutex::default() });
            let (mut own, layer) = (place.another(), Arc::clone(&disk));
            own.rt = wrap_lanes(own.rt, move |_, lane| Ok(with_layer(lane, Arc::clone(&layer))));
            (voter(&own, id, voters), disk)
        };

        let (nodes, disks) = (1..=voters).map(start).unzip();
        let (leadership, errors, cut_off, fetches) = Default::default();
        Running { place, nodes, disks, leadership, errors, cut_off, fetches }
    }

    /// The nodes run until the test is done.
    pub(super) fn run(&self, test: impl Future<Output = ()>) {
        let live = async |at| loop {
            if let Err(error) = self.follow_then_lead(at).await {
                self.errors.borrow_mut().push(error);
            }
        };
        self.place.run(select(pin!(test), join_all((0..self.nodes.len()).map(live))));
    }

    pub(super) fn delay(&self, at: usize, delay: Delay) {
        *self.disks[at].delay.lock().unwrap() = delay;
    }

    /// Appends until one topic is committed, and returns the index of that leader.
    pub(super) async fn commit_within(&self, seconds: u64) -> usize {
        let committed = self.timeout(seconds * 1000, async {
            loop {
                let newest = self.leadership.borrow().clone();
                if let Some((at, leadership)) = newest
                    && let Ok(commit) = leadership.append([topic(&self.place.rt.random().to_string())])
                    && commit.committed().await.is_ok()
                {
                    return at;
                }
                self.sleep(200).await;
            }
        });
        committed.await.unwrap_or_else(|| panic!("no commit in {seconds} s: {:?}", self.nodes))
    }

    pub(super) fn sleep(&self, ms: u64) -> BoxFuture<'static, ()> {
        self.place.rt.sleep(Duration::from_millis(ms))
    }

    async fn timeout<T>(&self, ms: u64, work: impl Future<Output = T>) -> Option<T> {
        match select(pin!(work), self.sleep(ms)).await {
            Either::Left((done, _)) => Some(done),
            Either::Right(_) => None,
        }
    }

    async fn call<T>(
        &self,
        from: usize,
        to: NodeId,
        answer: impl AsyncFnOnce(&Member) -> Result<T, EngineError>,
    ) -> Result<T, ()> {
        let to = to.0 as usize - 1;
        self.sleep(1).await;
        if self.cut_off.get().is_some_and(|at| at == from || at == to) {
            return Err(());
        }
        self.timeout(1000, answer(&self.nodes[to])).await.and_then(Result::ok).ok_or(())
    }

    async fn follow_then_lead(&self, at: usize) -> Result<(), EngineError> {
        let node = &self.nodes[at];
        let (patience, mut follower) = (1000 + self.place.rt.random() % 1000, node.follower());
        while let Some(heard) = self.timeout(patience, self.hear_from_leader(at, &mut follower)).await {
            heard?;
        }

        let elected = node
            .campaign(|request| self.call(at, request.voter.id, async |to| to.answer_vote(request).await));
        let Some(leadership) = elected.await? else { return Ok(()) };
        self.leadership.replace(Some((at, leadership.clone())));
        join(self.keep_followers(at, &leadership), leadership.activate()).await.0
    }

    async fn hear_from_leader(&self, at: usize, follower: &mut Follower) -> Result<(), EngineError> {
        for any in self.nodes.iter().cycle() {
            let request = follower.request()?;
            let to = request.leader.unwrap_or(any.id());
            self.fetches.set(self.fetches.get() + 1);

            if let Ok(answer) =
                self.call(at, to, async |to| to.answer_fetch(request, self.sleep(500)).await).await
                && follower.apply(answer).await?
            {
                break;
            }
            self.sleep(200).await;
        }
        Ok(())
    }

    async fn keep_followers(&self, at: usize, leadership: &Leadership) -> Result<(), EngineError> {
        loop {
            for _ in 0..3 {
                let told = leadership.announcements().into_iter().map(|request| {
                    self.call(at, request.voter.id, async |to| to.answer_begin_epoch(request).await)
                });
                for answer in join(join_all(told), self.sleep(1000)).await.0.into_iter().flatten() {
                    self.nodes[at].learn(&answer).await?;
                }
            }
            leadership.check_quorum()?;
        }
    }
}

impl SlowDisk {
    async fn wait(&self, (op, path): (Op, &Path)) {
        let Delay { name, sync_ms: ms } = *self.delay.lock().unwrap();
        if ms > 0 && matches!(op, Op::Sync | Op::SyncDir) && path.to_string_lossy().contains(name) {
            // No two disks are equally slow.
            self.rt.sleep(Duration::from_millis(ms + self.rt.random() % (ms / 4))).await;
        }
    }
}

impl Layer for SlowDisk {
    async fn open(&self, disk: &dyn Disk, path: &Path, how: OpenHow) -> IoResult<Arc<dyn File>> {
        disk.open(path, how).await
    }

    async fn read_at(&self, file: &dyn File, position: u64, len: usize, buf: BytesMut) -> IoResult<BytesMut> {
        file.read_at(position, len, buf).await
    }

    async fn take(&self, disk: &dyn Disk, step: Step) -> IoResult<()> {
        self.wait(step.subject()).await;
        step.take(disk).await
    }

    async fn append_and_sync(
        &self,
        disk: &dyn Disk,
        file: &Arc<dyn File>,
        position: u64,
        bufs: &[Bytes],
        written: Written<'_>,
    ) -> Appended {
        append_in_steps(self, disk, file, position, bufs, written).await
    }
}
