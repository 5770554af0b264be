//! A WAL from which the application rebuilds a state: no purge may remove a record that the state needs.

use super::{append_numbers, load, write_snapshot};
use crate::store::sim::{Sim, store_error};
use futures_util::future::{join, join_all};
use kraftlog::store::StoreError;
use kraftlog::{ErrorKind, Wal};

fn with_records(count: u64) -> (Sim, Wal) {
    let sim = Sim::slow(1).with_small_segments();
    let wal = sim.wal();
    sim.block_on(append_numbers(&wal, count));
    (sim, wal)
}

fn state_after_power_cut(sim: &Sim) -> String {
    let restarted = sim.power_cut();
    let wal = restarted.wal();
    restarted.block_on(load(&wal)).unwrap()
}

/// Another task had appended a record after the snapshot. The purge returned `Ok`, and the next state was empty.
#[test]
fn a_purge_stops_at_the_snapshot() {
    let (sim, wal) = with_records(5);
    sim.block_on(write_snapshot(&wal, 3, "012")).unwrap();
    assert_eq!(sim.block_on(wal.purge_before(1)).unwrap(), 1);
    assert_eq!(sim.block_on(wal.purge_before(5)).unwrap(), 3);

    let sim = sim.power_cut();
    let wal = sim.wal();
    assert_eq!(sim.block_on(wal.purge_before(5)).unwrap(), 3);
    assert_eq!(state_after_power_cut(&sim), "01234");
}

/// A timer purged before the first snapshot, or after a dropped one, and the state was empty after a restart.
#[test]
fn a_purge_to_the_snapshot_does_nothing_before_the_first_one() {
    let (sim, wal) = with_records(3);
    sim.block_on(async {
        assert_eq!(wal.purge_to_snapshot().await.unwrap(), 0);

        let writer = wal.create_snapshot(3).await.unwrap();
        assert_eq!(wal.purge_to_snapshot().await.unwrap(), 0);
        drop(writer);
        assert_eq!(wal.purge_to_snapshot().await.unwrap(), 0);

        sim.fill_disk();
        write_snapshot(&wal, 3, &"x".repeat(4 << 20)).await.unwrap_err();
        assert_eq!(wal.purge_to_snapshot().await.unwrap(), 0);
    });
    assert_eq!(state_after_power_cut(&sim), "012");
}

/// The first snapshot was written while the state was empty, and a purge then removed the records after it.
#[test]
fn an_empty_snapshot_counts_like_any_other() {
    for end in [0, 2] {
        let (sim, wal) = with_records(end);
        sim.block_on(async {
            wal.create_snapshot(end).await.unwrap().freeze().await.unwrap();
            wal.append(["a", "b"]).await.unwrap();
            assert_eq!(wal.purge_to_snapshot().await.unwrap(), end);
            wal.close().await.unwrap();
        });

        let wal = sim.wal();
        assert_eq!(sim.block_on(wal.open_snapshot()).unwrap().unwrap().end, end);
        assert_eq!(sim.block_on(wal.purge_before(end + 2)).unwrap(), end);
        assert_eq!(state_after_power_cut(&sim), "ab");
    }
}

#[test]
fn a_purge_does_not_pass_the_first_snapshot_while_it_is_written() {
    let (sim, wal) = with_records(5);
    sim.block_on(async {
        let mut writer = wal.create_snapshot(3).await.unwrap();
        assert_eq!(wal.purge_before(5).await.unwrap(), 3);

        writer.write_all(b"012").await.unwrap();
        writer.freeze().await.unwrap();
    });
    assert_eq!(state_after_power_cut(&sim), "01234");
}

#[test]
fn a_dropped_writer_no_longer_limits_a_purge() {
    let (sim, wal) = with_records(5);
    drop(sim.block_on(wal.create_snapshot(3)).unwrap());
    assert_eq!(sim.block_on(wal.purge_before(5)).unwrap(), 5);
}

#[test]
fn a_snapshot_ends_anywhere_inside_the_log_including_its_queued_records() {
    let (sim, wal) = with_records(3);
    sim.block_on(async {
        wal.purge_before(2).await.unwrap();
        assert_eq!(store_error(wal.create_snapshot(1).await), StoreError::Purged { position: 1, start: 2 });
        assert_eq!(store_error(wal.create_snapshot(4).await), StoreError::BeyondEnd { position: 4, end: 3 });
        write_snapshot(&wal, 2, "01").await.unwrap();

        drop(wal.submit(["3", "4", "5"]).await.unwrap());
        write_snapshot(&wal, 5, "01234").await.unwrap();
        assert_eq!(wal.purge_to_snapshot().await.unwrap(), 5);
    });
    assert_eq!(state_after_power_cut(&sim), "012345");
}

#[test]
fn a_snapshot_that_is_written_while_others_purge_has_all_records_after_it() {
    let mut written = 0;
    for seed in 0..30 {
        let sim = Sim::slow(seed).with_small_segments();
        let wal = sim.wal();
        sim.block_on(async {
            append_numbers(&wal, 8).await;

            let pause = || sim.sleep_micros(sim.rt().random() % 3000);
            let purge = async |offset| {
                pause().await;
                wal.purge_before(offset).await.unwrap();
            };
            let write = async {
                pause().await;
                let mut writer = wal.create_snapshot(5).await?;
                writer.write_all(b"01234").await.unwrap();
                pause().await;
                writer.freeze().await
            };

            match join(write, join_all([2, 5, 8].map(purge))).await.0 {
                Ok(()) => {
                    assert_eq!(load(&wal).await.unwrap(), "01234567", "seed {seed}");
                    written += 1;
                }
                // It came too late.
                Err(error) => assert_eq!(error.kind(), ErrorKind::Purged, "seed {seed}: {error:?}"),
            }
        });
    }
    assert!(written >= 5, "{written} snapshots");
}

/// The application made the same purge at each start, which then passed the lost snapshot.
#[test]
fn a_snapshot_that_is_lost_before_any_purge_costs_no_record() {
    let faults: [fn(&Sim); 2] = [
        |sim| sim.edit(&sim.last_file(".checkpoint"), |bytes| bytes[70] ^= 1),
        |sim| sim.remove(&sim.last_file(".checkpoint")),
    ];
    for fault in faults {
        let (sim, wal) = with_records(3);
        sim.block_on(write_snapshot(&wal, 2, "01")).unwrap();
        sim.block_on(wal.close()).unwrap();
        fault(&sim);

        for _ in 0..2 {
            let wal = sim.wal();
            sim.block_on(async {
                assert_eq!(wal.purge_before(3).await.unwrap_err().kind(), ErrorKind::Corrupt);
                assert_eq!(load(&wal).await.unwrap(), "012");
                wal.close().await.unwrap();
            });
        }

        let wal = sim.wal();
        sim.block_on(write_snapshot(&wal, 2, "01")).unwrap();
        assert_eq!(sim.block_on(wal.purge_to_snapshot()).unwrap(), 2);
        assert_eq!(state_after_power_cut(&sim), "012");
    }
}
