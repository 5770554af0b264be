//! How a snapshot gets its name: the order of the steps, what a failure at each step leaves, and what happens
//! when several writers finish.

use crate::support::snapshots::*;
use crate::support::traced::{Trace, traced_rt};
use crate::support::{Place, fixtures, wait};
use kraftlog::bare_log::{AppendError, Replayed};
use kraftlog::snapshot::{SnapshotError, SnapshotWriter};
use kraftlog::{Epoch, ErrorKind, MetadataLog, NodeId, Offset, SnapshotId};
use std::sync::Arc;

const EIO: i32 = 5;
const ENOSPC: i32 = 28;
const NAME: &str = "00000000000000000004-0000000001.checkpoint";

fn traced(place: &Place) -> (MetadataLog, Arc<Trace>) {
    let trace = Arc::new(Trace::default());
    let mut traced = place.at(place.path().to_path_buf());
    traced.rt = traced_rt(Arc::clone(&place.rt), Arc::clone(&trace));
    let (log, _) = traced.open();
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
    log.append_records(Epoch(1), [numbered(0), numbered(1), numbered(2), numbered(3)])
        .unwrap()
        .durable_blocking()
        .unwrap();
    log.update_high_watermark(log.end_offset());
    (log, trace)
}

/// A snapshot of a megabyte.
fn snapshot(log: &MetadataLog) -> Result<(), SnapshotError> {
    let mut writer = log.create_snapshot_blocking(id(4, 1))?;
    writer.append_blocking(&vec![[7u8; 1000]; 1000])?;
    writer.freeze_blocking().map(|_| ())
}

fn id(end_offset: i64, epoch: i32) -> SnapshotId {
    SnapshotId::new(end_offset, epoch)
}

fn writer(log: &MetadataLog, end: i64, records: &[Vec<u8>]) -> SnapshotWriter {
    let mut writer = log.create_snapshot_blocking(id(end, 1)).unwrap();
    writer.append_blocking(records).unwrap();
    writer
}

fn assert_refused<T>(refused: Result<T, SnapshotError>) {
    match refused {
        Ok(_) => panic!("not refused"),
        Err(error) => assert_eq!(error.kind(), ErrorKind::Refused, "{error}"),
    }
}

on_every_backend! {
    fn a_checkpoint_is_written_verified_synced_renamed_and_its_name_synced(place: &Place) {
        let (log, trace) = traced(place);
        snapshot(&log).unwrap();
        let mut steps = trace.steps();
        let data = steps.iter().position(|step| step == "read part").unwrap();
        let written: Vec<String> = steps.drain(..data).collect();
        assert_eq!(written[0], "create part 440");
        // At most 256 KiB are only in the page cache: each piece of the megabyte is written out before the next.
        let (pieces, outs) = ("write part", "write out part");
        assert!(written[1..].iter().all(|step| step == pieces || step == outs), "{written:?}");
        assert!(written.iter().filter(|step| *step == outs).count() >= 3, "{written:?}");
        let rename = format!("rename part to {NAME}");
        let publish = ["read part", "fsync part", &rename, "sync the directory"];
        assert_eq!(steps, publish);
    }

    fn a_failure_before_the_rename_leaves_no_file_and_the_next_try_works(place: &Place) {
        for step in ["create", "write", "read", "rename"] {
            let place = place.another();
            let (log, trace) = traced(&place);
            trace.fail(step, EIO);
            let error = snapshot(&log).unwrap_err();
            assert!(matches!(error, SnapshotError::Io(_)), "{step}: {error}");
            assert_eq!((log.latest_snapshot(), checkpoint_names(&place)), (None, vec![]), "{step}");
            trace.repair();
            log.append_records(Epoch(1), [numbered(9)]).unwrap().durable_blocking().unwrap();
            snapshot(&log).unwrap();
            assert_eq!(checkpoint_names(&place), [NAME], "{step}");
            place.verify(&place.part().join(NAME)).unwrap();
        }
    }

    fn a_full_disk_costs_the_snapshot_and_nothing_else(place: &Place) {
        let (log, trace) = traced(place);
        trace.fail("write", ENOSPC);
        let error = snapshot(&log).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Retry);
        assert_eq!(checkpoint_names(place), [""; 0]);
        log.append_records(Epoch(1), [numbered(9)]).unwrap().durable_blocking().unwrap();
    }

    fn a_failed_sync_of_a_snapshot_fences_the_directory(place: &Place) {
        for (step, has_name) in [("write out", false), ("fsync", false), ("sync the directory", true)] {
            let place = place.another();
            let (log, trace) = traced(&place);
            trace.fail(step, EIO);
            let error = snapshot(&log).unwrap_err();
            assert!(matches!(error, SnapshotError::Fenced(_)), "{step}: {error}");
            assert_eq!(log.latest_snapshot(), None, "{step}");
            let names = checkpoint_names(&place);
            assert_eq!(names.iter().any(|name| name == NAME), has_name, "{step}: {names:?}");
            // The log stays fenced when the disk works again.
            trace.repair();
            let appended = log.append_records(Epoch(1), [numbered(9)]);
            let appended = appended.and_then(|ticket| ticket.durable_blocking());
            assert!(matches!(appended, Err(AppendError::Fenced(_))), "{step}: {appended:?}");
            assert!(matches!(snapshot(&log), Err(SnapshotError::Fenced(_))), "{step}");
        }
    }

    fn a_snapshot_that_does_not_read_back_correctly_is_not_published(place: &Place) {
        let (log, _) = traced(place);
        let mut writer = log.create_snapshot_blocking(id(4, 1)).unwrap();
        writer.append_blocking(&vec![[7u8; 1000]; 1000]).unwrap();
        // A wrong byte between memory and disk.
        let part = checkpoint_names(place).remove(0);
        let path = place.part().join(part);
        place.wait_until(|| place.len(&path) >= 72);
        place.patch(&path, 70, &[0xff]);
        let error = writer.freeze_blocking().unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
        assert_eq!((log.latest_snapshot(), checkpoint_names(place)), (None, vec![]));
    }

    // Two tasks wrote the same snapshot. Both got `Ok`, and the file changed while a follower fetched it.
    fn of_two_writers_of_one_snapshot_the_second_is_refused_and_the_file_of_the_first_stays(place: &Place) {
        let log = lived(place, 4);
        let first = writer(&log, 4, &[numbered(1)]);
        let second = writer(&log, 4, &[numbered(2), numbered(3)]);
        first.freeze_blocking().unwrap();
        let published = place.read(&place.part().join(NAME));
        assert_refused(second.freeze_blocking());
        assert_eq!(place.read(&place.part().join(NAME)), published);
        assert_eq!(checkpoint_names(place), [NAME]);
        assert_refused(log.create_snapshot_blocking(id(4, 1)));
    }

    // The voters below the newest snapshot are forgotten: an older snapshot was published with kraft.version
    // 0 and without voters.
    fn a_snapshot_that_is_older_than_the_newest_one_is_refused(place: &Place) {
        place.copy_in(&fixtures().join("formatted-4.4.0/standalone/data"));
        let (log, _) = place.open();
        let mut voter = log.voters_at(Offset(-1)).unwrap().unwrap().voters[0].clone();
        for epoch in [1, 2] {
            wait(log.initialize_leader_epoch(Epoch(epoch))).unwrap();
            voter.endpoints[0].port += 1;
            let change = log.append_leader_change(Epoch(epoch), &voter, &[NodeId(voter.id)]).unwrap();
            change.durable_blocking().unwrap();
            log.append_records(Epoch(epoch), [numbered(7)]).unwrap().durable_blocking().unwrap();
        }
        log.update_high_watermark(Offset(8));
        log.create_snapshot_blocking(id(8, 2)).unwrap().freeze_blocking().unwrap();
        assert_refused(log.create_snapshot_blocking(id(4, 1)));
        let head = wait(log.open_snapshot(id(8, 2))).unwrap().head().clone();
        assert_eq!((head.kraft_version, head.voters.unwrap().voters), (Some(1), vec![voter]));
    }

    fn a_snapshot_is_not_published_after_a_newer_one(place: &Place) {
        let log = lived(place, 4);
        let (older, newer) = (writer(&log, 2, &[numbered(1)]), writer(&log, 4, &[numbered(2)]));
        newer.freeze_blocking().unwrap();
        assert_refused(older.freeze_blocking());
        assert_eq!((log.snapshots().len(), checkpoint_names(place)), (1, vec![NAME.to_owned()]));
    }

    // The log no longer lists the damaged snapshot. But it has forgotten the voters before its end, which an older snapshot needs.
    fn a_snapshot_that_a_reader_found_damaged_can_be_written_again_but_no_older_one(place: &Place) {
        let log = lived(place, 4);
        writer(&log, 2, &[numbered(1)]).freeze_blocking().unwrap();
        writer(&log, 4, &[numbered(2)]).freeze_blocking().unwrap();
        let path = place.part().join(NAME);
        let mut damaged = place.read(&path);
        let at = damaged.len() - 75 - 3;
        damaged[at] ^= 1;
        place.write(&path, &damaged);
        let mut replay = log.replay(None);
        while !matches!(replay.next_blocking().unwrap(), Replayed::Restart { .. }) {}
        assert_eq!(log.latest_snapshot(), Some(id(2, 1)));

        assert_refused(log.create_snapshot_blocking(id(3, 1)));
        writer(&log, 4, &[numbered(2)]).freeze_blocking().unwrap();
        assert_eq!(log.latest_snapshot(), Some(id(4, 1)));
        assert_ne!(place.read(&path), damaged);
    }

    fn a_snapshot_whose_file_was_deleted_can_be_written_again_but_no_older_one(place: &Place) {
        let log = lived(place, 4);
        writer(&log, 4, &[numbered(2)]).freeze_blocking().unwrap();
        place.remove(&place.part().join(NAME));
        wait(log.open_snapshot(id(4, 1))).map(|_| ()).unwrap_err();
        assert_eq!(log.latest_snapshot(), None);
        assert_refused(log.create_snapshot_blocking(id(2, 1)));
        writer(&log, 4, &[numbered(2)]).freeze_blocking().unwrap();
        assert_eq!(log.latest_snapshot(), Some(id(4, 1)));
    }
}
