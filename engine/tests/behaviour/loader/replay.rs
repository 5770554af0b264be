//! Replay: bootstrap records or a snapshot, then the log, then what becomes committed.

use crate::support::follower::begin;
use crate::support::snapshots::*;
use crate::support::{Place, append, fixtures, lead, wait};
use kraftlog::bare_log::{LogError, MetadataDir, Replay, Replayed};
use kraftlog::snapshot::{SnapshotFault, SnapshotRefusal};
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Machine};
use std::future::Future;
use std::path::Path;
use std::pin::pin;
use std::sync::mpsc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// A step of a replay, reduced to what a metadata loader uses.
#[derive(Debug, PartialEq, Eq)]
enum Seen {
    Bootstrap(usize),
    Snapshot(SnapshotId),
    /// The numbers in the records, and whether the batch belongs to a snapshot.
    Records(Vec<u16>, bool),
    End(SnapshotId),
    CaughtUp(SnapshotId),
    Restart(SnapshotId, Option<SnapshotId>),
}

fn number(value: &[u8]) -> u16 {
    u16::from_be_bytes([value[5], value[6]])
}

fn seen(step: Replayed) -> Seen {
    match step {
        Replayed::Bootstrap(records) => Seen::Bootstrap(records.len()),
        Replayed::Snapshot { id, .. } => Seen::Snapshot(id),
        Replayed::Batch(batch) => {
            let values = batch.records().unwrap().map(|record| number(record.unwrap().value.unwrap()));
            Seen::Records(values.collect(), batch.snapshot().is_some())
        }
        Replayed::SnapshotEnd { id } => Seen::End(id),
        Replayed::CaughtUp(id) => Seen::CaughtUp(id),
        Replayed::Restart { damaged, from, .. } => Seen::Restart(damaged, from),
        other => panic!("{other:?}"),
    }
}

async fn step(replay: &mut Replay) -> Result<Seen, LogError> {
    replay.next().await.map(seen)
}

async fn until_caught_up(replay: &mut Replay) -> Vec<Seen> {
    let mut seen = Vec::new();
    loop {
        seen.push(step(replay).await.unwrap());
        if matches!(seen.last(), Some(Seen::CaughtUp(_))) {
            return seen;
        }
    }
}

fn id(end_offset: i64, epoch: i32) -> SnapshotId {
    SnapshotId::new(end_offset, epoch)
}

fn log_records(numbers: &[u16]) -> Seen {
    Seen::Records(numbers.to_vec(), false)
}

/// Polls the next step once. The poll runs on its own thread, so that an endless loop fails the test.
fn poll_once(mut replay: Replay) -> (Replay, Poll<Result<Seen, LogError>>) {
    let (answer, answered) = mpsc::channel();
    std::thread::spawn(move || {
        let polled = pin!(step(&mut replay)).as_mut().poll(&mut Context::from_waker(Waker::noop()));
        drop(answer.send((replay, polled)));
    });
    answered.recv_timeout(Duration::from_secs(20)).expect("one poll returns")
}

fn assert_waits(replay: Replay) -> Replay {
    let (replay, polled) = poll_once(replay);
    assert!(polled.is_pending(), "{polled:?}");
    replay
}

fn write_snapshot(log: &MetadataLog, end: i64) {
    let mut writer = log.create_snapshot_blocking(id(end, 1)).unwrap();
    writer.append_blocking(&[numbered(100 + end as u16)]).unwrap();
    writer.freeze_blocking().unwrap();
}

/// A closed log of 8 offsets with snapshots at 2 and 6. The newer one has a wrong bit after its header batch.
fn with_a_damaged_snapshot(place: &Place) {
    let log = lived(place, 4);
    write_snapshot(&log, 2);
    write_snapshot(&log, 6);
    log.close_blocking().unwrap();
    let path = place.part().join("00000000000000000006-0000000001.checkpoint");
    let mut bytes = place.read(&path);
    damage(&mut bytes);
    place.write(&path, &bytes);
}

/// Changes one bit before the footer batch. The second call changes it back.
fn damage(snapshot: &mut [u8]) {
    snapshot[snapshot.len() - 75 - 3] ^= 1;
}

/// As after the removal of old data: the log starts at offset 6, and only the snapshot at 6 is left.
fn remove_everything_below_6(place: &Place) {
    let part = place.part();
    place.remove(&part.join("00000000000000000002-0000000001.checkpoint"));
    let log = place.read(&part.join("00000000000000000000.log"));
    place.remove(&part.join("00000000000000000000.log"));
    let batch = log.len() / 4;
    place.write(&part.join("00000000000000000006.log"), &log[3 * batch..]);
    for stale in ["kraftlog.state", "leader-epoch-checkpoint"] {
        place.remove(&part.join(stale));
    }
}

on_every_backend! {
    fn a_log_without_a_snapshot_is_replayed_in_batches_up_to_the_high_watermark(place: &Place) {
        let log = lived(place, 2);
        let mut replay = log.replay(None);
        let first = [log_records(&[0, 1]), log_records(&[2, 3]), Seen::CaughtUp(id(4, 1))];
        assert_eq!(place.run(until_caught_up(&mut replay)), first);
        replay = assert_waits(replay);
        // A durable batch is not replayed before it is committed.
        log.append_records(Epoch(1), [numbered(4)]).unwrap().durable_blocking().unwrap();
        replay = assert_waits(replay);
        log.update_high_watermark(Offset(5));
        let rest = [log_records(&[4]), Seen::CaughtUp(id(5, 1))];
        assert_eq!(place.run(until_caught_up(&mut replay)), rest);
        assert_eq!(replay.next_offset(), Some(Offset(5)));
    }

    fn a_waiting_replay_continues_when_the_high_watermark_rises(place: &Place) {
        let log = lived(place, 1);
        let mut replay = log.replay(None);
        place.run(until_caught_up(&mut replay));
        place.together(vec![
            Box::pin(async move {
                let seen = until_caught_up(&mut replay).await;
                assert_eq!(seen, [log_records(&[7]), Seen::CaughtUp(id(3, 1))]);
            }),
            Box::pin(async move {
                log.append_records(Epoch(1), [numbered(7)]).unwrap().durable().await.unwrap();
                log.update_high_watermark(Offset(3));
            }),
        ]);
    }

    // A loader thread used all of a processor, and its runtime stood still: one poll of `next` never
    // returned.
    fn a_high_watermark_inside_a_batch_stops_the_replay_before_that_batch(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);
        append(&log, 1, 10).durable_blocking().unwrap();
        log.update_high_watermark(Offset(5));
        let mut replay = log.replay(Some(Offset(1)));
        assert_eq!(place.run(step(&mut replay)).unwrap(), Seen::CaughtUp(id(1, 1)));
        replay = assert_waits(replay);
        log.update_high_watermark(Offset(6));
        replay = assert_waits(replay);
        log.update_high_watermark(Offset(11));
        let Replayed::Batch(batch) = place.run(replay.next()).unwrap() else { panic!("no batch") };
        assert_eq!(batch.records().unwrap().count(), 10);
    }

    // The same, after a failed sync: the batch is committed by other nodes and not durable here.
    fn a_fenced_log_is_replayed_up_to_its_durable_end_and_then_reports_the_fence(place: &Place) {
        let (place, faults) = place.faulty();
        let log = lived(&place, 1);
        faults.sync_fails.store(true, std::sync::atomic::Ordering::SeqCst);
        log.append_records(Epoch(1), [numbered(2)]).unwrap().durable_blocking().unwrap_err();
        assert_eq!((log.ends().end, log.durable_end()), (Offset(3), Offset(2)));
        log.update_high_watermark(Offset(3));
        let mut replay = log.replay(None);
        assert_eq!(place.run(step(&mut replay)).unwrap(), log_records(&[0, 1]));
        // The replay must not say `CaughtUp`, because this node lacks a committed batch.
        for _ in 0..2 {
            let polled;
            (replay, polled) = poll_once(replay);
            let Poll::Ready(Err(error)) = polled else { panic!("{polled:?}") };
            assert_eq!(error.kind(), ErrorKind::Fenced, "{error}");
        }
    }

    fn a_waiting_replay_ends_when_the_log_is_fenced(place: &Place) {
        let (place, faults) = place.faulty();
        let log = lived(&place, 1);
        let mut replay = log.replay(None);
        place.run(until_caught_up(&mut replay));
        place.together(vec![
            Box::pin(async move {
                let error = step(&mut replay).await.unwrap_err();
                assert_eq!(error.kind(), ErrorKind::Fenced, "{error}");
            }),
            Box::pin(async move {
                faults.sync_fails.store(true, std::sync::atomic::Ordering::SeqCst);
                log.append_records(Epoch(1), [numbered(2)]).unwrap().durable().await.unwrap_err();
            }),
        ]);
    }

    fn a_replay_from_an_offset_above_the_log_end_is_an_error(place: &Place) {
        let log = lived(place, 2);
        let error = place.run(step(&mut log.replay(Some(Offset(5))))).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }

    fn after_open_the_replay_waits_for_the_high_watermark(place: &Place) {
        lived(place, 2).close_blocking().unwrap();
        let (log, _) = place.open();
        let mut replay = log.replay(None);
        assert_eq!(place.run(until_caught_up(&mut replay)), [Seen::CaughtUp(id(0, 0))]);
        log.update_high_watermark(Offset(4));
        let rest = [log_records(&[0, 1]), log_records(&[2, 3]), Seen::CaughtUp(id(4, 1))];
        assert_eq!(place.run(until_caught_up(&mut replay)), rest);
    }

    fn the_newest_snapshot_comes_first_and_then_the_log_from_its_end(place: &Place) {
        let log = lived(place, 4);
        write_snapshot(&log, 2);
        write_snapshot(&log, 6);
        let newest = id(6, 1);
        let expected = [
            Seen::Snapshot(newest),
            Seen::Records(vec![106], true),
            Seen::End(newest),
            log_records(&[6, 7]),
            Seen::CaughtUp(id(8, 1)),
        ];
        assert_eq!(place.run(until_caught_up(&mut log.replay(None))), expected);
        // A caller that has the state up to an offset needs no snapshot, also inside a batch.
        let rest = [log_records(&[7]), Seen::CaughtUp(id(8, 1))];
        assert_eq!(place.run(until_caught_up(&mut log.replay(Some(Offset(7))))), rest);
        let nothing = [Seen::CaughtUp(id(8, 1))];
        assert_eq!(place.run(until_caught_up(&mut log.replay(Some(Offset(8))))), nothing);
    }

    // A follower had the state and its offset, and could not write a snapshot of it, because nothing gave the
    // epoch.
    fn the_id_at_which_a_replay_has_caught_up_is_that_of_a_new_snapshot(place: &Place) {
        let log = lived(place, 2);
        wait(log.initialize_leader_epoch(Epoch(4))).unwrap();
        log.append_records(Epoch(4), [numbered(4)]).unwrap().durable_blocking().unwrap();
        for (end, epoch) in [(4, 1), (5, 4)] {
            log.update_high_watermark(Offset(end));
            for from in [None, Some(Offset(end))] {
                let seen = place.run(until_caught_up(&mut log.replay(from)));
                assert_eq!(seen.last(), Some(&Seen::CaughtUp(id(end, epoch))), "from {from:?}");
            }
            log.create_snapshot_blocking(id(end, epoch)).unwrap().freeze_blocking().unwrap();
        }
    }

    fn control_batches_are_not_replayed_and_their_offsets_count(place: &Place) {
        place.copy_in(&fixtures().join("formatted-4.4.0/standalone/data"));
        let (log, _) = place.open();
        let voter = log.voters_at(Offset(-1)).unwrap().unwrap().voters[0].clone();
        wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
        let start = log.append_leader_change(Epoch(1), &voter, &[NodeId(voter.id)]).unwrap();
        assert_eq!(start.offsets(), 0..=2);
        log.append_records(Epoch(1), [numbered(3)]).unwrap().durable_blocking().unwrap();
        log.update_high_watermark(Offset(4));
        // The records of the zero checkpoint are for the bootstrap. They are never state.
        let seen = place.run(until_caught_up(&mut log.replay(None)));
        assert_eq!(seen, [Seen::Bootstrap(6), log_records(&[3]), Seen::CaughtUp(id(4, 1))]);
    }

    fn bootstrap_records_are_those_that_kafka_formatted(place: &Place) {
        place.copy_in(&fixtures().join("formatted-4.4.0/standalone/data"));
        let (log, _) = place.open();
        let Replayed::Bootstrap(records) = log.replay(None).next_blocking().unwrap() else {
            panic!("no bootstrap")
        };
        let framed = MetadataRecord::decode(&records[0]).unwrap();
        assert_eq!(framed.record.type_name(), Some("FEATURE_LEVEL_RECORD"));
        assert_eq!(records.len(), 6);
    }

    fn directories_of_a_real_kafka_are_replayed_to_their_end_without_a_gap(place: &Place) {
        for fixture in ["lived-4.4.0/n1-stopped", "lived-4.0.2/n1-killed", "quorum-4.4.0/c2-stopped"] {
            let place = place.another();
            place.unpack(&fixtures().join(format!("{fixture}.tar.gz")));
            let (log, _) = place.open();
            let end = log.end_offset();
            log.update_high_watermark(end);
            let mut replay = log.replay(None);
            let (mut next, mut records, mut ended) = (None, 0, None);
            loop {
                match replay.next_blocking().unwrap() {
                    Replayed::Snapshot { id, .. } => assert_eq!(Some(id), log.latest_snapshot(), "{fixture}"),
                    Replayed::SnapshotEnd { id } => (next, ended) = (Some(id.end_offset.0), Some(id)),
                    Replayed::Batch(batch) => {
                        for record in batch.records().unwrap() {
                            let record = record.unwrap();
                            MetadataRecord::decode(record.value.unwrap()).unwrap();
                            records += 1;
                            if batch.snapshot().is_none() {
                                assert!(next.is_none_or(|next| next <= record.offset), "{fixture}");
                                next = Some(record.offset + 1);
                            }
                        }
                    }
                    Replayed::CaughtUp(id) => {
                        assert_eq!((id.end_offset, id.epoch), (end, log.last_epoch()), "{fixture}");
                        break;
                    }
                    other => panic!("{fixture}: {other:?}"),
                }
            }
            assert!(ended.is_some() && records > 100, "{fixture}: {records} records");
        }
    }

    fn a_damaged_snapshot_is_replaced_by_an_older_one_if_the_log_continues_from_there(place: &Place) {
        with_a_damaged_snapshot(place);
        let (log, _) = place.open();
        log.update_high_watermark(Offset(8));
        let (bad, good) = (id(6, 1), id(2, 1));
        let mut replay = log.replay(None);
        let expected = [
            Seen::Snapshot(bad),
            Seen::Restart(bad, Some(good)),
            Seen::Snapshot(good),
            Seen::Records(vec![102], true),
            Seen::End(good),
            log_records(&[2, 3]),
            log_records(&[4, 5]),
            log_records(&[6, 7]),
            Seen::CaughtUp(id(8, 1)),
        ];
        assert_eq!(place.run(until_caught_up(&mut replay)), expected);
        // Followers do not get it either. The file stays for an examination.
        assert_eq!(log.latest_snapshot(), Some(good));
        assert_eq!(checkpoint_names(place).len(), 2);
    }

    // A slow subscription failed for ever with "no snapshot can be used", although the log had a good one.
    fn a_damaged_snapshot_that_was_written_again_is_used_after_the_cleaning(place: &Place) {
        with_a_damaged_snapshot(place);
        let (log, _) = place.open();
        log.update_high_watermark(Offset(8));

        let mut replay = log.replay(None);
        assert_eq!(place.run(step(&mut replay)).unwrap(), Seen::Snapshot(id(6, 1)));
        assert_eq!(place.run(step(&mut replay)).unwrap(), Seen::Restart(id(6, 1), Some(id(2, 1))));

        write_snapshot(&log, 6);
        assert_eq!(place.run(log.delete_before(id(6, 1))).unwrap(), Offset(6));

        let seen = place.run(until_caught_up(&mut replay));
        assert_eq!(seen[..2], [Seen::Snapshot(id(6, 1)), Seen::Records(vec![106], true)]);
    }

    fn a_damaged_snapshot_without_a_replacement_is_an_error(place: &Place) {
        with_a_damaged_snapshot(place);
        remove_everything_below_6(place);
        let (log, _) = place.open();
        assert_eq!(log.start_offset(), Offset(6));
        let mut replay = log.replay(None);
        assert_eq!(place.run(step(&mut replay)).unwrap(), Seen::Snapshot(id(6, 1)));
        let error = place.run(step(&mut replay)).unwrap_err();
        let LogError::NoUsableSnapshot(refusal) = &error else { panic!("{error}") };
        let SnapshotRefusal::SnapshotInvalid { fault, .. } = refusal else { panic!("{refusal}") };
        assert!(matches!(fault, SnapshotFault::BadCrc { .. }), "{fault}");

        // The leader has the same snapshot, and sends it again.
        let mut good = place.read(&place.part().join("00000000000000000006-0000000001.checkpoint"));
        damage(&mut good);
        let received = place.run(async { begin(&log, id(6, 1), &good).await.unwrap().finish().await });
        assert!(!received.unwrap().has_replaced_log);
        let seen = place.run(until_caught_up(&mut log.replay(None)));
        assert_eq!(seen.last(), Some(&Seen::CaughtUp(id(6, 1))));
    }

    // After somebody had deleted the only snapshot, a loader got the last records alone and took them for
    // everything.
    fn a_log_that_starts_above_zero_is_not_replayed_without_its_snapshot(place: &Place) {
        with_a_damaged_snapshot(place);
        remove_everything_below_6(place);
        let (log, _) = place.open();
        log.update_high_watermark(Offset(8));
        place.remove(&place.part().join("00000000000000000006-0000000001.checkpoint"));
        let error = place.run(step(&mut log.replay(None))).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
    }

    fn a_closed_log_ends_a_waiting_replay(place: &Place) {
        let log = lived(place, 1);
        let mut replay = log.replay(None);
        place.run(until_caught_up(&mut replay));
        place.together(vec![
            Box::pin(async move { assert!(matches!(step(&mut replay).await, Err(LogError::Closed))) }),
            Box::pin(async move { drop(log.close().await.unwrap()) }),
        ]);
    }
}

/// The documentation says that a step can be repeated after an error of the disk. It returned the same error
/// forever.
#[test]
fn a_replay_begins_the_snapshot_again_after_a_failed_read() {
    let machine = Machine::new(1);
    machine.disk().make_dir(Path::new("/node")).unwrap();
    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new("/node"), machine.rt(), machine.backend()).await.unwrap();
        let (log, _) = MetadataLog::open(dir, LogConfig::default()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_records(Epoch(1), [numbered(0)]).unwrap().durable().await.unwrap();
        log.update_high_watermark(Offset(1));
        let mut writer = log.create_snapshot(id(1, 1)).await.unwrap();
        // Larger than one read.
        writer.append(&vec![[7u8; 1000]; 1000]).await.unwrap();
        writer.freeze().await.unwrap();

        let mut reads = 0;
        machine.disk().on_step(move |_, step| {
            reads += u32::from(step.op == Op::Read);
            (step.op == Op::Read && reads == 2).then_some(Fault::Fails(Errno::IO))
        });
        let mut replay = log.replay(None);
        assert!(matches!(replay.next().await.unwrap(), Replayed::Snapshot { .. }));
        assert!(matches!(replay.next().await, Err(LogError::Snapshot(_))));
        assert!(matches!(replay.next().await.unwrap(), Replayed::Snapshot { .. }));
        assert!(matches!(replay.next().await.unwrap(), Replayed::Batch(_)));
        assert!(matches!(replay.next().await.unwrap(), Replayed::SnapshotEnd { .. }));
    });
}
