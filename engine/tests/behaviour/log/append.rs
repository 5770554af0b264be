//! Appending: tickets, groups, order, epochs, bounds.

use crate::support::{Client, append, batch, lead, wait};
use kraftlog::bare_log::{AppendError, ElectionError, Isolation, MetadataDir};
use kraftlog::io::BackendChoice;
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset};

on_every_backend! {
    fn what_was_acknowledged_is_there_after_a_restart(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 5);
        let ticket = append(&log, 1, 3);
        assert_eq!(ticket.offsets(), 5..=7);
        assert_eq!(ticket.durable_blocking().unwrap().last, Offset(7));
        assert_eq!((log.end_offset(), log.durable_end()), (Offset(8), Offset(8)));
        let report = log.close_blocking().unwrap();
        assert!(report.clean);
        assert_eq!(place.read_segment(0).len() as u64, report.segment_bytes);
        let (log, report) = place.open();
        assert!(report.is_quiet() || report.quorum_state_missing, "{report}");
        assert_eq!((log.end_offset(), log.durable_end(), log.last_epoch()), (Offset(8), Offset(8), Epoch(1)));
        assert_eq!(log.high_watermark(), Offset(0));
    }

    fn sixty_four_callers_share_syncs_and_keep_their_order(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let callers = (0..64).map(|_| {
            let log = log.clone();
            Box::pin(async move {
                let mut last = -1;
                for _ in 0..20 {
                    let ticket = append(&log, 1, 2);
                    let first = *ticket.offsets().start();
                    assert!(first > last);
                    last = first;
                    let appended = ticket.durable().await.unwrap();
                    assert!(log.durable_end() > appended.last);
                }
            }) as Client
        });
        place.together(callers.collect());
        assert_eq!(log.end_offset(), Offset(64 * 20 * 2));
        assert_eq!(log.metrics().batches_appended(), 64 * 20);
        assert!(log.metrics().groups_committed() <= 64 * 20);
        let fetched = wait(log.read(Offset(0), Isolation::Uncommitted, usize::MAX)).unwrap();
        assert_eq!(fetched.next, Offset(64 * 20 * 2));
    }

    fn tickets_resolve_in_the_order_of_the_calls(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let tickets: Vec<_> = (0..200).map(|_| append(&log, 1, 1)).collect();
        tickets[199].durable_blocking().unwrap();
        assert!(tickets.iter().all(kraftlog::bare_log::Ticket::is_settled));
    }

    fn a_dropped_ticket_changes_nothing(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        for _ in 0..10 {
            drop(append(&log, 1, 1));
        }
        wait(log.flush()).unwrap();
        assert_eq!(log.durable_end(), Offset(10));
    }

    fn only_a_begun_epoch_can_be_appended_to(place: &Place) {
        let (log, _) = place.open();
        let error = log.append_as_leader(Epoch(1), batch(0, 1, 1)).err().unwrap();
        assert!(matches!(error, AppendError::WrongEpoch { given: Epoch(1), led: None }), "{error}");
        lead(&log, 3, 1);
        let error = log.append_as_leader(Epoch(2), batch(0, 2, 1)).err().unwrap();
        assert_eq!(error.kind(), ErrorKind::Refused);
        for epoch in [0, 2, 3] {
            let error = wait(log.initialize_leader_epoch(Epoch(epoch))).unwrap_err();
            assert!(matches!(error, ElectionError::LedBefore { led: Epoch(3), .. }), "{error}");
        }
        lead(&log, 4, 1);
        drop(log);
        place.settle();
        assert_eq!(
            place.read_text(&place.part().join("leader-epoch-checkpoint")),
            "0\n2\n3 0\n4 1\n"
        );
    }

    fn a_batch_that_is_none_is_refused(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);
        let mut bad = batch(0, 1, 1);
        bad[70] ^= 1;
        let cases = [
            (Vec::new(), ErrorKind::Invalid),
            (bad, ErrorKind::Corrupt),
            (batch(0, 1, 1)[..60].to_vec(), ErrorKind::Corrupt),
            ([batch(0, 1, 1), batch(1, 1, 1)].concat(), ErrorKind::Corrupt),
        ];
        for (bytes, kind) in cases {
            assert_eq!(log.append_as_leader(Epoch(1), bytes).err().unwrap().kind(), kind);
        }
        assert_eq!(append(&log, 1, 1).offsets(), 1..=1);
    }

    // A Kafka controller appends nothing after a write of exactly 10,000 records, and gives up its leadership.
    fn an_append_of_nothing_is_refused_and_changes_nothing(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);
        let before = log.ends();
        let nothing: [&[u8]; 0] = [];
        for refused in [
            log.append_records(Epoch(1), nothing),
            place.run(log.append_records_when_possible(Epoch(1), nothing)),
            log.append_as_leader(Epoch(1), Vec::new()),
            log.append_at(Offset(1), Epoch(1), Vec::new()),
            log.append_as_follower(Epoch(2), Vec::new()).map(|_| unreachable!("nothing was appended")),
        ] {
            let error = refused.err().unwrap();
            assert!(matches!(error, AppendError::Empty), "{error}");
        }
        assert_eq!(log.ends(), before);
        append(&log, 1, 1).durable_blocking().unwrap();
        assert_eq!(log.end_offset(), Offset(2));
    }

    fn own_offsets_must_fit_the_end(place: &Place) {
        let (log, _) = place.open();
        log.append_at(Offset(0), Epoch(5), batch(9, 1, 2)).unwrap().durable_blocking().unwrap();
        let error = log.append_at(Offset(3), Epoch(5), batch(0, 1, 1)).err().unwrap();
        assert!(matches!(error, AppendError::Gap { given: Offset(3), end: Offset(2) }), "{error}");
        let error = log.append_at(Offset(1), Epoch(5), batch(0, 1, 1)).err().unwrap();
        assert!(matches!(error, AppendError::Overlap { given: Offset(1), end: Offset(2) }), "{error}");
        let error = log.append_at(Offset(2), Epoch(4), batch(0, 1, 1)).err().unwrap();
        assert!(matches!(error, AppendError::EpochGoesDown { last: Epoch(5), .. }), "{error}");
        log.append_at(Offset(2), Epoch(6), batch(0, 1, 1)).unwrap().durable_blocking().unwrap();
        assert_eq!(log.last_epoch(), Epoch(6));
    }

    fn an_append_that_waits_has_made_its_batch_durable(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        for offset in 0..50 {
            let appended = log.append_records_and_wait(Epoch(1), [[1_u8, 20, 0, 0]]).unwrap();
            assert_eq!((appended.first, log.durable_end()), (Offset(offset), Offset(offset + 1)));
        }
        // Together with others that do not wait.
        let tickets: Vec<_> = (0..10).map(|_| append(&log, 1, 1)).collect();
        assert_eq!(log.append_and_wait(Epoch(1), batch(0, 1, 1)).unwrap().first, Offset(60));
        assert!(tickets.iter().all(kraftlog::bare_log::Ticket::is_settled));
        let error = log.append_and_wait(Epoch(2), batch(0, 2, 1)).unwrap_err();
        assert!(matches!(error, AppendError::WrongEpoch { .. }), "{error}");
    }

    fn a_closed_log_takes_nothing_more(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);
        let clone = log.clone();
        log.close_blocking().unwrap();
        assert_eq!(clone.append_as_leader(Epoch(1), batch(0, 1, 1)).err().unwrap().kind(), ErrorKind::Fenced);
        assert!(wait(clone.flush()).is_err());
        assert!(wait(clone.quorum_state().read()).is_err());
    }

    fn a_drop_drains_and_the_next_open_waits_for_it(place: &Place) {
        for round in 1..=5 {
            let (log, report) = place.open();
            assert!(report.torn_tail.is_none(), "{report}");
            assert_eq!(log.end_offset(), Offset((round - 1) * 50));
            lead(&log, i32::try_from(round).unwrap(), 0);
            for _ in 0..50 {
                drop(append(&log, i32::try_from(round).unwrap(), 1));
            }
        }
    }

    fn a_watcher_sees_the_end_before_and_with_durability(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let mut watch = log.watch();
        let ticket = append(&log, 1, 1);
        let seen = place.run(async {
            loop {
                let ends = watch.changed().await.unwrap();
                assert!(ends.durable_end <= ends.end);
                if ends.durable_end == Offset(1) {
                    break ends;
                }
            }
        });
        assert_eq!(seen.end, Offset(1));
        ticket.durable_blocking().unwrap();
        log.update_high_watermark(Offset(1));
        assert_eq!(place.run(watch.changed()).unwrap().high_watermark, Offset(1));
        assert_eq!(log.update_high_watermark(Offset(2)), Offset(1), "limited to the log end");
        log.update_high_watermark(Offset(0));
        assert_eq!(log.high_watermark(), Offset(1));
    }

    fn futures_are_send_and_belong_to_no_runtime(place: &Place) {
        fn send<T: Send>(value: T) -> T { value }
        let (log, _) = place.open();
        place.run(send(log.initialize_leader_epoch(Epoch(1)))).unwrap();
        let ticket = append(&log, 1, 1);
        place.run(send(ticket.durable())).unwrap();
        place.run(send(log.read(Offset(0), Isolation::Uncommitted, 1))).unwrap();
        place.run(send(log.close())).unwrap();
    }
}

/// Threads that block take turns with the log's own thread.
#[test]
fn appends_of_blocked_threads_succeed_until_the_log_is_closed() {
    let dir = tempfile::tempdir().unwrap();
    let opened = wait(MetadataDir::open(dir.path(), BackendChoice::Auto)).unwrap();
    let mut config = LogConfig::default();
    // Two of eight appends have space.
    config.queue_bytes_max = 2 * batch(0, 1, 1).len();
    let (log, _) = MetadataLog::open_blocking(opened, config).unwrap();
    lead(&log, 1, 0);
    let appended = std::thread::scope(|scope| {
        let client = || (0..200).map_while(|_| log.append_and_wait(Epoch(1), batch(0, 1, 1)).ok()).count();
        let clients: Vec<_> = (0..8).map(|_| scope.spawn(client)).collect();
        let appended = |client: std::thread::ScopedJoinHandle<'_, usize>| client.join().unwrap();
        clients.into_iter().map(appended).sum::<usize>()
    });
    assert_eq!((appended, log.durable_end()), (1600, Offset(1600)));
    std::thread::scope(|scope| {
        let client = || while log.append_and_wait(Epoch(1), batch(0, 1, 1)).is_ok() {};
        (0..4).for_each(|_| drop(scope.spawn(client)));
        while log.durable_end() < Offset(1700) {
            std::thread::yield_now();
        }
        log.clone().close_blocking().unwrap();
    });
}
