//! A leader's records have no hole: after a failed append, the next one needs a caller who knows of it.

use crate::support::sim_node::{begin_and_drop, both, leader, machine, open, state, try_open};
use crate::support::{NO_OP, append_from_leader, batch, big_batch, voters_batch};
use kraftlog::bare_log::{AppendError, Ticket};
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};

const EPOCH: Epoch = Epoch(1);

/// The next write to a file with this suffix finds a full disk.
fn fail_one_write(machine: &Machine, suffix: &'static str) {
    let mut has_failed = false;
    machine.disk().on_step(move |_, step| {
        let is_chosen = step.op == Op::Write && step.path.to_string_lossy().ends_with(suffix);
        (is_chosen && !std::mem::replace(&mut has_failed, true)).then_some(Fault::Fails(Errno::NOSPC))
    });
}

/// The ticket of an append that has failed. No caller has read its result yet.
async fn failed_append(machine: &Machine, log: &MetadataLog) -> Ticket {
    fail_one_write(machine, ".log");
    let ticket = log.append_records(EPOCH, [NO_OP]).unwrap();
    log.wait_for_queue().await.unwrap();
    assert!(ticket.is_settled());
    ticket
}

fn assert_earlier_failed<T: std::fmt::Debug>(result: Result<T, AppendError>) {
    let error = result.unwrap_err();
    let AppendError::EarlierFailed(first) = &error else { panic!("{error}") };
    assert!(matches!(**first, AppendError::NoSpace { .. }), "{first}");
    assert_eq!(error.kind(), ErrorKind::Retry);
}

/// A topic found a full disk, and its partition got the offset of the topic. No node could replay that log.
#[test]
fn each_append_of_a_leader_is_refused_once_after_a_failure_that_nobody_has_received() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let append = async |way| {
            let (bytes, end) = (batch(0, 1, 1), log.end_offset());
            let ticket = match way {
                // This call must be the first. Later, a dropped ticket also ends at `end`, and the error would be `AmbiguousEnd`.
                0 => log.append_records_after(EPOCH, end, [NO_OP]).await,
                1 => log.append_records(EPOCH, [NO_OP]),
                2 => log.append_records_when_possible(EPOCH, [NO_OP]).await,
                3 => log.append_as_leader(EPOCH, bytes),
                4 => log.append_at(end, EPOCH, bytes),
                _ => return log.append_and_wait_as_task(EPOCH, bytes).await,
            };
            ticket?.durable().await
        };

        for way in 0..6 {
            drop(failed_append(&machine, &log).await);
            assert_earlier_failed(append(way).await);
            assert_eq!(append(way).await.unwrap().first, Offset(way));
        }
    });
}

#[test]
fn a_caller_that_has_received_the_failure_can_try_again_at_once() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let watch = log.watch();

        for way in 0..3 {
            let failed = match way {
                0 => failed_append(&machine, &log).await.durable().await,
                1 => failed_append(&machine, &log).await.readable(&watch).await,
                _ => {
                    fail_one_write(&machine, ".log");
                    log.append_and_wait_as_task(EPOCH, batch(0, 1, 1)).await
                }
            };
            assert!(matches!(failed, Err(AppendError::NoSpace { .. })), "{failed:?}");
            assert_eq!(
                log.append_records(EPOCH, [NO_OP]).unwrap().durable().await.unwrap().first,
                Offset(way)
            );
        }
    });
}

#[test]
fn the_ticket_of_an_older_failure_does_not_deliver_a_newer_one() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let old = failed_append(&machine, &log).await;
        old.durable().await.unwrap_err();

        drop(failed_append(&machine, &log).await);
        old.durable().await.unwrap_err();
        assert_earlier_failed(log.append_records(EPOCH, [NO_OP]));

        // Reading the old failure again does not make the log forget that the caller knows the newer one.
        old.durable().await.unwrap_err();
        log.append_records(EPOCH, [NO_OP]).unwrap().durable().await.unwrap();
    });
}

/// The failed append frees its space in the queue. The refusal of the first waiting call must not allow the second one to append.
#[test]
fn all_calls_that_wait_for_space_during_a_failure_are_refused() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.queue_bytes_max = 4096;
        let log = try_open(&machine, config).await.unwrap().0;
        log.initialize_leader_epoch(EPOCH).await.unwrap();

        fail_one_write(&machine, ".log");
        let _first = log.append_as_leader(EPOCH, big_batch(0, 1, 4096)).unwrap();
        let waiting = both(
            log.append_records_when_possible(EPOCH, [NO_OP]),
            log.append_and_wait_as_task(EPOCH, batch(0, 1, 1)),
        );
        let (second, third) = waiting.await;
        assert_earlier_failed(second);
        assert_earlier_failed(third);

        assert_eq!(log.append_records(EPOCH, [NO_OP]).unwrap().durable().await.unwrap().first, Offset(0));
    });
}

#[test]
fn a_new_epoch_and_a_follower_need_not_know_the_failure() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        drop(failed_append(&machine, &log).await);
        log.initialize_leader_epoch(Epoch(2)).await.unwrap();
        log.append_records(Epoch(2), [NO_OP]).unwrap().durable().await.unwrap();

        fail_one_write(&machine, ".log");
        drop(log.append_as_follower(Epoch(3), batch(1, 3, 1)).unwrap());
        log.wait_for_queue().await.unwrap();
        append_from_leader(&log, 3, batch(1, 3, 1)).await;
    });
}

/// The write of a newer epoch to `quorum-state` fails, so the node is leader again. Meanwhile, a truncation
/// has failed its waiting append. The next append must be refused, or the log would have a hole.
#[test]
fn a_leadership_that_comes_back_has_no_hole_from_a_refused_truncation() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        machine.disk().on_step(|_, step| {
            step.path.to_string_lossy().ends_with("quorum-state.tmp").then_some(Fault::Fails(Errno::ACCESS))
        });

        let _first = log.append_records(EPOCH, [NO_OP]).unwrap();
        begin_and_drop(log.quorum_state().write(&state(2, None, None))).await;
        log.truncate_to(Offset(0)).await.unwrap_err();

        let refused = log.append_records(EPOCH, [NO_OP]).unwrap_err();
        assert!(
            matches!(&refused, AppendError::EarlierFailed(first) if matches!(**first, AppendError::Truncated))
        );
    });
}

#[test]
fn a_caller_that_assigns_offsets_can_append_directly_after_its_truncation() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        let first = log.append_at(Offset(0), EPOCH, batch(0, 1, 1)).unwrap();
        log.truncate_to(Offset(0)).await.unwrap();

        log.append_at(Offset(0), EPOCH, batch(0, 1, 1)).unwrap().durable().await.unwrap();
        assert!(matches!(first.durable().await, Err(AppendError::Truncated)));
    });
}

#[test]
fn a_conditional_append_lets_only_control_batches_come_before_it() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let log = open(&machine).await;
        log.initialize_leader_epoch(EPOCH).await.unwrap();
        let after = async |end| log.append_records_after(EPOCH, Offset(end), [NO_OP]).await;

        assert_eq!(after(0).await.unwrap().offsets(), 0..=0);
        drop(log.append_as_leader(EPOCH, voters_batch(0, 1, 1)).unwrap());
        log.flush().await.unwrap();
        fail_one_write(&machine, ".log");
        after(1).await.unwrap().durable().await.unwrap_err();
        assert_eq!(after(1).await.unwrap().offsets(), 3..=3);

        for end in [-1, 1, 3, 5] {
            let refused = after(end).await.unwrap_err();
            assert!(matches!(refused, AppendError::OtherEnd { end: Offset(4), .. }), "{end}: {refused}");
        }
        assert_eq!(after(4).await.unwrap().durable().await.unwrap().first, Offset(4));
    });
}

fn assert_ambiguous(result: Result<Ticket, AppendError>) {
    let error = result.unwrap_err();
    assert!(matches!(error, AppendError::AmbiguousEnd { .. }), "{error}");
    assert_eq!(error.kind(), ErrorKind::Refused);
}

/// The topic of one task had failed. A second task filled its offset, and the first one appended the partition after that.
#[test]
fn a_conditional_append_does_not_follow_other_records_at_the_end_of_a_failed_one() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let topic = failed_append(&machine, &log).await;

        // The second task fails at the same offset, and asks its ticket twice. Then it fails once more after that offset.
        assert_earlier_failed(log.append_records(EPOCH, [NO_OP]));
        let other = failed_append(&machine, &log).await;
        other.durable().await.unwrap_err();
        other.durable().await.unwrap_err();
        let end = log.append_records(EPOCH, [NO_OP]).unwrap().durable().await.unwrap().end();
        failed_append(&machine, &log).await.durable().await.unwrap_err();

        assert_eq!(end.0, topic.offsets().end() + 1);
        assert_ambiguous(log.append_records_after(EPOCH, end, [NO_OP]).await);
        assert_ambiguous(log.append_records_after(EPOCH, end, [NO_OP]).await);

        topic.durable().await.unwrap_err();
        assert_eq!(log.append_records_after(EPOCH, end, [NO_OP]).await.unwrap().offsets(), 1..=1);
    });
}

#[test]
fn the_end_of_a_dropped_ticket_that_has_failed_is_accepted_in_the_next_epoch() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        drop(failed_append(&machine, &log).await);
        assert_earlier_failed(log.append_records(EPOCH, [NO_OP]));
        let end = log.append_records(EPOCH, [NO_OP]).unwrap().durable().await.unwrap().end();
        assert_ambiguous(log.append_records_after(EPOCH, end, [NO_OP]).await);

        log.initialize_leader_epoch(Epoch(2)).await.unwrap();
        assert_eq!(log.append_records_after(Epoch(2), end, [NO_OP]).await.unwrap().offsets(), 1..=1);
    });
}

#[test]
fn a_failure_that_is_received_while_a_conditional_append_waits_for_space_does_not_let_it_in() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.queue_bytes_max = 1;
        let (log, _) = try_open(&machine, config).await.unwrap();
        log.initialize_leader_epoch(EPOCH).await.unwrap();
        let topic = failed_append(&machine, &log).await;
        assert_earlier_failed(log.append_records(EPOCH, [NO_OP]));
        let end = log.append_records(EPOCH, [NO_OP]).unwrap().durable().await.unwrap().end();

        // A control batch fills the queue, and does not change where the records end.
        let _queued = log.append_as_leader(EPOCH, voters_batch(0, 1, 1)).unwrap();
        let receive = async { topic.durable().await.unwrap_err() };
        assert_ambiguous(both(log.append_records_after(EPOCH, end, [NO_OP]), receive).await.0);
    });
}

/// Three tasks append in a random order. Each asks its last ticket only after its next call. A ticket that is not settled by then can
/// fail only together with the next one.
#[test]
fn no_conditional_append_is_accepted_after_a_failed_append_of_its_task() {
    let mut ambiguous = 0;

    for seed in 0..20 {
        let mut random = fastrand::Rng::with_seed(seed);
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = leader(&machine).await;
            let mut last_tickets: [Option<Ticket>; 3] = Default::default();

            for _ in 0..100 {
                if random.u8(..4) == 0 {
                    fail_one_write(&machine, ".log");
                }
                if random.bool() {
                    log.wait_for_queue().await.unwrap();
                }

                let (task, records) = (random.usize(..3), vec![NO_OP; random.usize(1..3)]);
                let Some(last) = last_tickets[task].take() else {
                    last_tickets[task] = log.append_records(EPOCH, records).ok();
                    continue;
                };

                let next = log.append_records_after(EPOCH, Offset(last.offsets().end() + 1), records).await;
                ambiguous += usize::from(matches!(next, Err(AppendError::AmbiguousEnd { .. })));
                if next.is_err() || last.is_settled() {
                    let has_failed = last.durable().await.is_err();
                    assert!(!has_failed || next.is_err(), "seed {seed}: {next:?} follows {last:?}");
                }
                last_tickets[task] = next.ok();
            }
        });
    }
    assert!(ambiguous > 0, "no history has reached the case");
}
