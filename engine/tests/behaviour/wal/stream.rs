//! The stream of `records_from`.

use super::{append_numbers, numbers, records_from};
use crate::store::sim::{Sim, store_error};
use crate::support::sim_node::{begin_and_drop, both};
use futures_util::stream::FusedStream;
use kraftlog::ErrorKind;
use kraftlog::io::Op;
use kraftlog::io::sim::Errno;
use kraftlog::store::StoreError;
use kraftlog::wal::{Records, WalOptions};

/// The offsets of the remaining records.
async fn drain(mut stream: Records) -> Vec<u64> {
    let mut offsets = Vec::new();
    while let Some(record) = stream.next().await {
        offsets.push(record.unwrap().offset);
    }
    assert!(stream.is_terminated());
    assert!(stream.next().await.is_none());
    offsets
}

on_every_backend! {
    // At the close, a reader got an error of the kind `Fenced`.
    fn a_stream_follows_the_end_and_ends_after_the_last_record_at_the_close(place: &Place) {
        let dir = place.lock();
        place.run(async {
            let (wal, _) = WalOptions::default().open_in(dir).await.unwrap();
            let write = async {
                append_numbers(&wal, 10).await;
                drop(wal.submit(["queued"]).await.unwrap());
                wal.close().await.unwrap();
            };
            assert_eq!(both(drain(wal.records_from(0)), write).await.0, Vec::from_iter(0..11));
        });
    }

    fn a_stream_that_is_behind_drains_the_segments_after_the_close(place: &Place) {
        let (dir, mut options) = (place.lock(), WalOptions::default());
        (options.segment_bytes_max, options.tail_cache_bytes_max) = (200, 0);
        place.run(async {
            let (wal, _) = options.open_in(dir).await.unwrap();
            append_numbers(&wal, 9).await;
            let mut stream = wal.records_from(0);
            stream.next().await.unwrap().unwrap();

            wal.close().await.unwrap();
            assert_eq!(drain(stream).await, Vec::from_iter(1..9));
        });
    }

    fn a_stream_does_not_keep_the_wal_open_and_drains_after_the_drop_of_the_last_handle(place: &Place) {
        let dir = place.lock();
        let behind = place.run(async {
            let (wal, _) = WalOptions::default().open_in(dir).await.unwrap();
            append_numbers(&wal, 3).await;
            let (waiting, behind) = (wal.records_from(3), wal.records_from(1));

            let write = async move {
                drop(wal.submit(["queued"]).await.unwrap());
                drop(wal);
            };
            assert_eq!(both(drain(waiting), write).await.0, [3]);
            behind
        });

        place.settle();
        assert_eq!(place.run(drain(behind)), [1, 2, 3]);
    }
}

/// A read began with the first record of the batch.
#[test]
fn a_stream_begins_and_ends_at_any_record_of_a_batch() {
    for sim in [Sim::new(), Sim::new().without_tail_cache()] {
        let wal = sim.wal();
        sim.block_on(async {
            wal.append(numbers(0..3)).await.unwrap();
            wal.append(numbers(3..6)).await.unwrap();

            for from in 0..=6 {
                assert_eq!(records_from(&wal, from).await.unwrap(), numbers(from..6));
                for end in 0..=6 {
                    assert_eq!(drain(wal.records_from(from).until(end)).await, Vec::from_iter(from..end));
                }
            }
        });
    }
}

#[test]
fn a_stream_with_an_end_beyond_the_log_waits_for_those_records() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    let (read, ()) = sim.block_on(both(drain(wal.records_from(0).until(3)), append_numbers(&wal, 5)));
    assert_eq!(read, [0, 1, 2]);
}

#[test]
fn a_stream_returns_no_record_before_it_is_durable() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    let mut stream = wal.records_from(0);
    for end in 1..5 {
        drop(sim.block_on(wal.submit(["record"])).unwrap());
        sim.block_on(stream.next()).unwrap().unwrap();
        assert_eq!(sim.power_cut().wal().offsets(), 0..end);
    }
}

#[test]
fn a_stream_never_returns_a_lost_append() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    let mut stream = wal.records_from(0);
    let write = async {
        sim.fail(Op::Write, ".log", Errno::NOSPC);
        wal.append(["lost"]).await.unwrap_err();
        sim.disk().clear_hook();
        wal.append(["kept"]).await.unwrap();
    };
    assert_eq!(sim.block_on(both(stream.next(), write)).0.unwrap().unwrap().bytes, "kept");
}

#[test]
fn a_waiting_stream_fails_when_the_wal_is_fenced() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    sim.fail(Op::Sync, ".log", Errno::IO);

    let (read, _) = sim.block_on(both(wal.records_from(0).next(), wal.append(["unknown"])));
    assert_eq!(read.unwrap().unwrap_err().kind(), ErrorKind::Fenced);
}

/// The reader got an empty snapshot, cleared its state, and skipped two records.
#[test]
fn a_stream_that_falls_behind_a_purge_fails_and_ends() {
    let sim = Sim::new();
    let wal = sim.wal();
    sim.block_on(async {
        wal.append(numbers(0..5)).await.unwrap();
        let (mut behind, mut ahead) = (wal.records_from(0), wal.records_from(3));
        behind.next().await.unwrap().unwrap();
        wal.purge_before(3).await.unwrap();

        assert_eq!(store_error(behind.next().await.unwrap()), StoreError::Purged { position: 1, start: 3 });
        assert!(behind.next().await.is_none());
        assert_eq!(store_error(records_from(&wal, 2).await), StoreError::Purged { position: 2, start: 3 });
        assert_eq!(ahead.next().await.unwrap().unwrap().bytes, "3");
    });
}

#[test]
fn a_stream_may_begin_at_the_end_of_the_queued_records_but_not_beyond() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    sim.block_on(async {
        drop(wal.submit(["a", "b"]).await.unwrap());
        let (mut at_end, mut beyond) = (wal.records_from(2), wal.records_from(3));
        begin_and_drop(at_end.next()).await;

        assert_eq!(store_error(beyond.next().await.unwrap()), StoreError::BeyondEnd { position: 3, end: 2 });
        assert_eq!(wal.records_from(u64::MAX).next().await.unwrap().unwrap_err().kind(), ErrorKind::Invalid);
        wal.append(["c"]).await.unwrap();
        assert_eq!(at_end.next().await.unwrap().unwrap().bytes, "c");
    });
}

#[test]
fn dropping_the_future_of_next_loses_no_record() {
    let sim = Sim::slow(1).with_small_segments().without_tail_cache();
    let wal = sim.wal();
    sim.block_on(async {
        append_numbers(&wal, 10).await;
        let (mut stream, mut offsets, mut drops) = (wal.records_from(0), Vec::new(), 0);
        while offsets.len() < 10 {
            match futures_util::FutureExt::now_or_never(stream.next()) {
                Some(record) => offsets.push(record.unwrap().unwrap().offset),
                None => drops += 1,
            }
            sim.sleep_micros(30).await;
        }
        assert_eq!(offsets, Vec::from_iter(0..10));
        assert!(drops >= 5, "{drops} drops");
    });
}
