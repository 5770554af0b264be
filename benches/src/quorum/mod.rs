//! A quorum of `Member`s with default options, started and used as `docs/embedding.md` recommends.
//!
//! All nodes and clients are tasks of the calling thread. A request is a call of `Member::answer`, without a
//! network. Everything here panics on an error.

mod fencing;
mod load;
mod observer;
mod reader;
mod restart;
mod row;
mod turn;

pub use fencing::Fencing;
pub use load::{Load, Mix};
pub use reader::Reader;
pub use restart::{Restart, Restarted};
pub use row::Row;
pub use turn::{Length, Turn};

use crate::place::must;
use crate::runtime::Runtime;
use kraftlog::node::NodeConfigBuilder;
use kraftlog::prelude::*;
use kraftlog::quorum::{MemberBuilder, Peer};
use reader::Progress;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// Only a part of the addresses. No socket is opened.
const PORT: u16 = 9093;

/// Where the log lanes run.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Way {
    /// On threads, beside plain tokio.
    Default,
    /// As tasks of plain tokio, whose helpers write.
    Helper,
    /// As tasks of tokio-uring, which append through its ring.
    Ring,
}

/// Running voters with a leader and a filled cluster.
pub struct Quorum {
    runtime: Runtime,
    row: Row,
    voters: Rc<Voters>,
    leadership: Leadership,
    load: Rc<Load>,
    readers: Vec<Progress>,
    tasks: JoinSet<()>,
}

#[derive(Default)]
struct Voters {
    by_address: BTreeMap<String, Member>,
    seen_snapshots: RefCell<BTreeSet<(NodeId, Offset)>>,
}

impl Way {
    /// The ways of this machine. It prints what it leaves out.
    pub fn available() -> Vec<Way> {
        if Runtime::tokio_uring().is_none() {
            println!("ring: skipped, it is not available");
            return vec![Way::Default, Way::Helper];
        }
        vec![Way::Default, Way::Helper, Way::Ring]
    }

    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Way::Default => "default",
            Way::Helper => "helper",
            Way::Ring => "ring",
        }
    }

    fn runtime(self) -> Runtime {
        match self {
            Way::Default | Way::Helper => Runtime::tokio_with_timers(),
            Way::Ring => Runtime::tokio_uring().expect("the way is available"),
        }
    }

    /// Says where the log lane of this node runs. Call it outside of the runtime.
    fn place_lane(self, node: MemberBuilder, runtime: &Runtime) -> MemberBuilder {
        match self {
            Way::Default => node,
            Way::Helper | Way::Ring => node.executor(runtime.executor()).backend(runtime.choice()),
        }
    }
}

impl Quorum {
    /// Starts the nodes of `row` in the empty directory `dir`, and fills the cluster. Its readers have
    /// seen all of that.
    pub fn start(dir: &Path, row: Row, way: Way) -> Quorum {
        let runtime = way.runtime();
        let voters = Rc::new(Voters::start(dir, row.voters, way, &runtime));

        let (mut tasks, mut readers) = (JoinSet::new(), Vec::new());
        let (leadership, load) = runtime.block_on(async {
            for member in voters.iter() {
                tasks.spawn_local(Rc::clone(&voters).run(member.clone()));
            }
            tasks.spawn_local(Rc::clone(&voters).watch_snapshots());
            let (leader, leadership) =
                timeout(Duration::from_secs(60), voters.leader()).await.expect("a leader is elected");

            let load = Load::fill(&leadership, row.mix, row.partitions).await;
            voters.settle().await;
            // So each measurement begins equally far from the next snapshot.
            for member in voters.iter() {
                must(member.loader().write_snapshot().await, dir);
            }

            if row.has_reader {
                for member in voters.iter() {
                    readers.push(Reader::start(member).await.spawn(&mut tasks));
                }
            }

            for number in 0..row.observers {
                let follower = voters.iter().find(|member| member.id() != leader.id());
                let request = must(follower.expect("a second voter").follower().request(), dir);
                tasks.spawn_local(observer::fetch(leader.clone(), request, number));
            }
            (leadership, Rc::new(load))
        });
        Quorum { runtime, row, voters, leadership, load, readers, tasks }
    }

    /// Runs the clients of the row. The turn ends when each voter has loaded all records, and has written the
    /// snapshots that are due, and when each reader has seen the last commit.
    pub fn turn(&self, length: Length) -> Turn {
        let (row, leadership, load) = (self.row, self.leadership(), self.load());
        let append = async move || {
            if row.looks {
                load.look(&leadership.image().expect("the leader stays"));
            }
            let commit = leadership.append(load.records(row.records)).expect("the leader takes the records");
            commit.committed().await.expect("the leader stays");
        };

        let snapshots_before = self.snapshots();
        let turn = Turn::measure(&self.runtime, row, length, append, self.settle());
        Turn { snapshots: self.snapshots() - snapshots_before, ..turn }
    }

    /// Runs the nodes until `future` ends. They do not run between such calls and turns.
    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(future)
    }

    /// The voters.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.voters.iter()
    }

    /// The first leadership.
    pub fn leadership(&self) -> Leadership {
        self.leadership.clone()
    }

    /// The source of the next records.
    pub fn load(&self) -> Rc<Load> {
        Rc::clone(&self.load)
    }

    /// The number of snapshots that all voters together have had so far.
    pub fn snapshots(&self) -> usize {
        self.voters.count_snapshots()
    }

    /// Closes the nodes. It panics if one of their tasks has failed, because the results are then wrong.
    pub fn close(mut self) {
        self.end_tasks();
        for member in self.voters.iter() {
            self.block_on(member.close()).expect("the node closes");
        }
    }

    fn end_tasks(&mut self) {
        assert!(self.tasks.try_join_next().is_none(), "a voter, an observer, or a reader has failed");
        self.runtime.block_on(self.tasks.shutdown());
    }

    async fn settle(&self) {
        self.voters.settle().await;
        self.wait_for_readers().await;
    }

    /// Waits until each reader has seen the last commit. Returns the number of changes that each has seen so far.
    async fn wait_for_readers(&self) -> Vec<usize> {
        let (end, mut changes) = (self.voters.high_watermark(), Vec::new());
        for reader in &self.readers {
            changes.push(reader.wait_for(end).await);
        }
        changes
    }
}

/// Formats a directory in `dir` for one of the voters with the ids from 1 to `voters`.
pub async fn format_voter(dir: &Path, id: NodeId, voters: usize) -> MemberBuilder {
    format_node(must(config(dir, id, voters).build(), dir)).await
}

async fn format_node(config: NodeConfig) -> MemberBuilder {
    let request = FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg");
    must(format(&request).await, config.metadata_dir());
    Member::builder(config)
}

fn config(dir: &Path, id: NodeId, voters: usize) -> NodeConfigBuilder {
    let mut config = NodeConfig::builder(id, dir.join(host(id)));
    for voter in ids(voters) {
        config = config.voter(voter, host(voter), PORT);
    }
    config
}

fn ids(voters: usize) -> impl Iterator<Item = NodeId> {
    (1..).map(NodeId).take(voters)
}

fn host(id: NodeId) -> String {
    format!("node-{id}")
}

impl Voters {
    fn start(dir: &Path, count: usize, way: Way, runtime: &Runtime) -> Voters {
        let mut voters = Voters::default();
        for id in ids(count) {
            let builder = way.place_lane(runtime.block_on(format_voter(dir, id, count)), runtime);
            let member = must(runtime.block_on(builder.start()), dir);
            let backend = &member.open_report().backend;
            assert!(
                way != Way::Ring || backend.backend == "uring",
                "the node does not use the ring: {backend}"
            );

            voters.by_address.insert(format!("{}:{PORT}", host(id)), member);
        }
        voters
    }

    fn iter(&self) -> impl Iterator<Item = &Member> {
        self.by_address.values()
    }

    async fn run(self: Rc<Self>, member: Member) {
        let send = |to: Peer, request| self.by_address[&to.address].answer(request, sleep);
        member.run(send, sleep, pending::<()>()).await.expect("the node runs");
    }

    async fn leader(&self) -> (&Member, Leadership) {
        loop {
            if let Some(found) = self.iter().find_map(|member| Some((member, member.leadership()?))) {
                return found;
            }
            sleep(Duration::from_millis(5)).await;
        }
    }

    fn high_watermark(&self) -> Offset {
        self.iter().map(|member| member.ends().high_watermark).max().expect("a voter")
    }

    async fn settle(&self) {
        let end = self.high_watermark();
        for loader in self.iter().map(Member::loader) {
            loader.wait_for(end).await.expect("the loader runs");
            loader.finish_snapshots().await;
        }
    }

    /// No metric counts the snapshots, and a log removes its old ones.
    async fn watch_snapshots(self: Rc<Self>) {
        loop {
            self.count_snapshots();
            sleep(Duration::from_millis(100)).await;
        }
    }

    fn count_snapshots(&self) -> usize {
        let mut seen = self.seen_snapshots.borrow_mut();
        for member in self.iter() {
            let snapshots = member.unchecked_log().snapshots();
            seen.extend(snapshots.iter().map(|(id, _)| (member.id(), id.end_offset)));
        }
        seen.len()
    }
}
