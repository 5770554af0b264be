//! A node reads its own append before the sync has ended.

use crate::support::answer::answer;
use crate::support::sim_node::{leader, machine};
use crate::support::{append, batch, batch_at, lead, wait};
use kraftlog::bare_log::{AppendError, Isolation};
use kraftlog::{LogConfig, Offset};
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

// A plain write blocks the thread of the lane.
#[test]
fn a_group_with_one_step_is_readable_before_its_write_begins() {
    let (place, faults) = crate::support::Place::simulated(1, Latency::None).faulty();
    faults.prefers_one_step.store(true, Ordering::SeqCst);
    let (log, _) = place.open();

    let (reader, (report, end_at_write)) = (log.clone(), answer());
    *faults.before_append.lock().unwrap() = Some(Box::pin(async move { report.give(reader.end_offset()) }));
    lead(&log, 1, 1);
    assert_eq!(place.run(end_at_write.get()), Offset(1));
}

#[test]
#[should_panic(expected = "different logs")]
fn the_watch_of_another_log_is_a_bug() {
    let machines = [machine(Latency::None), machine(Latency::None)];
    let [log, other] = machines.each_ref().map(|machine| machine.block_on(leader(machine)));

    let _ = wait(append(&log, 1, 1).readable(&other.watch()));
}

on_every_backend! {
    fn a_group_that_is_published_before_its_write_is_never_read_from_the_file(place: &Place) {
        let (place, faults) = place.faulty();
        faults.prefers_one_step.store(true, Ordering::SeqCst);
        let mut config = LogConfig::default();
        config.tail_cache_bytes_max = batch(0, 1, 1).len();
        let (log, _) = place.open_with(config);
        let watch = log.watch();
        let read = |from| wait(log.read(Offset(from), Isolation::Uncommitted, 1 << 20)).unwrap().bytes;
        lead(&log, 1, 1);

        let (release, released) = answer();
        *faults.before_append.lock().unwrap() = Some(Box::pin(released.get()));
        let ticket = append(&log, 1, 1);
        wait(ticket.readable(&watch)).unwrap();
        // A read from the file would return this other batch.
        place.patch(&place.segment(0), batch(0, 1, 1).len(), &batch_at(1, 1, 1, 5));
        assert_eq!((read(0), read(1)), (batch(0, 1, 1).into(), batch(1, 1, 1).into()));
        assert_eq!(log.durable_end(), Offset(1));

        release.give(());
        ticket.durable_blocking().unwrap();
        assert_eq!(read(0), [batch(0, 1, 1), batch(1, 1, 1)].concat());

        // This group is too large for the cache, so it is readable only after its write. That write fails.
        faults.full.store(true, Ordering::SeqCst);
        assert!(matches!(wait(append(&log, 1, 2).readable(&watch)), Err(AppendError::NoSpace { .. })));
    }

    fn a_failed_write_of_a_published_group_fences_the_log(place: &Place) {
        let (place, faults) = place.faulty();
        faults.prefers_one_step.store(true, Ordering::SeqCst);
        let (log, _) = place.open();
        lead(&log, 1, 1);

        faults.full.store(true, Ordering::SeqCst);
        assert!(matches!(append(&log, 1, 1).durable_blocking(), Err(AppendError::Fenced(_))));
        assert!(wait(log.read(Offset(1), Isolation::Uncommitted, 1)).unwrap().bytes.is_empty());

        drop(log);
        faults.full.store(false, Ordering::SeqCst);
        assert_eq!(place.open().0.end_offset(), Offset(1));
    }

    fn a_failed_append_is_not_readable_although_another_has_got_its_offsets(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        let watch = log.watch();
        lead(&log, 1, 1);

        faults.full.store(true, Ordering::SeqCst);
        let failed = append(&log, 1, 1);
        assert!(matches!(wait(failed.readable(&watch)), Err(AppendError::NoSpace { .. })));

        faults.full.store(false, Ordering::SeqCst);
        assert_eq!(wait(append(&log, 1, 1).readable(&watch)).unwrap().first, Offset(1));
        assert!(matches!(wait(failed.readable(&watch)), Err(AppendError::NoSpace { .. })));
    }
}
