//! The store of a node of raft-rs in kraftlog. An index is an offset, and a term is an epoch.
//!
//! The program keeps its snapshot elsewhere. Each call may be made inside a task.

use kraftlog::bare_log::{Isolation, MetadataDir};
use kraftlog::io::{BackendChoice, rt::block_on};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use protobuf::Message;
use raft::prelude::{ConfState, Entry, HardState, RaftState, Snapshot, Storage};
use raft::{GetEntriesContext, StorageError};
use std::iter::zip;
use std::path::Path;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// A read of this size comes from the page cache without a change of the thread.
const READ_BYTES: usize = 64 << 10;

pub(crate) struct Store {
    log: MetadataLog,
    /// For followers that need entries before the start.
    snapshot: Snapshot,
}

impl Store {
    pub(crate) fn open(dir: &Path) -> Result<Store> {
        let dir = block_on(MetadataDir::open(dir, BackendChoice::Auto))?;
        let mut config = LogConfig::for_own_records();
        config.write_entries_on_caller = true;
        // As large as a file of raft-engine. An open reads the index of each segment.
        config.segment_bytes_max = 128 << 20;
        let (log, _) = block_on(MetadataLog::open(dir, config))?;
        Ok(Store { log, snapshot: Snapshot::default() })
    }

    /// Replaces the entries from the first of these on. They are durable on return.
    pub(crate) fn append(&self, entries: &[Entry]) -> Result<()> {
        let Some(first) = entries.first() else { return Ok(()) };
        let first = offset(first.index)?;
        if first < self.log.end_offset() {
            block_on(self.log.truncate_to(first))?;
        }

        let epochs = entries.iter().map(|entry| epoch(entry.term)).collect::<Result<Vec<_>>>()?;
        let bytes =
            entries.iter().map(|entry| entry.write_to_bytes().expect("an entry has no required field"));
        block_on(self.log.append_entries(first, zip(epochs, bytes)))?.durable_blocking()?;
        Ok(())
    }

    /// Call it before you append entries of the new term.
    pub(crate) fn set_vote(&self, term: u64, vote: u64) -> Result<()> {
        let (old, members) = self.stored()?;
        if (old.term, old.vote) == (term, vote) {
            return Ok(());
        }
        self.store(&HardState { term, vote, ..HardState::default() }, &members)
    }

    /// Call it after the entries of the same `Ready` are written.
    pub(crate) fn set_commit(&self, index: u64) -> Result<()> {
        self.log.update_high_watermark(offset(index)? + 1);
        Ok(())
    }

    pub(crate) fn set_members(&self, members: &ConfState) -> Result<()> {
        self.store(&self.stored()?.0, members)
    }

    /// For a durable snapshot of this node or of the leader, also after a restart.
    #[cfg_attr(not(test), expect(dead_code, reason = "no measurement writes a snapshot"))]
    pub(crate) fn start_after(&mut self, snapshot: Snapshot) -> Result<()> {
        let last = snapshot.get_metadata();
        let id = SnapshotId { end_offset: offset(last.index)? + 1, epoch: epoch(last.term)? };
        block_on(self.log.start_at(id))?;
        self.snapshot = snapshot;
        Ok(())
    }

    fn store(&self, vote: &HardState, members: &ConfState) -> Result<()> {
        let mut bytes = vote.write_length_delimited_to_bytes()?;
        members.write_length_delimited_to_vec(&mut bytes)?;
        Ok(block_on(self.log.store_own_state(&bytes))?)
    }

    fn stored(&self) -> Result<(HardState, ConfState)> {
        let Some(bytes) = self.log.own_state() else { return Ok(Default::default()) };
        let mut input = protobuf::CodedInputStream::from_bytes(&bytes);
        Ok((input.read_message()?, input.read_message()?))
    }

    fn read(&self, low: u64, high: u64, bytes_max: u64) -> Result<Vec<Entry>> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        let (mut next, end) = (offset(low)?, offset(high)?.min(self.log.end_offset()));
        while next < end {
            let fetched = block_on(self.log.read(next, Isolation::Uncommitted, READ_BYTES))?;
            for record in fetched.records().take(usize::try_from(end - next)?) {
                let entry = record?.payload();
                bytes += entry.len() as u64;
                if bytes > bytes_max && !entries.is_empty() {
                    return Ok(entries);
                }
                entries.push(Entry::parse_from_bytes(entry)?);
            }
            next = Some(fetched.next).filter(|after| *after > next).ok_or("the log is fenced")?;
        }
        Ok(entries)
    }
}

/// Without this, the close would continue on a thread of the log.
impl Drop for Store {
    fn drop(&mut self) {
        let _ = self.log.clone().close_blocking();
    }
}

// The first entry has the index 1. Until the log has it, the index 0 stands for "none", with the term 0.
impl Storage for Store {
    fn initial_state(&self) -> raft::Result<RaftState> {
        let (vote, members) = self.stored().map_err(StorageError::Other)?;
        let commit = index(self.log.high_watermark()) - 1;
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
        match self.log.epoch_at(offset(index).map_err(StorageError::Other)?) {
            Some(epoch) => Ok(epoch.0.unsigned_abs().into()),
            None if index > self.last_index()? => Err(StorageError::Unavailable.into()),
            None if index + 1 < self.first_index()? => Err(StorageError::Compacted.into()),
            None => Ok(0),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(index(self.log.start_offset()))
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(index(self.log.end_offset()) - 1)
    }

    fn snapshot(&self, index_min: u64, _: u64) -> raft::Result<Snapshot> {
        if self.snapshot.get_metadata().index < index_min.max(1) {
            return Err(StorageError::SnapshotTemporarilyUnavailable.into());
        }
        Ok(self.snapshot.clone())
    }
}

/// No entry has the index 0.
fn index(offset: Offset) -> u64 {
    offset.0.unsigned_abs().max(1)
}

fn offset(index: u64) -> Result<Offset> {
    Ok(Offset(index.try_into()?))
}

fn epoch(term: u64) -> Result<Epoch> {
    Ok(Epoch(term.try_into()?))
}

#[cfg(test)]
#[path = "store_tests.rs"]
mod tests;
