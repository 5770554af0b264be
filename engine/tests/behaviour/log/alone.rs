//! A log without a quorum, with the records of one program. `open_alone` always uses the real disk.

use crate::support::{NO_OP, append_from_leader, batch, voters_batch, wait};
use kraftlog::bare_log::{Leader, LogError, MetadataDir, MetadataLog, OpenError, Replayed, Role};
use kraftlog::codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog::codecs::uuid::Uuid;
use kraftlog::format::{FormatRequest, format_blocking};
use kraftlog::io::BackendChoice;
use kraftlog::io::rt::block_on;
use kraftlog::snapshot::{SnapshotError, SnapshotWriter};
use kraftlog::{EngineError, Epoch, ErrorKind, LogConfig, Member, NodeConfig, NodeId, Offset, SnapshotId};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

const PART: &str = "__cluster_metadata-0";

fn try_open(dir: &Path) -> Result<MetadataLog, EngineError> {
    Ok(block_on(MetadataLog::open_alone(dir, LogConfig::for_own_records()))?.0)
}

fn open_bare(dir: &Path, config: LogConfig) -> Result<MetadataLog, OpenError> {
    let dir = wait(MetadataDir::open(dir, BackendChoice::Auto)).unwrap();
    Ok(MetadataLog::open_blocking(dir, config)?.0)
}

fn append(log: &MetadataLog, records: &[&str]) {
    log.append_records_and_wait(log.last_epoch(), records).unwrap();
}

fn replayed(log: &MetadataLog) -> Vec<String> {
    let (mut replay, mut values) = (log.replay(Some(log.start_offset())), Vec::new());
    while let Replayed::Batch(batch) = replay.next_blocking().unwrap() {
        for record in batch.records().unwrap() {
            values.push(String::from_utf8(record.unwrap().payload().to_vec()).unwrap());
        }
    }
    values
}

/// All files of the directory and of its log, with their bytes.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let entries = [dir, &dir.join(PART)].map(fs::read_dir).into_iter().flatten().flatten();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.map(|path| (path.clone(), fs::read(path).unwrap_or_default())).collect()
}

#[track_caller]
fn assert_refused(dir: &Path, sign: &str) {
    let before = files(dir);

    let error = try_open(dir).unwrap_err();
    let is_named =
        matches!(error.downcast_ref(), Some(OpenError::WrongKind { path, .. }) if path.ends_with(sign));
    assert!(is_named, "{error}");
    assert_eq!(error.kind(), ErrorKind::Refused);
    assert!(files(dir) == before, "{sign}");
}

/// The second start was refused with "epoch 1 is not above 1", and a replay showed no record.
#[test]
fn each_start_replays_all_durable_records_and_can_append() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("not/yet/there");

    let mut expected = Vec::new();
    for records in [&["a", "b"][..], &[], &["c"], &[]] {
        let log = try_open(&dir).unwrap();
        assert_eq!(replayed(&log), expected);

        for record in records {
            append(&log, &[record]);
            expected.push(*record);
            assert_eq!(replayed(&log), expected);
        }
    }
}

/// With segments of 1 GiB, the removal freed nothing.
#[test]
fn freeing_removes_files() {
    let folder = tempfile::tempdir().unwrap();
    let first_segment = folder.path().join(PART).join("00000000000000000000.log");

    // The same records as in the example.
    let log = try_open(folder.path()).unwrap();
    for _ in 0..10 {
        append(&log, &[&"x".repeat(1 << 20)]);
    }
    assert!(first_segment.exists());

    assert_eq!(block_on(log.free_before(log.end_offset())).unwrap(), Offset(10));
    assert!(!first_segment.exists());
}

#[test]
fn freeing_takes_any_offset_and_keeps_each_record_from_it_on() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open(folder.path()).unwrap();
    append(&log, &["0", "1"]);
    append(&log, &["2", "3", "4"]);
    drop(log);
    let log = try_open(folder.path()).unwrap();
    append(&log, &["5", "6"]);

    for (offset, start) in [(i64::MIN, 0), (0, 0), (1, 0), (4, 2), (4, 2), (1, 2), (6, 5), (i64::MAX, 7)] {
        assert_eq!(block_on(log.free_before(Offset(offset))).unwrap(), Offset(start), "{offset}");
        assert_eq!(replayed(&log), Vec::from_iter((start..7).map(|value| value.to_string())));
        // A replay without an offset begins after the newest snapshot.
        assert_eq!(log.latest_snapshot().map_or(0, |id| id.end_offset.0), start);
    }
    assert_eq!(log.snapshots().len(), 1);
}

#[test]
fn the_retention_removes_no_record() {
    let folder = tempfile::tempdir().unwrap();
    let config = LogConfig::for_own_records();
    assert_eq!((config.retention_bytes, config.retention_ms), (None, None));

    let log = try_open(folder.path()).unwrap();
    for record in ["a", "b"] {
        append(&log, &[record]);
        let id = SnapshotId { end_offset: log.end_offset(), epoch: log.last_epoch() };
        log.create_snapshot_blocking(id).unwrap().freeze_blocking().unwrap();
    }
    assert_eq!(wait(log.clean()).unwrap(), Offset::ZERO);
}

#[test]
fn the_directory_of_a_member_is_refused_and_stays_as_it_is() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path();
    let config = NodeConfig::builder(NodeId(1), dir).voter(NodeId(1), "localhost", 9093).build().unwrap();
    format_blocking(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).unwrap();
    assert_refused(dir, "meta.properties");

    block_on(async {
        let member = Member::start(config).await.unwrap();
        member.lead_alone().await.unwrap().activate().await.unwrap();
        member.close().await.unwrap();
    });
    assert_refused(dir, "meta.properties");

    fs::remove_file(dir.join("meta.properties")).unwrap();
    if dir.join("bootstrap.checkpoint").exists() {
        assert_refused(dir, "bootstrap.checkpoint");
        fs::remove_file(dir.join("bootstrap.checkpoint")).unwrap();
    }
    assert_refused(dir, "quorum-state");
}

#[test]
fn a_copy_of_a_log_with_voters_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let log = open_bare(folder.path(), LogConfig::default()).unwrap();
    block_on(append_from_leader(&log, 1, voters_batch(0, 1, 7)));
    log.close_blocking().unwrap();

    let _ = fs::remove_file(folder.path().join(PART).join("quorum-state"));
    assert_refused(folder.path(), PART);
}

#[test]
fn the_options_of_a_quorum_are_refused_before_the_directory_is_created() {
    let folder = tempfile::tempdir().unwrap();
    let changes: [fn(&mut LogConfig); 3] = [
        |config| config.node_id = Some(NodeId(1)),
        |config| config.static_voters = Some(Default::default()),
        |config| config.role = Role::Observer,
    ];

    for change in changes {
        let mut config = LogConfig::for_own_records();
        change(&mut config);
        let error = block_on(MetadataLog::open_alone(&folder.path().join("log"), config)).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }
    assert!(files(folder.path()).is_empty());
}

#[test]
fn no_other_log_gets_an_empty_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    let log = open_bare(folder.path(), LogConfig::default()).unwrap();
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
    let end = log.update_high_watermark(log.append_records_and_wait(Epoch(1), [NO_OP]).unwrap().end());

    let id = SnapshotId { end_offset: end, epoch: Epoch(1) };
    assert_eq!(block_on(log.free_before(end)).unwrap(), Offset::ZERO);
    let error = block_on(log.start_at(id)).unwrap_err();
    assert!(matches!(error.downcast_ref(), Some(LogError::NotOwnRecords)), "{error}");
    assert_eq!(log.latest_snapshot(), None);

    let mut writer = log.create_snapshot_blocking(id).unwrap();
    writer.append_blocking(&[NO_OP]).unwrap();
    writer.freeze_blocking().unwrap();
    assert_eq!(block_on(log.free_before(end)).unwrap(), end);
}

#[test]
fn a_record_may_be_empty() {
    let folder = tempfile::tempdir().unwrap();
    append(&try_open(folder.path()).unwrap(), &["", "a", ""]);
    assert_eq!(replayed(&try_open(folder.path()).unwrap()), ["", "a", ""]);
}

#[test]
fn the_store_of_a_raft_library_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let log = open_bare(folder.path(), LogConfig::for_own_records()).unwrap();
    block_on(log.store_own_state(b"vote")).unwrap();
    log.close_blocking().unwrap();
    assert_refused(folder.path(), "kraftlog.own-state");

    let other = tempfile::tempdir().unwrap();
    let error = block_on(try_open(other.path()).unwrap().store_own_state(b"vote")).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Invalid);
}

/// The only advice was a newer build.
#[test]
fn own_records_that_look_like_a_newer_kafka_need_their_options() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open(folder.path()).unwrap();
    append(&log, &["\x01\x63\x00"]);
    log.close_blocking().unwrap();

    let error = open_bare(folder.path(), LogConfig::default()).unwrap_err();
    assert!(error.to_string().contains("`LogConfig::for_own_records`"), "{error}");
    assert_eq!(open_bare(folder.path(), LogConfig::for_own_records()).unwrap().end_offset(), Offset(1));
}

#[test]
fn a_sound_log_reports_no_missing_vote_and_a_damaged_one_no_advice_for_a_node() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open(folder.path()).unwrap();
    for _ in 0..10 {
        append(&log, &[&"x".repeat(1 << 20)]);
    }
    block_on(log.free_before(log.end_offset())).unwrap();
    block_on(log.close()).unwrap();

    let (log, report) =
        block_on(MetadataLog::open_alone(folder.path(), LogConfig::for_own_records())).unwrap();
    assert!(!report.to_string().contains("quorum-state"), "{report}");
    block_on(log.close()).unwrap();

    let is_snapshot = |path: &PathBuf| path.extension().is_some_and(|end| end == "checkpoint");
    let (snapshot, mut bytes) = files(folder.path()).into_iter().find(|(path, _)| is_snapshot(path)).unwrap();
    bytes[70] ^= 1;
    // A snapshot is read-only.
    fs::remove_file(&snapshot).unwrap();
    fs::write(snapshot, bytes).unwrap();

    let error = try_open(folder.path()).unwrap_err();
    assert!(matches!(error.downcast_ref(), Some(OpenError::DamagedStore { .. })), "{error}");
    assert_eq!(error.kind(), ErrorKind::Corrupt);
}

#[test]
fn the_advice_for_a_damaged_log_keeps_the_records_before_the_damage() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open(folder.path()).unwrap();
    for _ in 0..10 {
        append(&log, &["record"]);
    }
    block_on(log.close()).unwrap();

    let segment = folder.path().join(PART).join("00000000000000000000.log");
    let mut bytes = fs::read(&segment).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(segment, bytes).unwrap();
    let error = try_open(folder.path()).unwrap_err();
    assert!(error.to_string().contains("`MetadataLog::open` and the `role` `Observer`"), "{error}");

    let mut config = LogConfig::for_own_records();
    config.role = kraftlog::bare_log::Role::Observer;
    block_on(open_bare(folder.path(), config).unwrap().close()).unwrap();

    let log = try_open(folder.path()).unwrap();
    assert_eq!((log.start_offset(), log.end_offset()), (Offset(0), Offset(9)));
    append(&log, &["record"]);
}

/// The open began an empty log, whose offsets the program had used before.
#[test]
fn a_log_that_has_vanished_begins_again_only_on_purpose() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, part) = (folder.path(), folder.path().join(PART));
    let log = try_open(dir).unwrap();
    append(&log, &["a"]);
    log.close_blocking().unwrap();
    fs::remove_dir_all(&part).unwrap();

    for has_empty_folder in [false, true] {
        if has_empty_folder {
            fs::create_dir(&part).unwrap();
        }
        let before = files(dir);

        let error = try_open(dir).unwrap_err();
        assert!(matches!(error.downcast_ref(), Some(OpenError::LogVanished { .. })), "{error}");
        assert!(error.to_string().ends_with("on purpose, remove kraftlog.has-log"), "{error}");
        assert!(files(dir) == before);
    }

    fs::remove_file(dir.join("kraftlog.has-log")).unwrap();
    assert_eq!(try_open(dir).unwrap().end_offset(), Offset::ZERO);
}

/// Appends a record, and begins a snapshot with this state after it.
fn begin_snapshot(log: &MetadataLog, state: &[&str]) -> SnapshotWriter {
    append(log, &["in the state"]);
    let id = SnapshotId { end_offset: log.end_offset(), epoch: log.last_epoch() };

    let mut writer = log.create_snapshot_blocking(id).unwrap();
    writer.append_blocking(state).unwrap();
    writer
}

/// The records of the newest snapshot, and those after it.
fn state_and_records(log: &MetadataLog) -> Vec<String> {
    let (mut replay, mut values) = (log.replay(None), Vec::new());
    loop {
        match replay.next_blocking().unwrap() {
            Replayed::Batch(batch) => {
                let records = batch.records().unwrap();
                values.extend(
                    records.map(|record| String::from_utf8_lossy(record.unwrap().payload()).into_owned()),
                );
            }
            Replayed::CaughtUp(_) => return values,
            _ => {}
        }
    }
}

/// Another task had appended a record after the snapshot. The call returned `Ok`, and the next replay was empty.
#[test]
fn freeing_ends_at_the_newest_snapshot_with_records() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = try_open(folder.path()).unwrap();
    // The smallest snapshot that has a record.
    begin_snapshot(&log, &["s"]).freeze_blocking().unwrap();
    append(&log, &["later"]);

    for _ in 0..2 {
        assert_eq!(block_on(log.free_before(log.end_offset())).unwrap(), Offset(1));
        log.close_blocking().unwrap();
        log = try_open(folder.path()).unwrap();
        assert_eq!(state_and_records(&log), ["s", "later"]);
    }

    let error = begin_snapshot(&log, &[]).freeze_blocking().unwrap_err();
    assert!(matches!(error, SnapshotError::WouldLoseState { .. }), "{error}");

    // As the message advises.
    begin_snapshot(&log, &["empty"]).freeze_blocking().unwrap();
    assert_eq!(block_on(log.free_before(log.end_offset())).unwrap(), log.end_offset());
    assert_eq!(state_and_records(&log), ["empty"]);
}

#[test]
fn freeing_does_not_overtake_a_snapshot_that_is_still_written() {
    let folder = tempfile::tempdir().unwrap();
    let log = try_open(folder.path()).unwrap();
    let free = || block_on(log.free_before(log.end_offset())).unwrap();

    let given_up = begin_snapshot(&log, &["state"]);
    assert_eq!(free(), Offset(0));
    drop(given_up);
    assert_eq!(free(), Offset(0));

    let writer = begin_snapshot(&log, &["state"]);
    append(&log, &["later"]);
    assert_eq!(free(), Offset(0));
    writer.freeze_blocking().unwrap();
    assert_eq!(free(), Offset(2));
    assert_eq!(state_and_records(&log), ["state", "later"]);
}

/// Release 0.1.5 leaves these two snapshots if it is killed in `free_before`.
#[test]
fn no_removal_prefers_a_later_empty_snapshot_to_the_state() {
    let folder = tempfile::tempdir().unwrap();
    let mut unguarded = LogConfig::default();
    unguarded.check_records = false;
    let log = open_bare(folder.path(), unguarded).unwrap();
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
    let [state, empty] = [&["state"][..], &[]].map(|records| {
        append(&log, &["a"]);
        let id = SnapshotId { end_offset: log.update_high_watermark(log.end_offset()), epoch: Epoch(1) };
        let mut writer = log.create_snapshot_blocking(id).unwrap();
        writer.append_blocking(records).unwrap();
        writer.freeze_blocking().unwrap().id
    });
    log.close_blocking().unwrap();

    let mut config = LogConfig::for_own_records();
    config.retention_bytes = Some(0);
    let (log, _) = block_on(MetadataLog::open_alone(folder.path(), config)).unwrap();

    assert_eq!(wait(log.clean()).unwrap(), Offset::ZERO);
    assert!(matches!(wait(log.delete_before(empty)), Err(LogError::WouldLoseState { .. })));
    assert_eq!(block_on(log.free_before(log.end_offset())).unwrap(), state.end_offset);
    assert_eq!(log.earliest_snapshot(), Some(state));
}

/// After a vote, each append failed, and so did each later `open_alone`.
#[test]
fn no_call_of_a_quorum_makes_the_log_unusable() {
    let calls: [fn(&MetadataLog) -> bool; 9] = [
        |log| {
            let state =
                QuorumState { leader_id: None, leader_epoch: 70, voted: None, version_data: VersionData::V1 };
            wait(log.quorum_state().write(&state)).is_err()
        },
        |log| wait(log.vote(Epoch(70), Vote { id: 2, directory_id: Uuid::ZERO }, log.position())).is_err(),
        |log| wait(log.follow(Epoch(70), NodeId(2))).is_err(),
        |log| log.append_as_follower(Epoch(70), batch(log.end_offset().0, 70, 1)).is_err(),
        |log| log.append_at(log.end_offset(), Epoch(70), batch(0, 70, 1)).is_err(),
        |log| log.append_as_leader(log.last_epoch(), voters_batch(0, 1, 7)).is_err(),
        |log| wait(log.initialize_leader_epoch(Epoch(i32::MAX))).is_err(),
        |log| {
            let leader = Leader { node: NodeId(2), epoch: Epoch(70) };
            block_on(log.store_snapshot(SnapshotId::new(100, 70), leader)).is_err()
        },
        |log| {
            log.resign();
            wait(log.truncate_to(Offset::ZERO)).is_err()
        },
    ];

    let folder = tempfile::tempdir().unwrap();
    for (number, is_refused) in calls.into_iter().enumerate() {
        let log = try_open(folder.path()).unwrap();
        assert!(is_refused(&log), "call {number}");
        append(&log, &["a"]);
        log.close_blocking().unwrap();
    }
    assert_eq!(replayed(&try_open(folder.path()).unwrap()).len(), calls.len());
}

/// Each open logged the warning "quorum-state is missing, but the log is not empty".
#[test]
fn a_sound_log_opens_without_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let steps: [fn(&MetadataLog); 5] = [
        |_| {},
        |log| append(log, &["a"]),
        |_| {},
        |log| assert_eq!(block_on(log.free_before(log.end_offset())).unwrap(), log.end_offset()),
        |log| append(log, &["b"]),
    ];

    for step in steps.repeat(2) {
        let (log, report) =
            block_on(MetadataLog::open_alone(folder.path(), LogConfig::for_own_records())).unwrap();
        assert!(report.is_quiet(), "{report}");
        step(&log);
        log.close_blocking().unwrap();
    }
}

#[test]
fn no_call_commits_a_record_before_it_is_durable() {
    let dir = tempfile::tempdir().unwrap();
    let log = try_open(dir.path()).unwrap();
    for _ in 0..20 {
        let ticket = log.append_records(log.last_epoch(), ["record"]).unwrap();
        while !ticket.is_settled() {
            assert!(log.update_high_watermark(log.end_offset()) <= log.durable_end());
            std::thread::yield_now();
        }
    }
}
