//! Another program takes the active segment away from an open log. Each call that promises something must notice it.

use crate::support::{Place, append, batch, chain, lead};
use kraftlog::{
    Epoch, EpochEnd, ErrorKind, LogConfig, MetadataLog, NodeId, Offset, OpenError, Preallocation,
};
use kraftlog_codecs::quorum::Vote;
use kraftlog_codecs::uuid::Uuid;
use std::fs;
use std::time::Duration;

const EPOCH: Epoch = Epoch(1);

/// Longer than the interval of `docs/durability.md`.
fn pause(place: &Place) {
    place.run(place.rt.sleep(Duration::from_millis(2)));
}

fn assert_fenced(place: &Place, kind: ErrorKind, error: &dyn std::error::Error) {
    let text = chain(error);
    assert!(kind == ErrorKind::Fenced && text.contains(place.segment(0).to_str().unwrap()), "{text}");
}

fn assert_append_is_fenced(place: &Place, log: &MetadataLog) {
    pause(place);
    let error = append(log, 1, 1).durable_blocking().unwrap_err();
    assert_fenced(place, error.kind(), &error);
}

fn assert_records_are_lost(place: &Place, log: MetadataLog) {
    assert_eq!(log.close_blocking().unwrap_err().kind(), ErrorKind::Fenced);
    let refused = place.refused();
    assert!(matches!(refused, OpenError::LostRecords { .. }), "{}", chain(&refused));
}

on_every_backend! {
    fn each_call_that_writes_notices_a_removed_segment(place: &Place) {
        let candidate = Vote { id: 2, directory_id: Uuid::ZERO };
        let ahead = EpochEnd { epoch: EPOCH, end_offset: Offset(100) };

        for call in 0..6 {
            let place = place.another();
            let log = place.open().0;
            lead(&log, 1, 3);
            if call == 1 {
                // The repeated vote needs no write.
                assert_eq!(log.vote_blocking(Epoch(2), candidate, ahead).unwrap(), kraftlog::VoteOutcome::Granted);
            }
            place.remove(&place.segment(0));

            macro_rules! check {
                ($call:expr) => {{
                    let error = $call.unwrap_err();
                    assert_fenced(&place, error.kind(), &error)
                }};
            }
            match call {
                0 | 1 => check!(log.vote_blocking(Epoch(2), candidate, ahead)),
                2 => check!(log.follow_blocking(Epoch(2), NodeId(2))),
                3 => check!(log.initialize_leader_epoch_blocking(Epoch(2))),
                4 => check!(log.close_blocking()),
                _ => assert_append_is_fenced(&place, &log),
            }
        }
    }

    #[not_on_sim = "a simulated disk has no renames from outside"]
    fn after_an_equal_copy_has_replaced_the_segment_a_new_open_continues(place: &Place) {
        let log = place.open().0;
        lead(&log, 1, 100);
        place.put_segment(0, &place.read_segment(0));

        assert_append_is_fenced(place, &log);
        log.close_blocking().unwrap_err();
        assert_eq!(place.open().0.end_offset(), Offset(100));
    }

    // rsync has replaced the segment. The next open had 100 of 200 acknowledged records, and reported nothing.
    fn after_an_older_copy_has_replaced_the_segment_the_next_open_reports_the_loss(place: &Place) {
        let log = place.open().0;
        lead(&log, 1, 10);
        let copy = place.read_segment(0);
        append(&log, 1, 1).durable_blocking().unwrap();
        place.put_segment(0, &copy);

        assert_append_is_fenced(place, &log);
        assert_records_are_lost(place, log);
    }

    // `cp` keeps the file, and the zeros of the copy keep its length.
    fn an_older_copy_in_the_same_file_is_noticed_also_after_the_next_group(place: &Place) {
        let mut config = LogConfig::default();
        config.preallocation = Preallocation::Zeroed(1 << 20);
        let log = place.open_with(config).0;
        lead(&log, 1, 2);
        let copy = place.read_segment(0);
        append(&log, 1, 1).durable_blocking().unwrap();
        pause(place);
        append(&log, 1, 1).durable_blocking().unwrap();

        place.patch(&place.segment(0), 0, &copy);
        // It may share the last look.
        if append(&log, 1, 1).durable_blocking().is_ok() {
            assert_append_is_fenced(place, &log);
        }
        assert_eq!(log.close_blocking().unwrap_err().kind(), ErrorKind::Fenced);
        place.refused();
    }

    fn a_truncated_segment_is_reported_by_the_next_open(place: &Place) {
        let mut config = LogConfig::default();
        config.preallocation = Preallocation::None;
        let log = place.open_with(config).0;
        lead(&log, 1, 10);
        place.truncate(&place.segment(0), 9 * batch(0, 1, 1).len());

        assert_append_is_fenced(place, &log);
        assert_records_are_lost(place, log);
    }

    #[not_on_sim = "a simulated disk has no renames from outside"]
    fn a_directory_that_is_moved_back_has_all_records(place: &Place) {
        for moved in [place.path().to_path_buf(), place.part()] {
            let log = place.open().0;
            let (epoch, away) = (log.last_epoch().0 + 1, place.path().with_extension("away"));
            lead(&log, epoch, 5);
            let end = log.end_offset();
            fs::rename(&moved, &away).unwrap();

            pause(place);
            let error = append(&log, epoch, 1).durable_blocking().unwrap_err();
            assert_fenced(place, error.kind(), &error);
            log.close_blocking().unwrap_err();

            fs::rename(&away, &moved).unwrap();
            assert_eq!(place.open().0.end_offset(), end);
        }
    }
}
