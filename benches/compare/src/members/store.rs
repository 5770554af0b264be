//! The store of a node of raft-rs in a [`RaftStore`], whose hard state is the vote and the members.
//!
//! The program keeps its snapshot elsewhere. Each call may be made inside a task.

use kraftlog::RaftStore;
use kraftlog::io::rt::block_on;
use kraftlog::raft_store::{EntryId, RaftStoreOptions};
use protobuf::Message;
use raft::prelude::{ConfState, Entry, HardState, RaftState, Snapshot, Storage};
use raft::{GetEntriesContext, StorageError};
use std::path::Path;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub(crate) struct Store {
    log: RaftStore,
    /// For followers that need entries before the start.
    snapshot: Snapshot,
}

impl Store {
    /// Refuses a store that has lost its vote.
    pub(crate) fn open(dir: &Path) -> Result<Store> {
        let mut options = RaftStoreOptions::default();
        // As large as a file of raft-engine. An open reads the index of each segment.
        options.segment_bytes_max = 128 << 20;
        let store = Store { log: block_on(options.open(dir))?, snapshot: Snapshot::default() };

        let voted = store.stored()?.0.term;
        let last_term = store.log.indexes().next_back().and_then(|index| store.log.term(index));
        if let Some(term) = last_term.filter(|term| *term > voted) {
            let refusal = format!(
                "the vote is lost: {} has an entry of term {term}, but its vote has term {voted}; \
                 remove this node from the cluster, and add it again with an empty directory",
                dir.display()
            );
            return Err(refusal.into());
        }
        Ok(store)
    }

    /// Replaces the entries from the first of these on. They are durable on return.
    pub(crate) fn append(&self, entries: &[Entry]) -> Result<()> {
        let Some(first) = entries.first() else { return Ok(()) };
        if first.index < self.log.indexes().end {
            block_on(self.log.truncate_to(first.index))?;
        }

        let encode =
            |entry: &Entry| (entry.term, entry.write_to_bytes().expect("an entry has no required field"));
        Ok(self.log.append_entries_blocking(first.index, entries.iter().map(encode))?)
    }

    /// Call it before you append entries of the new term. Otherwise, a crash between the two looks like a lost vote.
    pub(crate) fn set_vote(&self, term: u64, vote: u64) -> Result<()> {
        let (old, members) = self.stored()?;
        if (old.term, old.vote) == (term, vote) {
            return Ok(());
        }
        self.store(&HardState { term, vote, ..HardState::default() }, &members)
    }

    /// Call it after the entries of the same `Ready` are written.
    pub(crate) fn set_commit(&self, index: u64) {
        self.log.set_commit_index(index);
    }

    pub(crate) fn set_members(&self, members: &ConfState) -> Result<()> {
        self.store(&self.stored()?.0, members)
    }

    /// For a durable snapshot of this node or of the leader, also after a restart.
    #[cfg_attr(not(test), expect(dead_code, reason = "no measurement writes a snapshot"))]
    pub(crate) fn start_after(&mut self, snapshot: Snapshot) -> Result<()> {
        let last = snapshot.get_metadata();
        block_on(self.log.purge(EntryId { index: last.index, term: last.term }))?;
        self.snapshot = snapshot;
        Ok(())
    }

    fn store(&self, vote: &HardState, members: &ConfState) -> Result<()> {
        let mut bytes = vote.write_length_delimited_to_bytes()?;
        members.write_length_delimited_to_vec(&mut bytes)?;
        Ok(block_on(self.log.save_hard_state(bytes))?)
    }

    fn stored(&self) -> Result<(HardState, ConfState)> {
        let Some(bytes) = self.log.hard_state() else { return Ok(Default::default()) };
        let mut input = protobuf::CodedInputStream::from_bytes(&bytes);
        Ok((input.read_message()?, input.read_message()?))
    }

    fn read(&self, low: u64, high: u64, bytes_max: u64) -> Result<Vec<Entry>> {
        let entries =
            block_on(self.log.entries(low..high, usize::try_from(bytes_max).unwrap_or(usize::MAX)))?;
        entries.iter().map(|entry| Ok(Entry::parse_from_bytes(&entry.bytes)?)).collect()
    }
}

/// Without this, the close would continue on a thread of the log.
impl Drop for Store {
    fn drop(&mut self) {
        let _ = block_on(self.log.close());
    }
}

// The first entry has the index 1. Until the log has it, the index 0 stands for "none", with the term 0.
impl Storage for Store {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let (vote, members) = self.stored().map_err(StorageError::Other)?;
        let commit = self.log.commit_index().unwrap_or(0);
        Ok(RaftState::new(HardState { commit, ..vote }, members))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        bytes_max: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low < self.first_index()? {
            return Err(StorageError::Compacted.into());
        }
        Ok(self.read(low, high, bytes_max.into().unwrap_or(u64::MAX)).map_err(StorageError::Other)?)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        match self.log.term(index) {
            Some(term) => Ok(term),
            None if index > self.last_index()? => Err(StorageError::Unavailable.into()),
            None if index + 1 < self.first_index()? => Err(StorageError::Compacted.into()),
            None => Ok(0),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.log.indexes().start.max(1))
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.log.indexes().end.saturating_sub(1))
    }

    fn snapshot(&self, index_min: u64, _: u64) -> raft::Result<Snapshot> {
        if self.snapshot.get_metadata().index < index_min.max(1) {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        Ok(self.snapshot.clone())
    }
}

#[cfg(test)]
#[path = "store_tests.rs"]
mod tests;
