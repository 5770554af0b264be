//! The handles in an application: tasks, executors, clones, and their threads.

use super::sim::{STORES, Sim};
use crate::raft_store::id;
use crate::support::Way;
use crate::support::sim_node::{DIR, begin_and_drop};
use crate::support::wrapped::wrap_lanes;
use futures_util::StreamExt;
use kraftlog::bare_log::MetadataDir;
use kraftlog::raft_store::RaftStoreOptions;
use kraftlog::wal::WalOptions;
use kraftlog::{EngineError, RaftStore, Wal};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

#[tokio::test]
async fn each_call_of_a_wal_and_its_stream_can_run_in_a_spawned_task() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("not/yet/there");
    let task = tokio::spawn(async move {
        let wal = Wal::open(dir).await?;
        let follower =
            tokio::spawn(wal.records_from(1).map(|record| record.unwrap().bytes).collect::<Vec<_>>());
        wal.append(["a", "b"]).await?;
        wal.submit(["c"]).await?.durable().await?;
        wal.records_from(0).next().await.unwrap()?;
        wal.save_state("state").await?;

        let mut writer = wal.create_snapshot(1).await?;
        writer.write_all(b"a").await?;
        writer.append(&["b"]).await?;
        writer.freeze().await?;
        assert_eq!(wal.open_snapshot().await?.unwrap().reader.read_to_end().await?, b"ab");

        wal.purge_before(1).await?;
        wal.purge_to_snapshot().await?;
        wal.flush().await?;
        wal.close().await?;
        Ok::<_, EngineError>(follower.await.unwrap())
    });
    assert_eq!(task.await.unwrap().unwrap(), ["b", "c"]);
}

#[tokio::test]
async fn each_call_of_a_raft_store_can_run_in_a_spawned_task() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("not/yet/there");
    let task = tokio::spawn(async move {
        let store = RaftStore::open(dir).await?;
        store.save_hard_state("vote").await?;
        store.append_entries(1, [(1, "a"), (1, "b"), (1, "c")]).await?.durable().await?;
        store.truncate_to(3).await?;

        store.create_snapshot(id(1, 1), "members").await?.freeze().await?;
        assert_eq!(store.open_snapshot().await?.unwrap().reader.next_bytes().await?, None);
        store.purge(id(1, 1)).await?;
        store.purge_to_snapshot().await?;

        let entries = store.entries(.., usize::MAX).await?;
        store.flush().await?;
        store.close().await?;
        Ok::<_, EngineError>(entries)
    });
    assert_eq!(Vec::from_iter(task.await.unwrap().unwrap().iter().map(|entry| entry.id())), [id(2, 1)]);
}

in_both_tasks! {
    /// With the option for synchronous libraries, the first append on the executor panicked.
    fn only_the_blocking_append_panics_on_the_executor_of_the_store(way: Way) {
        let folder = tempfile::tempdir().unwrap();
        way.run(async |executor| {
            let dir = MetadataDir::open_on(&executor, folder.path(), way.choice()).await.unwrap();
            let (store, _) = RaftStoreOptions::default().open_in(dir).await.unwrap();
            store.append_entries(1, [(1, "a")]).await.unwrap().durable().await.unwrap();

            assert!(catch_unwind(AssertUnwindSafe(|| store.append_entries_blocking(2, [(1, "b")]))).is_err());
            assert_eq!(store.entries(.., usize::MAX).await.unwrap().len(), 1);
            store.close().await.unwrap();
        });
    }
}

#[test]
fn dropping_the_last_clone_closes_the_store_with_its_queued_appends() {
    for kind in STORES {
        let sim = Sim::slow(1);
        let clone = sim.open(kind).clone();
        drop(sim.block_on(clone.submit("queued")).unwrap());
        drop(clone);

        assert_eq!(sim.open(kind).range(), 0..1);
    }
}

/// 3,000 purges that nobody waited for had 2,728 threads.
#[test]
fn purges_that_pile_up_start_no_threads() {
    let (sim, lanes) = (Sim::slow(1).with_small_segments(), Arc::new(AtomicUsize::new(0)));
    let counted = Arc::clone(&lanes);
    let rt = wrap_lanes(sim.rt(), move |_, lane| {
        counted.fetch_add(1, Ordering::SeqCst);
        Ok(lane)
    });

    sim.block_on(async {
        let dir = MetadataDir::with_rt(Path::new(DIR), rt, sim.backend()).await.unwrap();
        let (wal, _) = WalOptions::open_in(&sim.options, dir).await.unwrap();
        let after_open = lanes.load(Ordering::SeqCst);

        for end in 1..=100 {
            wal.append(["record"]).await.unwrap();
            begin_and_drop(wal.purge_before(end)).await;
        }
        wal.flush().await.unwrap();
        assert_eq!(wal.offsets(), 100..100);

        // The one lane that deletes files.
        assert!(
            lanes.load(Ordering::SeqCst) <= after_open + 1,
            "{lanes:?} lanes, {after_open} after the open"
        );
    });
}
