//! Another program takes the active segment or the vote away from an open log. Each call that promises something must notice it.

use crate::support::follower::leader;
use crate::support::sim_node::{machine, part, try_open};
use crate::support::{Place, append, batch, chain, lead, wait};
use kraftlog::bare_log::{OpenError, VoteOutcome};
use kraftlog::{
    Bytes, Epoch, EpochEnd, ErrorKind, FetchAnswer, LogConfig, MetadataLog, NodeId, Offset, Preallocation,
};
use kraftlog_codecs::quorum::Vote;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_codecs::{names, producer_snapshot};
use kraftlog_io::Op;
use kraftlog_io::sim::Latency;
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
                assert_eq!(wait(log.vote(Epoch(2), candidate, ahead)).unwrap(), VoteOutcome::Granted);
            }
            place.remove(&place.segment(0));

            macro_rules! check {
                ($call:expr) => {{
                    let error = $call.unwrap_err();
                    assert_fenced(&place, error.kind(), &error)
                }};
            }
            match call {
                0 | 1 => check!(wait(log.vote(Epoch(2), candidate, ahead))),
                2 => check!(wait(log.follow(Epoch(2), NodeId(2)))),
                3 => check!(wait(log.initialize_leader_epoch(Epoch(2)))),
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

    fn an_older_copy_with_more_zeros_is_not_taken_for_an_append_of_another_process(place: &Place) {
        let log = place.open().0;
        lead(&log, 1, 10);
        let mut copy = place.read_segment(0);
        append(&log, 1, 1).durable_blocking().unwrap();

        copy.resize(place.read_segment(0).len() + 4096, 0);
        place.patch(&place.segment(0), 0, &copy);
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
        // This append may succeed: groups that follow each other closely share one check of the segment.
        if append(&log, 1, 1).durable_blocking().is_ok() {
            assert_append_is_fenced(place, &log);
        }
        assert_eq!(log.close_blocking().unwrap_err().kind(), ErrorKind::Fenced);
        place.refused();
    }

    fn a_hole_between_groups_that_share_one_look_is_noticed(place: &Place) {
        let log = place.open().0;
        lead(&log, 1, 2);
        pause(place);
        let append_one = || append(&log, 1, 1).durable_blocking();
        append_one().unwrap();
        let copy = place.read_segment(0);
        append_one().unwrap();

        place.patch(&place.segment(0), 0, &copy);
        if append_one().is_ok() {
            assert_append_is_fenced(place, &log);
        }
        assert_eq!(log.close_blocking().unwrap_err().kind(), ErrorKind::Fenced);
        place.refused();
    }

    fn the_end_of_a_segment_is_watched_also_before_the_first_append(place: &Place) {
        let log = place.open().0;
        lead(&log, 1, 2);
        log.close_blocking().unwrap();

        let log = place.open().0;
        wait(log.follow(Epoch(2), NodeId(2))).unwrap();
        place.patch(&place.segment(0), place.read_segment(0).len() - 20, &[0; 20]);
        assert_eq!(wait(log.follow(Epoch(3), NodeId(2))).unwrap_err().kind(), ErrorKind::Fenced);

        let nothing = FetchAnswer::Records { bytes: Bytes::new(), high_watermark: Offset(0) };
        let refused = wait(log.apply_fetch(leader(2), log.position(), nothing)).unwrap_err();
        assert_fenced(place, refused.kind(), &refused);
    }

    // The segment in the other directory can be a hard link to ours, as after `cp -al`.
    #[not_on_sim = "a simulated disk has no renames from outside"]
    fn a_directory_that_has_replaced_ours_gets_no_file(place: &Place) {
        for is_linked in [true, false] {
            let place = place.another();
            let (log, away) = (place.open().0, place.path().join("away"));
            lead(&log, 1, 2);
            fs::rename(place.part(), &away).unwrap();
            place.make_dir(&place.part());
            if is_linked {
                fs::hard_link(away.join(names::segment_name(0)), place.segment(0)).unwrap();
            }

            let before = place.names(&place.part());
            assert_eq!(wait(log.initialize_leader_epoch(Epoch(2))).unwrap_err().kind(), ErrorKind::Fenced);
            assert_eq!(place.names(&place.part()), before);
        }
    }

    fn the_traces_of_kafka_in_an_older_copy_do_not_hide_the_loss(place: &Place) {
        let log = place.open().0;
        lead(&log, 1, 10);
        let copy = place.read_segment(0);
        append(&log, 1, 1).durable_blocking().unwrap();
        place.put_segment(0, &copy);
        place.write(&place.part().join(names::producer_snapshot_name(10)), producer_snapshot::EMPTY);

        assert_append_is_fenced(place, &log);
        assert_records_are_lost(place, log);
    }

    // The node granted its vote again although the file lacked it, and voted for another candidate after a restart.
    fn a_vote_that_another_program_has_taken_back_is_written_again(place: &Place) {
        let [first, second] = [2, 3].map(|id| Vote { id, directory_id: Uuid::ZERO });
        for (is_removed, is_repeated) in [(false, false), (false, true), (true, false), (true, true)] {
            let place = place.another();
            let (log, file) = (place.open().0, place.part().join(names::QUORUM_STATE));
            wait(log.follow(Epoch(4), NodeId(2))).unwrap();
            let older = place.read(&file);
            assert_eq!(wait(log.vote(Epoch(5), first, log.position())).unwrap(), VoteOutcome::Granted);

            if is_removed { place.remove(&file) } else { place.write(&file, older) }
            if is_repeated {
                assert_eq!(wait(log.vote(Epoch(5), first, log.position())).unwrap_err().kind(), ErrorKind::Fenced);
            }
            assert_eq!(log.close_blocking().unwrap_err().kind(), ErrorKind::Fenced);

            let log = place.open().0;
            assert_eq!(wait(log.vote(Epoch(5), second, log.position())).unwrap(), VoteOutcome::VotedAlready(NodeId(2)));
        }
    }

    // An old copy of the directory with the same records, but from before the vote.
    fn a_lost_vote_is_written_again_also_if_the_segment_was_replaced(place: &Place) {
        let [first, second] = [2, 3].map(|id| Vote { id, directory_id: Uuid::ZERO });
        let (log, file) = (place.open().0, place.part().join(names::QUORUM_STATE));
        lead(&log, 1, 5);
        wait(log.follow(Epoch(4), NodeId(2))).unwrap();
        let (older, records) = (place.read(&file), place.read(&place.segment(0)));
        assert_eq!(wait(log.vote(Epoch(5), first, log.position())).unwrap(), VoteOutcome::Granted);

        place.remove(&place.segment(0));
        place.write(&place.segment(0), records);
        place.write(&file, older);
        assert_eq!(wait(log.vote(Epoch(6), first, log.position())).unwrap_err().kind(), ErrorKind::Fenced);
        assert_eq!(log.close_blocking().unwrap_err().kind(), ErrorKind::Fenced);

        let log = place.open().0;
        assert_eq!(wait(log.vote(Epoch(5), second, log.position())).unwrap(), VoteOutcome::VotedAlready(NodeId(2)));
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

    // The program opened the log again, as after any fence. Its voter then had no record and no vote.
    #[not_on_sim = "a simulated disk has no renames from outside"]
    fn the_same_directory_handle_opens_no_log_until_its_folder_is_back(place: &Place) {
        let (dir, away) = (place.lock(), place.path().join("away"));
        let open = || MetadataLog::open_blocking(dir.clone(), LogConfig::default());
        let log = open().unwrap().0;
        lead(&log, 1, 5);
        fs::rename(place.part(), &away).unwrap();
        assert_append_is_fenced(place, &log);
        log.close_blocking().unwrap_err();

        assert!(matches!(open(), Err(OpenError::FolderLost { offset: Offset(5), .. })) && !place.exists(&place.part()));
        place.put_segment(0, &batch(0, 1, 1));
        assert!(matches!(open(), Err(OpenError::FolderLost { .. })));

        fs::remove_dir_all(place.part()).unwrap();
        fs::rename(&away, place.part()).unwrap();
        assert_eq!(open().unwrap().0.end_offset(), Offset(5));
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

/// A roll and a close set the length of the segment to the end of its data. If another program has just
/// truncated the file, it gets its old length back, without the records. No later check reads that file.
#[test]
fn a_roll_and_a_close_look_after_they_have_trimmed_the_segment() {
    for is_roll in [true, false] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let mut config = LogConfig::default();
            config.segment_bytes_max = 1024;
            let log = try_open(&machine, config).await.unwrap().0;
            log.initialize_leader_epoch(EPOCH).await.unwrap();
            let append = async || log.append_as_leader(EPOCH, batch(0, 1, 50)).unwrap().durable().await;
            append().await.unwrap();

            machine.disk().on_step(|disk, step| {
                if step.op == Op::SetLen {
                    disk.write(&part(&names::segment_name(0)), &[]).unwrap();
                }
                None
            });
            let kind = if is_roll {
                append().await.unwrap_err().kind()
            } else {
                log.close().await.unwrap_err().kind()
            };
            assert_eq!(kind, ErrorKind::Fenced);
        });
    }
}
