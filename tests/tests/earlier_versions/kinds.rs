//! No earlier directory stores its kind. Only the right type opens it, and the others change nothing.

use crate::stores::wal_record;
use crate::{FIXTURES, acknowledged, check_log, check_snapshots, lead_and_append, records, unpack};
use kraftlog::bare_log::{LogKind, MetadataDir, OpenError};
use kraftlog::codecs::batch::Batches;
use kraftlog::io::{BackendChoice, rt::block_on};
use kraftlog::{EngineError, ErrorKind, LogConfig, MetadataLog, Offset, RaftStore, Wal};
use kraftlog_tests::fixtures::{self, Unpacked};
use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::path::{Path, PathBuf};

/// Each kind, with the type that a refusal names for it.
const TYPES: [(LogKind, &str); 3] =
    [(LogKind::Kraft, "`MetadataLog`"), (LogKind::RaftStore, "`RaftStore`"), (LogKind::Wal, "`Wal`")];

/// Directories that Kafka wrote: controllers, brokers, and an observer.
const KAFKA_FIXTURES: [&str; 8] = [
    "formatted-4.4.0/standalone/data",
    "lived-3.7.2/n1-stopped",
    "lived-3.9.1/n1-stopped",
    "lived-4.0.2/n1-killed",
    "lived-4.3.1/n2-broker-stopped",
    "quorum-4.4.0/b9-broker-stopped",
    "quorum-4.4.0/c4-observer-after-snapshot-fetch",
    "single-node-4.4.0/three-runs",
];

#[test]
fn the_directory_of_a_node_opens_only_as_a_metadata_log_and_continues() {
    for name in FIXTURES {
        println!("{name}");
        let (dir, mut expected) = (unpack(name), acknowledged(name));
        check_other_kinds_refused(dir.dir(), &[LogKind::Kraft]);

        let log = open_log(dir.dir()).expect("the log opens");
        check_log(&log, &expected);
        check_snapshots(&log, &expected);
        lead_and_append(&log, 9, &mut expected);

        let newest = log.latest_snapshot().expect("a snapshot");
        assert_eq!(block_on(log.delete_before(newest)).expect("the log is purged"), newest.end_offset);
        expected.purge_before(newest.end_offset.0);
        log.close_blocking().expect("the log closes");
        check_other_kinds_refused(dir.dir(), &[LogKind::Kraft]);

        let log = open_log(dir.dir()).expect("the log opens again");
        check_log(&log, &expected);
        check_snapshots(&log, &expected);
        log.close_blocking().expect("the log closes");
    }
}

#[test]
fn a_directory_of_kafka_opens_only_as_a_metadata_log() {
    for name in KAFKA_FIXTURES {
        println!("{name}");
        let capture = fixtures::capture(name).unpack();
        let part_dir = capture.part_dir();
        let dir = part_dir.parent().expect("the log directory");
        check_other_kinds_refused(dir, &[LogKind::Kraft]);

        let end = end_of_segments(&part_dir);
        let log = open_log(dir).expect("the log opens");
        assert_eq!(log.end_offset(), end);
        log.close_blocking().expect("the log closes");
        check_other_kinds_refused(dir, &[LogKind::Kraft]);
    }
}

#[test]
fn the_first_open_decides_if_the_files_fit_both_stores() {
    for first in [LogKind::Wal, LogKind::RaftStore] {
        println!("as a {first}");
        let dir = with_only_first_record("fd06cba-alone-closed");
        check_other_kinds_refused(dir.dir(), &[LogKind::Wal, LogKind::RaftStore]);

        for _ in 0..2 {
            assert_eq!(block_on(first_record(dir.dir(), first)).expect("it opens"), wal_record(0));
            check_other_kinds_refused(dir.dir(), &[first]);
        }
    }
}

/// Each open as a kind that is not in `fits` must name the types that fit, and leave all files as they are.
pub(crate) fn check_other_kinds_refused(dir: &Path, fits: &[LogKind]) {
    let before = files(dir);
    for (kind, _) in TYPES.into_iter().filter(|(kind, _)| !fits.contains(kind)) {
        let Err(error) = block_on(open_and_close(dir, kind)) else { panic!("it opens as a {kind}") };
        let Some(OpenError::WrongKind { found, wanted, .. }) = error.downcast_ref() else {
            panic!("as a {kind}: {error:#}")
        };
        assert_eq!((&found[..], *wanted, error.kind()), (fits, kind, ErrorKind::Refused));
        for (other, name) in TYPES {
            assert_eq!(error.to_string().contains(name), fits.contains(&other), "{name} in: {error}");
        }

        let after = files(dir);
        let changed = before.keys().chain(after.keys()).find(|path| before.get(*path) != after.get(*path));
        assert_eq!(changed, None, "the open as a {kind} has changed this file");
    }
}

async fn open_and_close(dir: &Path, kind: LogKind) -> Result<(), EngineError> {
    match kind {
        LogKind::Wal => Wal::open(dir).await?.close().await,
        LogKind::RaftStore => RaftStore::open(dir).await?.close().await,
        _ => Ok(open_log(dir)?.close().await.map(drop)?),
    }
}

async fn first_record(dir: &Path, kind: LogKind) -> Result<Vec<u8>, EngineError> {
    if kind == LogKind::Wal {
        let wal = Wal::open(dir).await?;
        let record = wal.records_from(0).until(wal.offsets().end).next().await.expect("a record")?;
        wal.close().await.map(|()| record.bytes.to_vec())
    } else {
        let store = RaftStore::open(dir).await?;
        let entries = store.entries(.., 0).await?;
        store.close().await.map(|()| entries[0].bytes.to_vec())
    }
}

/// Cuts a WAL after its first batch, which has one record, and removes the files that describe the rest. A Raft
/// library could have written what is left. In each fixture as it is, a batch of several records shows a WAL.
#[expect(clippy::disallowed_methods, reason = "the test changes the files of a closed log")]
fn with_only_first_record(name: &str) -> Unpacked {
    let dir = unpack(name);
    for (path, (_, bytes)) in files(&dir.part_dir()) {
        if path.ends_with("00000000000000000000.log") {
            let (second_batch, _) = Batches::new(&bytes).nth(1).expect("two batches");
            fs::write(path, &bytes[..second_batch]).expect("a write");
        } else if !path.ends_with("kraftlog.spare") && !path.ends_with("partition.metadata") {
            fs::remove_file(path).expect("a removal");
        }
    }
    dir
}

fn open_log(dir: &Path) -> Result<MetadataLog, OpenError> {
    let mut config = LogConfig::default();
    // The fixtures get older, and retention must not delete them.
    config.retention_ms = None;
    Ok(MetadataLog::open_blocking(block_on(MetadataDir::open(dir, BackendChoice::Auto))?, config)?.0)
}

/// The permissions and the bytes of everything in `dir`, except the empty lock file, which each open must take.
fn files(dir: &Path) -> BTreeMap<PathBuf, (Permissions, Vec<u8>)> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("an entry").path();
        let permissions = path.metadata().expect("it exists").permissions();
        if path.is_dir() {
            found.extend(files(&path));
            found.insert(path, (permissions, Vec::new()));
        } else if !path.ends_with(".lock") {
            let bytes = fs::read(&path).expect("a file");
            found.insert(path, (permissions, bytes));
        }
    }
    found
}

/// The offset after the last record in the segment files.
fn end_of_segments(part_dir: &Path) -> Offset {
    let mut end = 0;
    for (path, (_, bytes)) in files(part_dir) {
        if path.extension().is_some_and(|extension| extension == "log")
            && let Some((position, _)) = Batches::new(&bytes).last()
        {
            end = records(&bytes[position..]).into_keys().last().expect("a record") + 1;
        }
    }
    Offset(end)
}
