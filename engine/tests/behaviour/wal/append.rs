//! Appends, tickets, and their limits.

use super::records;
use crate::store::sim::{Sim, store_error};
use crate::support::sim_node::begin_and_drop;
use kraftlog::Wal;
use kraftlog::io::rt::block_on;
use kraftlog::store::StoreError;
use kraftlog::wal::WalOptions;
use std::iter::{repeat, repeat_n};

on_every_backend! {
    // The second start was refused with "epoch 1 is not above 1", and a replay showed no record.
    fn each_open_finds_all_records_and_can_append(place: &Place) {
        let mut expected = Vec::new();
        for appended in [&["a", "b"][..], &[], &["", "c", ""], &[]] {
            let dir = place.lock();
            place.run(async {
                let (wal, _) = WalOptions::default().open_in(dir).await.unwrap();
                assert_eq!(records(&wal).await, expected);

                assert_eq!(wal.append(appended).await.unwrap(), expected.len() as u64);
                expected.extend_from_slice(appended);
                assert_eq!(records(&wal).await, expected);
                wal.close().await.unwrap();
            });
        }
    }
}

#[test]
fn an_append_is_durable_on_return() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    assert_eq!(wal.offsets(), 0..0);

    for end in [2, 4, 6] {
        assert_eq!(sim.block_on(wal.append(["a", "b"])).unwrap(), end - 2);
        assert_eq!(sim.power_cut().wal().offsets(), 0..end);
    }
    assert_eq!(wal.metrics().batches_appended(), 3);
}

#[test]
fn tickets_have_their_offsets_at_once_and_complete_in_order() {
    let sim = Sim::slow(1);
    let wal = sim.wal();
    sim.block_on(async {
        let (first, second) = (wal.submit(["a", "b"]).await.unwrap(), wal.submit(["c"]).await.unwrap());
        assert_eq!((first.range(), second.range()), (0..2, 2..3));
        assert_eq!((first.is_settled(), wal.offsets()), (false, 0..0));

        begin_and_drop(second.durable()).await;
        second.durable().await.unwrap();
        assert_eq!((first.is_settled(), wal.offsets()), (true, 0..3));
    });
}

#[test]
fn an_append_without_records_does_nothing() {
    let sim = Sim::new();
    let wal = sim.wal();
    sim.block_on(wal.append(["a"])).unwrap();

    let steps = sim.steps_of(|| {
        let ticket = sim.block_on(wal.submit([""; 0])).unwrap();
        assert_eq!((ticket.range(), ticket.is_settled()), (1..1, true));
        assert_eq!(sim.block_on(wal.append([""; 0])).unwrap(), 1);
        assert_eq!(wal.append_blocking([""; 0]).unwrap(), 1);
    });
    assert!(steps.is_empty(), "{steps:?}");
}

#[test]
fn a_submit_waits_while_the_queue_is_full_and_appends_nothing_if_it_is_dropped() {
    let mut sim = Sim::slow(1);
    sim.options.queue_bytes_max = 1;
    let wal = sim.wal();
    sim.block_on(async {
        drop(wal.submit(["first"]).await.unwrap());
        begin_and_drop(wal.submit(["dropped"])).await;
        wal.append(["second"]).await.unwrap();
        assert_eq!(records(&wal).await, ["first", "second"]);
    });
}

#[test]
fn an_append_may_exceed_a_segment_the_queue_and_the_limits_of_kafka() {
    let mut sim = Sim::new();
    sim.options.queue_bytes_max = 1 << 20;
    let (wal, large) = (sim.wal(), "x".repeat(9 << 20));
    sim.block_on(async {
        wal.append(repeat_n("small", 10_001)).await.unwrap();
        wal.append([&large]).await.unwrap();
        wal.append(["last"]).await.unwrap();
    });
    assert_eq!(sim.files(".log").len(), 3);

    let restarted = sim.power_cut();
    let wal = restarted.wal();
    assert!(restarted.block_on(records(&wal))[10_000..] == ["small", &large, "last"]);
}

#[test]
fn an_endless_append_is_refused_before_it_is_built() {
    let sim = Sim::new();
    let wal = sim.wal();
    let endless = || repeat("x").inspect(|_| panic!("a record was taken"));

    assert_eq!(store_error(sim.block_on(wal.append(endless()))), StoreError::AppendTooLarge);
    assert_eq!(store_error(wal.append_blocking(endless().take(1 << 30))), StoreError::AppendTooLarge);
    assert_eq!(sim.block_on(wal.append(["x"])).unwrap(), 0);
}

#[test]
fn threads_that_share_a_wal_get_the_offsets_of_their_records() {
    let folder = tempfile::tempdir().unwrap();
    let wal = block_on(Wal::open(folder.path())).unwrap();
    let append = |thread: usize| {
        Vec::from_iter((0..20).map(|number| {
            let record = format!("{thread} {number}");
            let pair = [&record, &record];
            let first =
                if thread.is_multiple_of(2) { wal.append_blocking(pair) } else { block_on(wal.append(pair)) };
            (first.unwrap() as usize, record)
        }))
    };
    let appended = std::thread::scope(|scope| {
        [0, 1, 2, 3].map(|thread| scope.spawn(move || append(thread))).map(|thread| thread.join().unwrap())
    });

    let all = block_on(records(&wal));
    assert_eq!(all.len(), 160);
    for (first, record) in appended.concat() {
        assert_eq!(all[first..first + 2], [record.clone(), record]);
    }
    block_on(wal.close()).unwrap();
}

#[test]
fn a_blocking_append_does_not_wait_behind_a_task_that_cannot_run() {
    let (folder, mut options) = (tempfile::tempdir().unwrap(), WalOptions::default());
    options.queue_bytes_max = 1;
    let wal = block_on(options.open(folder.path())).unwrap();
    let submit = || Box::pin(wal.submit(["x"]));
    let first_in_line = || {
        let waits =
            |mut submit: _| futures_util::FutureExt::now_or_never(&mut submit).is_none().then_some(submit);
        std::iter::repeat_with(submit).find_map(waits).unwrap()
    };

    let of_task = first_in_line();
    let before = block_on(submit()).unwrap();
    // A task of `block_on` makes a blocking call.
    block_on(async {
        let _of_task = first_in_line();
        wal.append_blocking(["x"]).unwrap();
        block_on(submit()).unwrap().durable().await.unwrap();
    });
    assert!(block_on(of_task).unwrap().range().start >= before.range().end);
}
