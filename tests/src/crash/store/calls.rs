//! The calls of the reference on a real store, and what that store shows.

use super::reference::{Answer, Blob, Call, Entry, Id, Kind, Snapshot, Store};
use kraftlog::bare_log::MetadataDir;
use kraftlog::raft_store::{EntryId, RaftStoreOptions};
use kraftlog::store::{StoreError, Ticket};
use kraftlog::wal::WalOptions;
use kraftlog::{EngineError, ErrorKind, Preallocation, RaftStore, Wal, internal};
use kraftlog_io::{BackendReport, Rt};
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// `kraftlog.state` is renewed about a second after a change.
const REST: Duration = Duration::from_millis(2500);
/// Most reads go to the files.
const TAIL_CACHE_BYTES: usize = 1000;

/// Where and how a store is opened.
#[derive(Clone)]
pub struct Opener {
    /// The type to open.
    pub kind: Kind,
    /// The directory, which exists.
    pub dir: PathBuf,
    /// The runtime of the store.
    pub rt: Arc<dyn Rt>,
    /// The description of `rt`.
    pub backend: BackendReport,
    /// The option `segment_bytes_max`.
    pub segment_bytes: u64,
    /// The option of that name.
    pub preallocation: Preallocation,
}

/// An open store of either kind.
pub struct Opened {
    opener: Opener,
    handle: Handle,
}

enum Handle {
    Raft(RaftStore),
    Wal(Wal),
}

impl Opener {
    /// Locks the directory, and opens it.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn open(&self) -> Result<Opened, EngineError> {
        let dir = MetadataDir::with_rt(&self.dir, Arc::clone(&self.rt), self.backend.clone()).await?;
        let values = (self.segment_bytes, self.preallocation, TAIL_CACHE_BYTES);

        let handle = match self.kind {
            Kind::RaftStore => {
                let mut options = RaftStoreOptions::default();
                (options.segment_bytes_max, options.preallocation, options.tail_cache_bytes_max) = values;
                Handle::Raft(options.open_in(dir).await?.0)
            }
            Kind::Wal => {
                let mut options = WalOptions::default();
                (options.segment_bytes_max, options.preallocation, options.tail_cache_bytes_max) = values;
                Handle::Wal(options.open_in(dir).await?.0)
            }
        };
        Ok(Opened { opener: self.clone(), handle })
    }
}

impl Opened {
    /// Makes a call. Returns the number that the [reference](Store::apply) must return.
    ///
    /// # Errors
    /// Those of the store.
    ///
    /// # Panics
    /// If a WAL gets a call that only a Raft store has.
    pub async fn call(&mut self, what: &Call) -> Result<u64, EngineError> {
        match (what, &self.handle) {
            (Call::Append(first, entries), _) => {
                let ticket = self.queue(*first, entries).await?;
                return ticket.durable().await.map(|()| ticket.range().end);
            }
            (Call::AppendAnd(first, entries, next), _) => {
                let ticket = self.queue(*first, entries).await?;
                let answer = Box::pin(self.call(next)).await;
                return ticket.durable().await.and(answer);
            }
            (Call::Purge(id), Handle::Raft(store)) => return store.purge(entry_id(*id)).await,
            (Call::Purge((end, _)), Handle::Wal(wal)) => return wal.purge_before(*end).await,
            (Call::PurgeToSnapshot, Handle::Raft(store)) => return store.purge_to_snapshot().await,
            (Call::PurgeToSnapshot, Handle::Wal(wal)) => return wal.purge_to_snapshot().await,
            (Call::Commit(end), Handle::Raft(store)) => store.set_commit_index(end - 1),
            (Call::TruncateTo(index), Handle::Raft(store)) => store.truncate_to(*index).await?,
            (Call::Commit(_) | Call::TruncateTo(_), Handle::Wal(_)) => panic!("a WAL has no {what:?}"),
            (Call::SaveState(state), Handle::Raft(store)) => store.save_hard_state(&state.0).await?,
            (Call::SaveState(state), Handle::Wal(wal)) => wal.save_state(&state.0).await?,
            (Call::WriteSnapshot(id, metadata, parts), _) => {
                self.write_snapshot(*id, metadata, parts).await?
            }
            (Call::Rest, _) => self.rest().await,
            (Call::Reopen, _) => {
                self.close().await?;
                *self = self.opener.open().await?;
            }
        }
        Ok(0)
    }

    async fn queue(&self, first: u64, entries: &[Entry]) -> Result<Ticket, EngineError> {
        match &self.handle {
            Handle::Raft(store) => {
                store.append_entries(first, entries.iter().map(|(term, bytes)| (*term, &bytes.0))).await
            }
            Handle::Wal(wal) => wal.submit(entries.iter().map(|(_, bytes)| &bytes.0)).await,
        }
    }

    async fn write_snapshot(&self, id: Id, metadata: &Blob, parts: &[Blob]) -> Result<(), EngineError> {
        let mut writer = match &self.handle {
            Handle::Raft(store) => store.create_snapshot(entry_id(id), &metadata.0).await?,
            Handle::Wal(wal) => wal.create_snapshot(id.0).await?,
        };
        for part in parts {
            writer.write_all(&part.0).await?;
        }
        writer.freeze().await
    }

    /// Lets the store finish its work in the background.
    pub(crate) async fn rest(&self) {
        self.opener.rt.sleep(REST).await;
    }

    pub(crate) async fn close(&self) -> Result<(), EngineError> {
        match &self.handle {
            Handle::Raft(store) => store.close().await,
            Handle::Wal(wal) => wal.close().await,
        }
    }

    pub(super) fn is_fenced(&self) -> bool {
        let log = match &self.handle {
            Handle::Raft(store) => internal::log_of_raft_store(store),
            Handle::Wal(wal) => internal::log_of_wal(wal),
        };
        log.ends().is_fenced
    }

    /// Reads everything from a store that has nothing in its queue.
    ///
    /// # Errors
    /// If a read fails, or the store contradicts itself.
    pub async fn look(&self) -> Result<Store, String> {
        let read = match &self.handle {
            Handle::Raft(store) => read_raft_store(store).await,
            Handle::Wal(wal) => read_wal(wal).await,
        };
        read.map_err(|error| format!("a read has failed: {error:#}"))
    }
}

fn entry_id((end, term): Id) -> EntryId {
    EntryId { index: end - 1, term }
}

/// Compares the answer of a store with that of the reference.
///
/// # Errors
/// What differs.
pub fn compare_answers(expected: Answer, found: &Result<u64, EngineError>) -> Result<(), String> {
    let refusal = |error: &EngineError| error.downcast_ref::<StoreError>().map(|error| format!("{error:?}"));
    match (expected, found) {
        (Ok(expected), Ok(found)) if expected == *found => Ok(()),
        (Err(name), Err(error)) if refusal(error).is_some_and(|text| text.starts_with(name)) => Ok(()),
        _ => Err(format!("the answer is {found:?}, not {expected:?}")),
    }
}

async fn read_raft_store(raft: &RaftStore) -> Result<Store, EngineError> {
    let (indexes, committed) = (raft.indexes(), raft.commit_index().map_or(0, |index| index + 1));
    let mut store = Store {
        start: indexes.start,
        start_term: indexes.start.checked_sub(1).and_then(|index| raft.term(index)).unwrap_or(0),
        state: raft.hard_state().map(Blob),
        committed,
        durably_committed: committed,
        ..Store::new(Kind::RaftStore)
    };

    let entries = raft.entries(.., usize::MAX).await?;
    for entry in &entries {
        equal("index", store.end(), entry.index)?;
        store.entries.push((entry.term, Blob(entry.bytes.clone())));
    }
    equal("end", store.end(), indexes.end)?;
    for index in store.start.saturating_sub(2)..=store.end() {
        equal("index and term", (index, store.term_before(index + 1)), (index, raft.term(index)))?;
    }

    // These reads begin with a search in the index.
    for entry in entries.iter().rev().step_by(3) {
        equal("one entry", std::slice::from_ref(entry), &raft.entries(entry.index.., 0).await?[..1])?;
    }
    if let Some(purged) = store.start.checked_sub(1) {
        let refusal = raft.entries(purged.., 0).await.err().map(|error| error.kind());
        equal("a read before the start", Some(ErrorKind::Purged), refusal)?;
    }

    let snapshot = raft.open_snapshot().await?;
    equal("id of the snapshot", raft.snapshot_id(), snapshot.as_ref().map(|snapshot| snapshot.id))?;
    if let Some(snapshot) = snapshot {
        let (id, metadata) = ((snapshot.id.index + 1, snapshot.id.term), Blob(snapshot.metadata));
        store.snapshot =
            Some(Snapshot { id, metadata, bytes: Blob(snapshot.reader.read_to_end().await?.into()) });
    }
    Ok(store)
}

async fn read_wal(wal: &Wal) -> Result<Store, EngineError> {
    let offsets = wal.offsets();
    let mut store = Store { start: offsets.start, state: wal.state().map(Blob), ..Store::new(Kind::Wal) };

    let mut records = wal.records_from(offsets.start).until(offsets.end);
    while let Some(record) = records.next().await.transpose()? {
        equal("offset", store.end(), record.offset)?;
        store.entries.push((0, Blob(record.bytes)));
    }
    equal("end", store.end(), offsets.end)?;

    // These reads begin with a search in the index, and often inside a batch.
    for offset in offsets.clone().rev().step_by(3) {
        let found = wal.records_from(offset).next().await.transpose()?.map(|record| Blob(record.bytes));
        equal("one record", Some(&store.entries[(offset - offsets.start) as usize].1), found.as_ref())?;
    }
    if let Some(purged) = store.start.checked_sub(1) {
        let refusal = wal.records_from(purged).next().await.and_then(Result::err).map(|error| error.kind());
        equal("a read before the start", Some(ErrorKind::Purged), refusal)?;
    }

    if let Some(snapshot) = wal.open_snapshot().await? {
        let bytes = Blob(snapshot.reader.read_to_end().await?.into());
        store.snapshot = Some(Snapshot { id: (snapshot.end, 0), metadata: Blob::default(), bytes });
    }
    Ok(store)
}

fn equal<T: PartialEq + Debug>(what: &str, expected: T, found: T) -> Result<(), EngineError> {
    if expected == found {
        return Ok(());
    }
    Err(EngineError::new(ErrorKind::Corrupt, format!("{what}: expected {expected:?}, found {found:?}")))
}
