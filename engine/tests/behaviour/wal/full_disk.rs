//! A WAL on a full disk: appends fail, and all calls that lead out of it work.

use super::{append_numbers, load, numbers, records, write_snapshot};
use crate::store::sim::Sim;
use crate::support::sim_node::part;
use futures_util::future::select;
use kraftlog::bare_log::LogKind;
use kraftlog::{ErrorKind, Wal};

async fn append_until_full(wal: &Wal) {
    for bytes in [500_000, 20_000, 500, 1] {
        let error = loop {
            if let Err(error) = wal.append([vec![b'x'; bytes]]).await {
                break error;
            }
        };
        assert_eq!(error.kind(), ErrorKind::Retry, "{error:?}");
    }
}

#[test]
fn an_application_with_a_state_gets_out_of_a_disk_that_its_log_has_filled() {
    let sim = Sim::new();
    sim.disk().set_capacity(Some(12 << 20));
    let wal = sim.wal();
    sim.block_on(async {
        wal.append(["a"]).await.unwrap();
        write_snapshot(&wal, 1, "a").await.unwrap();
        append_until_full(&wal).await;

        let end = wal.offsets().end;
        assert_eq!(wal.records_from(0).next().await.unwrap().unwrap().bytes, "a");
        wal.save_state("position").await.unwrap();
        write_snapshot(&wal, end, &"s".repeat(1_000_000)).await.unwrap();
        assert_eq!(wal.purge_to_snapshot().await.unwrap(), end);
        wal.append([vec![b'y'; 100_000]]).await.unwrap();
    });
}

#[test]
fn a_wal_whose_records_are_all_purged_takes_new_ones() {
    let sim = Sim::new();
    sim.disk().set_capacity(Some(4 << 20));
    let wal = sim.wal();
    sim.block_on(async {
        append_until_full(&wal).await;
        let end = wal.offsets().end;
        assert_eq!(wal.purge_before(end).await.unwrap(), end);
        wal.append(["after"]).await.unwrap();
    });

    let restarted = sim.power_cut();
    let wal = restarted.wal();
    assert_eq!(restarted.block_on(records(&wal)), ["after"]);
}

#[test]
fn a_wal_that_has_filled_its_disk_opens_again_and_purges() {
    let sim = Sim::new();
    sim.disk().set_capacity(Some(4 << 20));
    let wal = sim.wal();
    sim.block_on(append_until_full(&wal));
    let (end, killed) = (wal.offsets().end, sim.power_cut());
    sim.block_on(wal.close()).unwrap();

    for sim in [sim, killed] {
        sim.fill_disk();
        let wal = sim.wal();
        assert_eq!(sim.block_on(wal.purge_before(end)).unwrap(), end);
        assert_eq!(sim.block_on(wal.append(["after"])).unwrap(), end);
    }
}

#[test]
fn snapshots_and_purges_work_on_a_disk_that_another_application_has_filled() {
    let sim = Sim::slow(1).with_small_segments();
    let wal = sim.wal();
    sim.block_on(async {
        append_numbers(&wal, 6).await;
        sim.fill_disk();

        for end in [2, 4] {
            let mut writer = wal.create_snapshot(end).await.unwrap();
            // The end of this purge must not take the space from the writer.
            wal.purge_before(end).await.unwrap();
            writer.write_all(numbers(0..end).concat().as_bytes()).await.unwrap();
            writer.freeze().await.unwrap();
            assert_eq!(wal.purge_before(6).await.unwrap(), end);
        }

        sim.disk().set_capacity(None);
        append_numbers(&wal, 1).await;
        assert_eq!(load(&wal).await.unwrap(), "0123456");
    });
}

#[test]
fn a_purge_that_is_dropped_on_a_full_disk_continues_and_the_spare_file_is_refilled() {
    for seed in 0..20 {
        let sim = Sim::slow(seed).with_small_segments();
        let wal = sim.wal();
        sim.block_on(async {
            append_numbers(&wal, 6).await;
            sim.fill_disk();

            drop(select(Box::pin(wal.purge_before(3)), Box::pin(sim.sleep_micros(seed * 100))).await);
            assert_eq!(wal.purge_before(4).await.unwrap(), 4, "seed {seed}");
            drop(select(Box::pin(wal.purge_before(6)), Box::pin(sim.sleep_micros(seed * 100))).await);

            sim.disk().set_capacity(None);
            append_numbers(&wal, 1).await;
        });
        assert_eq!(wal.offsets(), 6..7, "seed {seed}");
        assert_eq!(sim.disk().read(&part("kraftlog.spare")).unwrap().len(), 1 << 20, "seed {seed}");
    }
}

#[test]
fn the_state_file_catches_up_on_a_full_disk() {
    let sim = Sim::new();
    let wal = sim.wal();
    sim.block_on(wal.append([[b'x'; 900]])).unwrap();
    sim.rest();
    sim.fill_disk();
    (0..2).for_each(|_| _ = sim.block_on(wal.append([[b'x'; 900]])).unwrap());
    sim.rest();

    // Only the state file proves that this is no torn write.
    let sim = sim.restart_on(sim.disk().fork(1));
    sim.disk().set_capacity(None);
    sim.edit(&sim.last_file(".log"), |bytes| bytes[2048..2560].fill(0));
    assert_eq!(sim.refusal(LogKind::Wal).kind(), ErrorKind::Corrupt);
}
