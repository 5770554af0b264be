//! Small appends that wait together share a buffer and an answer. Each one still has its own batch and its own outcome.

use crate::support::big_batch;
use crate::support::sim_node::{Work, machine, open, part, together, try_open};
use kraftlog::bare_log::{AppendError, Isolation, Ticket};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_codecs::names::segment_name;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};
use std::cell::Cell;

const DISK: Latency = Latency::Of(Op::Sync, 200, 200);

async fn leader_with(machine: &Machine, change: impl FnOnce(&mut LogConfig)) -> MetadataLog {
    let mut config = LogConfig::default();
    change(&mut config);
    let (log, _) = try_open(machine, config).await.unwrap();
    log.initialize_leader_epoch(Epoch(1)).await.unwrap();
    log
}

fn batch_at(offset: i64) -> Vec<u8> {
    big_batch(offset, 1, 40)
}

/// The lane does not run between these appends.
fn append(log: &MetadataLog, count: usize) -> Vec<Ticket> {
    (0..count).map(|_| log.append_as_leader(Epoch(1), batch_at(0)).unwrap()).collect()
}

#[test]
fn thousands_of_appends_share_one_sync_and_keep_their_batches() {
    let machine = machine(DISK);
    machine.block_on(async {
        let log = leader_with(&machine, |_| {}).await;
        for (ticket, offset) in append(&log, 4096).iter().zip(0..) {
            assert_eq!(ticket.durable().await.unwrap().first, Offset(offset));
        }

        let metrics = log.metrics();
        assert_eq!((metrics.groups_committed(), metrics.append_latency().count()), (1, 4096));
        let fetched = log.read(Offset(0), Isolation::Uncommitted, usize::MAX).await.unwrap();
        assert!(fetched.bytes == Vec::from_iter((0..4096).flat_map(batch_at)));
    });
}

#[test]
fn a_ticket_is_settled_with_its_own_group() {
    let machine = machine(DISK);
    machine.block_on(async {
        let log = leader_with(&machine, |config| config.group_batches_max = 3).await;
        let tickets = append(&log, 8);

        for (waited, settled) in [(0, 3), (4, 6), (7, 8)] {
            tickets[waited].durable().await.unwrap();
            assert_eq!(log.durable_end(), Offset(settled));
            assert_eq!(tickets.iter().filter(|ticket| ticket.is_settled()).count() as i64, settled);
        }
    });
}

#[test]
fn the_appends_before_a_failed_roll_are_durable_and_the_others_fail() {
    let machine = machine(DISK);
    machine.block_on(async {
        let log =
            leader_with(&machine, |config| config.segment_bytes_max = 3 * batch_at(0).len() as u64).await;
        let second_segment = part(&segment_name(3));
        machine.disk().on_step(move |_, step| {
            (step.op == Op::Create && step.path == second_segment).then_some(Fault::Fails(Errno::NOSPC))
        });

        let tickets = append(&log, 6);
        assert!(matches!(tickets[3].durable().await, Err(AppendError::NoSpace { .. })));
        machine.disk().clear_hook();
        for ticket in &tickets[..3] {
            ticket.durable().await.unwrap();
        }

        // Each failed append keeps its end ambiguous until its own ticket has returned the error.
        append(&log, 2).pop().unwrap().durable().await.unwrap();
        let after = || log.append_records_after(Epoch(1), Offset(5), [[1, 20, 0, 0]]);
        assert!(matches!(after().await, Err(AppendError::AmbiguousEnd { .. })));
        assert!(matches!(tickets[4].durable().await, Err(AppendError::EarlierFailed(_))));
        after().await.unwrap().durable().await.unwrap();

        log.close().await.unwrap();
        assert_eq!(open(&machine).await.end_offset(), Offset(6));
    });
}

// 256 tasks with 4 MiB each needed 900 MiB, although the queue has 64 MiB.
#[test]
fn of_the_appends_that_wait_for_space_only_the_first_has_built_its_batch() {
    let machine = machine(DISK);
    machine.block_on(async {
        let limits =
            |config: &mut LogConfig| (config.queue_bytes_max, config.check_records) = (25_000, false);
        let (log, built) = (&leader_with(&machine, limits).await, &Cell::new(0));

        let client = |number: i64| -> Work<'_> {
            Box::pin(async move {
                let record = std::iter::once_with(|| {
                    built.set(built.get() + 1);
                    assert!(built.get() - log.durable_end().0 <= 3, "{} batches are built", built.get());
                    vec![7; 10_000]
                });
                let ticket = log.append_records_when_possible(Epoch(1), record).await.unwrap();
                assert_eq!(ticket.durable().await.unwrap().first, Offset(number));
            })
        };
        together((0..20).map(client).collect()).await;
    });
}
