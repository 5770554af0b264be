//! A full disk and a failed sync.

use crate::support::faulty::StepFilter;
use crate::support::wrapped::Step;
use crate::support::{append, batch, big_batch, lead, wait};
use kraftlog::bare_log::{AppendError, Isolation};
use kraftlog::{Epoch, ErrorKind, LogConfig, Offset, Preallocation};
use kraftlog_io::Allocate;
use std::sync::atomic::Ordering;

on_every_backend! {
    // The log went on without the zeros, which the kernel could then write over acknowledged records.
    fn an_unknown_outcome_fences_the_log_also_for_a_write_that_it_could_do_without(place: &Place) {
        let cases: [(Preallocation, StepFilter); 3] = [
            (LogConfig::default().preallocation, |step| matches!(step, Step::Allocate(_, Allocate::Zeros, ..))),
            (Preallocation::Extend(1 << 20), |step| matches!(step, Step::Allocate(_, Allocate::Extend, ..))),
            (Preallocation::None, |step| matches!(step, Step::Write(..)) && step.subject().1.extension() == Some("index".as_ref())),
        ];

        for (preallocation, is_lost) in cases {
            let (place, faults) = place.faulty();
            let mut config = LogConfig::default();
            config.preallocation = preallocation;
            let (log, _) = place.open_with(config);
            wait(log.initialize_leader_epoch(Epoch(1))).unwrap();

            *faults.loses_outcome.lock().unwrap() = Some(is_lost);
            let append = || log.append_as_leader(Epoch(1), big_batch(0, 1, 5000))?.durable_blocking();
            let failure = (0..600).find_map(|_| append().err());
            assert!(matches!(failure, Some(AppendError::Fenced(_))), "{preallocation:?}: {failure:?}");
        }
    }

    fn a_full_disk_fails_what_waits_and_leaves_the_log_usable(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 3);
        faults.full.store(true, Ordering::SeqCst);
        // The first append can fail before the last one is queued.
        let queue = |_| match log.append_as_leader(Epoch(1), batch(0, 1, 1)) {
            Err(AppendError::EarlierFailed(_)) => None,
            queued => Some(queued.unwrap()),
        };
        let tickets: Vec<_> = (0..20).map_while(queue).collect();
        let errors: Vec<AppendError> =
            tickets.iter().map(|ticket| ticket.durable_blocking().unwrap_err()).collect();
        assert!(matches!(errors[0], AppendError::NoSpace { .. }), "{}", errors[0]);
        assert!(errors.iter().all(|error| error.kind() == ErrorKind::Retry));
        // The part of the batch that was written is truncated, and the reserved space too.
        let one = batch(0, 1, 1).len();
        assert_eq!(place.len(&place.segment(0)), 3 * one as u64);
        assert_eq!((log.end_offset(), log.durable_end()), (Offset(3), Offset(3)));
        assert_eq!(wait(log.initialize_leader_epoch(Epoch(2))).unwrap_err().kind(), ErrorKind::Retry);
        let fetched = wait(log.read(Offset(0), Isolation::Uncommitted, usize::MAX)).unwrap();
        assert_eq!(fetched.next, Offset(3));
        faults.full.store(false, Ordering::SeqCst);
        let ticket = append(&log, 1, 1);
        assert_eq!(ticket.offsets(), 3..=3);
        ticket.durable_blocking().unwrap();
        lead(&log, 2, 1);
        log.close_blocking().unwrap();
        let (log, report) = place.open();
        assert!(report.torn_tail.is_none(), "{report}");
        assert_eq!(log.end_offset(), Offset(5));
    }

    fn a_full_disk_at_close_is_said_and_nothing_acknowledged_is_lost(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 3);
        faults.full.store(true, Ordering::SeqCst);
        append(&log, 1, 1).durable_blocking().unwrap_err();
        let report = log.close_blocking().unwrap();
        assert!(!report.clean && report.not_clean_because.is_some());
        let left = place.names(&place.part());
        assert!(!left.iter().any(|name| name.ends_with(".tmp")), "{left:?}");
        faults.full.store(false, Ordering::SeqCst);
        let (log, report) = place.open();
        assert!(report.torn_tail.is_none(), "{report}");
        assert_eq!(log.end_offset(), Offset(3));
    }

    fn a_failed_sync_fences_the_directory_for_good(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 3);
        faults.sync_fails.store(true, Ordering::SeqCst);
        let ticket = append(&log, 1, 1);
        let error = ticket.durable_blocking().unwrap_err();
        assert!(matches!(error, AppendError::Fenced(_)), "{error}");
        faults.sync_fails.store(false, Ordering::SeqCst);
        let error = log.append_as_leader(Epoch(1), batch(0, 1, 1)).err().unwrap();
        assert_eq!(error.kind(), ErrorKind::Fenced);
        assert_eq!(wait(log.initialize_leader_epoch(Epoch(2))).unwrap_err().kind(), ErrorKind::Fenced);
        assert_eq!(wait(log.flush()).unwrap_err().kind(), ErrorKind::Fenced);
        // What is not durable is not read any more; what is, is.
        assert_eq!(log.durable_end(), Offset(3));
        let fetched = wait(log.read(Offset(0), Isolation::Uncommitted, usize::MAX)).unwrap();
        assert_eq!(fetched.next, Offset(3));
        assert!(wait(log.read(Offset(3), Isolation::Uncommitted, 10)).unwrap().bytes.is_empty());
        assert_eq!(log.close_blocking().unwrap_err().kind(), ErrorKind::Fenced);
        let (log, report) = place.open();
        assert!(report.rewritten_bytes > 0, "{report}");
        assert!(log.end_offset() >= Offset(3));
    }
}
