//! The WALs and Raft stores of earlier releases are migrated without loss, and continue.

use crate::kinds::check_other_kinds_refused;
use crate::{Acknowledged, Records, acknowledged, unpack};
use kraftlog::bare_log::{LogKind, MetadataDir};
use kraftlog::codecs::names::METADATA_PARTITION_DIR;
use kraftlog::io::{BackendChoice, rt::block_on};
use kraftlog::raft_store::{EntryId, RaftStoreOptions};
use kraftlog::wal::WalOptions;
use kraftlog::{EngineError, ErrorKind, NodeId, OpenReport, RaftStore, Wal};
use std::path::Path;

/// Their names have the word `alone`, because these releases opened a WAL with `open_alone`.
const WAL_FIXTURES: [&str; 10] = [
    "982bdb9-alone-closed",
    "982bdb9-alone-killed",
    "982bdb9-alone-freed",
    "982bdb9-alone-emptied",
    "982bdb9-alone-snapshot",
    "fd06cba-alone-closed",
    "fd06cba-alone-killed",
    "fd06cba-alone-freed",
    "fd06cba-alone-emptied",
    "fd06cba-alone-snapshot",
];

const RAFT_FIXTURES: [&str; 7] = [
    "fd06cba-raft-closed",
    "fd06cba-raft-killed",
    "fd06cba-raft-purged",
    "fd06cba-raft-restarted",
    "fd06cba-raft-snapshot",
    "fd06cba-raft-identity",
    "fd06cba-raft-no-vote",
];

/// The first open only migrates, the second one appends and purges, and the third one finds the result.
const OPEN_WRITES: [bool; 3] = [false, true, false];

#[test]
fn a_wal_opens_only_as_a_wal_with_each_record_and_continues() -> Result<(), EngineError> {
    for name in WAL_FIXTURES {
        println!("{name}");
        let (dir, mut expected) = (unpack(name), acknowledged(name));
        check_other_kinds_refused(dir.dir(), &[LogKind::Wal]);

        for writes in OPEN_WRITES {
            let (wal, report) = block_on(WalOptions::default().open_in(lock(dir.dir(), &expected)))?;
            check_report(&report, name);
            check_files(dir.dir(), &expected);
            block_on(check_wal(&wal, &expected))?;
            if writes {
                block_on(continue_wal(&wal, &mut expected))?;
            }

            block_on(wal.close())?;
            check_files(dir.dir(), &expected);
            check_other_kinds_refused(dir.dir(), &[LogKind::Wal]);
        }
    }
    Ok(())
}

#[test]
fn a_raft_store_opens_only_as_a_raft_store_with_its_entries_vote_and_snapshot_and_continues()
-> Result<(), EngineError> {
    for name in RAFT_FIXTURES {
        println!("{name}");
        let (dir, mut expected) = (unpack(name), acknowledged(name));
        check_other_kinds_refused(dir.dir(), &[LogKind::RaftStore]);

        for writes in OPEN_WRITES {
            let (store, report) = block_on(RaftStoreOptions::default().open_in(lock(dir.dir(), &expected)))?;
            check_report(&report, name);
            check_files(dir.dir(), &expected);
            block_on(check_raft_store(&store, &expected))?;
            if writes {
                block_on(continue_raft_store(&store, &mut expected))?;
            }

            block_on(store.close())?;
            check_files(dir.dir(), &expected);
            check_other_kinds_refused(dir.dir(), &[LogKind::RaftStore]);
        }
    }
    Ok(())
}

#[test]
fn a_raft_store_with_an_identity_opens_without_writing_it_again() -> Result<(), EngineError> {
    let name = "fd06cba-raft-identity";
    let dir = unpack(name);
    let store = block_on(RaftStore::open(dir.dir()))?;
    block_on(check_raft_store(&store, &acknowledged(name)))?;
    block_on(store.close())
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the damage need not survive a power cut")]
fn the_migration_keeps_the_older_snapshot_if_the_newest_is_damaged() -> Result<(), EngineError> {
    let dir = unpack("fd06cba-raft-snapshot");
    let files = std::fs::read_dir(dir.dir().join(METADATA_PARTITION_DIR)).expect("the folder of the log");
    let paths = files.map(|entry| entry.expect("an entry").path());
    let newest = paths.filter(|path| path.extension() == Some("checkpoint".as_ref())).max().expect("one");

    let mut bytes = std::fs::read(&newest).expect("the snapshot");
    let before_footer = bytes.len() - 80;
    bytes[before_footer] ^= 1;
    std::fs::write(&newest, bytes).expect("the damaged snapshot");

    block_on(async {
        let store = RaftStore::open(dir.dir()).await?;
        let snapshot = store.open_snapshot().await?.expect("the older snapshot");
        assert_eq!((snapshot.id.index, store.indexes().start), (29, 30));
        snapshot.reader.read_to_end().await?;
        store.close().await
    })
}

/// The record that the writer of a WAL makes for this offset.
pub(crate) fn wal_record(offset: i64) -> Vec<u8> {
    format!("{offset:r>300}").into_bytes()
}

/// The entry that the writer of a Raft store makes for this index and term.
pub(crate) fn entry(index: i64, term: i32) -> Vec<u8> {
    format!("{index:e>290}{term:t>10}").into_bytes()
}

/// Also checks the identity, if the directory has one.
fn lock(dir: &Path, expected: &Acknowledged) -> MetadataDir {
    let locked = block_on(MetadataDir::open(dir, BackendChoice::Auto)).expect("it is free");
    if let [cluster_id, node_id, directory_id] = expected.identity.split(' ').collect::<Vec<_>>()[..] {
        let node_id = NodeId(node_id.parse().expect("a node id"));
        let found = block_on(locked.write_identity(cluster_id, node_id)).expect("the ids are the same");
        assert_eq!(found.to_string(), directory_id);
    }
    locked
}

fn check_report(report: &OpenReport, name: &str) {
    assert!(report.torn_tail.is_none(), "{report}");
    assert!(report.set_aside.is_empty(), "{report}");
    assert!(report.is_quiet() || name.ends_with("killed"), "{report}");
}

/// No empty or older snapshot is left, and no file that only Kafka reads.
fn check_files(dir: &Path, expected: &Acknowledged) {
    let entries = std::fs::read_dir(dir.join(METADATA_PARTITION_DIR)).expect("the folder of the log");
    let names = entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("UTF-8"));
    let is_needed =
        |name: &str| name.starts_with("kraftlog.") || name.ends_with(".log") || name.ends_with(".index");

    let snapshot = expected.store_snapshot.iter().map(|(id, _)| format!("{:020}-", id.end_offset.0));
    let others = names.filter(|name| !is_needed(name)).map(|name| match name.strip_suffix(".checkpoint") {
        Some(id) => id.trim_end_matches(char::is_numeric).to_owned(),
        None => name,
    });
    assert_eq!(Vec::from_iter(others), Vec::from_iter(snapshot));
}

async fn check_wal(wal: &Wal, expected: &Acknowledged) -> Result<(), EngineError> {
    let (start, end) = (expected.start.cast_unsigned(), expected.end.cast_unsigned());
    assert_eq!(wal.offsets(), start..end);
    assert_eq!(wal.state().as_deref(), expected.hard_state.as_deref());

    // A read at each offset uses each entry of the indexes.
    for offset in start..end {
        let record = wal.records_from(offset).next().await.expect("the WAL is open")?;
        assert_eq!(
            (record.offset, &record.bytes[..]),
            (offset, &expected.records[&offset.cast_signed()].1[..])
        );
    }
    if let Some(purged) = start.checked_sub(1) {
        let read = wal.records_from(purged).next().await.expect("the WAL is open");
        assert_eq!(read.expect_err("it is purged").kind(), ErrorKind::Purged);
    }

    let snapshot = match wal.open_snapshot().await? {
        Some(snapshot) => Some((snapshot.end.cast_signed(), snapshot.reader.read_to_end().await?)),
        None => None,
    };
    assert_eq!(snapshot, expected.store_snapshot.clone().map(|(id, bytes)| (id.end_offset.0, bytes)));
    Ok(())
}

async fn continue_wal(wal: &Wal, expected: &mut Acknowledged) -> Result<(), EngineError> {
    let offsets = expected.end..expected.end + 2;
    assert_eq!(wal.append(offsets.clone().map(wal_record)).await?.cast_signed(), offsets.start);
    expected.end = offsets.end;
    // A WAL does not show its epochs.
    expected.records.extend(offsets.map(|offset| (offset, (0, wal_record(offset)))));

    wal.save_state("a position").await?;
    expected.hard_state = Some("a position".into());

    // The snapshot of the earlier release limits a purge, until a new one replaces it.
    let start = expected.start + 1;
    if let Some((id, bytes)) = &mut expected.store_snapshot {
        assert_eq!(wal.purge_before(start.cast_unsigned()).await?.cast_signed(), id.end_offset.0);
        (id.end_offset.0, *bytes) = (start, "a newer state".into());

        let mut snapshot = wal.create_snapshot(start.cast_unsigned()).await?;
        snapshot.write_all(bytes).await?;
        snapshot.freeze().await?;
    }
    assert_eq!(wal.purge_before(start.cast_unsigned()).await?.cast_signed(), start);
    expected.purge_before(start);
    Ok(())
}

async fn check_raft_store(store: &RaftStore, expected: &Acknowledged) -> Result<(), EngineError> {
    let (start, end) = (expected.start.cast_unsigned(), expected.end.cast_unsigned());
    assert_eq!(store.indexes(), start..end);
    assert_eq!(store.commit_index(), Some(expected.committed.cast_unsigned() - 1));
    assert_eq!(store.hard_state().as_deref(), expected.hard_state.as_deref());
    assert_eq!(store.term(start - 1), Some(expected.term_before_start.unsigned_abs().into()));

    let mut found = Records::new();
    // A read at each index uses each entry of the indexes.
    for index in start..end {
        for entry in store.entries(index.., 0).await? {
            assert_eq!(store.term(entry.index), Some(entry.term), "index {index}");
            let term = i32::try_from(entry.term).expect("a small term");
            found.insert(entry.index.cast_signed(), (term, entry.bytes.to_vec()));
        }
    }
    assert_eq!(found, expected.records);

    let snapshot = match store.open_snapshot().await? {
        Some(snapshot) => Some((snapshot.id, snapshot.metadata.len(), snapshot.reader.read_to_end().await?)),
        None => None,
    };
    let stored = expected.store_snapshot.clone();
    assert_eq!(snapshot, stored.map(|(id, bytes)| (entry_id(id.end_offset.0 - 1, id.epoch.0), 0, bytes)));
    Ok(())
}

async fn continue_raft_store(store: &RaftStore, expected: &mut Acknowledged) -> Result<(), EngineError> {
    const TERM: i32 = 8;

    let vote = format!("term {TERM}, voted for 1");
    store.save_hard_state(&vote).await?;
    expected.hard_state = Some(vote.into());

    let (id, bytes) = (entry_id(expected.end, TERM), entry(expected.end, TERM));
    store.append_entries(id.index, [(id.term, &bytes)]).await?.durable().await?;
    expected.records.insert(expected.end, (TERM, bytes));
    expected.end += 1;

    let last = expected.start + 5;
    expected.term_before_start = expected.records[&last].0;
    assert_eq!(store.purge(entry_id(last, expected.term_before_start)).await?.cast_signed(), last + 1);
    expected.purge_before(last + 1);
    Ok(())
}

fn entry_id(index: i64, term: i32) -> EntryId {
    EntryId { index: index.cast_unsigned(), term: term.unsigned_abs().into() }
}
