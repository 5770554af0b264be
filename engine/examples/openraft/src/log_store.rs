//! openraft's log and vote in a [`RaftStore`]. The vote is its hard state, and an entry's bytes are its payload.

use crate::{Entry, LogId, Types, Vote};
use kraftlog::raft_store::{self, EntryId, RaftStoreOptions};
use kraftlog::{ErrorKind, RaftStore};
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use std::io::{self, Error};
use std::ops::{Bound, RangeBounds};
use std::path::Path;

/// The store, and also its reader: clones share the log.
#[derive(Clone)]
pub struct LogStore {
    store: RaftStore,
}

impl LogStore {
    /// Opens the store in `dir`, or creates one. It refuses a store that has lost its vote.
    pub async fn open(dir: &Path, options: &RaftStoreOptions) -> io::Result<LogStore> {
        let mut log = LogStore { store: options.open(dir).await? };

        // openraft saves the vote of a term before it appends an entry of that term.
        let voted = log.read_vote().await?.map_or(0, |vote| vote.leader_id.term);
        let last_term = log.store.indexes().next_back().and_then(|index| log.store.term(index));
        if let Some(term) = last_term.filter(|term| *term > voted) {
            return Err(Error::other(format!(
                "the vote is lost: {} has an entry of term {term}, but its vote has term {voted}; \
                 remove this node from the cluster, and add it again with an empty directory",
                dir.display()
            )));
        }
        Ok(log)
    }

    /// The store also knows the id of the last purged entry.
    fn id_at(&self, index: Option<u64>) -> Option<LogId> {
        index.and_then(|index| Some(LogId::new_term_index(self.store.term(index)?, index)))
    }
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> io::Result<Vec<Entry>> {
        let (from, to) = (range.start_bound().cloned(), range.end_bound().cloned());
        let entries = match self.store.entries((from, to), usize::MAX).await {
            // openraft expects the part of the range that is left.
            Err(error) if error.kind() == ErrorKind::Purged => {
                self.store.entries((Bound::Unbounded, to), usize::MAX).await?
            }
            entries => entries?,
        };
        entries.iter().map(decode).collect()
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        self.store.hard_state().map(|bytes| postcard::from_bytes(&bytes).map_err(Error::other)).transpose()
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = LogStore;

    async fn get_log_reader(&mut self) -> LogStore {
        self.clone()
    }

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let indexes = self.store.indexes();
        Ok(LogState {
            last_purged_log_id: self.id_at(indexes.start.checked_sub(1)),
            last_log_id: self.id_at(indexes.end.checked_sub(1)),
        })
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let bytes = postcard::to_stdvec(vote).map_err(Error::other)?;
        Ok(self.store.save_hard_state(bytes).await?)
    }

    /// Does not wait for the disk. After a crash, `read_committed` may return an earlier entry, which openraft allows.
    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        if let Some(committed) = committed {
            self.store.set_commit_index(committed.index);
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.id_at(self.store.commit_index()))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry>,
    {
        let (mut first, mut encoded) = (None, Vec::new());
        for Entry { log_id, payload } in entries {
            first.get_or_insert(log_id.index);
            encoded.push((log_id.leader_id.term, postcard::to_stdvec(&payload).map_err(Error::other)?));
        }

        // openraft sends the entries to the followers at once, and counts them here when they are durable.
        let ticket = self.store.append_entries(first.unwrap_or_default(), encoded).await?;
        tokio::spawn(async move { callback.io_completed(ticket.durable().await.map_err(Error::from)) });
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let end = last.map_or(0, |last| last.index + 1);
        self.store.truncate_to(end).await?;
        tracing::info!(end, "truncated the log");
        Ok(())
    }

    /// Also for a snapshot of the leader that ends after this log: the log then begins again there.
    async fn purge(&mut self, last: LogId) -> io::Result<()> {
        let start = self.store.purge(EntryId { index: last.index, term: last.leader_id.term }).await?;
        tracing::info!(start, "purged the log");
        Ok(())
    }
}

fn decode(entry: &raft_store::Entry) -> io::Result<Entry> {
    let payload = postcard::from_bytes(&entry.bytes).map_err(Error::other)?;
    Ok(Entry { log_id: LogId::new_term_index(entry.term, entry.index), payload })
}
