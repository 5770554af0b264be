//! `flush` and `close` report a lost append that no caller has seen, in all three kinds of log.
//!
//! They returned `Ok` on a full disk, although the last record was gone.

use super::sim::{STORES, Sim, Store};
use crate::member::nodes::only_leader;
use crate::support::{NO_OP, Place, sim_node};
use kraftlog::bare_log::{LogError, LogKind};
use kraftlog::codecs::metadata::NoOpRecord;
use kraftlog::io::Op;
use kraftlog::io::sim::{Errno, Latency};
use kraftlog::store::Ticket;
use kraftlog::{EngineError, Epoch, ErrorKind, Offset};
use std::sync::atomic::Ordering;

#[track_caller]
fn assert_lost(result: Result<(), EngineError>) {
    let error = result.unwrap_err();
    assert!(matches!(error.downcast_ref(), Some(LogError::AppendLost(_))), "{error:?}");
    assert_eq!(error.kind(), ErrorKind::Retry);
}

/// The second append has failed, and nobody knows it.
fn after_lost_append(kind: LogKind) -> (Sim, Store, Ticket) {
    let sim = Sim::new();
    let store = sim.open(kind);
    sim.block_on(store.append("kept")).unwrap();

    sim.fail(Op::Write, ".log", Errno::NOSPC);
    let ticket = sim.block_on(store.submit("lost")).unwrap();
    sim.rest();
    sim.disk().clear_hook();
    (sim, store, ticket)
}

#[test]
fn flush_reports_a_lost_append_once() {
    for kind in STORES {
        let (sim, store, _) = after_lost_append(kind);
        sim.block_on(async {
            assert_lost(store.flush().await);
            store.flush().await.unwrap();

            store.append("next").await.unwrap();
            assert_eq!(store.records().await, ["kept", "next"]);
            store.close().await.unwrap();
        });
    }
}

#[test]
fn flush_and_close_report_an_append_that_fails_while_they_wait() {
    for (kind, is_close) in STORES.into_iter().flat_map(|kind| [(kind, false), (kind, true)]) {
        let sim = Sim::slow(1);
        let store = sim.open(kind);
        sim.fail(Op::Write, ".log", Errno::NOSPC);
        sim.block_on(async {
            drop(store.submit("lost").await.unwrap());
            assert_lost(if is_close { store.close().await } else { store.flush().await });
        });
    }
}

#[test]
fn each_close_reports_a_lost_append_and_the_store_is_closed_anyway() {
    for kind in STORES {
        let (sim, store, _) = after_lost_append(kind);
        assert_lost(sim.block_on(store.close()));
        assert_lost(sim.block_on(store.close()));

        let store = sim.open(kind);
        assert_eq!(sim.block_on(store.records()), ["kept"]);
    }
}

#[test]
fn the_next_append_reports_a_lost_append_and_queues_nothing() {
    for kind in STORES {
        let (sim, store, _) = after_lost_append(kind);
        sim.block_on(async {
            assert_eq!(store.submit("refused").await.unwrap_err().kind(), ErrorKind::Retry);
            store.flush().await.unwrap();
            assert_eq!(store.records().await, ["kept"]);
        });
    }
}

#[test]
fn a_failure_that_its_ticket_has_returned_is_not_reported_again() {
    for kind in STORES {
        let (sim, store, ticket) = after_lost_append(kind);
        sim.block_on(async {
            assert_eq!(ticket.durable().await.unwrap_err().kind(), ErrorKind::Retry);
            store.flush().await.unwrap();
            store.close().await.unwrap();
        });
    }
}

#[test]
fn other_calls_leave_a_lost_append_to_flush() {
    for kind in STORES {
        let (sim, store, _) = after_lost_append(kind);
        sim.block_on(async {
            store.save_state("state").await.unwrap();
            store.write_snapshot(1, "state").await.unwrap();
            store.purge_to_snapshot().await.unwrap();
            assert_lost(store.flush().await);
        });
    }
}

#[test]
fn the_appends_behind_a_lost_one_fail_too_and_the_next_one_takes_their_place() {
    for kind in STORES {
        let sim = Sim::slow(1);
        let store = sim.open(kind);
        sim.fail(Op::Write, ".log", Errno::NOSPC);
        sim.block_on(async {
            let tickets = [store.submit("a").await.unwrap(), store.submit("b").await.unwrap()];
            for ticket in tickets {
                ticket.durable().await.unwrap_err();
            }
            sim.disk().clear_hook();

            assert_eq!(store.submit("c").await.unwrap().range(), 0..1);
            store.flush().await.unwrap();
            assert_eq!(store.records().await, ["c"]);
        });
    }
}

#[test]
fn flush_and_close_of_a_kraft_log_report_a_lost_append() {
    for is_close in [false, true] {
        let sim = Sim::slow(1);
        sim.block_on(async {
            let log = sim_node::leader(&sim).await;
            sim.fail(Op::Write, ".log", Errno::NOSPC);
            drop(log.append_records(Epoch(1), [NO_OP]).unwrap());

            let result = if is_close { log.close().await.map(drop) } else { log.flush().await };
            assert_lost(result.map_err(EngineError::from));
        });
        let restarted = sim.power_cut();
        assert_eq!(restarted.block_on(sim_node::open(&restarted)).end_offset(), Offset::ZERO);
    }
}

#[test]
fn close_of_a_member_reports_a_lost_append_unless_its_commit_has() {
    for is_seen in [false, true] {
        let (place, faults) = Place::simulated(1, Latency::Between(50, 200)).faulty();
        let (member, leadership) = only_leader(&place, |_| {});

        faults.full.store(true, Ordering::SeqCst);
        let commit = leadership.append([NoOpRecord::default()]).unwrap();
        if is_seen {
            place.run(commit.committed()).unwrap_err();
            place.run(member.close()).unwrap();
        } else {
            assert_lost(place.run(member.close()));
        }
    }
}
