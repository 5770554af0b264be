//! Purges of a WAL without snapshots.

use super::{append_numbers, numbers, records};
use crate::store::sim::{Sim, store_error};
use futures_util::future::join_all;
use kraftlog::store::StoreError;

/// The start moved only by whole batches, so jobs that were done came again.
#[test]
fn a_purge_is_exact_and_durable_also_inside_a_batch() {
    let sim = Sim::new();
    let wal = sim.wal();
    for batch in [0..2, 2..5, 5..7] {
        sim.block_on(wal.append(numbers(batch))).unwrap();
    }

    for (offset, start) in [(0, 0), (1, 1), (4, 4), (4, 4), (1, 4), (5, 5), (7, 7)] {
        assert_eq!(sim.block_on(wal.purge_before(offset)).unwrap(), start);
        assert_eq!(sim.block_on(records(&wal)), numbers(start..7));

        let restarted = sim.power_cut();
        let wal = restarted.wal();
        assert_eq!((wal.offsets(), restarted.block_on(records(&wal))), (start..7, numbers(start..7)));
        assert!(restarted.block_on(wal.open_snapshot()).unwrap().is_none());
    }
    assert_eq!(sim.block_on(wal.append(["7"])).unwrap(), 7);
}

#[test]
fn a_purge_may_include_queued_records_but_no_later_ones() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    sim.block_on(async {
        drop(wal.submit(["a", "b"]).await.unwrap());
        assert_eq!(wal.purge_before(1).await.unwrap(), 1);

        assert_eq!(store_error(wal.purge_before(3).await), StoreError::BeyondEnd { position: 3, end: 2 });
        assert!(matches!(store_error(wal.purge_before(u64::MAX).await), StoreError::BeyondEnd { .. }));
        assert_eq!(wal.offsets(), 1..2);
    });
}

/// With segments of 1 GiB, a purge freed nothing.
#[test]
fn a_purge_deletes_files_with_the_default_options() {
    let sim = Sim::new();
    let wal = sim.wal();
    (0..9).for_each(|_| _ = sim.block_on(wal.append([vec![1; 1 << 20]])).unwrap());
    assert_eq!(sim.files(".log").len(), 2);

    sim.block_on(wal.purge_before(9)).unwrap();
    sim.run_until_idle();
    assert_eq!((sim.files(".log").len(), sim.files(".index").len()), (1, 1));
}

#[test]
fn no_retention_removes_a_record() {
    let sim = Sim::new().with_small_segments();
    let wal = sim.wal();
    sim.block_on(async {
        append_numbers(&wal, 6).await;
        super::write_snapshot(&wal, 6, "state").await.unwrap();

        sim.sleep_micros(30 * 24 * 3600 * 1_000_000).await;
        append_numbers(&wal, 1).await;
    });
    sim.rest();
    assert_eq!(wal.offsets(), 0..7);
}

#[test]
fn purges_at_the_same_time_all_succeed() {
    for seed in 0..10 {
        let sim = Sim::slow(seed).with_small_segments();
        let wal = sim.wal();
        sim.block_on(async {
            append_numbers(&wal, 12).await;

            // The calls begin at random times, so each step of one meets each step of another.
            let purge = async |offset| {
                sim.sleep_micros(sim.rt().random() % 5000).await;
                assert!(wal.purge_before(offset).await.unwrap() >= offset, "seed {seed}");
            };
            join_all((1..=10).map(purge)).await;
            assert_eq!(records(&wal).await, numbers(10..12), "seed {seed}");
        });
    }
}
