//! What a snapshot from the leader contains, and where it ends: checked before it can replace the log.

use crate::support::follower::{described, file, follow, id, receive};
use crate::support::snapshots::checkpoint_names;
use crate::support::{append_from_leader, batch, chain};
use kraftlog::bare_log::Isolation;
use kraftlog::codecs::batch::{BatchHeader, CRC_FROM, HEADER_BYTES};
use kraftlog::codecs::crc;
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::snapshot::{SnapshotError, SnapshotFault};
use kraftlog::{Epoch, ErrorKind, LogConfig, Offset};

/// A snapshot with one batch of these records between header and footer, and where the batch begins.
fn with_records(epoch: i32, records: &[&[u8]]) -> (Vec<u8>, usize) {
    let head = Head { last_contained_log_timestamp: 5, kraft_version: 0, voters: None };
    let mut file = Vec::new();
    let mut encoder = SnapshotEncoder::new(Epoch(epoch), &head, 6, &mut file);
    let position = file.len();
    file.extend(encoder.append(records, || 6).unwrap().unwrap_or_default());
    file.extend(encoder.finish(6));
    (file, position)
}

on_every_backend! {
    // "The leader has sent a snapshot that no node can load, and now the old state of this node is gone, too."
    fn a_snapshot_with_records_that_cannot_be_read_does_not_replace_the_log(place: &Place) {
        let (log, _) = place.open();
        place.run(follow(&log, 2, 0..11));
        let before = described(&log);
        let good: &[u8] = &[1, 12, 0, 2, b'f', 0, 1, 0];
        let refused = |file: &[u8]| {
            let error = place.run(receive(&log, id(20, 3), file)).unwrap_err();
            assert_eq!((described(&log), checkpoint_names(place)), (before.clone(), vec![]), "{}", chain(&error));
            let kind = error.kind();
            let SnapshotError::ReceivedDamaged { fault, .. } = error else { panic!("{}", chain(&error)) };
            (fault, kind)
        };
        // Not a metadata record, and one of a newer release. The checksums are right.
        for (bad, kind) in [(&[9, 9, 9][..], ErrorKind::Corrupt), (&[1, 0xf0, 1, 0], ErrorKind::Unsupported)] {
            let (file, at) = with_records(3, &[good, good, bad]);
            let (fault, found) = refused(&file);
            assert!(
                matches!(fault, SnapshotFault::BadRecord { position, index: 2, .. } if position == at as u64),
                "{fault:?}"
            );
            assert_eq!(found, kind, "{fault:?}");
        }
        // The length of a record is wrong.
        let (mut file, at) = with_records(3, &[good, good]);
        let batch = &mut file[at..];
        let size = BatchHeader::parse(batch).unwrap().size();
        batch[HEADER_BYTES] += 2;
        let crc = crc::crc32c(&batch[CRC_FROM..size]);
        batch[CRC_FROM - 4..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
        let (fault, kind) = refused(&file);
        assert!(matches!(fault, SnapshotFault::BadBatch { position, .. } if position == at as u64), "{fault:?}");
        assert_eq!(kind, ErrorKind::Corrupt);

        place.run(async {
            follow(&log, 2, 11..12).await;
            assert!(receive(&log, id(20, 3), &with_records(3, &[good]).0).await.unwrap().has_replaced_log);
        });
    }

    fn a_log_with_other_records_takes_every_snapshot_with_right_checksums(place: &Place) {
        let mut config = LogConfig::default();
        config.check_records = false;
        let (log, _) = place.open_with(config);
        assert!(place.run(receive(&log, id(20, 3), &with_records(3, &[&[9, 9, 9]]).0)).unwrap().has_replaced_log);
    }

    // A log that starts inside of a batch could not be read from its start.
    fn a_snapshot_that_ends_inside_a_batch_of_the_log_is_refused(place: &Place) {
        let (log, _) = place.open();
        place.run(async {
            for base in [0, 10] {
                append_from_leader(&log, 3, batch(base, 3, 10)).await;
            }
            let before = described(&log);
            for (end, base) in [(5, 0), (11, 10), (19, 10)] {
                let error = receive(&log, id(end, 3), &file(id(end, 3), 5)).await.unwrap_err();
                assert!(matches!(error, SnapshotError::InsideBatch { batch, .. } if batch == Offset(base)), "{}", chain(&error));
                assert_eq!((error.kind(), described(&log)), (ErrorKind::Refused, before.clone()));
            }
            for end in [10, 20] {
                assert!(!receive(&log, id(end, 3), &file(id(end, 3), 5)).await.unwrap().has_replaced_log);
            }
        });
        assert_eq!(checkpoint_names(place).len(), 2);
    }

    // "Somebody has deleted the newest checkpoint. The leader offers it again, and this node refuses it for ever."
    fn a_lost_snapshot_before_the_log_can_be_received_again(place: &Place) {
        let (log, _) = place.open();
        let content = file(id(20, 3), 50);
        let receive_again = |end: i64| {
            place.run(async {
                let path = place.part().join("00000000000000000020-0000000003.checkpoint");
                let known = receive(&log, id(20, 3), &content).await.unwrap_err();
                assert!(matches!(known, SnapshotError::AlreadyKnown { .. }), "{known}");
                place.remove(&path);
                // A snapshot with the same end and another epoch does not fit this log.
                let other = receive(&log, id(20, 2), &file(id(20, 2), 5)).await.unwrap_err();
                assert!(matches!(other, SnapshotError::Diverged { .. }), "{}", chain(&other));
                assert!(!receive(&log, id(20, 3), &content).await.unwrap().has_replaced_log);
                assert_eq!((log.start_offset(), log.end_offset()), (Offset(20), Offset(end)));
                let mut reader = log.open_snapshot(id(20, 3)).await.unwrap();
                while reader.next_batch().await.unwrap().is_some() {}
            });
        };
        assert!(place.run(receive(&log, id(20, 3), &content)).unwrap().has_replaced_log);
        receive_again(20);
        place.run(follow(&log, 4, 20..22));
        receive_again(22);
        log.close_blocking().unwrap();
        let (log, report) = place.open();
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(20), Offset(22)), "{report}");
        place.run(async { log.read(Offset(20), Isolation::Uncommitted, 1).await.unwrap() });
    }
}
