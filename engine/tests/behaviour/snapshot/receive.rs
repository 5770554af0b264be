//! A follower gets a snapshot from its leader, which may replace its log.

use crate::support::follower::{begin, described, file, follow, id, leader, parts, receive};
use crate::support::sim_node::{
    DIR, begin_and_drop, both, disks_during, in_lane, machine, open, part, try_open, used_bytes,
};
use crate::support::snapshots::checkpoint_names;
use crate::support::{batch, chain, lead, voters, wait};
use kraftlog::bare_log::{AppendError, FetchOutcome, Isolation, LogError, OpenError, Replayed};
use kraftlog::snapshot::{SnapshotBytes, SnapshotError, SnapshotFault, SnapshotReceiver};
use kraftlog::{Epoch, EpochEnd, ErrorKind, FetchAnswer, LogConfig, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_io::sim::{Errno, Fault, Latency, Machine, SimDisk, Step};
use kraftlog_io::{Op, OpenHow};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

const NAME: &str = "00000000000000000020-0000000003.checkpoint";

/// The log was replaced by snapshot (20, 3), and continues.
async fn assert_replaced(log: &MetadataLog) {
    let ends = log.ends();
    let offsets = [ends.start, ends.end, ends.durable_end, ends.high_watermark];
    assert_eq!(offsets, [Offset(20); 4]);
    assert_eq!((log.last_epoch(), log.snapshots().len()), (Epoch(3), 1));
    assert_eq!((log.kraft_version(), log.voters()), (1, Some(voters(7))));
    log.read(Offset(19), Isolation::Uncommitted, 1).await.unwrap_err();
    let mut reader = log.open_snapshot(id(20, 3)).await.unwrap();
    while reader.next_batch().await.unwrap().is_some() {}
    assert!(matches!(
        log.append_as_follower(Epoch(2), batch(20, 2, 1)),
        Err(AppendError::EpochGoesDown { .. })
    ));
    follow(log, 4, 20..22).await;
    assert_eq!(log.end_offset_for_epoch(Epoch(3)).end_offset, Offset(20));
}

on_every_backend! {
    fn a_snapshot_that_is_ahead_replaces_the_log(place: &Place) {
        let mut config = LogConfig::default();
        config.segment_bytes_max = 300;
        let (log, _) = place.open_with(config.clone());
        place.run(async {
            follow(&log, 1, 0..4).await;
            follow(&log, 2, 4..11).await;
            // An older snapshot, which the log contains.
            let stored = receive(&log, id(4, 1), &file(id(4, 1), 3)).await.unwrap();
            assert!(!stored.has_replaced_log);
            let file = file(id(20, 3), 50);
            let stored = receive(&log, id(20, 3), &file).await.unwrap();
            assert_eq!((stored.id, stored.bytes, stored.has_replaced_log), (id(20, 3), file.len() as u64, true));
        });
        assert_eq!(checkpoint_names(place), [NAME]);
        place.run(assert_replaced(&log));
        let mut names = place.names(&place.part());
        names.retain(|name| name.ends_with(".log"));
        assert_eq!(names, ["00000000000000000020.log"]);
        // The epoch of the last appends is written after their callers have their answers.
        log.close_blocking().unwrap();
        assert_eq!(place.read_text(&place.part().join("leader-epoch-checkpoint")), "0\n1\n4 20\n");

        let (log, report) = place.open_with(config);
        assert!(report.epochs_rebuilt.is_none() && report.truncated_to.is_none(), "{report}");
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(20), Offset(22)));
        assert_eq!(log.voters(), Some(voters(7)));
        assert!(matches!(log.replay(None).next_blocking().unwrap(), Replayed::Snapshot { id: found, .. } if found == id(20, 3)));
    }

    fn a_snapshot_whose_records_the_log_has_is_only_stored(place: &Place) {
        let (log, _) = place.open();
        place.run(async {
            follow(&log, 3, 0..25).await;
            assert!(!receive(&log, id(20, 3), &file(id(20, 3), 5)).await.unwrap().has_replaced_log);
            // The leader has committed everything that the snapshot contains.
            let ends = log.ends();
            assert_eq!((ends.start, ends.high_watermark, ends.end), (Offset(0), Offset(20), Offset(25)));
            follow(&log, 3, 25..26).await;
        });
        log.close_blocking().unwrap();
        assert_eq!(checkpoint_names(place), [NAME]);
        assert_eq!(place.open().0.end_offset(), Offset(26));
    }

    fn a_damaged_snapshot_changes_nothing_and_the_error_says_where_it_is_damaged(place: &Place) {
        let (log, _) = place.open();
        let (id, good) = (id(20, 3), file(id(20, 3), 50));
        let older = SnapshotId::new(4, 2);
        place.run(async {
            follow(&log, 2, 0..11).await;
            receive(&log, older, &file(older, 3)).await.unwrap();
        });
        let state = || (described(&log), checkpoint_names(place));
        let before = state();
        let refused = |bad: &[u8]| {
            let error = place.run(receive(&log, id, bad)).unwrap_err();
            assert_eq!(state(), before, "{}", chain(&error));
            error
        };
        let flipped = |at: usize| {
            let mut bad = good.clone();
            bad[at] ^= 0x40;
            bad
        };
        // The first bytes of a batch are its offset, which has no meaning in a snapshot.
        for at in [9, 30, 70, 200, good.len() - 5] {
            let error = refused(&flipped(at));
            assert_eq!(error.kind(), ErrorKind::Corrupt, "byte {at}: {}", chain(&error));
        }
        let error = refused(&flipped(good.len() - 100));
        let SnapshotError::ReceivedDamaged { fault: SnapshotFault::BadCrc { position, .. }, .. } = error else {
            panic!("{}", chain(&error))
        };
        assert!((100..good.len() as u64 - 100).contains(&position), "byte {position}");
        for len in [1, 61, 200, good.len() - 75, good.len() - 1] {
            assert_eq!(refused(&good[..len]).kind(), ErrorKind::Corrupt, "{len} bytes");
        }
        assert_eq!(refused(&[good.as_slice(), &[0]].concat()).kind(), ErrorKind::Corrupt);
        place.run(async {
            follow(&log, 2, 11..12).await;
            receive(&log, id, &good).await.unwrap();
            assert_replaced(&log).await;
        });
    }

    fn only_the_next_part_of_the_same_leader_is_accepted(place: &Place) {
        let (log, _) = place.open();
        let (id, file) = (id(20, 3), file(id(20, 3), 50));
        let len = file.len() as u64;
        place.run(async {
            let mut receiver = log.store_snapshot(id, leader(9)).await.unwrap();
            let parts = parts(id, &file);
            receiver.write(leader(9), parts[0].clone()).await.unwrap();
            let other = receiver.write(leader(10), parts[1].clone()).await.unwrap_err();
            assert!(matches!(other, SnapshotError::OtherLeader { .. }), "{other}");
            for wrong in [&parts[0], &parts[2]] {
                let error = receiver.write(leader(9), wrong.clone()).await.unwrap_err();
                assert!(matches!(error, SnapshotError::OtherPart { position: 100, .. }), "{error}");
            }
            let bytes = || parts[1].bytes.clone();
            for wrong in [
                SnapshotBytes::new(id, len + 1, 100, bytes()),
                SnapshotBytes::new(id, len, 100, Vec::new().into()),
                SnapshotBytes::new(id, len, 100, file.clone().into()),
                SnapshotBytes::new(id, 0, 100, bytes()),
            ] {
                let error = receiver.write(leader(9), wrong).await.unwrap_err();
                assert!(matches!(error, SnapshotError::BadPart { position: 100, .. }), "{error}");
            }
            // The connection was lost, and comes back.
            assert_eq!((receiver.position(), receiver.is_complete()), (100, false));
            for part in &parts[1..] {
                receiver.write(leader(9), part.clone()).await.unwrap();
            }
            assert!(receiver.is_complete());
            receiver.finish().await.unwrap();
            assert_replaced(&log).await;
        });
    }

    fn snapshots_that_do_not_belong_to_the_log_are_refused_before_anything_is_fetched(place: &Place) {
        let (log, _) = place.open();
        place.run(async {
            follow(&log, 1, 0..4).await;
            follow(&log, 5, 4..10).await;
            log.update_high_watermark(Offset(6));
            receive(&log, id(5, 5), &file(id(5, 5), 1)).await.unwrap();
            let before = described(&log);
            let refused = async |id| log.store_snapshot(id, leader(9)).await.unwrap_err();
            // An older epoch, although it ends after the log; another epoch inside of the log.
            for diverged in [id(20, 3), id(8, 1)] {
                let error = refused(diverged).await;
                assert!(matches!(error, SnapshotError::Diverged { .. }), "{error}");
            }
            let error = refused(id(6, 7)).await;
            assert!(matches!(error, SnapshotError::Committed { committed: Offset(6), .. }), "{error}");
            let error = refused(id(5, 5)).await;
            assert!(matches!(error, SnapshotError::AlreadyKnown { .. }), "{error}");
            for invalid in [SnapshotId::ZERO, id(-1, 3), id(8, -1)] {
                assert!(matches!(refused(invalid).await, SnapshotError::InvalidId { .. }));
            }
            assert_eq!(described(&log), before);
        });
        lead(&log, 10, 1);
        let error = wait(log.store_snapshot(id(90, 11), leader(11))).unwrap_err();
        assert!(matches!(error, SnapshotError::IsLeader { .. }), "{error}");
        assert_eq!(checkpoint_names(place).len(), 1);
    }

    fn appends_beside_a_replacement_are_durable_or_fail(place: &Place) {
        let (log, _) = place.open();
        let (appending, receiving) = (log.clone(), log.clone());
        place.together(vec![
            Box::pin(async move {
                for offset in 0..200 {
                    let answer = match appending.append_as_follower(Epoch(2), batch(offset, 2, 1)) {
                        Ok(queued) => queued.ticket().unwrap().durable().await.map(|_| ()),
                        Err(error) => Err(error),
                    };
                    match answer {
                        Ok(()) => {}
                        Err(AppendError::Truncated | AppendError::Gap { .. } | AppendError::Overlap { .. } | AppendError::EpochGoesDown { .. }) => break,
                        Err(error) => panic!("{error}"),
                    }
                }
            }),
            Box::pin(async move {
                let id = id(500, 3);
                assert!(receive(&receiving, id, &file(id, 50)).await.unwrap().has_replaced_log);
            }),
        ]);
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(500), Offset(500)));
        place.run(follow(&log, 3, 500..502));
    }

    fn readers_and_watches_see_the_replacement_as_one_step(place: &Place) {
        let (log, _) = place.open();
        place.run(follow(&log, 2, 0..11));
        let (mut watch, reading, receiving) = (log.watch(), log.clone(), log.clone());
        place.together(vec![
            Box::pin(async move {
                let seen = watch.changed().await.unwrap();
                assert_eq!((seen.start, seen.end, seen.high_watermark), (Offset(20), Offset(20), Offset(20)));
            }),
            Box::pin(async move {
                loop {
                    let known = reading.snapshots();
                    let ends = reading.ends();
                    assert!([0, 20].contains(&ends.start.0), "{ends:?}");
                    assert!(known.is_empty() || ends.start == Offset(20), "{known:?}, {ends:?}");
                    match reading.read(Offset(3), Isolation::Uncommitted, 1 << 20).await {
                        Ok(read) => assert_eq!(read.next, Offset(11)),
                        Err(_) => break assert_eq!(reading.start_offset(), Offset(20)),
                    }
                    reading.rt().sleep(std::time::Duration::from_micros(50)).await;
                }
            }),
            Box::pin(async move {
                receive(&receiving, id(20, 3), &file(id(20, 3), 50)).await.unwrap();
            }),
        ]);
    }

    fn a_receiver_that_is_dropped_leaves_no_file_and_a_dropped_finish_stores_the_snapshot(place: &Place) {
        let (log, _) = place.open();
        let file = file(id(20, 3), 50);
        place.run(follow(&log, 2, 0..11));
        let receiver = place.run(begin(&log, id(20, 3), &file)).unwrap();
        assert_eq!(checkpoint_names(place).len(), 1);
        drop(receiver);
        place.run(async {
            let mut incomplete = log.store_snapshot(id(20, 3), leader(9)).await.unwrap();
            incomplete.write(leader(9), parts(id(20, 3), &file).remove(0)).await.unwrap();
            let error = incomplete.finish().await.unwrap_err();
            assert!(matches!(error, SnapshotError::Incomplete { position: 100, .. }), "{error}");
        });
        place.wait_until(|| checkpoint_names(place).is_empty());
        place.run(async {
            follow(&log, 2, 11..12).await;
            let receiver = begin(&log, id(20, 3), &file).await.unwrap();
            // Waits until the last part is written. Only then does the first poll of `finish` give the file to the lane.
            log.rt().sleep(std::time::Duration::from_millis(50)).await;
            begin_and_drop(receiver.finish()).await;
            log.watch().wait_for(|ends| ends.start == Offset(20)).await.unwrap();
            // The answer of the lane comes a moment later.
            while matches!(log.append_as_follower(Epoch(2), batch(20, 2, 1)), Err(AppendError::Truncated)) {
                log.rt().sleep(std::time::Duration::from_millis(1)).await;
            }
            assert_replaced(&log).await;
        });
    }

    fn of_two_transfers_of_one_snapshot_the_second_is_refused(place: &Place) {
        let (log, _) = place.open();
        let file = file(id(20, 3), 50);
        place.run(async {
            follow(&log, 2, 0..11).await;
            let first = begin(&log, id(20, 3), &file).await.unwrap();
            let second = begin(&log, id(20, 3), &file).await.unwrap();
            let (first, second) = both(first.finish(), second.finish()).await;
            assert!(first.unwrap().has_replaced_log);
            let error = second.unwrap_err();
            assert!(matches!(error, SnapshotError::AlreadyKnown { .. }), "{error}");
            assert_replaced(&log).await;
        });
        place.wait_until(|| checkpoint_names(place) == [NAME]);
    }

    fn the_newest_snapshot_replaces_a_log_of_an_older_epoch(place: &Place) {
        let (log, _) = place.open();
        assert!(!wait(log.truncate_to_latest_snapshot()).unwrap());
        place.run(async {
            follow(&log, 2, 0..30).await;
            receive(&log, id(4, 2), &file(id(4, 2), 3)).await.unwrap();
        });
        assert!(!wait(log.truncate_to_latest_snapshot()).unwrap(), "the log has it");
        assert_eq!(log.end_offset(), Offset(30));
        log.close_blocking().unwrap();

        // Another program puts the snapshot into the directory.
        place.write(&place.part().join(NAME), file(id(20, 3), 50));
        let (log, _) = place.open();
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(0), Offset(30)));
        place.run(async {
            let (first, second) = both(log.truncate_to_latest_snapshot(), log.truncate_to_latest_snapshot()).await;
            assert!(first.unwrap());
            second.unwrap();
            assert!(log.truncate_to_latest_snapshot().await.unwrap(), "still empty");
            assert_replaced(&log).await;
            assert!(!log.truncate_to_latest_snapshot().await.unwrap());
        });
        assert_eq!(checkpoint_names(place), [NAME]);
    }

    fn a_damaged_newest_snapshot_does_not_replace_the_log(place: &Place) {
        let (log, _) = place.open();
        place.run(follow(&log, 2, 0..30));
        log.close_blocking().unwrap();
        let mut bad = file(id(20, 3), 50);
        let at = bad.len() - 100;
        bad[at] ^= 1;
        place.write(&place.part().join(NAME), &bad);
        let (log, _) = place.open();
        let error = wait(log.truncate_to_latest_snapshot()).unwrap_err();
        assert!(matches!(error, LogError::DamagedSnapshot(_)), "{error}");
        assert_eq!((error.kind(), log.end_offset()), (ErrorKind::Corrupt, Offset(30)));
        place.run(follow(&log, 2, 30..31));
    }

    // A follower was away for so long that the leader has removed the records that it needs. Its last records are of a
    // leader that nobody followed.
    fn one_call_does_what_the_leader_answers(place: &Place) {
        let mut config = LogConfig::default();
        config.node_id = Some(NodeId(2));
        let (log, _) = place.open_with(config);
        place.run(async {
            log.follow(Epoch(4), NodeId(1)).await.unwrap();
            let records = |bytes: Vec<u8>, committed| FetchAnswer::Records { bytes: bytes.into(), high_watermark: Offset(committed) };
            let answer = records([batch(0, 2, 5), batch(5, 4, 2)].concat(), 3);
            let Ok(FetchOutcome::Queued(ticket)) = log.apply_fetch(leader(4), log.position(), answer).await else { panic!("not queued") };
            ticket.durable().await.unwrap();
            assert_eq!(log.high_watermark(), Offset(3));
            // An answer to a fetch from another position says nothing about the end of this log.
            for (asked, committed) in [(EpochEnd { end_offset: Offset(5), ..log.position() }, 3), (log.position(), 4)] {
                let nothing = log.apply_fetch(leader(4), asked, records(Vec::new(), 4)).await.unwrap();
                assert!(matches!(nothing, FetchOutcome::Nothing));
                assert_eq!(log.high_watermark(), Offset(committed));
            }

            log.follow(Epoch(9), NodeId(1)).await.unwrap();
            let diverging = FetchAnswer::Diverging(EpochEnd { epoch: Epoch(2), end_offset: Offset(3) });
            let late = log.apply_fetch(leader(4), log.position(), diverging.clone()).await.unwrap_err();
            assert!(matches!(late, LogError::Append(AppendError::NotFollowing { .. })), "{late}");
            let truncated = log.apply_fetch(leader(9), log.position(), FetchAnswer::Diverging(EpochEnd { epoch: Epoch(4), end_offset: Offset(6) }));
            assert!(matches!(truncated.await.unwrap(), FetchOutcome::Truncated(Offset(5))));
            let again = log.apply_fetch(leader(9), log.position(), records(batch(5, 4, 2), 5)).await.unwrap();
            let FetchOutcome::Queued(ticket) = again else { panic!("not queued") };
            ticket.durable().await.unwrap();
            assert_eq!(log.high_watermark(), Offset(5));

            // The snapshot is of an older epoch than the last records.
            let outcome = log.apply_fetch(leader(9), log.position(), FetchAnswer::Snapshot(id(20, 3))).await.unwrap();
            let FetchOutcome::Snapshot(mut receiver) = outcome else { panic!("no receiver") };
            for part in parts(id(20, 3), &file(id(20, 3), 50)) {
                receiver.write(leader(9), part).await.unwrap();
            }
            assert!(receiver.finish().await.unwrap().has_replaced_log);
            assert_eq!((log.start_offset(), log.last_epoch()), (Offset(20), Epoch(3)));

            // Its leader changes during the next transfer.
            let mut receiver = log.store_snapshot(id(40, 9), leader(9)).await.unwrap();
            log.follow(Epoch(10), NodeId(3)).await.unwrap();
            let error = receiver.write(leader(9), parts(id(40, 9), &[1]).remove(0)).await.unwrap_err();
            assert!(matches!(error, SnapshotError::NotFollowing { .. }), "{error}");
        });
    }
}

/// A follower with a log of epoch 2 up to offset 11, in several segments, with an older snapshot. All parts of the next
/// one were received.
fn behind() -> (Machine, MetadataLog, SnapshotReceiver) {
    behind_with(small_segments())
}

/// A follower that is behind. Its active segment has prepared space, which the log can use or give back.
fn behind_with_reserve() -> (Machine, MetadataLog, SnapshotReceiver) {
    let mut config = small_segments();
    config.segment_bytes_max = 1 << 20;
    behind_with(config)
}

fn behind_with(config: LogConfig) -> (Machine, MetadataLog, SnapshotReceiver) {
    let machine = machine(Latency::None);
    let (log, receiver) = machine.block_on(async {
        let log = try_open(&machine, config).await.unwrap().0;
        follow(&log, 2, 0..11).await;
        receive(&log, id(4, 2), &file(id(4, 2), 3)).await.unwrap();
        let receiver = begin(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap();
        (log, receiver)
    });
    machine.run_until_idle();
    (machine, log, receiver)
}

fn small_segments() -> LogConfig {
    let mut config = LogConfig::default();
    config.segment_bytes_max = 300;
    // The disks of these tests are small.
    config.disk_free_bytes_min = 0;
    config
}

/// Opens what is left, which is the old log or the new one, and uses it.
fn assert_old_or_new(disk: SimDisk, seed: u64, at: &str) -> bool {
    let found = Machine::with_disk(disk, Latency::None, seed);
    found.block_on(async {
        let opened = try_open(&found, small_segments()).await;
        let log = opened.unwrap_or_else(|error| panic!("{at}, seed {seed}: {}", chain(&error))).0;
        let is_new = log.start_offset() == Offset(20);
        if !is_new {
            let ends = log.ends();
            assert_eq!((ends.start, ends.end), (Offset(0), Offset(11)), "{at}, seed {seed}");
            assert_eq!(log.snapshots().len(), 1, "{at}, seed {seed}");
            let mut next = Offset(0);
            while next < Offset(11) {
                next = log.read(next, Isolation::Uncommitted, 1 << 20).await.unwrap().next;
            }
            receive(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap();
        }
        assert_replaced(&log).await;
        log.close().await.unwrap();
        is_new
    })
}

#[test]
fn appends_that_wait_when_a_snapshot_replaces_the_log_fail() {
    let machine = machine(Latency::Between(1, 300));
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.group_batches_max = 1;
        let log = try_open(&machine, config).await.unwrap().0;
        let file = file(id(500, 3), 50);
        let receiver = begin(&log, id(500, 3), &file).await.unwrap();
        let queued =
            |offset| log.append_as_follower(Epoch(2), batch(offset, 2, 1)).unwrap().ticket().unwrap();
        let tickets: Vec<_> = (0..300).map(queued).collect();
        assert!(receiver.finish().await.unwrap().has_replaced_log);
        let mut truncated = 0;
        for ticket in tickets {
            match ticket.durable().await {
                // This append was written before the snapshot was verified.
                Ok(_) => assert_eq!(truncated, 0, "an append after a failed one"),
                Err(AppendError::Truncated) => truncated += 1,
                Err(error) => panic!("{error}"),
            }
        }
        assert!(truncated > 100, "{truncated} appends failed");
        follow(&log, 3, 500..502).await;
    });
}

#[test]
fn what_a_snapshot_replaces_does_not_become_committed_meanwhile() {
    let machine = machine(Latency::None);
    let (log, receiver) = machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        follow(&log, 2, 0..11).await;
        let receiver = begin(&log, id(9, 3), &file(id(9, 3), 5)).await.unwrap();
        (log, receiver)
    });
    let state = part("kraftlog.state.tmp");
    let raising = log.clone();
    machine.disk().on_step(move |_, step| {
        if step.path == state {
            assert!(raising.update_high_watermark(Offset(11)) <= Offset(9));
        }
        None
    });
    machine.block_on(async {
        assert!(receiver.finish().await.unwrap().has_replaced_log);
    });
    machine.disk().clear_hook();
    assert_eq!(
        (log.start_offset(), log.end_offset(), log.high_watermark()),
        (Offset(9), Offset(9), Offset(9))
    );
}

#[test]
fn a_power_cut_during_a_replacement_leaves_the_old_log_or_the_new_one() {
    let (machine, _log, receiver) = behind();
    let copies: Arc<Mutex<Vec<(String, SimDisk)>>> = Arc::default();
    let taken = Arc::clone(&copies);
    machine.disk().on_step(move |disk, step| {
        if step.changes() {
            taken.lock().unwrap().push((step.to_string(), disk.fork(1)));
        }
        None
    });
    machine.block_on(async { receiver.finish().await.unwrap() });
    machine.disk().clear_hook();
    let copies = std::mem::take(&mut *copies.lock().unwrap());
    assert!(copies.len() > 20, "{} steps", copies.len());
    let mut results = [0, 0];
    for (at, copy) in copies {
        for seed in 0..8 {
            results[usize::from(assert_old_or_new(copy.crash(seed), seed, &at))] += 1;
        }
    }
    assert!(results[0] > 0 && results[1] > 0, "{results:?}");
    for seed in 0..8 {
        assert!(assert_old_or_new(machine.disk().crash(seed), seed, "after the answer"));
    }
}

#[test]
fn a_failure_at_any_step_leaves_the_old_log_or_the_new_one() {
    let steps: Arc<Mutex<Vec<Step>>> = Arc::default();
    let (machine, _log, receiver) = behind();
    let seen = Arc::clone(&steps);
    machine.disk().on_step(move |_, step| {
        seen.lock().unwrap().push(step.clone());
        None
    });
    machine.block_on(async { receiver.finish().await.unwrap() });
    let steps = std::mem::take(&mut *steps.lock().unwrap());
    for fails in steps {
        let at = fails.to_string();
        let (machine, log, receiver) = behind();
        let before = described(&log);
        machine
            .disk()
            .on_step(move |_, step| (step.number == fails.number).then_some(Fault::Fails(Errno::IO)));
        machine.block_on(async {
            match receiver.finish().await {
                Ok(_) => assert_eq!(log.start_offset(), Offset(20), "{at}"),
                Err(error) if error.kind() == ErrorKind::Fenced => {}
                Err(error) => {
                    assert_eq!(described(&log), before, "{at}: {}", chain(&error));
                    follow(&log, 2, 11..12).await;
                    log.truncate_to(Offset(11)).await.unwrap();
                    receive(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap();
                    assert_eq!(log.start_offset(), Offset(20), "{at}");
                }
            }
        });
        machine.disk().clear_hook();
        assert_old_or_new(machine.disk().fork(1), 1, &at);
        for seed in 0..4 {
            assert_old_or_new(machine.disk().crash(seed), seed, &at);
        }
    }
}

#[test]
fn on_a_full_disk_a_complete_snapshot_still_replaces_the_log() {
    let (machine, log, receiver) = behind_with_reserve();
    machine.disk().set_capacity(Some(used_bytes(machine.disk())));
    machine.block_on(async {
        receiver.finish().await.unwrap();
        assert_replaced(&log).await;
    });
}

#[test]
fn a_full_disk_costs_the_snapshot_and_nothing_else() {
    let (machine, log, receiver) = behind_with_reserve();
    let used = used_bytes(machine.disk());
    drop(receiver);
    machine.run_until_idle();
    machine.disk().set_capacity(Some(used - 500));
    let before = described(&log);
    machine.block_on(async {
        let error = receive(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Retry, "{}", chain(&error));
        assert_eq!(described(&log), before);
        follow(&log, 2, 11..12).await;
    });
}

// The power failed after the intent to replace the log, and before the snapshot had its name. Then a segment was lost.
#[test]
fn an_intent_without_its_snapshot_does_not_hide_lost_records() {
    let (machine, _log, receiver) = behind();
    let copy: Arc<Mutex<Option<SimDisk>>> = Arc::default();
    let taken = Arc::clone(&copy);
    machine.disk().on_step(move |disk, step| {
        if step.to_string().contains("rename") && step.path.to_string_lossy().contains(".part") {
            *taken.lock().unwrap() = Some(disk.fork(1));
        }
        None
    });
    machine.block_on(async { receiver.finish().await.unwrap() });
    let copy = copy.lock().unwrap().take().unwrap();
    assert!(
        String::from_utf8(copy.read(&part("kraftlog.state")).unwrap())
            .unwrap()
            .contains("truncating-to 20 3")
    );
    let segments: Vec<_> =
        copy.files().into_keys().filter(|path| path.extension().is_some_and(|name| name == "log")).collect();
    assert!(segments.len() > 2 && segments[0].starts_with(Path::new(DIR)));
    copy.remove_file(segments.last().unwrap()).unwrap();
    let found = Machine::with_disk(copy, Latency::None, 1);
    let error = found.block_on(async { try_open(&found, small_segments()).await.unwrap_err() });
    assert!(matches!(error, OpenError::LostRecords { .. }), "{}", chain(&error));
}

// The snapshot did not get its name, and the log continued. Later it was stored beside its records, and then a segment was lost.
#[test]
fn an_intent_that_failed_does_not_hide_lost_records_later() {
    let (machine, log, receiver) = behind();
    machine.disk().on_step(|_, step| {
        let is_publishing = step.op == Op::Rename && step.path.to_string_lossy().contains(".part");
        is_publishing.then_some(Fault::Fails(Errno::IO))
    });
    machine.block_on(async {
        receiver.finish().await.unwrap_err();
        machine.disk().clear_hook();
        follow(&log, 3, 11..25).await;
        assert!(!receive(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap().has_replaced_log);
    });
    let disk = machine.disk().fork(1);
    let is_segment = |path: &PathBuf| path.extension().is_some_and(|name| name == "log");
    for segment in disk.files().into_keys().filter(is_segment).skip(1) {
        disk.remove_file(&segment).unwrap();
    }
    let found = Machine::with_disk(disk, Latency::None, 1);
    let opened = found.block_on(try_open(&found, small_segments()));
    assert!(matches!(opened, Err(OpenError::LostRecords { .. })), "{:?}", opened.map(|(_, report)| report));
}

// On a real machine, the answer may come before the append.
#[test]
fn from_the_call_until_the_answer_no_append_is_accepted() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 2, 0..11).await;
        let receiver = begin(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap();
        let (stored, ()) = both(receiver.finish(), async {
            let refused = log.append_as_follower(Epoch(2), batch(11, 2, 1));
            assert!(matches!(refused, Err(AppendError::Truncated)), "{refused:?}");
        })
        .await;
        assert!(stored.unwrap().has_replaced_log);
        assert_replaced(&log).await;
        // After a damaged snapshot, the log continues where it was.
        let mut bad = file(id(40, 5), 5);
        bad[70] ^= 1;
        let receiver = begin(&log, id(40, 5), &bad).await.unwrap();
        let (failed, ()) = both(receiver.finish(), async {
            assert!(matches!(log.append_as_follower(Epoch(4), batch(22, 4, 1)), Err(AppendError::Truncated)));
        })
        .await;
        failed.unwrap_err();
        follow(&log, 4, 22..24).await;
        // An epoch that was begun and has no batch does not make the log newer.
        log.initialize_leader_epoch(Epoch(8)).await.unwrap();
        log.resign();
        let receiver = begin(&log, id(40, 5), &file(id(40, 5), 5)).await.unwrap();
        let (stored, ()) = both(receiver.finish(), async {
            assert!(matches!(log.append_as_follower(Epoch(9), batch(24, 9, 1)), Err(AppendError::Truncated)));
        })
        .await;
        assert!(stored.unwrap().has_replaced_log);
    });
}

// A cleaning had not yet removed all of its segments when a snapshot replaced the log, and then the power failed. The next
// open refused the directory, because offsets were missing between old segments.
#[test]
fn a_gap_in_a_log_that_a_snapshot_replaces_does_not_matter() {
    let machine = machine(Latency::None);
    let copies = disks_during(&machine, || {
        machine.block_on(async {
            let log = try_open(&machine, small_segments()).await.unwrap().0;
            follow(&log, 2, 0..40).await;
            receive(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap();
        });
    });
    let mut with_gap = 0;
    for (step, copy) in copies.into_iter().enumerate() {
        let mut segments: Vec<_> = copy.files().into_keys().collect();
        segments.retain(|path| path.extension().is_some_and(|name| name == "log"));
        if copy.read(&part(NAME)).is_none() || segments.len() < 4 {
            continue;
        }
        copy.remove_file(&segments[segments.len() - 2]).unwrap();
        let found = Machine::with_disk(copy, Latency::None, 1);
        found.block_on(async {
            let opened = try_open(&found, small_segments()).await;
            let log = opened.unwrap_or_else(|error| panic!("step {step}: {}", chain(&error))).0;
            assert_replaced(&log).await;
        });
        with_gap += 1;
    }
    assert!(with_gap > 3, "{with_gap} directories");
}

// The follower took the snapshot, and then refused every record of its leader.
#[test]
fn a_snapshot_of_a_newer_epoch_than_that_of_its_leader_is_refused() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 2, 0..11).await;
        let error = log.store_snapshot(id(20, 10), leader(9)).await.unwrap_err();
        assert!(matches!(error, SnapshotError::InvalidId { .. }), "{error}");
    });
}

// A snapshot was copied into the directory and replaced the log. After a power cut, neither of them was complete.
#[test]
fn a_copied_snapshot_is_durable_before_it_replaces_the_log() {
    for by_open in [false, true] {
        let machine = machine(Latency::None);
        let id = id(if by_open { 40 } else { 20 }, 3);
        machine.block_on(async {
            let log = open(&machine).await;
            follow(&log, 2, 0..30).await;
            log.close().await.unwrap();
            if by_open {
                // Kafka has used the directory, so open replaces a log that ends before the snapshot.
                machine.disk().write(&part("00000000000000000030.snapshot"), b"").unwrap();
            }
            in_lane(&machine, move |disk| async move {
                let path = part(&format!("{id}.checkpoint"));
                let copy = disk.open(&path, OpenHow::CreateNew { mode: 0o400 }).await.unwrap();
                copy.write_at(0, vec![file(id, 50).into()]).await.unwrap();
            })
            .await;
            let log = open(&machine).await;
            assert!(log.truncate_to_latest_snapshot().await.unwrap());
            assert_eq!(log.start_offset(), id.end_offset);
        });
        for seed in 0..20 {
            let found = Machine::with_disk(machine.disk().crash(seed), Latency::None, seed);
            let opened = found.block_on(try_open(&found, LogConfig::default()));
            assert!(opened.is_ok(), "by open: {by_open}, seed {seed}: {}", chain(&opened.unwrap_err()));
        }
    }
}
