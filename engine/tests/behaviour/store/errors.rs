//! The kinds of errors, and their conversion to `io::Error`.

use super::sim::{STORES, Sim, Store};
use kraftlog::bare_log::LogKind;
use kraftlog::io::Op;
use kraftlog::io::rt::block_on;
use kraftlog::io::sim::Errno;
use kraftlog::{EngineError, ErrorKind, RaftStore, Wal};
use std::io;

#[track_caller]
fn assert_kinds(error: EngineError, kind: ErrorKind, io_kind: io::ErrorKind) {
    let text = error.to_string();
    let converted = io::Error::from(error);
    assert_eq!((converted.kind(), converted.to_string()), (io_kind, text));
    assert_eq!(converted.downcast::<EngineError>().unwrap().kind(), kind);
}

async fn assert_writes_are_fenced(store: &Store) {
    let results = [
        store.append("record").await,
        store.save_state("state").await,
        store.purge_before(1).await.map(drop),
        store.write_snapshot(1, "state").await,
        store.flush().await,
        match store {
            Store::Wal(wal) => wal.append([""; 0]).await.map(drop),
            Store::Raft(store) => store.truncate_to(0).await,
        },
    ];
    for (number, result) in results.into_iter().enumerate() {
        let error = result.expect_err(&format!("call {number}"));
        assert_kinds(error, ErrorKind::Fenced, io::ErrorKind::Other);
    }
}

#[test]
fn each_error_converts_to_the_closest_kind_of_io_error_and_back() {
    let sim = Sim::new();
    let wal = sim.wal();
    sim.block_on(async {
        wal.append(["a", "b"]).await.unwrap();
        wal.purge_before(1).await.unwrap();

        let purged = wal.records_from(0).next().await.unwrap().unwrap_err();
        assert_kinds(purged, ErrorKind::Purged, io::ErrorKind::NotFound);
        assert_kinds(wal.purge_before(3).await.unwrap_err(), ErrorKind::Invalid, io::ErrorKind::InvalidInput);

        sim.fill_disk();
        let full = wal.append([vec![1; 4 << 20]]).await.unwrap_err();
        assert_kinds(full, ErrorKind::Retry, io::ErrorKind::StorageFull);
        sim.disk().set_capacity(None);
        wal.close().await.unwrap();
    });

    assert_kinds(sim.refusal(LogKind::RaftStore), ErrorKind::Refused, io::ErrorKind::Other);
    sim.edit(&sim.last_file(".log"), |bytes| bytes[70] ^= 1);
    assert_kinds(sim.refusal(LogKind::Wal), ErrorKind::Corrupt, io::ErrorKind::InvalidData);
}

#[test]
fn a_directory_in_use_is_locked_until_the_close() {
    let folder = tempfile::tempdir().unwrap();
    block_on(async {
        let store = RaftStore::open(folder.path()).await.unwrap();
        let errors =
            [RaftStore::open(folder.path()).await.unwrap_err(), Wal::open(folder.path()).await.unwrap_err()];
        for error in errors {
            assert_kinds(error, ErrorKind::Locked, io::ErrorKind::ResourceBusy);
        }

        store.close().await.unwrap();
        RaftStore::open(folder.path()).await.unwrap().close().await.unwrap();
    });
}

#[test]
fn after_a_failed_fsync_all_writes_fail_until_the_next_open() {
    for kind in STORES {
        for file in [".log", "kraftlog.own-state"] {
            println!("{kind}, {file}");
            let sim = Sim::new();
            let store = sim.open(kind);
            sim.block_on(async {
                store.append("durable").await.unwrap();

                sim.fail(Op::Sync, file, Errno::NOSPC);
                let failed =
                    if file == ".log" { store.append("x").await } else { store.save_state("x").await };
                assert_kinds(failed.unwrap_err(), ErrorKind::Fenced, io::ErrorKind::Other);
                sim.disk().clear_hook();

                assert_writes_are_fenced(&store).await;
                assert_eq!(store.records().await, ["durable"]);
                assert_eq!(store.close().await.unwrap_err().kind(), ErrorKind::Fenced);
            });

            let store = sim.open(kind);
            sim.block_on(store.append("again")).unwrap();
            assert_eq!(sim.block_on(store.records())[0], "durable");
        }
    }
}

#[test]
fn a_close_makes_queued_appends_durable_and_ends_all_clones() {
    for kind in STORES {
        let sim = Sim::slow(1);
        let store = sim.open(kind);
        sim.block_on(async {
            drop(store.submit("queued").await.unwrap());
            store.clone().close().await.unwrap();

            assert_writes_are_fenced(&store).await;
            assert_eq!(store.open_snapshot().await.unwrap_err().kind(), ErrorKind::Fenced);
            store.close().await.unwrap();
        });
        assert_eq!(sim.power_cut().open(kind).range(), 0..1);
    }
}
