//! A runtime whose lanes take turns on one thread and use real files.
//!
//! Each run does the same steps in the same order. So instructions and allocations can be counted, also those of the
//! lanes. The order and the clock come from a simulated machine, the files from the portable back end.

use crate::quorum::{Reader, format_voter};
use crate::runtime::Runtime;
use kraftlog::bare_log::MetadataDir;
use kraftlog::quorum::{Leadership, Member};
use kraftlog::{Epoch, LogConfig, MetadataLog, NodeId};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_io::BoxFuture;
use kraftlog_io::sim::Machine;
use kraftlog_io::{LaneFn, PortableDisk, Rt};
use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;

/// The leader epoch of the log.
pub const EPOCH: Epoch = Epoch(1);

/// Opens a log in the empty directory `dir` and starts an epoch. The machine must exist as long as the log is used.
///
/// # Panics
/// On any error.
pub fn open_log(machine: &Machine, dir: &Path) -> MetadataLog {
    let rt = rt(machine);
    machine.block_on(async {
        let dir =
            MetadataDir::with_rt(dir, rt, machine.backend()).await.expect("the directory can be opened");
        let (log, _) = MetadataLog::open(dir, LogConfig::default()).await.expect("a new log");
        log.initialize_leader_epoch(EPOCH).await.expect("the first epoch");
        log
    })
}

/// The leader of a new quorum with one voter. Its calls panic on any error.
pub struct OnlyVoter {
    /// The lanes run during its `block_on`.
    pub machine: Machine,
    /// It is active.
    pub leadership: Leadership,
    member: Member,
    _dir: TempDir,
}

impl OnlyVoter {
    /// Formats and starts it in a temporary directory.
    pub fn start() -> OnlyVoter {
        let dir = TempDir::new().expect("a temporary directory");
        let machine = Machine::new(1);
        let builder = Runtime::tokio().block_on(format_voter(dir.path(), NodeId(1), 1));
        let builder = builder.runtime(rt(&machine), machine.backend());

        let member = machine.block_on(builder.start()).expect("the node starts");
        let leadership = machine.block_on(member.lead_alone()).expect("the only voter leads");
        machine.block_on(leadership.activate()).expect("the leader becomes active");
        OnlyVoter { machine, leadership, member, _dir: dir }
    }

    /// Makes these appends, which wait together, and then waits until the loader has them.
    pub fn commit_and_load<'a>(
        &self,
        appends: impl IntoIterator<Item = impl IntoIterator<Item = MetadataRecord<'a>>>,
    ) {
        let append = |records| self.leadership.append(records).expect("the leader takes the records");
        let commits = Vec::from_iter(appends.into_iter().map(append));

        self.machine.block_on(async {
            for commit in commits {
                commit.committed().await.expect("the leader stays");
            }
            let end = self.member.ends().high_watermark;
            self.member.loader().wait_for(end).await.expect("the loader runs");
        });
    }

    /// Resigns, and becomes the active leader of the next epoch.
    pub fn lead_again(&mut self) {
        drop(self.leadership.resign());
        self.leadership = self.machine.block_on(self.member.lead_alone()).expect("the only voter leads");
        self.machine.block_on(self.leadership.activate()).expect("the leader becomes active");
    }

    /// The loop of a broker, after its first image.
    pub fn reader(&self) -> Reader {
        self.machine.block_on(Reader::start(&self.member))
    }

    /// Makes one append, and then runs the reader until it has seen that.
    pub fn commit_and_read<'a>(
        &self,
        reader: &mut Reader,
        records: impl IntoIterator<Item = MetadataRecord<'a>>,
    ) {
        let commit = self.leadership.append(records).expect("the leader takes the records");

        self.machine.block_on(async {
            commit.committed().await.expect("the leader stays");
            reader.read_until(self.member.ends().high_watermark).await;
        });
    }

    /// Afterwards, no snapshot is due or being written.
    pub fn finish_snapshots(&self) {
        self.machine.block_on(self.member.loader().finish_snapshots());
    }
}

fn rt(machine: &Machine) -> Arc<dyn Rt> {
    Arc::new(OneThread(machine.rt()))
}

struct OneThread(Arc<dyn Rt>);

impl Rt for OneThread {
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> kraftlog_io::error::Result<()> {
        self.0.spawn_lane(name, dir, Box::new(move |_| lane(PortableDisk::new())))
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        self.0.sleep(time)
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        self.0.yield_now()
    }

    fn now(&self) -> Duration {
        self.0.now()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    fn random(&self) -> u64 {
        self.0.random()
    }

    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        self.0.block_on(future);
    }
}
