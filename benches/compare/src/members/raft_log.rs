//! The two durable logs on which raft-rs is measured: kraftlog, and a raft-engine of its own without compression.

use crate::store::Store;
use kraftlog_benches::place::must;
use raft::prelude::{ConfState, Entry, HardState, RaftState, Snapshot, Storage};
use raft::{GetEntriesContext, StorageError};
use raft_engine::{Config, Engine, LogBatch, MessageExt, ReadableSize};
use std::path::Path;

/// raft-engine can have many logs, and calls each one a region.
const REGION: u64 = 1;

pub(crate) trait Log: Storage + Send + 'static {
    const NAME: &str;

    fn open(dir: &Path) -> Self;
    fn set_members(&mut self, members: &ConfState);
    /// The entries share one write and one sync. Term, vote, and entries are durable on return.
    fn write(&mut self, state: &HardState, entries: &[Entry]);
}

impl Log for Store {
    const NAME: &str = "kraftlog";

    fn open(dir: &Path) -> Store {
        must(Store::open(dir), dir)
    }

    fn set_members(&mut self, members: &ConfState) {
        Store::set_members(self, members).expect("a durable write");
    }

    fn write(&mut self, state: &HardState, entries: &[Entry]) {
        self.set_vote(state.term, state.vote).expect("a durable vote");
        self.append(entries).expect("a durable write");
        self.set_commit(state.commit);
    }
}

pub(crate) struct RaftEngine {
    engine: Engine,
    batch: LogBatch,
}

impl MessageExt for RaftEngine {
    type Entry = Entry;

    fn index(entry: &Entry) -> u64 {
        entry.index
    }
}

impl Log for RaftEngine {
    const NAME: &str = "raft-engine";

    fn open(dir: &Path) -> RaftEngine {
        let config = Config {
            dir: dir.display().to_string(),
            batch_compression_threshold: ReadableSize(0),
            ..Config::default()
        };
        RaftEngine { engine: must(Engine::open(config), dir), batch: LogBatch::default() }
    }

    fn set_members(&mut self, members: &ConfState) {
        self.batch.put_message(REGION, b"members".to_vec(), members).expect("a valid key");
        self.engine.write(&mut self.batch, true).expect("a durable write");
    }

    fn write(&mut self, state: &HardState, entries: &[Entry]) {
        self.batch.add_entries::<RaftEngine>(REGION, entries).expect("the batch has space");
        self.batch.put_message(REGION, b"state".to_vec(), state).expect("a valid key");
        self.engine.write(&mut self.batch, true).expect("a durable write");
    }
}

// Only a restart reads this log, and nothing is ever removed from it.
impl Storage for RaftEngine {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let state = self.engine.get_message(REGION, b"state").map_err(other)?;
        let members = self.engine.get_message(REGION, b"members").map_err(other)?;
        Ok(RaftState::new(state.unwrap_or_default(), members.unwrap_or_default()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        bytes_max: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        let (bytes_max, mut entries) = (bytes_max.into().map(|bytes| bytes as usize), Vec::new());
        self.engine
            .fetch_entries_to::<RaftEngine>(REGION, low, high, bytes_max, &mut entries)
            .map_err(other)?;
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        let entry = self.engine.get_entry::<RaftEngine>(REGION, index).map_err(other)?;
        Ok(entry.map_or(0, |entry| entry.term))
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.engine.last_index(REGION).unwrap_or(0))
    }

    fn snapshot(&self, _: u64, _: u64) -> raft::Result<Snapshot> {
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}

fn other(error: raft_engine::Error) -> StorageError {
    StorageError::Other(error.into())
}
