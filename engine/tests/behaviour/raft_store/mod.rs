//! `RaftStore`. The rules that it shares with `Wal` are in `store/`. The model and the crash tests try these calls
//! in many orders.

mod append;
mod blocking;
mod commit_index;
mod full_disk;
mod growth;
mod purge;
mod read;
mod snapshots;
mod truncate;

use crate::store::sim::Sim;
use kraftlog::raft_store::EntryId;
use kraftlog::{EngineError, RaftStore};

pub(crate) fn id(index: u64, term: u64) -> EntryId {
    EntryId { index, term }
}

/// Appends durably. Each entry contains its term.
pub(crate) async fn append(store: &RaftStore, first: u64, terms: &[u64]) -> Result<(), EngineError> {
    store.append_entries(first, terms.iter().map(|term| (*term, term.to_string()))).await?.durable().await
}

/// The first index, and the terms of all entries, which [`append`] has written.
async fn content(store: &RaftStore) -> (u64, Vec<u64>) {
    let entries = store.entries(.., usize::MAX).await.unwrap();
    assert!(entries.iter().map(|entry| entry.index).eq(store.indexes()), "{entries:?}");
    for entry in &entries {
        assert_eq!(entry.bytes, entry.term.to_string());
        assert_eq!(store.term(entry.index), Some(entry.term));
    }
    (store.indexes().start, entries.iter().map(|entry| entry.term).collect())
}

/// A machine whose store has entries of these terms, from index 0 on.
fn with_entries(terms: &[u64]) -> (Sim, RaftStore) {
    let sim = Sim::slow(1);
    let store = sim.raft_store();
    sim.block_on(append(&store, 0, terms)).unwrap();
    (sim, store)
}

async fn write_snapshot(store: &RaftStore, id: EntryId, state: &str) -> Result<(), EngineError> {
    let mut writer = store.create_snapshot(id, "members").await?;
    writer.write_all(state.as_bytes()).await?;
    writer.freeze().await
}

async fn snapshot(store: &RaftStore) -> Option<(EntryId, String)> {
    let snapshot = store.open_snapshot().await.unwrap()?;
    assert_eq!(store.snapshot_id(), Some(snapshot.id));
    assert_eq!(snapshot.metadata, "members");
    Some((snapshot.id, String::from_utf8(snapshot.reader.read_to_end().await.unwrap()).unwrap()))
}
