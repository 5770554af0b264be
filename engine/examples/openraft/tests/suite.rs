//! openraft's own suites for stores, and what they leave out: a second open, and calls that overlap.

use kraftlog::raft_store::RaftStoreOptions;
use kraftlog_openraft::log_store::LogStore;
use kraftlog_openraft::state_machine::{Pairs, Set, StateMachine};
use kraftlog_openraft::{Entry, LogId, Types, Vote};
use openraft::storage::{IOFlushed, RaftLogReader, RaftLogStorage, RaftLogStorageExt};
use openraft::testing::log::{ApplicationStoreBuilder, ApplicationSuite, StoreBuilder, Suite};
use openraft::type_config::TypeConfigExt;
use openraft::{EntryPayload, StorageError};
use std::io;
use tempfile::TempDir;

fn id(term: u64, index: u64) -> LogId {
    LogId::new_term_index(term, index)
}

fn set(log_id: LogId, key: &str, value: &str) -> Entry {
    Entry { log_id, payload: EntryPayload::Normal(Set { key: key.into(), value: value.into() }) }
}

async fn open(dir: &TempDir) -> LogStore {
    LogStore::open(dir.path(), &RaftStoreOptions::default()).await.expect("the log opens")
}

struct Builder;

impl StoreBuilder<Types, LogStore, StateMachine, TempDir> for Builder {
    async fn build(&self) -> Result<(TempDir, LogStore, StateMachine), StorageError<Types>> {
        let dir = TempDir::new().expect("a directory");
        let log = open(&dir).await;
        let state = StateMachine::open(dir.path().join("snapshot")).await.expect("an empty state");
        Ok((dir, log, state))
    }
}

impl ApplicationStoreBuilder<Types, LogStore, StateMachine, TempDir> for Builder {
    type State = Pairs;

    fn entries(&self) -> Vec<Entry> {
        let writes = [("a", "1"), ("b", "2"), ("a", "3"), ("a", "4"), ("b", "5")];
        (0..).zip(writes).map(|(index, (key, value))| set(id(1, index), key, value)).collect()
    }

    fn expected_responses(&self) -> Vec<Option<String>> {
        vec![None, None, Some("1".into()), Some("3".into()), Some("2".into())]
    }

    fn expected_state(&self) -> Pairs {
        Pairs::from([("a".into(), "4".into()), ("b".into(), "5".into())])
    }

    async fn read_state(&self, state: &mut StateMachine) -> io::Result<Pairs> {
        Ok(state.pairs().await)
    }
}

#[tokio::test]
async fn the_suite_of_openraft_passes() {
    Suite::test_all(Builder).await.unwrap();
}

#[tokio::test]
async fn the_application_suite_of_openraft_passes() {
    ApplicationSuite::test_all(&Builder).await.unwrap();
}

#[tokio::test]
async fn the_next_open_finds_the_vote_the_entries_and_what_is_purged_and_committed() {
    let dir = TempDir::new().unwrap();
    let mut log = open(&dir).await;
    let vote = Vote::new_committed(4, 2);
    log.save_vote(&vote).await.unwrap();
    log.blocking_append([id(0, 0), id(1, 1), id(2, 2), id(2, 3), id(2, 4)].map(|id| set(id, "a", "old")))
        .await
        .unwrap();
    log.truncate_after(Some(id(2, 2))).await.unwrap();
    log.blocking_append([id(3, 3), id(4, 4)].map(|id| set(id, "a", "new"))).await.unwrap();
    log.save_committed(Some(id(3, 3))).await.unwrap();
    log.purge(id(1, 1)).await.unwrap();
    drop(log);

    let mut log = open(&dir).await;
    assert_eq!(log.read_vote().await.unwrap(), Some(vote));
    assert_eq!(log.read_committed().await.unwrap(), Some(id(3, 3)));
    assert_eq!(log.get_log_state().await.unwrap().last_purged_log_id, Some(id(1, 1)));
    let entries = log.try_get_log_entries(..).await.unwrap();
    assert_eq!(entries.iter().map(|entry| entry.log_id).collect::<Vec<_>>(), [id(2, 2), id(3, 3), id(4, 4)]);

    // The snapshot of a leader that is far ahead.
    log.purge(id(7, 100)).await.unwrap();
    drop(log);
    let state = open(&dir).await.get_log_state().await.unwrap();
    assert_eq!((state.last_purged_log_id, state.last_log_id), (Some(id(7, 100)), Some(id(7, 100))));
}

#[tokio::test]
async fn a_log_with_an_entry_above_the_term_of_its_vote_does_not_open() {
    for (vote, opens) in [(None, false), (Some(Vote::new(4, 1)), false), (Some(Vote::new(5, 1)), true)] {
        let dir = TempDir::new().unwrap();
        let mut log = open(&dir).await;
        if let Some(vote) = &vote {
            log.save_vote(vote).await.unwrap();
        }
        log.blocking_append([set(id(5, 0), "a", "1")]).await.unwrap();
        drop(log);

        let refusal = LogStore::open(dir.path(), &RaftStoreOptions::default()).await.err();
        assert_eq!(refusal.is_none(), opens, "{vote:?}: {refusal:?}");
        assert!(refusal.is_none_or(|error| error.to_string().contains("the vote is lost")));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_during_truncations_and_purges_has_the_entries_of_one_moment() {
    let dir = TempDir::new().unwrap();
    let mut log = open(&dir).await;
    let mut reader = log.get_log_reader().await;

    // Each term replaces all entries. They need several reads.
    let writer = tokio::spawn(async move {
        for term in 1..=100 {
            let key = term.to_string();
            let entries: Vec<_> =
                (term..term + 8).map(|i| set(id(term, i), &key, &"v".repeat(30_000))).collect();
            log.blocking_append(entries).await.unwrap();
            log.purge(id(term, term)).await.unwrap();
            log.truncate_after(Some(id(term, term))).await.unwrap();
        }
    });
    while !writer.is_finished() {
        let entries = reader.try_get_log_entries(..).await.unwrap();
        for (entry, after) in entries.iter().zip(0..) {
            let first = entries[0].log_id;
            assert_eq!(entry.log_id, id(first.leader_id.term, first.index + after));
            assert!(
                matches!(&entry.payload, EntryPayload::Normal(set) if set.key == first.leader_id.to_string())
            );
        }
        tokio::task::yield_now().await;
    }
    writer.await.unwrap();
}

/// openraft does not wait for the callback of an append, and stops if it gets an error.
#[tokio::test]
async fn an_append_succeeds_if_its_entries_are_removed_during_its_sync() {
    let dir = TempDir::new().unwrap();
    let mut log = open(&dir).await;
    let mut last = None;
    for term in 1..=60 {
        let first = last.map_or(0, |last: LogId| last.index + 1);
        let (callback, durable) = Types::oneshot();
        let entries = (first..first + 3).map(|index| set(id(term, index), "a", "1"));
        log.append(entries, IOFlushed::signal(callback)).await.unwrap();

        // A truncation, a purge of the last entry, and a purge beyond it.
        let end = id(term, first + [0, 2, 9][term as usize % 3]);
        if end.index == first {
            log.truncate_after(Some(end)).await.unwrap();
        } else {
            log.purge(end).await.unwrap();
        }
        durable.await.unwrap().unwrap();
        last = log.get_log_state().await.unwrap().last_log_id;
        assert_eq!(last, Some(end));
    }
}
