//! Appends, and the limits of the format.

use super::{append, content, id, with_entries};
use crate::store::sim::{Sim, store_error};
use crate::support::sim_node::begin_and_drop;
use futures_util::future::join;
use kraftlog::bare_log::LogKind;
use kraftlog::io::Op;
use kraftlog::io::sim::Errno;
use kraftlog::raft_store::RaftStoreOptions;
use kraftlog::store::StoreError;
use std::iter::repeat;

const TERM_MAX: u64 = i32::MAX as u64;
const INDEX_MAX: u64 = (1 << 63) - 2;

on_every_backend! {
    fn a_new_store_begins_at_any_index_and_keeps_its_entries(place: &Place) {
        for first in [0, 1, 5] {
            let place = place.another();
            let open = || place.run(RaftStoreOptions::default().open_in(place.lock())).unwrap().0;
            let store = open();
            assert_eq!((store.indexes(), store.commit_index(), store.snapshot_id()), (0..0, None, None));
            place.run(append(&store, first, &[0, 1, 1, 4])).unwrap();
            place.run(store.close()).unwrap();

            let store = open();
            assert_eq!(place.run(content(&store)), (first, vec![0, 1, 1, 4]));
            assert!(first == 0 || store.term(first - 1) == Some(0));
            assert!(place.run(store.open_snapshot()).unwrap().is_none());
            place.run(store.close()).unwrap();
        }
    }
}

#[test]
fn an_append_with_a_wrong_index_or_a_decreasing_term_queues_nothing() {
    let (sim, store) = with_entries(&[1, 3]);
    sim.block_on(async {
        for (first, terms, refusal) in [
            (1, &[3][..], StoreError::NotNextIndex { index: 1, next: 2 }),
            (3, &[3], StoreError::NotNextIndex { index: 3, next: 2 }),
            (2, &[2], StoreError::TermDecreases { index: 2, term: 2, last: 3 }),
            (2, &[3, 5, 4], StoreError::TermDecreases { index: 4, term: 4, last: 5 }),
            (2, &[3, TERM_MAX + 1], StoreError::TermTooLarge { term: TERM_MAX + 1 }),
        ] {
            assert_eq!(store_error(append(&store, first, terms).await), refusal);
        }

        append(&store, 2, &[3]).await.unwrap();
        assert_eq!(content(&store).await, (0, vec![1, 3, 3]));
    });
}

#[test]
fn a_refused_or_empty_first_append_leaves_the_store_new() {
    let (sim, store) = with_entries(&[]);
    sim.block_on(async {
        for (first, terms) in
            [(5, &[2, 1][..]), (u64::MAX, &[1]), (INDEX_MAX + 1, &[1]), (INDEX_MAX, &[1, 1])]
        {
            append(&store, first, terms).await.unwrap_err();
            assert_eq!(store.indexes(), 0..0, "{first}: {terms:?}");
        }

        let ticket = store.append_entries(5, [(1, ""); 0]).await.unwrap();
        assert_eq!((ticket.range(), ticket.is_settled(), store.indexes()), (5..5, true, 0..0));
    });
}

#[test]
fn the_highest_index_and_term_survive_a_restart() {
    let (sim, store) = with_entries(&[]);
    sim.block_on(async {
        append(&store, INDEX_MAX - 1, &[TERM_MAX, TERM_MAX]).await.unwrap();
        let refusal = store_error(append(&store, INDEX_MAX + 1, &[TERM_MAX]).await);
        assert!(matches!(refusal, StoreError::PositionTooLarge { .. }), "{refusal}");
    });

    let restarted = sim.power_cut();
    let store = restarted.raft_store();
    assert_eq!(restarted.block_on(content(&store)), (INDEX_MAX - 1, vec![TERM_MAX, TERM_MAX]));
}

#[test]
fn a_purge_and_a_snapshot_refuse_an_id_that_the_format_cannot_store() {
    let (sim, store) = with_entries(&[1]);
    for (id, refusal) in [
        (id(5, TERM_MAX + 1), StoreError::TermTooLarge { term: TERM_MAX + 1 }),
        (id(INDEX_MAX + 1, 1), StoreError::PositionTooLarge { position: INDEX_MAX + 1 }),
        (id(u64::MAX, 1), StoreError::PositionTooLarge { position: u64::MAX }),
    ] {
        assert_eq!(store_error(sim.block_on(store.purge(id))), refusal);
        assert_eq!(store_error(sim.block_on(store.create_snapshot(id, ""))), refusal);
    }
    assert_eq!(store.indexes(), 0..1);
}

/// A write of 9 MiB stopped one leader after the other.
#[test]
fn an_entry_may_be_empty_or_larger_than_a_segment() {
    let (sim, large) = (Sim::new(), vec![7; 9 << 20]);
    let (store, entries) = (sim.raft_store(), [&b""[..], &large, b"last"]);
    sim.block_on(async { store.append_entries(1, entries.map(|bytes| (1, bytes))).await?.durable().await })
        .unwrap();
    store.append_entries_blocking(4, [(2, &large)]).unwrap();

    let restarted = sim.power_cut();
    let store = restarted.raft_store();
    let read = restarted.block_on(store.entries(.., usize::MAX)).unwrap();
    assert!(read.iter().map(|entry| &entry.bytes[..]).eq(entries.into_iter().chain([&large[..]])));
}

/// The limit was found only by building the append, which ended the process for lack of memory.
#[test]
fn an_endless_append_is_refused_before_it_is_built() {
    let (sim, store) = with_entries(&[]);
    let endless = || repeat((1, "")).inspect(|_| panic!("an entry was taken"));

    assert_eq!(store_error(sim.block_on(store.append_entries(1, endless()))), StoreError::AppendTooLarge);
    let too_many = endless().take(40_000_000);
    assert_eq!(store_error(store.append_entries_blocking(1, too_many)), StoreError::AppendTooLarge);
    assert_eq!(store.indexes(), 0..0);
}

#[test]
fn an_append_that_is_dropped_while_the_queue_is_full_appends_nothing() {
    let mut sim = Sim::slow(1);
    sim.options.queue_bytes_max = 1;
    let store = sim.raft_store();
    sim.block_on(async {
        drop(store.append_entries(0, [(1, "1")]).await.unwrap());
        begin_and_drop(store.append_entries(1, [(3, "3")])).await;
        append(&store, 1, &[2]).await.unwrap();
        assert_eq!(content(&store).await, (0, vec![1, 2]));
    });
}

#[test]
fn the_log_does_not_begin_after_entries_that_have_failed() {
    let (sim, store) = with_entries(&[]);
    sim.fail(Op::Write, ".log", Errno::NOSPC);
    sim.block_on(append(&store, 0, &[1, 1, 1])).unwrap_err();
    sim.disk().clear_hook();

    let refusal = store_error(sim.block_on(append(&store, 3, &[1])));
    assert_eq!(refusal, StoreError::NotNextIndex { index: 3, next: 0 });
    sim.block_on(append(&store, 0, &[1, 1, 1, 1])).unwrap();
}

#[test]
fn after_a_kill_only_the_last_group_is_written_again() {
    let sim = Sim::new();
    let store = sim.raft_store();
    // Open continues at a durable batch that `kraftlog.state` names.
    sim.block_on(append(&store, 0, &[1])).unwrap();
    sim.rest();
    for first in 1..50 {
        store.append_entries_blocking(first, [(1, [7; 900])]).unwrap();
    }

    let (_, report) = sim.restart_on(sim.disk().crash(1)).try_open(LogKind::RaftStore).unwrap();
    assert_eq!((report.end.0, report.rewritten_bytes), (50, 1024));
}

/// The second call also found a new store, and purged the indexes of the first one.
#[test]
fn only_the_first_of_two_appends_in_flight_sets_the_start_of_a_new_store() {
    let (sim, store) = with_entries(&[]);
    let (first, second) = sim.block_on(join(append(&store, 1, &[1, 1]), append(&store, 3, &[1])));

    first.unwrap();
    second.unwrap();
    assert_eq!((sim.block_on(content(&store)), store.commit_index()), ((1, vec![1; 3]), Some(0)));
}

#[test]
fn a_new_store_accepts_its_first_entries_while_a_snapshot_is_written() {
    let (sim, store) = with_entries(&[]);
    let _writer = sim.block_on(store.create_snapshot(id(20, 1), "members")).unwrap();

    sim.block_on(append(&store, 1, &[1])).unwrap();
    assert_eq!(store.indexes(), 1..2);
}
