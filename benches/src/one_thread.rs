//! A runtime whose lanes take turns on one thread and use real files.
//!
//! Each run does the same steps in the same order. So instructions and allocations can be counted, also those of the
//! lanes. The order and the clock come from a simulated machine, the files from the portable back end.

use kraftlog::{Epoch, LogConfig, MetadataDir, MetadataLog};
use kraftlog_io::BoxFuture;
use kraftlog_io::sim::Machine;
use kraftlog_io::{LaneFn, PortableDisk, Rt};
use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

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

/// The runtime. Its lanes run during `Machine::block_on`.
pub fn rt(machine: &Machine) -> Arc<dyn Rt> {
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
