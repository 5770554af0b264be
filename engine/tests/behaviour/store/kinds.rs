//! A directory stores its kind. Only the matching type opens it, and the others change nothing.

use super::sim::{STORES, Sim};
use crate::support::sim_node::{DIR, part, try_open};
use crate::support::{NO_OP, append_from_leader, voters_batch};
use kraftlog::bare_log::{LogKind, OpenError};
use kraftlog::format::{FormatRequest, format_blocking};
use kraftlog::io::rt::block_on;
use kraftlog::node::StartError;
use kraftlog::{
    EngineError, Epoch, ErrorKind, LogConfig, Member, NodeConfig, NodeId, Offset, RaftStore, Wal,
};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

const CLUSTER_ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const KINDS: [LogKind; 3] = [LogKind::Kraft, LogKind::RaftStore, LogKind::Wal];

fn unchecked() -> LogConfig {
    let mut config = LogConfig::default();
    config.check_records = false;
    config
}

#[track_caller]
fn assert_names(error: &EngineError, kind: LogKind) {
    let Some(OpenError::WrongKind { found, .. }) = error.downcast_ref() else { panic!("{kind}: {error:?}") };
    assert_eq!((&found[..], error.kind()), (&[kind][..], ErrorKind::Refused), "{error}");

    let opener = match kind {
        LogKind::Wal => "open it with `Wal`",
        LogKind::RaftStore => "open it with `RaftStore`",
        _ => "open it with `Member` or `MetadataLog`",
    };
    assert!(error.to_string().contains(opener), "{error}");
}

#[track_caller]
fn assert_others_are_refused(sim: &Sim, kind: LogKind) {
    for other in STORES.into_iter().filter(|other| *other != kind) {
        assert_names(&sim.refusal(other), kind);
    }

    for config in [LogConfig::default(), unchecked()].into_iter().filter(|_| kind.is_store()) {
        let before = sim.disk().files();
        assert_names(&sim.block_on(try_open(sim, config)).unwrap_err().into(), kind);
        assert!(sim.disk().files() == before, "{kind}");
    }
}

/// A log whose records would be valid in all three kinds.
fn written(kind: LogKind, records: usize, is_closed: bool) -> Sim {
    let sim = Sim::new();
    if kind.is_store() {
        let store = sim.open(kind);
        (0..records).for_each(|_| sim.block_on(store.append(NO_OP)).unwrap());
        if is_closed {
            sim.block_on(store.close()).unwrap();
        }
        return sim.power_cut();
    }

    sim.block_on(async {
        let (log, _) = try_open(&sim, LogConfig::default()).await.unwrap();
        for offset in 0..records as i64 {
            append_from_leader(&log, 1, crate::support::batch(offset, 1, 1)).await;
        }
        if is_closed {
            log.clone().close().await.unwrap();
        }
        sim.power_cut()
    })
}

/// A wrong open could erase the metadata of a controller, or commit the entries of a Raft.
#[test]
fn each_kind_of_directory_opens_whole_with_its_type_and_with_no_other() {
    for kind in KINDS {
        for (records, is_closed) in [(0, true), (0, false), (3, true), (3, false)] {
            println!("{kind}, {records} records, closed: {is_closed}");
            let sim = written(kind, records, is_closed);
            assert_others_are_refused(&sim, kind);

            if kind.is_store() {
                let store = sim.open(kind);
                assert_eq!(sim.block_on(store.records()), vec![str::from_utf8(&NO_OP).unwrap(); records]);
            } else {
                let (log, _) = sim.block_on(try_open(&sim, LogConfig::default())).unwrap();
                assert_eq!(log.end_offset(), Offset(records as i64));
            }
        }
    }
}

#[test]
fn a_store_that_has_lost_its_state_file_keeps_its_kind_and_all_its_content() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        sim.block_on(async {
            for record in ["a", "b", "c"] {
                store.append(record).await.unwrap();
            }
            store.write_snapshot(2, "ab").await.unwrap();
            store.purge_before(1).await.unwrap();
            store.save_state("state").await.unwrap();
            store.close().await.unwrap();
        });

        sim.remove(&part("kraftlog.state"));
        assert_others_are_refused(&sim, kind);
        sim.remove(&Path::new(DIR).join("kraftlog.has-log"));
        assert_others_are_refused(&sim, kind);

        let store = sim.open(kind);
        assert_eq!(sim.block_on(store.records()), ["b", "c"]);
        assert_eq!(sim.block_on(store.snapshot_bytes()), b"ab");
        assert_eq!(store.state().unwrap(), "state");
    }
}

#[test]
fn a_copy_of_only_the_segment_of_a_log_with_voters_is_no_store() {
    let sim = Sim::new();
    sim.block_on(async {
        let (log, _) = try_open(&sim, LogConfig::default()).await.unwrap();
        append_from_leader(&log, 1, voters_batch(0, 1, 7)).await;
        log.close().await.unwrap();
    });

    let segment = sim.last_file(".log");
    sim.files("").iter().filter(|path| **path != segment).for_each(|path| sim.remove(path));
    assert_others_are_refused(&sim, LogKind::Kraft);
}

#[test]
fn a_kraft_log_with_other_records_is_no_store() {
    let sim = Sim::new();
    sim.block_on(async {
        let (log, _) = try_open(&sim, unchecked()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_records(Epoch(1), ["\x01\x63\x00"]).unwrap().durable().await.unwrap();
        log.close().await.unwrap();
    });
    assert_others_are_refused(&sim, LogKind::Kraft);

    // The record looks like one of a newer Kafka, so the only advice was a newer build.
    let error = sim.block_on(try_open(&sim, LogConfig::default())).unwrap_err();
    assert!(error.to_string().contains("check_records"), "{error}");
    assert_eq!(sim.block_on(try_open(&sim, unchecked())).unwrap().0.end_offset(), Offset(1));
}

/// All files of the directory and of its log, with their bytes.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let entries = [dir, &dir.join("__cluster_metadata-0")].map(fs::read_dir).into_iter().flatten().flatten();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.map(|path| (path.clone(), fs::read(path).unwrap_or_default())).collect()
}

fn node_config(dir: &Path) -> NodeConfig {
    NodeConfig::builder(NodeId(1), dir).voter(NodeId(1), "127.0.0.1", 9093).build().unwrap()
}

#[test]
fn the_directory_of_a_member_is_no_store_even_before_its_first_start() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    let assert_refused = || {
        let before = files(dir);
        assert_names(&block_on(Wal::open(dir)).unwrap_err(), LogKind::Kraft);
        assert_names(&block_on(RaftStore::open(dir)).unwrap_err(), LogKind::Kraft);
        assert!(files(dir) == before, "{:?}, not {:?}", files(dir).keys(), before.keys());
    };

    format_blocking(&FormatRequest::new(node_config(dir), CLUSTER_ID)).unwrap();
    assert_refused();

    block_on(async {
        let member = Member::start(node_config(dir)).await.unwrap();
        member.lead_alone().await.unwrap().activate().await.unwrap();
        member.close().await.unwrap();
    });
    assert_refused();

    for name in ["__cluster_metadata-0/kraftlog.state", "meta.properties", "bootstrap.checkpoint"] {
        let _ = fs::remove_file(dir.join(name));
        assert_refused();
    }
}

#[test]
fn a_member_does_not_start_on_a_raft_store_that_has_its_identity() {
    let folder = tempfile::tempdir().unwrap();
    block_on(async {
        let dir = kraftlog::bare_log::MetadataDir::open(folder.path(), kraftlog::io::BackendChoice::Auto);
        let dir = dir.await.unwrap();
        dir.write_identity(CLUSTER_ID, NodeId(1)).await.unwrap();
        let (store, _) = kraftlog::raft_store::RaftStoreOptions::default().open_in(dir).await.unwrap();
        store.save_hard_state("vote").await.unwrap();
        store.close().await.unwrap();
    });
    let before = files(folder.path());

    let error = block_on(Member::start(node_config(folder.path()))).unwrap_err();
    assert!(format!("{error:#}").contains("open it with `RaftStore`"), "{error:?}");
    assert!(files(folder.path()) == before);
    assert_eq!(block_on(RaftStore::open(folder.path())).unwrap().hard_state().unwrap(), "vote");
}

#[test]
fn a_directory_with_a_vote_gets_no_new_identity() {
    let sim = Sim::new();
    let store = sim.raft_store();
    sim.block_on(async {
        store.save_hard_state("vote").await.unwrap();
        store.close().await.unwrap();

        let error = sim.lock().await.write_identity(CLUSTER_ID, NodeId(2)).await.unwrap_err();
        assert!(matches!(error, StartError::DirectoryHasData { .. }), "{error}");
    });
}

/// The check of the kind ran the whole recovery, which then ran again.
#[test]
fn the_check_of_the_kind_does_not_scan_the_log() {
    for kind in STORES {
        let sim = Sim::new().without_preallocation();
        let store = sim.open(kind);
        (0..24).for_each(|_| sim.block_on(store.append(vec![b'x'; 256 << 10])).unwrap());
        sim.block_on(store.close()).unwrap();
        let log_bytes = sim.disk().read(&sim.last_file(".log")).unwrap().len() as u64;
        sim.remove(&part("kraftlog.state"));

        // One pass checks the records, and one writes them again, because nothing proves that they are durable.
        let bytes = sim.bytes_read_by(|| drop(sim.open(kind)));
        assert!((log_bytes..log_bytes * 5 / 2).contains(&bytes), "{kind}: read {bytes} of {log_bytes} bytes");
    }
}
