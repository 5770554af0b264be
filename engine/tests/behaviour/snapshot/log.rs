//! The snapshots of an open log: create, read, serve to followers, and what open does with the files it
//! finds.

use crate::support::snapshots::*;
use crate::support::{NO_OP, Place, append, case, fixtures, lead, wait};
use kraftlog::bare_log::OpenError;
use kraftlog::snapshot::{SnapshotError, SnapshotFault};
use kraftlog::{Epoch, ErrorKind, LogConfig, Offset, SnapshotId};
use std::fs;
use std::path::Path;

fn id(end_offset: i64, epoch: i32) -> SnapshotId {
    SnapshotId::new(end_offset, epoch)
}

const FILE_8_1: &str = "00000000000000000008-0000000001.checkpoint";

fn timestamp_of_batch(log: &kraftlog::MetadataLog, base: i64) -> i64 {
    let fetched = wait(log.read(Offset(base), kraftlog::bare_log::Isolation::Uncommitted, 1)).unwrap();
    kraftlog_codecs::batch::BatchHeader::parse(&fetched.bytes).unwrap().max_timestamp
}

fn flip_a_bit_in_the_data_batch(place: &Place, path: &Path) {
    let mut bytes = place.read(path);
    let at = bytes.len() - 75 - 10;
    bytes[at] ^= 1;
    place.write(path, &bytes);
}

/// Writes the least that a snapshot of a real cluster must have: a metadata.version.
fn write_least(log: &kraftlog::MetadataLog, id: SnapshotId) {
    let mut writer = log.create_snapshot_blocking(id).unwrap();
    writer.append_blocking(&[b"\x01\x0c\x00\x11metadata.version\x00\x21\x00"]).unwrap();
    writer.freeze_blocking().unwrap();
}

on_every_backend! {
    fn a_frozen_snapshot_exists_after_a_restart_and_contains_what_was_appended(place: &Place) {
        let log = lived(place, 5);
        let mut writer = log.create_snapshot_blocking(id(8, 1)).unwrap();
        writer.append_blocking(&[numbered(1), numbered(2)]).unwrap();
        writer.append_blocking(&[numbered(3)]).unwrap();
        let frozen = writer.freeze_blocking().unwrap();
        // Header, three records, footer.
        assert_eq!((frozen.id, frozen.records), (id(8, 1), 5));
        assert_eq!(checkpoint_names(place), [FILE_8_1]);
        let path = place.part().join(FILE_8_1);
        assert_eq!(place.len(&path), frozen.bytes);
        assert!(place.mode(&path).is_none_or(|mode| mode & !0o040 == 0o400), "{:?}", place.mode(&path));
        assert_eq!(log.snapshots(), [(id(8, 1), frozen.bytes)]);
        log.close_blocking().unwrap();

        let (log, report) = place.open();
        assert_eq!((report.snapshot, log.start_offset()), (Some(id(8, 1)), Offset(0)));
        assert_eq!((log.latest_snapshot(), log.earliest_snapshot()), (Some(id(8, 1)), Some(id(8, 1))));
        let mut reader = wait(log.open_snapshot(id(8, 1))).unwrap();
        let appended_at = timestamp_of_batch(&log, 6);
        assert_eq!(reader.head().last_contained_log_timestamp, appended_at);
        let mut values = Vec::new();
        while let Some(batch) = wait(reader.next_batch()).unwrap() {
            assert_eq!(batch.header().leader_epoch, 1);
            if !batch.is_control() {
                values.extend(batch.records().unwrap().map(|record| record.unwrap().value.unwrap().to_vec()));
            }
        }
        assert_eq!(values, [numbered(1), numbered(2), numbered(3)]);
        assert_eq!(reader.summary().map(|summary| summary.records), Some(5));
        assert!(wait(reader.next_batch()).unwrap().is_none());
    }

    fn a_snapshot_that_does_not_match_the_log_is_refused_and_leaves_no_file(place: &Place) {
        let log = lived(place, 5);
        let refusal = |id| match log.create_snapshot_blocking(id) {
            Ok(_) => panic!("{id} was not refused"),
            Err(error) => error,
        };
        let high_watermark = Offset(10);
        let above = refusal(id(12, 1));
        assert!(
            matches!(above, SnapshotError::AboveHighWatermark { high_watermark: h, .. } if h == high_watermark)
        );
        assert_eq!(above.kind(), ErrorKind::Refused);
        let inside = refusal(id(7, 1));
        assert!(
            matches!(inside, SnapshotError::NotBatchAligned { batch_end: Offset(8), .. }),
            "{inside}"
        );
        let epoch = refusal(id(8, 2));
        assert!(matches!(epoch, SnapshotError::WrongEpoch { found: Epoch(1), .. }), "{epoch}");
        // The id 0-0 belongs to `format`: its records are for the bootstrap, never state.
        for zero in [id(0, 0), id(0, 1)].map(refusal) {
            assert!(matches!(zero, SnapshotError::BelowLogStart { .. }), "{zero}");
        }
        assert_eq!(checkpoint_names(place), [""; 0]);

        log.create_snapshot_blocking(id(8, 1)).unwrap().freeze_blocking().unwrap();
        assert!(matches!(refusal(id(8, 1)), SnapshotError::AlreadyKnown { .. }));
        assert!(matches!(refusal(id(6, 1)), SnapshotError::Outdated { newest, .. } if newest == id(8, 1)));
    }

    // The error said that offset 5 is above the high watermark 5.
    fn an_id_inside_a_batch_that_is_not_committed_completely_is_reported_as_not_aligned(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        append(&log, 1, 10).durable_blocking().unwrap();
        log.update_high_watermark(Offset(5));
        let error = log.create_snapshot_blocking(id(5, 1)).map(|_| ()).unwrap_err();
        assert!(
            matches!(error, SnapshotError::NotBatchAligned { batch_end: Offset(10), .. }),
            "{error}"
        );
    }

    fn a_dropped_writer_removes_its_part_file(place: &Place) {
        let log = lived(place, 5);
        let mut writer = log.create_snapshot_blocking(id(8, 1)).unwrap();
        writer.append_blocking(&[NO_OP]).unwrap();
        let names = checkpoint_names(place);
        let rest = names[0].strip_prefix("00000000000000000008-0000000001-").unwrap();
        let digits = rest.strip_suffix(".checkpoint.part").unwrap();
        assert!(digits.parse::<i64>().is_ok(), "{names:?}");
        drop(writer);
        // The lane removes the file before it creates the next one.
        log.create_snapshot_blocking(id(10, 1)).unwrap().freeze_blocking().unwrap();
        assert_eq!(checkpoint_names(place), ["00000000000000000010-0000000001.checkpoint"]);
        assert_eq!(log.latest_snapshot(), Some(id(10, 1)));
    }

    fn after_refused_records_the_writer_is_still_usable(place: &Place) {
        let log = lived(place, 5);
        let mut writer = log.create_snapshot_blocking(id(8, 1)).unwrap();
        let refused = writer.append_blocking(&[crate::support::records::abort()]).unwrap_err();
        assert!(matches!(refused, SnapshotError::Records(_)), "{refused}");
        writer.append_blocking(&[NO_OP]).unwrap();
        assert_eq!(writer.freeze_blocking().unwrap().records, 3);
    }

    fn a_snapshot_of_many_batches_is_read_in_order(place: &Place) {
        let log = lived(place, 5);
        let mut writer = log.create_snapshot_blocking(id(10, 1)).unwrap();
        // 30 MB are more than all queues between writer, disk, and reader can hold.
        let value = |n: u32| [&n.to_be_bytes()[..], &vec![n as u8; 2000]].concat();
        for list in 0..150u32 {
            let records: Vec<Vec<u8>> = (0..100).map(|n| value(list * 100 + n)).collect();
            writer.append_blocking(&records).unwrap();
        }
        let frozen = writer.freeze_blocking().unwrap();
        assert!(frozen.bytes > 30_000_000, "{}", frozen.bytes);
        let mut reader = wait(log.open_snapshot(id(10, 1))).unwrap();
        let (mut next, mut data_batches) = (0u32, 0);
        while let Some(batch) = wait(reader.next_batch()).unwrap() {
            if batch.is_control() {
                continue;
            }
            data_batches += 1;
            for record in batch.records().unwrap() {
                assert_eq!(record.unwrap().value.unwrap(), value(next));
                next += 1;
            }
        }
        assert_eq!(next, 15_000);
        assert!(data_batches > 4, "{data_batches}");
    }

    fn a_follower_fetches_the_file_in_chunks_of_any_size(place: &Place) {
        let log = lived(place, 5);
        let mut writer = log.create_snapshot_blocking(id(8, 1)).unwrap();
        writer.append_blocking(&[NO_OP; 30]).unwrap();
        writer.freeze_blocking().unwrap();
        let file = place.read(&place.part().join(FILE_8_1));
        let mut fetched = Vec::new();
        while fetched.len() < file.len() {
            let chunk = wait(log.snapshot_bytes(id(8, 1), fetched.len() as u64, 100)).unwrap();
            assert_eq!((chunk.id, chunk.len), (id(8, 1), file.len() as u64));
            assert!(chunk.bytes.len() <= 100 && !chunk.bytes.is_empty());
            fetched.extend_from_slice(&chunk.bytes);
        }
        assert_eq!(fetched, file);
        let at_end = wait(log.snapshot_bytes(id(8, 1), file.len() as u64, 100)).unwrap_err();
        assert!(matches!(at_end, SnapshotError::PositionOutOfRange { .. }), "{at_end}");
        let unknown = wait(log.snapshot_bytes(id(6, 1), 0, 100)).unwrap_err();
        assert!(matches!(unknown, SnapshotError::Unknown { .. }), "{unknown}");
    }

    // A follower asked for the same position forever, because each answer was `Ok` and empty.
    fn a_file_that_has_become_shorter_is_an_error_for_the_follower(place: &Place) {
        let log = lived(place, 5);
        log.create_snapshot_blocking(id(8, 1)).unwrap().freeze_blocking().unwrap();
        let path = place.part().join(FILE_8_1);
        let bytes = place.read(&path);
        place.write(&path, &bytes[..100]);
        assert_eq!(wait(log.snapshot_bytes(id(8, 1), 90, 100)).unwrap().bytes, bytes[90..100]);
        let error = wait(log.snapshot_bytes(id(8, 1), 100, 100)).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
    }

    fn the_zero_checkpoint_is_listed_but_not_served_to_followers(place: &Place) {
        place.copy_in(&fixtures().join("formatted-4.4.0/standalone/data"));
        let (log, _) = place.open();
        assert_eq!(log.latest_snapshot(), Some(SnapshotId::ZERO));
        assert!(wait(log.open_snapshot(SnapshotId::ZERO)).unwrap().head().voters.is_some());
        let refused = wait(log.snapshot_bytes(SnapshotId::ZERO, 0, 100)).unwrap_err();
        assert!(matches!(refused, SnapshotError::Unknown { .. }), "{refused}");
    }

    fn a_snapshot_contains_kraft_version_and_voters_as_of_its_end(place: &Place) {
        place.unpack(&fixtures().join("quorum-4.4.0/c1-stopped.tar.gz"));
        let (log, _) = place.open();
        let end = log.end_offset();
        log.update_high_watermark(end);
        let voters = log.voters_at(Offset(end.0 - 1)).unwrap().unwrap();
        assert!(voters.voters.len() > 1);
        let snapshot = SnapshotId { end_offset: end, epoch: log.last_epoch() };
        write_least(&log, snapshot);
        let reader = wait(log.open_snapshot(snapshot)).unwrap();
        assert_eq!((reader.head().kraft_version, reader.head().voters.as_ref()), (Some(1), Some(&voters)));
    }

    fn a_snapshot_whose_file_was_deleted_is_no_longer_listed(place: &Place) {
        let log = lived(place, 5);
        log.create_snapshot_blocking(id(8, 1)).unwrap().freeze_blocking().unwrap();
        place.remove(&place.part().join(FILE_8_1));
        let gone = wait(log.open_snapshot(id(8, 1))).map(|_| ()).unwrap_err();
        assert!(matches!(gone, SnapshotError::Unknown { .. }), "{gone}");
        assert_eq!(log.latest_snapshot(), None);
    }

    fn a_wrong_bit_in_the_middle_is_found_when_the_reader_reaches_it(place: &Place) {
        let log = lived(place, 5);
        let mut writer = log.create_snapshot_blocking(id(8, 1)).unwrap();
        writer.append_blocking(&[NO_OP; 30]).unwrap();
        writer.freeze_blocking().unwrap();
        flip_a_bit_in_the_data_batch(place, &place.part().join(FILE_8_1));
        let mut reader = wait(log.open_snapshot(id(8, 1))).unwrap();
        assert!(wait(reader.next_batch()).unwrap().unwrap().is_control());
        let error = wait(reader.next_batch()).unwrap_err();
        assert!(
            matches!(error, SnapshotError::Invalid { fault: SnapshotFault::BadCrc { .. }, .. }),
            "{error}"
        );
        assert_eq!(error.kind(), ErrorKind::Corrupt);
        assert!(wait(reader.next_batch()).is_err());
    }

    // "Snapshots that a crash had left half written were loaded as complete ones."
    fn half_written_snapshots_were_loaded_after_a_crash(place: &Place) {
        let part = place.part();
        place.make_dir(&part);
        let snapshot = case("fx-snapshot-4-2.hex");
        place.write(&part.join("00000000000000000000.log"), case("fx-log.hex"));
        place.write(&part.join("00000000000000000004-0000000002.checkpoint"), &snapshot);
        place.write(&part.join("00000000000000000007-0000000002-8123.checkpoint.part"), &snapshot[..40]);
        place.write(&part.join("00000000000000000001-0000000001.checkpoint.deleted"), &snapshot);
        place.write(&part.join("00000000000000000004-0000000002.checkpoint.bak"), b"mine");
        let (log, _) = place.open();
        let kept =
            ["00000000000000000004-0000000002.checkpoint", "00000000000000000004-0000000002.checkpoint.bak"];
        assert_eq!(checkpoint_names(place), kept);
        assert_eq!(log.latest_snapshot(), Some(id(4, 2)));
        // The file of an active writer stays.
        log.update_high_watermark(log.end_offset());
        let writer = log.create_snapshot_blocking(id(7, 2)).unwrap();
        assert_eq!(checkpoint_names(place).len(), 3);
        drop(writer);
    }

    // "A snapshot that was cut at the end of a batch was loaded, and the rest of the metadata was missing."
    fn a_snapshot_without_its_end_was_loaded(place: &Place) {
        let complete = case("fx-snapshot-4-2.hex");
        let longer = [&complete[..], b"x"].concat();
        for (bad, reason) in [
            (&complete[..174], "no footer"),
            (&complete[..200], "no footer"),
            (&complete[..83], "no footer"),
            (&complete[83..], "no header"),
            (&longer[..], "bytes after footer"),
        ] {
            let place = place.another();
            let part = place.part();
            place.make_dir(&part);
            let name = "00000000000000000004-0000000002.checkpoint";
            place.write(&part.join("00000000000000000000.log"), case("fx-log.hex"));
            place.write(&part.join(name), bad);
            let (log, report) = place.open();
            assert_eq!((log.start_offset(), log.end_offset()), (Offset(0), Offset(7)));
            assert_eq!(log.latest_snapshot(), None);
            assert_eq!(checkpoint_names(&place), [format!("{name}.bad")]);
            assert_eq!(place.read(&part.join(format!("{name}.bad"))), bad);
            let (path, fault) = &report.set_aside[0];
            assert_eq!(path, &part.join(format!("{name}.bad")));
            assert!(fault.to_string().starts_with(reason), "{fault}");
        }
    }

    // The same, but the log does not contain the records of the snapshot: it is refused, and stays as it is.
    fn a_snapshot_without_its_end_was_loaded_before_a_log_that_needs_it(place: &Place) {
        let complete = case("fx-snapshot-4-2.hex");
        let log = case("fx-log.hex");
        for bad in [&complete[..174], &complete[..200], &complete[..83], &complete[83..], &[&complete[..], b"x"].concat()[..]] {
            let place = place.another();
            let part = place.part();
            place.make_dir(&part);
            let name = "00000000000000000004-0000000002.checkpoint";
            place.write(&part.join("00000000000000000004.log"), &log[log.len() - 94..]);
            place.write(&part.join(name), bad);
            let refused = place.try_open(LogConfig::default()).map(|_| ()).unwrap_err();
            assert!(refused.to_string().contains("snapshot"), "{refused}");
            assert_eq!(checkpoint_names(&place), [name]);
            assert_eq!(place.read(&part.join(name)), bad);
            let _: OpenError = refused;
        }
    }

    fn closing_the_log_ends_a_writer_and_removes_its_file(place: &Place) {
        let log = lived(place, 5);
        let mut writer = log.create_snapshot_blocking(id(8, 1)).unwrap();
        log.close_blocking().unwrap();
        let closed = writer
            .append_blocking(&[vec![1u8; 5 << 20]])
            .and_then(|()| writer.append_blocking(&[vec![1u8; 5 << 20]]));
        assert!(matches!(closed, Err(SnapshotError::Closed)), "{closed:?}");
        drop(writer);
        // Open waits for the lanes of the closed log.
        let (log, _) = place.open();
        assert_eq!(checkpoint_names(place), [""; 0]);
        assert_eq!(log.end_offset(), Offset(10));
    }

    fn the_futures_are_send(place: &Place) {
        fn send<T: Send>(_: &T) {}
        let log = lived(place, 1);
        send(&log.create_snapshot(id(2, 1)));
        send(&log.open_snapshot(id(2, 1)));
        send(&log.snapshot_bytes(id(2, 1), 0, 1));
        let mut writer = log.create_snapshot_blocking(id(2, 1)).unwrap();
        send(&writer);
        send(&writer.append(&[NO_OP]));
        send(&writer.freeze());
        let mut replay = log.replay(None);
        send(&replay);
        send(&replay.next());
    }

    // "The node started with a part of the metadata": its log did not begin at zero, and the snapshot before it was missing.
    fn a_node_started_without_the_snapshot_before_its_log(place: &Place) {
        let start = "00000000005000000000";
        let below = "00000000004999999999-0000000002.checkpoint";
        let at_start = "00000000005000000000-0000000002.checkpoint";
        let deleted = "00000000005000000000-0000000002.checkpoint.deleted";
        for (name, opens) in [("", false), (below, false), (at_start, true), (deleted, false)] {
            let place = place.another();
            let part = place.part();
            place.make_dir(&part);
            place.write(&part.join(format!("{start}.log")), case("log-big-offset.hex"));
            if !name.is_empty() {
                place.write(&part.join(name), case("fx-snapshot-4-2.hex"));
            }
            match place.try_open(LogConfig::default()) {
                Ok((log, _)) => assert_eq!((opens, log.start_offset()), (true, Offset(5_000_000_000)), "{name}"),
                Err(error) => {
                    assert!(!opens, "{name}: {error}");
                    let text = error.to_string();
                    assert!(text.contains("log starts at 5000000000"), "{text}");
                    assert_eq!(text.contains("marked as deleted"), name == deleted, "{text}");
                    // A refusal removes nothing.
                    assert_eq!(checkpoint_names(&place).len(), usize::from(!name.is_empty()));
                }
            }
        }
    }

    // "After the data directory was copied, the node fails again and again: could not read file
    // 00000000000006012624-0000000019.checkpoint." The error has the path, and no older snapshot is used.
    fn a_node_with_a_copied_directory_could_not_read_its_snapshot(place: &Place) {
        let name = "00000000000000000004-0000000002.checkpoint";
        place.put_segment(0, &case("fx-log.hex"));
        place.make_dir(&place.part().join(name));
        let error = place.refused();
        assert!(error.to_string().contains(name), "{error}");
        assert_eq!(checkpoint_names(place), [name]);
    }

    #[not_on_sim = "needs symbolic links"]
    fn a_snapshot_that_is_a_broken_link_is_an_error_with_its_path(place: &Place) {
        let name = "00000000000000000004-0000000002.checkpoint";
        place.put_segment(0, &case("fx-log.hex"));
        std::os::unix::fs::symlink("nowhere", place.part().join(name)).unwrap();
        let error = place.refused();
        assert!(error.to_string().contains(name), "{error}");
        assert_eq!(checkpoint_names(place), [name]);
    }

    // "Too many open files": a directory had more snapshots than the process had file handles.
    #[not_on_sim = "looks into /proc for open files"]
    fn a_node_with_many_snapshots_had_too_many_open_files(place: &Place) {
        let part = place.part();
        place.make_dir(&part);
        place.write(&part.join("00000000000000000000.log"), case("fx-log.hex"));
        let snapshot = case("fx-snapshot-4-2.hex");
        for epoch in 2..=501 {
            place.write(&part.join(format!("00000000000000000004-{epoch:010}.checkpoint")), &snapshot);
        }
        let (log, _) = place.open();
        assert_eq!((log.snapshots().len(), log.latest_snapshot()), (500, Some(id(4, 501))));
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(0), Offset(7)));
        // Their epochs do not prevent a snapshot with a higher end offset.
        log.update_high_watermark(Offset(7));
        write_least(&log, id(7, 2));
        if !cfg!(target_os = "linux") {
            return kraftlog_not_run::not_run!("only Linux lists the open files in /proc");
        }
        let open_files = fs::read_dir("/proc/self/fd").unwrap();
        let snapshots = open_files.filter_map(|fd| fs::read_link(fd.unwrap().path()).ok());
        assert_eq!(
            snapshots
                .filter(|path| path.starts_with(&part) && path.extension().is_some_and(|e| e == "checkpoint"))
                .count(),
            0
        );
    }
}
