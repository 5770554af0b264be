//! No snapshot is written from which Kafka cannot continue the cluster.

use crate::support::follower::{id, receive};
use crate::support::{Place, append_from_leader, wait};
use kraftlog::bare_log::Scanned;
use kraftlog::codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog::codecs::crc::crc32c;
use kraftlog::snapshot::EncodeRefusal;
use kraftlog::snapshot::SnapshotError::{self, *};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};

const BEGIN: &[u8] = &[1, 23, 0, 0];
const END: &[u8] = &[1, 24, 0, 0];
const ABORT: &[u8] = &[1, 25, 0, 0];
const NO_OP: &[u8] = &crate::support::NO_OP;
const VERSION: &[u8] = b"\x01\x0c\x00\x11metadata.version\x04\xee\x00";
const CLUSTER_ID: &[u8] = b"\x01\xee\x09\x00\x02c\x00";

fn config() -> LogConfig {
    let mut config = LogConfig::default();
    config.snapshot_every_bytes = 1;
    config
}

fn fetch(place: &Place, log: &MetadataLog, batches: &[&[&[u8]]]) {
    for records in batches {
        let mut bytes = Vec::new();
        let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(log.end_offset().0, 1, 5));
        records.iter().for_each(|record| builder.append(None, record).unwrap());
        builder.finish();
        place.run(append_from_leader(log, 9, bytes));
    }
}

fn follower(place: &Place, batches: &[&[&[u8]]]) -> MetadataLog {
    let (log, _) = place.open_with(config());
    fetch(place, &log, batches);
    log
}

/// Commits everything and writes a snapshot of it.
fn write(log: &MetadataLog, records: &[&[u8]]) -> Result<(), SnapshotError> {
    let end = log.update_high_watermark(log.end_offset());
    let mut writer = log.create_snapshot_blocking(id(end.0, 1))?;
    writer.append_blocking(records)?;
    writer.freeze_blocking().map(drop)
}

fn stored(log: &MetadataLog) -> Vec<Vec<u8>> {
    let mut reader = wait(log.open_snapshot(log.latest_snapshot().unwrap())).unwrap();
    let batches: Vec<_> = std::iter::from_fn(|| wait(reader.next_batch()).unwrap()).collect();
    let records =
        batches.iter().filter(|batch| !batch.is_control()).flat_map(|batch| batch.records().unwrap());
    records.map(|record| record.unwrap().payload().to_vec()).collect()
}

/// Checks now, and after restarts with our state file, with that of an older build, and without one.
fn also_after_restarts(place: &Place, mut log: MetadataLog, check: impl Fn(&MetadataLog)) -> MetadataLog {
    let path = place.part().join("kraftlog.state");
    let of_older_build = || {
        let text = place.read_text(&path);
        let body = &text[..text.find("marks").or(text.find("crc")).unwrap()];
        place.write(&path, format!("{body}crc {:08x}\n", crc32c(body.as_bytes())));
    };
    check(&log);
    let changes: [(&dyn Fn(), _); 3] =
        [(&|| {}, Scanned::Tail), (&of_older_build, Scanned::Tail), (&|| place.remove(&path), Scanned::All)];
    for (change, scanned) in changes {
        log.close_blocking().unwrap();
        change();
        let (again, report) = place.open_with(config());
        assert_eq!(report.scanned, scanned);
        check(&again);
        log = again;
    }
    log
}

fn is_inside(log: &MetadataLog, last: Option<i64>) {
    let Err(InsideTransaction { last_possible, .. }) = write(log, &[NO_OP]) else { panic!("not refused") };
    assert_eq!(last_possible, last.map(|end| id(end, 1)));
    assert_eq!(log.snapshot_due(), None);
}

fn needs_version_and_cluster_id(log: &MetadataLog) {
    let before = log.snapshots();
    assert!(matches!(write(log, &[]), Err(NoMetadataVersion { .. })));
    assert!(matches!(write(log, &[VERSION]), Err(NoClusterId { .. })));
    assert_eq!(log.snapshots(), before);
}

on_every_backend! {
    // Kafka stopped with "Unknown metadata record type BEGIN_TRANSACTION_RECORD".
    fn markers_are_left_out_and_a_refused_call_changes_nothing(place: &Place) {
        let log = follower(place, &[&[BEGIN, VERSION, END]]);
        assert!(matches!(write(&log, &[BEGIN, VERSION]), Err(UnfinishedTransaction { .. })));
        let mut writer = log.create_snapshot_blocking(id(3, 1)).unwrap();
        let mut refusal = |records: &[&[u8]]| match writer.append_blocking(records) {
            Err(Records(refusal)) => refusal,
            other => panic!("{other:?}"),
        };
        assert_eq!(refusal(&[BEGIN, NO_OP, ABORT]), EncodeRefusal::AbortedTransaction { index: 2 });
        assert_eq!(refusal(&[BEGIN, BEGIN]), EncodeRefusal::UnpairedMarker { index: 1 });
        assert_eq!(refusal(&[END]), EncodeRefusal::UnpairedMarker { index: 0 });
        for unreadable in [&b"text"[..], &[], &[1, 99, 0, 0], &[1, 20, 9, 0], &[1, 23, 0]] {
            assert!(matches!(refusal(&[NO_OP, unreadable]), EncodeRefusal::BadRecord { index: 1, .. }));
        }
        for call in [&[BEGIN][..], &[VERSION, END, NO_OP]] {
            writer.append_blocking(call).unwrap();
        }
        writer.freeze_blocking().unwrap();
        assert_eq!(stored(&log), [VERSION, NO_OP]);
    }

    // After a restart, the replay found an End marker without its Begin marker.
    fn a_snapshot_inside_a_transaction_is_refused_with_the_last_possible_id(place: &Place) {
        let log = follower(place, &[&[BEGIN, END], &[NO_OP], &[BEGIN], &[END, BEGIN], &[NO_OP]]);
        let log = also_after_restarts(place, log, |log| is_inside(log, Some(2)));
        // Kafka 4.4.0 fails on a snapshot that a Begin marker follows.
        assert!(matches!(log.create_snapshot_blocking(id(3, 1)), Err(InsideTransaction { .. })));
        log.create_snapshot_blocking(id(2, 1)).unwrap().freeze_blocking().unwrap();
        is_inside(&log, None);
        fetch(place, &log, &[&[NO_OP, ABORT]]);
        log.update_high_watermark(Offset(9));
        assert_eq!(log.snapshot_due(), Some(Offset(9)));
        write(&log, &[NO_OP]).unwrap();
    }

    fn a_leader_knows_more_transactions_than_the_state_file_keeps(place: &Place) {
        let (log, _) = place.open_with(config());
        wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
        for records in [[BEGIN, END].repeat(600), vec![NO_OP], vec![BEGIN], vec![NO_OP]] {
            log.append_records_and_wait(Epoch(1), records).unwrap();
        }
        also_after_restarts(place, log, |log| is_inside(log, Some(1200)));
        assert!(place.len(&place.part().join("kraftlog.state")) < 1000);
    }

    fn truncated_and_aborted_records_do_not_count(place: &Place) {
        let log = follower(place, &[&[NO_OP], &[BEGIN, VERSION], &[END], &[CLUSTER_ID]]);
        wait(log.truncate_to(Offset(3))).unwrap();
        fetch(place, &log, &[&[NO_OP], &[NO_OP]]);
        let log = also_after_restarts(place, log, |log| is_inside(log, None));
        fetch(place, &log, &[&[ABORT]]);
        write(&log, &[]).unwrap();
    }

    // Kafka took the log for an empty one, and bootstrapped the cluster again.
    fn a_snapshot_keeps_the_version_and_the_cluster_id(place: &Place) {
        let log = follower(place, &[&[BEGIN, VERSION], &[CLUSTER_ID, END], &[NO_OP]]);
        let log = also_after_restarts(place, log, needs_version_and_cluster_id);
        write(&log, &[VERSION, CLUSTER_ID]).unwrap();
        wait(log.delete_before(id(5, 1))).unwrap();
        fetch(place, &log, &[&[NO_OP]]);
        let log = also_after_restarts(place, log, needs_version_and_cluster_id);

        // This log gets the version and the cluster id only from a received snapshot, which replaces an open transaction.
        let other = place.another();
        let behind = follower(&other, &[&[BEGIN]]);
        other.run(receive(&behind, id(5, 1), &place.read(&log.snapshot_path(id(5, 1))))).unwrap();
        fetch(&other, &behind, &[&[NO_OP]]);
        also_after_restarts(&other, behind, needs_version_and_cluster_id);
    }

    fn opaque_records_are_written_as_they_are(place: &Place) {
        follower(place, &[&[VERSION], &[BEGIN], &[NO_OP]]).close_blocking().unwrap();
        let mut opaque = config();
        opaque.check_records = false;
        let (log, _) = place.open_with(opaque);
        assert_eq!(Some(log.update_high_watermark(Offset(3))), log.snapshot_due());
        write(&log, &[BEGIN, b"text"]).unwrap();
        assert_eq!(stored(&log), [BEGIN, b"text"]);
        log.close_blocking().unwrap();
        // No leader will end a transaction that began before the snapshot, so it must not prevent the next one.
        write(&follower(place, &[&[NO_OP]]), &[VERSION]).unwrap();
    }
}
