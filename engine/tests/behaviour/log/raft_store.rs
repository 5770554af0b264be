//! The log as the store of a Raft library. The model and the crash tests try these calls in many orders.

use crate::support::sim_node::{machine, try_open};
use crate::support::{NO_OP, Place, wait};
use futures_util::FutureExt;
use kraftlog::bare_log::{AppendError, Isolation, MetadataDir, OpenError};
use kraftlog::codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog::io::{BackendChoice, rt::block_on};
use kraftlog::snapshot::{SnapshotError, SnapshotFault, SnapshotReader};
use kraftlog::{EngineError, Epoch, ErrorKind, LogConfig, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_io::sim::{Latency, Machine};
use std::path::Path;

const CLUSTER_ID: &str = "Jk01gj4RQRegVl2GLqYuTg";

fn open(place: &Place) -> MetadataLog {
    let (log, report) = place.open_with(LogConfig::for_own_records());
    assert!(!report.quorum_state_missing, "{report}");
    log
}

fn try_open_real(dir: &Path) -> Result<MetadataLog, OpenError> {
    let dir = block_on(MetadataDir::open(dir, BackendChoice::Auto))?;
    Ok(block_on(MetadataLog::open(dir, LogConfig::for_own_records()))?.0)
}

/// Each entry has its epoch as its only byte.
pub(super) async fn append(log: &MetadataLog, first: i64, epochs: &[u8]) -> Result<(), EngineError> {
    let entries = epochs.iter().map(|epoch| (Epoch(i32::from(*epoch)), [*epoch]));
    log.append_entries(Offset(first), entries).await?.durable().await?;
    Ok(())
}

/// The log start, and the bytes of all entries.
fn content(log: &MetadataLog) -> (i64, Vec<u8>) {
    let fetched = wait(log.read(log.start_offset(), Isolation::Uncommitted, 1 << 20)).unwrap();
    (log.start_offset().0, fetched.records().flat_map(|record| record.unwrap().payload().to_vec()).collect())
}

async fn all_bytes(mut reader: SnapshotReader) -> Vec<u8> {
    let mut all = Vec::new();
    while let Some(bytes) = reader.next_bytes().await.unwrap() {
        all.extend_from_slice(&bytes);
    }
    all
}

on_every_backend! {
    fn a_refused_first_append_leaves_a_new_log_at_zero(place: &Place) {
        let log = open(place);
        for (first, epochs) in [(5, &[][..]), (5, &[2, 1]), (-1, &[1]), (i64::MAX, &[1]), (i64::MAX - 9, &[1])] {
            assert!(wait(append(&log, first, epochs)).is_err(), "{first}: {epochs:?}");
        }
        assert_eq!((content(&log), log.latest_snapshot()), ((0, vec![]), None));

        wait(append(&log, 5, &[1, 2])).unwrap();
        let gap = wait(append(&log, 8, &[2])).unwrap_err();
        assert!(matches!(gap.downcast_ref(), Some(AppendError::Gap { .. })), "{gap}");
        assert_eq!((content(&log), log.epoch_at(Offset(4))), ((5, vec![1, 2]), Some(Epoch(0))));
    }

    fn a_log_of_kafkas_records_takes_no_empty_entry_and_begins_at_zero(place: &Place) {
        let mut config = LogConfig::for_own_records();
        config.check_records = true;
        let (log, _) = place.open_with(config);
        assert!(wait(log.append_entries(Offset(0), [(Epoch(1), "")])).is_err());

        let mut empty = Vec::new();
        let mut builder = BatchBuilder::new(&mut empty, BatchOptions::data(0, 1, 0));
        builder.append(None, b"").unwrap();
        builder.finish();
        assert!(matches!(log.append_as_follower(Epoch(1), empty), Err(AppendError::BadRecord { .. })));

        assert!(wait(log.append_entries(Offset(1), [(Epoch(1), NO_OP)])).is_err());
        wait(wait(log.append_entries(Offset(0), [(Epoch(1), NO_OP)])).unwrap().durable()).unwrap();
    }

    fn a_truncation_keeps_the_queued_entries_below_it(place: &Place) {
        let log = open(place);
        let end = wait(async {
            for first in 0..20 {
                drop(log.append_entries(Offset(first), [(Epoch(1), "x")]).await.unwrap());
            }
            log.truncate_to(Offset(18)).await.unwrap()
        });
        assert_eq!(end, Offset(18));
    }

    fn the_entries_after_a_snapshot_stay_only_if_the_log_agrees_with_it(place: &Place) {
        for (end, epoch, kept) in [(3, 2, &[4, 4][..]), (3, 3, &[]), (4, 3, &[]), (4, 5, &[]), (9, 2, &[]), (9, 4, &[])] {
            let place = place.another();
            let log = open(&place);
            wait(append(&log, 0, &[0, 2, 2, 4, 4])).unwrap();
            assert_eq!(wait(log.start_at(SnapshotId::new(end, epoch))).unwrap(), Offset(end));
            wait(log.close()).unwrap();

            let log = open(&place);
            assert_eq!(content(&log), (end, kept.to_vec()), "{end}, {epoch}");
            assert_eq!((log.epoch_at(Offset(end - 1)), log.high_watermark()), (Some(Epoch(epoch)), Offset(end)));
            wait(append(&log, log.end_offset().0, &[5])).unwrap();
        }
    }

    fn a_snapshot_against_committed_entries_changes_nothing(place: &Place) {
        let log = open(place);
        wait(append(&log, 0, &[1, 2, 4, 4, 6])).unwrap();
        log.update_high_watermark(Offset(3));

        for (end, epoch) in [(2, 1), (2, 3), (3, 5), (9, 3)] {
            let error = wait(log.start_at(SnapshotId::new(end, epoch))).unwrap_err();
            assert_eq!((error.kind(), content(&log)), (ErrorKind::Refused, (0, vec![1, 2, 4, 4, 6])), "{error}");
        }
    }

    fn a_snapshot_of_own_bytes_reaches_a_follower_and_is_never_replaced_by_an_empty_one(place: &Place) {
        let state = Vec::from_iter((0..(2_u32 << 20) + 5).map(|at| (at % 251) as u8));
        let leader = open(place);
        wait(append(&leader, 0, &[1, 3])).unwrap();
        let end = leader.update_high_watermark(Offset(2));

        let mut writer = wait(leader.create_snapshot(end)).unwrap();
        for part in [&state[..1], &[], &state[1..9], &state[9..]] {
            wait(writer.write_all(part)).unwrap();
        }
        let id = wait(writer.freeze()).unwrap().id;
        assert_eq!(id, SnapshotId::new(2, 3));

        let other = place.another();
        let follower = open(&other);
        let file = wait(leader.snapshot_bytes(id, 0, usize::MAX)).unwrap();
        other.run(async {
            let mut receiver = follower.store_snapshot(id, None).await.unwrap();
            receiver.write(None, file).await.unwrap();
            receiver.finish().await.unwrap();
            assert!(all_bytes(follower.open_snapshot(id).await.unwrap()).await == state);

            append(&follower, 2, &[3]).await.unwrap();
            assert_eq!(follower.start_at(SnapshotId::new(3, 3)).await.unwrap(), end);
            let error = follower.start_at(SnapshotId::new(9, 3)).await.unwrap_err();
            assert!(matches!(error.downcast_ref(), Some(SnapshotError::WouldLoseState { .. })), "{error}");
        });
    }
}

#[test]
fn a_snapshot_takes_a_record_above_8_mib() {
    let folder = tempfile::tempdir().unwrap();
    let (log, record) = (try_open_real(folder.path()).unwrap(), vec![7; 9 << 20]);
    block_on(async {
        append(&log, 0, &[1]).await.unwrap();
        let mut writer = log.create_snapshot(log.update_high_watermark(Offset(1))).await.unwrap();
        writer.append(&[&record]).await.unwrap();
        let id = writer.freeze().await.unwrap().id;

        let mut reader = log.open_snapshot(id).await.unwrap();
        assert!(reader.next_bytes().await.unwrap().unwrap() == record);
        assert_eq!(reader.next_bytes().await.unwrap(), None);
    });
}

#[test]
fn a_reader_finds_a_wrong_bit_in_a_stream_of_own_bytes() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open_real(folder.path()).unwrap();
    block_on(async {
        append(&log, 0, &[1]).await.unwrap();
        let mut writer = log.create_snapshot(log.update_high_watermark(Offset(1))).await.unwrap();
        writer.write_all(&vec![7; 4 << 20]).await.unwrap();
        let id = writer.freeze().await.unwrap().id;

        let (path, mut bytes) = (log.snapshot_path(id), std::fs::read(log.snapshot_path(id)).unwrap());
        bytes[3 << 19] ^= 1;
        std::fs::remove_file(&path).unwrap();
        std::fs::write(&path, bytes).unwrap();

        let mut reader = log.open_snapshot(id).await.unwrap();
        assert_eq!(reader.next_bytes().await.unwrap().unwrap().len(), 1 << 20);
        for _ in 0..2 {
            let error = reader.next_bytes().await.err();
            assert!(matches!(
                error,
                Some(SnapshotError::Invalid { fault: SnapshotFault::BadCrc { .. }, .. })
            ));
        }
        assert_eq!(log.latest_snapshot(), None);
    });
}

#[test]
fn open_refuses_a_directory_that_has_lost_the_vote_or_the_whole_log() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("__cluster_metadata-0/kraftlog.own-state");
    let dir = block_on(MetadataDir::open(folder.path(), BackendChoice::Auto)).unwrap();
    block_on(dir.write_identity(CLUSTER_ID, NodeId(1))).unwrap();
    drop(dir);

    let log = try_open_real(folder.path()).unwrap();
    assert!(block_on(log.store_own_state(&vec![1; (1 << 20) + 1])).is_err());
    block_on(log.store_own_state(b"older vote")).unwrap();
    let older = std::fs::read(&file).unwrap();
    block_on(log.store_own_state(b"vote")).unwrap();
    log.close_blocking().unwrap();

    let good = std::fs::read(&file).unwrap();
    for bad in [&good[..good.len() - 1], &older] {
        std::fs::write(&file, bad).unwrap();
        assert!(matches!(try_open_real(folder.path()), Err(OpenError::StateRecordLost { exists: true, .. })));
    }
    std::fs::remove_file(&file).unwrap();
    assert!(matches!(try_open_real(folder.path()), Err(OpenError::StateRecordLost { exists: false, .. })));

    std::fs::write(&file, good).unwrap();
    let log = try_open_real(folder.path()).unwrap();
    assert_eq!(log.own_state().unwrap(), &b"vote"[..]);
    log.close_blocking().unwrap();

    std::fs::remove_dir_all(file.parent().unwrap()).unwrap();
    let vanished = try_open_real(folder.path()).unwrap_err();
    assert!(matches!(vanished, OpenError::LogVanished { .. }), "{vanished}");
    assert!(vanished.to_string().contains("it had the vote"), "{vanished}");
}

#[tokio::test]
async fn a_synchronous_store_works_inside_a_task() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open_real(folder.path()).unwrap();
    let task = tokio::spawn(async move {
        block_on(append(&log, 1, &[1, 1])).unwrap();
        block_on(log.truncate_to(Offset(2))).unwrap();
        block_on(log.initialize_leader_epoch(Epoch(2))).unwrap();
        log.append_records_and_wait(Epoch(2), ["x"]).unwrap();
        block_on(log.read(Offset(1), Isolation::Uncommitted, 1000)).unwrap().records().count()
    });
    assert_eq!(task.await.unwrap(), 2);
}

#[test]
fn a_synchronous_store_writes_its_entries_itself_while_the_log_is_idle() {
    let (folder, mut config) = (tempfile::tempdir().unwrap(), LogConfig::for_own_records());
    config.write_entries_on_caller = true;
    let dir = block_on(MetadataDir::open(folder.path(), BackendChoice::Auto)).unwrap();
    let (log, _) = MetadataLog::open_blocking(dir, config).unwrap();

    let was_durable = |first: &i64| {
        let ticket = block_on(log.append_entries(Offset(*first), [(Epoch(1), [1])])).unwrap();
        let is_settled = ticket.is_settled();
        ticket.durable_blocking().unwrap();
        is_settled
    };
    assert!((0..200).filter(was_durable).count() > 20);
    log.close_blocking().unwrap();
    assert_eq!(content(&try_open_real(folder.path()).unwrap()), (0, vec![1; 200]));
}

#[test]
fn after_a_kill_only_the_last_group_is_written_again() {
    let (killed, entry) = (machine(Latency::None), [(Epoch(1), [7; 900])]);
    let log = killed.block_on(async {
        let (log, _) = try_open(&killed, LogConfig::for_own_records()).await.unwrap();
        // The first announcement has no durable batch from which open could continue, so a larger group renews it.
        append(&log, 0, &[1]).await.unwrap();
        for first in 1..50 {
            log.append_entries(Offset(first), entry).await.unwrap().durable().await.unwrap();
        }
        log
    });

    let restarted = Machine::with_disk(killed.disk().crash(1), Latency::None, 1);
    let (_log, report) = restarted.block_on(try_open(&restarted, LogConfig::for_own_records())).unwrap();
    assert_eq!((report.end, report.rewritten_bytes), (log.end_offset(), 1024));
}

#[test]
fn a_log_that_is_alone_takes_entries_only_at_its_end_and_in_its_epoch() {
    let folder = tempfile::tempdir().unwrap();
    let (log, _) = block_on(MetadataLog::open_alone(folder.path(), LogConfig::for_own_records())).unwrap();

    let refusal = |first, epochs| block_on(append(&log, first, epochs)).unwrap_err();
    assert!(matches!(refusal(5, &[1]).downcast_ref(), Some(AppendError::Gap { .. })));
    assert!(matches!(refusal(0, &[1, 2]).downcast_ref(), Some(AppendError::Alone)));
    block_on(append(&log, 0, &[1, 1])).unwrap();
}

#[test]
fn a_blocking_removal_does_not_wait_for_a_task_that_cannot_run() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open_real(folder.path()).unwrap();
    block_on(append(&log, 0, &[1, 1, 1])).unwrap();

    let mut of_other_task = Box::pin(log.free_before(log.update_high_watermark(Offset(1))));
    let _ = FutureExt::now_or_never(&mut of_other_task);
    assert_eq!(block_on(log.start_at(SnapshotId::new(9, 1))).unwrap(), Offset(9));
}

#[test]
fn a_blocking_append_does_not_wait_behind_a_task_that_cannot_run() {
    let (folder, mut config) = (tempfile::tempdir().unwrap(), LogConfig::for_own_records());
    config.queue_bytes_max = 1;
    let (log, _) = block_on(MetadataLog::open_alone(folder.path(), config)).unwrap();
    let append = || Box::pin(log.append_records_when_possible(log.last_epoch(), ["x"]));
    let first_in_line = || {
        let waits = |mut append: _| FutureExt::now_or_never(&mut append).is_none().then_some(append);
        std::iter::repeat_with(append).find_map(waits).unwrap()
    };

    let of_task = first_in_line();
    let before = block_on(append()).unwrap();
    // A task of `block_on` makes a blocking call.
    block_on(async {
        let _of_task = first_in_line();
        log.append_records_and_wait(log.last_epoch(), ["x"]).unwrap();
        block_on(append()).unwrap().durable().await.unwrap();
    });
    assert!(block_on(of_task).unwrap().offsets().start() > before.offsets().end());
}

#[test]
fn a_directory_with_a_vote_gets_no_new_identity() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open_real(folder.path()).unwrap();
    block_on(log.store_own_state(b"vote")).unwrap();
    log.close_blocking().unwrap();

    let dir = block_on(MetadataDir::open(folder.path(), BackendChoice::Auto)).unwrap();
    let error = block_on(dir.write_identity(CLUSTER_ID, NodeId(2))).unwrap_err();
    assert!(matches!(error, kraftlog::node::StartError::DirectoryHasData { .. }), "{error}");
}
