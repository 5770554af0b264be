//! openraft's log and vote in a [`MetadataLog`].
//!
//! The index of an entry is its offset, its term is its epoch, and its payload is the value of one record.
//! openraft names the last entry of a range, and kraftlog the offset after it.

use crate::{Entry, LogId, Types, Vote};
use kraftlog::bare_log::{Isolation::Uncommitted, MetadataDir};
use kraftlog::io::BackendChoice;
use kraftlog::{EngineError, Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use std::io::{self, Error};
use std::ops::{Bound, RangeBounds};
use std::path::Path;

/// The most bytes of one read, unless its first entry is larger.
const READ_BYTES: usize = 64 << 10;

/// The store, and also its reader: clones share the log.
#[derive(Clone)]
pub struct LogStore {
    log: MetadataLog,
}

impl LogStore {
    /// Opens the log in `dir`, or begins one. Derive `config` from [`LogConfig::for_own_records`].
    pub async fn open(dir: &Path, config: LogConfig) -> Result<LogStore, EngineError> {
        let dir = MetadataDir::open(dir, BackendChoice::Auto).await?;
        let (log, _report) = MetadataLog::open(dir, config).await?;
        Ok(LogStore { log })
    }

    /// The id of the entry before `end`. The log also knows that of the last purged entry.
    fn id_before(&self, end: Offset) -> Option<LogId> {
        let index = u64::try_from(end.0 - 1).ok()?;
        let term = u64::try_from(self.log.epoch_at(end - 1)?.0).ok()?;
        Some(LogId::new_term_index(term, index))
    }

    /// The entries from `next` up to `end`.
    async fn read(&self, mut next: Offset, end: Offset) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        while next < end {
            let fetched = self.log.read(next, Uncommitted, READ_BYTES).await.map_err(Error::other)?;
            if fetched.next == next {
                return Err(Error::other(format!("the log ends before {end}")));
            }
            for record in fetched.records().take((end - next) as usize) {
                let record = record.map_err(Error::other)?;
                let log_id = self.id_before(Offset(record.offset + 1));
                entries.push(Entry {
                    log_id: log_id.ok_or_else(|| Error::other("the entry was removed"))?,
                    payload: postcard::from_bytes(record.payload()).map_err(Error::other)?,
                });
            }
            next = fetched.next;
        }
        Ok(entries)
    }
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> io::Result<Vec<Entry>> {
        let from = match range.start_bound() {
            Bound::Included(&index) => offset(index),
            Bound::Excluded(&index) => offset(index.saturating_add(1)),
            Bound::Unbounded => Offset::ZERO,
        };
        let to = match range.end_bound() {
            Bound::Included(&index) => offset(index.saturating_add(1)),
            Bound::Excluded(&index) => offset(index),
            Bound::Unbounded => offset(u64::MAX),
        };
        // The read must be atomic. So it is repeated if another task has removed entries meanwhile.
        loop {
            let before = self.log.ends();
            let entries = self.read(from.max(before.start), to.min(before.end)).await;
            if self.log.ends().generation == before.generation {
                return entries;
            }
        }
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        self.log.own_state().map(|bytes| postcard::from_bytes(&bytes).map_err(Error::other)).transpose()
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = LogStore;

    async fn get_log_reader(&mut self) -> LogStore {
        self.clone()
    }

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let ends = self.log.ends();
        Ok(LogState { last_purged_log_id: self.id_before(ends.start), last_log_id: self.id_before(ends.end) })
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let bytes = postcard::to_stdvec(vote).map_err(Error::other)?;
        self.log.store_own_state(&bytes).await.map_err(Error::other)
    }

    /// Does not wait for the disk. After a crash, `read_committed` may return an earlier entry, which openraft allows.
    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        self.log.update_high_watermark(end_after(committed));
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.id_before(self.log.high_watermark()))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry>,
    {
        let mut first = None;
        let mut encoded = Vec::new();
        for entry in entries {
            first.get_or_insert(offset(entry.log_id.index));
            encoded.push((epoch(entry.log_id)?, postcard::to_stdvec(&entry.payload).map_err(Error::other)?));
        }
        let Some(first) = first else {
            callback.io_completed(Ok(()));
            return Ok(());
        };

        // openraft may send the entries to the followers as soon as they are readable, and counts them here when they are durable.
        let ticket = self.log.append_entries(first, encoded).await.map_err(Error::other)?;
        ticket.readable(&self.log.watch()).await.map_err(Error::other)?;
        let durable = async move { ticket.durable().await.map(drop).map_err(Error::other) };
        tokio::spawn(async move { callback.io_completed(durable.await) });
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let end = self.log.truncate_to(end_after(last)).await.map_err(Error::other)?;
        tracing::info!(%end, "truncated the log");
        Ok(())
    }

    /// Also for a snapshot of the leader that ends after this log: the log then begins again there.
    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        let snapshot = SnapshotId { end_offset: end_after(Some(last)), epoch: epoch(last)? };
        let start = self.log.start_at(snapshot).await.map_err(Error::other)?;
        tracing::info!(%start, "purged the log");
        Ok(())
    }
}

/// An offset has 63 bits. Only the bound of a range can have more.
fn offset(index: u64) -> Offset {
    Offset(i64::try_from(index).unwrap_or(i64::MAX))
}

/// The end of a log whose last entry is `last`.
fn end_after(last: Option<LogId>) -> Offset {
    last.map_or(Offset::ZERO, |last| offset(last.index + 1))
}

/// An epoch has 31 bits. A higher term is an error.
fn epoch(id: LogId) -> io::Result<Epoch> {
    i32::try_from(id.leader_id.term).map(Epoch).map_err(Error::other)
}
