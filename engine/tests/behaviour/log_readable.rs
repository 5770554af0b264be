//! A node reads its own append before the sync has ended.

use crate::support::sim_node::{leader, machine};
use crate::support::{append, batch, lead};
use kraftlog::{AppendError, Isolation, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::Latency;
use std::sync::atomic::Ordering;

#[test]
fn a_batch_is_readable_while_its_sync_runs() {
    let machine = machine(Latency::Of(Op::Sync, 1000, 1000));
    machine.block_on(async {
        let log = leader(&machine).await;
        let watch = log.watch();

        let ticket = append(&log, 1, 3);
        assert_eq!(ticket.readable(&watch).await.unwrap().end(), Offset(3));
        assert_eq!(log.read(Offset(0), Isolation::Uncommitted, 1).await.unwrap().bytes, batch(0, 1, 3));
        assert_eq!(log.durable_end(), Offset(0));

        ticket.durable().await.unwrap();
        assert_eq!(log.durable_end(), Offset(3));
    });
}

#[test]
#[should_panic(expected = "different logs")]
fn the_watch_of_another_log_is_a_bug() {
    let machines = [machine(Latency::None), machine(Latency::None)];
    let [log, other] = machines.each_ref().map(|machine| machine.block_on(leader(machine)));

    let _ = append(&log, 1, 1).readable_blocking(&other.watch());
}

on_every_backend! {
    fn a_failed_append_is_not_readable_although_another_has_got_its_offsets(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        let watch = log.watch();
        lead(&log, 1, 1);

        faults.full.store(true, Ordering::SeqCst);
        let failed = append(&log, 1, 1);
        assert!(matches!(failed.readable_blocking(&watch), Err(AppendError::NoSpace { .. })));

        faults.full.store(false, Ordering::SeqCst);
        assert_eq!(append(&log, 1, 1).readable_blocking(&watch).unwrap().first, Offset(1));
        assert!(matches!(failed.readable_blocking(&watch), Err(AppendError::NoSpace { .. })));
    }
}
