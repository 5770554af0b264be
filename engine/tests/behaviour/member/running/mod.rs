//! Members that run their loop with Kafka's timers, on simulated disks and links that can be slow.

mod damage;
mod elections;
mod growth;
mod links;
mod lost_disk;
mod metrics_and_events;
mod no_ops;
mod outages;
mod reads;
mod room;
mod stalls;
mod start;
mod transactions;
mod troubles;
mod warnings;
mod writes;

use super::nodes::{topic, voter};
use crate::support::Place;
use crate::support::wrapped::{Layer, with_layer, wrap_lanes};
use futures_util::future::{Either, join_all, select};
use kraftlog::FetchAnswer;
use kraftlog::io::error::Result as IoResult;
use kraftlog::io::sim::Latency;
use kraftlog::io::{BoxFuture, IoError, LaneFn, Op, Rt};
use kraftlog::prelude::*;
use kraftlog::quorum::{MemberBuilder, Peer, QuorumError, Request, Response};
use std::cell::{Cell, RefCell};
use std::future::{pending, poll_fn};
use std::path::Path;
use std::pin::pin;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::task::ready;
use std::time::Duration;

/// The timers of the nodes would keep a test that waits in vain running for ever.
const TEST_MS_MAX: u64 = 3_600_000;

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
    /// What the nodes have had as their obstacles.
    pub(super) obstacles: RefCell<Vec<QuorumError>>,
    /// This node sends and gets nothing.
    pub(super) cut_off: Cell<Option<usize>>,
    pub(super) fetches: Cell<u64>,
    /// The usual addresses refuse the connections of a broker.
    refuses_brokers: Cell<bool>,
    /// Half a round trip.
    way_ms: Cell<u64>,
    /// Bytes in a millisecond, which all answers share equally. 0 is no limit.
    bandwidth: Cell<usize>,
    /// The sizes of the answers that are on their way, and the highest sum of them.
    transfers: RefCell<Vec<Rc<usize>>>,
    bytes_on_way_max: Cell<usize>,
    /// It sees each request with the indexes of both nodes. After true, the connection is reset.
    resets: RefCell<Box<Rule>>,
    /// It sees each request likewise, with the bytes of its answer. After true, that answer never arrives.
    losses: RefCell<Box<Loss>>,
}

type Rule = dyn FnMut(usize, usize, &Request) -> bool;
type Loss = dyn Fn(usize, usize, &Request, usize) -> bool;

struct SlowDisk {
    rt: Arc<dyn Rt>,
    delay: Mutex<Delay>,
    /// The end of the names of the files that cannot be read, or nothing.
    unreadable: Mutex<&'static str>,
    /// The name of a lane that does not run, or nothing.
    starved: Mutex<&'static str>,
}

impl Running {
    pub(super) fn new(seed: u64, voters: i32) -> Running {
        let place = Place::simulated(seed, Latency::Between(1, 20));
        let start = |id| {
            let disk = Arc::new(SlowDisk {
                rt: Arc::clone(&place.rt),
                delay: Mutex::default(),
                unreadable: Mutex::default(),
                starved: Mutex::default(),
            });
            (voter(&disk.under(&place), id, voters), disk)
        };

        let (nodes, disks) = (1..=voters).map(start).unzip();
        Running {
            place,
            nodes,
            disks,
            obstacles: RefCell::default(),
            cut_off: Cell::new(None),
            fetches: Cell::new(0),
            refuses_brokers: Cell::new(false),
            way_ms: Cell::new(1),
            bandwidth: Cell::new(0),
            transfers: RefCell::default(),
            bytes_on_way_max: Cell::new(0),
            resets: RefCell::new(Box::new(|_, _, _| false)),
            losses: RefCell::new(Box::new(|_, _, _, _| false)),
        }
    }

    fn restarted(mut self, builder: impl Fn(&Place, NodeConfig) -> MemberBuilder) -> Running {
        for (node, disk) in self.nodes.iter_mut().zip(&self.disks) {
            self.place.run(node.close()).unwrap();
            *node = self.place.run(builder(&disk.under(&self.place), node.config().clone()).start()).unwrap();
        }
        self
    }

    /// The nodes run until the test is done.
    pub(super) fn run(&self, test: impl Future<Output = ()>) {
        let live = async |at| self.run_node(at, pending()).await.unwrap();
        let test = async { self.timeout(TEST_MS_MAX, test).await.expect("the test ends") };
        self.place.run(select(pin!(test), join_all((0..self.nodes.len()).map(live))));
    }

    async fn run_node(&self, at: usize, stop: impl Future<Output = ()>) -> Result<(), EngineError> {
        self.nodes[at]
            .run(|to, request| self.send(at, to, request), |time| self.place.rt.sleep(time), stop)
            .await
    }

    /// The newest one, with the index of its node.
    fn leadership(&self) -> Option<(usize, Leadership)> {
        let all = self.nodes.iter().enumerate().filter_map(|(at, node)| Some((at, node.leadership()?)));
        all.max_by_key(|(_, leadership)| leadership.epoch())
    }

    /// Waits for a commit, and until the quorum is idle.
    async fn settled(&self) -> (usize, Leadership) {
        self.commit_within(10).await;
        self.sleep(2000).await;
        self.leadership().unwrap()
    }

    pub(super) fn delay(&self, at: usize, delay: Delay) {
        *self.disks[at].delay.lock().unwrap() = delay;
    }

    /// Each read of a file whose name has this end fails with `EIO`. A snapshot is read before it gets its name,
    /// so with `.part` none is written.
    fn fail_files(&self, at: usize, name_end: &'static str) {
        *self.disks[at].unreadable.lock().unwrap() = name_end;
    }

    fn starve(&self, at: usize, lane: &'static str) {
        *self.disks[at].starved.lock().unwrap() = lane;
    }

    /// Appends until one topic is committed, and returns the index of that leader.
    pub(super) async fn commit_within(&self, seconds: u64) -> usize {
        let committed = self.timeout(seconds * 1000, async {
            loop {
                if let Some((at, leadership)) = self.leadership()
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

    /// `alias:N` is another address of node N. As with Kafka's protocol, its answers do not name their sender.
    /// They come sooner than those of the usual address.
    async fn send(&self, from: usize, peer: Peer, request: Request) -> Result<Response, String> {
        self.obstacles.borrow_mut().extend(self.nodes[from].obstacle());
        self.fetches.set(self.fetches.get() + u64::from(matches!(request, Request::Fetch(_))));

        let listens = |node: &Member| node.endpoints().iter().any(|own| own.address() == peer.address);
        let to = self.nodes.iter().position(|node| listens(node) && peer.id.is_none_or(|id| id == node.id()));
        let to = to.filter(|_| !self.refuses_brokers.get() || self.nodes[from].is_voter());
        let alias = peer.address.strip_prefix("alias:").map(|port| port.parse::<usize>().unwrap() - 1);
        let to = to.or(alias).ok_or("connection refused")?;

        if self.resets.borrow_mut()(from, to, &request) {
            return Err("connection reset".to_owned());
        }

        if alias.is_none() {
            self.travel(from, to).await;
        }
        let mut response = self.nodes[to].answer(request.clone(), |time| self.place.rt.sleep(time)).await;
        if let (Some(_), Ok(Response::Fetch(answer, _))) = (alias, &mut response) {
            answer.from = NodeId(-1);
        }

        let bytes = response.as_ref().map_or(0, bytes_of);
        if self.losses.borrow()(from, to, &request, bytes) {
            pending().await
        }
        self.transfer(bytes).await;
        self.travel(to, from).await;
        response.map_err(|error| error.to_string())
    }

    async fn transfer(&self, mut left: usize) {
        let own = Rc::new(left);
        self.transfers.borrow_mut().push(Rc::clone(&own));

        while left > 0 && self.bandwidth.get() > 0 {
            let (count, bytes) = {
                let mut all = self.transfers.borrow_mut();
                all.retain(|size| Rc::strong_count(size) > 1);
                (all.len(), all.iter().map(|size| **size).sum())
            };
            self.bytes_on_way_max.set(self.bytes_on_way_max.get().max(bytes));

            self.sleep(10).await;
            left = left.saturating_sub(10 * self.bandwidth.get() / count);
        }
        self.transfers.borrow_mut().retain(|size| !Rc::ptr_eq(size, &own));
    }

    fn reset_if(&self, rule: impl FnMut(usize, usize, &Request) -> bool + 'static) {
        *self.resets.borrow_mut() = Box::new(rule);
    }

    fn lose_if(&self, rule: impl Fn(usize, usize, &Request, usize) -> bool + 'static) {
        *self.losses.borrow_mut() = Box::new(rule);
    }

    fn now_ms(&self) -> u64 {
        self.place.rt.monotonic().as_millis() as u64
    }

    async fn travel(&self, from: usize, to: usize) {
        self.sleep(self.way_ms.get()).await;
        if self.cut_off.get().is_some_and(|at| at == from || at == to) {
            pending().await
        }
    }
}

fn bytes_of(response: &Response) -> usize {
    let Response::Fetch(Answer { result: Ok(reply), .. }, _) = response else { return 0 };
    match reply {
        FetchReply::Log(FetchAnswer::Records { bytes, .. }) => bytes.len(),
        FetchReply::Log(_) => 0,
        FetchReply::Snapshot(part) => part.bytes.len(),
    }
}

impl SlowDisk {
    /// A new directory whose syncs have the delays of this disk.
    fn under(self: &Arc<SlowDisk>, place: &Place) -> Place {
        let (mut own, layer) = (place.another(), Arc::clone(self));
        own.rt = wrap_lanes(own.rt, move |name, lane| {
            Ok(Arc::clone(&layer).starving(name.to_owned(), with_layer(lane, Arc::clone(&layer))))
        });
        own
    }

    fn starving(self: Arc<SlowDisk>, name: String, lane: LaneFn) -> LaneFn {
        Box::new(move |disk| {
            let (mut lane, mut pause) = (lane(disk), None);
            Box::pin(poll_fn(move |task| {
                while *self.starved.lock().unwrap() == name {
                    let sleep = pause.get_or_insert_with(|| self.rt.sleep(Duration::from_secs(1)));
                    ready!(sleep.as_mut().poll(task));
                    pause = None;
                }
                lane.as_mut().poll(task)
            }))
        })
    }
}

impl Layer for SlowDisk {
    async fn before(&self, op: Op, path: &Path) -> IoResult<()> {
        let name_end = *self.unreadable.lock().unwrap();
        if op == Op::Read && !name_end.is_empty() && path.to_string_lossy().ends_with(name_end) {
            return Err(IoError::new(op, path, std::io::Error::from_raw_os_error(5)));
        }

        let Delay { name, sync_ms: ms } = *self.delay.lock().unwrap();
        if ms > 0 && matches!(op, Op::Sync | Op::SyncDir) && path.to_string_lossy().contains(name) {
            // No two disks are equally slow.
            self.rt.sleep(Duration::from_millis(ms + self.rt.random() % (ms / 4))).await;
        }
        Ok(())
    }

    fn splits_appends(&self) -> bool {
        true
    }
}
