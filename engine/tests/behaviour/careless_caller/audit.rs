//! The check at the end of each round and after each open: the node against the ledger, against the quorum, and against the loader.

use super::caller::{Caller, World};
use super::history::History;
use super::ledger::Election;
use super::quorum::{ME, Quorum};
use crate::support::chain;
use crate::support::sim_node::try_open;
use kraftlog::bare_log::Isolation;
use kraftlog::loader::Loader;
use kraftlog::{LogConfig, MetadataLog};
use kraftlog_io::sim::{Latency, Machine, SimDisk};

/// All batches of the log, after the committed ones that a snapshot has replaced. `None` if the log cannot be read, or if records
/// were removed meanwhile.
pub(super) async fn read_history(log: &MetadataLog, world: &World) -> Option<History> {
    let ends = log.ends();
    let mut history = world.quorum.borrow().committed.before(ends.start);
    assert!(history.end() == ends.start, "the log starts at {}, where no committed batch ends", ends.start);

    while history.end() < ends.end {
        let fetched = log.read(history.end(), Isolation::Uncommitted, 1 << 20).await.ok()?;
        if fetched.bytes.is_empty() || log.ends().generation != ends.generation {
            return None;
        }
        history.extend(&fetched.bytes);
    }
    Some(history)
}

impl Caller<'_> {
    /// No task may run. False if the log is fenced: only the next open shows what it has.
    pub(super) async fn audit(&self) -> bool {
        self.settle().await;
        if self.log.wait_for_queue().await.is_err() {
            self.trace.event("the log is fenced");
            return false;
        }

        let history = read_history(&self.log, self.world).await.expect("the log can be read");
        let stored = self.log.quorum_state().read().await.unwrap();
        let stored = stored.as_ref().map(Election::of).unwrap_or_default();
        self.trace.step(format!("audit: {:?}, {:?}, {stored:?}", self.log.ends(), self.log.position()));

        let quorum = self.quorum();
        if self.ledger().audit(&quorum, &history, stored) {
            self.trace.event("a leader has removed acknowledged records");
        }
        check_against_leaders(&quorum, &history);

        let known = history.before(self.log.committed_end());
        assert!(quorum.committed.starts_with(&known), "the log has committed other records than the quorum");
        true
    }
}

/// A log that has a batch of a leader has the same records before it as that leader.
fn check_against_leaders(quorum: &Quorum, history: &History) {
    let is_of_another = |epoch| quorum.leader_of(epoch) != Some(ME);

    if let Some(last) = history.batches().iter().rfind(|batch| is_of_another(batch.id.epoch)) {
        assert!(
            quorum.log_of(last.id.epoch).starts_with(&history.before(last.id.end)),
            "the log has {:?}, but other records before it than its leader",
            last.id
        );
    }
}

/// Any record may become committed later. So on a copy of the disk, a loader must accept all of them.
pub(super) fn check_loader(disk: &SimDisk, mut config: LogConfig) {
    let copy = disk.fork(0);
    copy.set_capacity(None);
    let machine = Machine::with_disk(copy, Latency::None, 0);
    config.snapshot_every_bytes = u64::MAX;

    machine.block_on(async {
        let opened = try_open(&machine, config).await;
        let (log, _) = opened.unwrap_or_else(|error| panic!("a copy does not open: {}", chain(&error)));
        let end = log.update_high_watermark(log.end_offset());

        if let Err(error) = Loader::start_without_node(&log).unwrap().replayed(end).await {
            panic!("a record stops the loader: {}", chain(&error));
        }
    });
}
