//! A follower whose caller, leader, or disk does not do what it should.

use crate::support::follower::{file, follow, id, leader};
use crate::support::sim_node::{both, machine, part, try_open};
use crate::support::{append_from_leader, batch};
use kraftlog::bare_log::{FetchOutcome, LogError, OpenError};
use kraftlog::snapshot::{SnapshotBytes, SnapshotError, SnapshotReceiver, StoredSnapshot};
use kraftlog::{Epoch, EpochEnd, ErrorKind, FetchAnswer, LogConfig, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_io::sim::{Errno, Fault, Latency};

async fn fill(mut receiver: SnapshotReceiver, file: &[u8]) -> SnapshotReceiver {
    let (id, leader) = (receiver.id(), receiver.leader());
    let part = SnapshotBytes::new(id, file.len() as u64, 0, file.to_vec().into());
    receiver.write(leader, part).await.unwrap();
    receiver
}

async fn receive(log: &MetadataLog, id: SnapshotId) -> Result<StoredSnapshot, SnapshotError> {
    fill(log.store_snapshot(id, leader(9)).await?, &file(id, 50)).await.finish().await
}

/// Records of `epoch`, from the leader of epoch `leader`.
async fn follow_in(log: &MetadataLog, epoch: i32, leader: i32, offsets: std::ops::Range<i64>) {
    for offset in offsets {
        append_from_leader(log, leader, batch(offset, epoch, 1)).await;
    }
}

fn node_2() -> LogConfig {
    let mut config = LogConfig::default();
    config.node_id = Some(NodeId(2));
    config
}

/// A Kafka was started on the same directory.
#[test]
fn a_truncation_removes_nothing_of_another_process() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        follow(&log, 2, 0..5).await;
        log.close().await.unwrap();
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        let segment = part("00000000000000000000.log");
        let ours = machine.disk().read(&segment).unwrap();
        let of_kafka = batch(5, 3, 40);
        machine.disk().write(&segment, &[ours.as_slice(), &of_kafka].concat()).unwrap();
        let truncated = log.truncate_to(Offset(4)).await;
        let left = machine.disk().read(&segment).unwrap();
        assert!(
            left.ends_with(&of_kafka),
            "{truncated:?}: {} of {} bytes are left",
            left.len(),
            ours.len() + of_kafka.len()
        );
    });
}

/// A request was sent twice, and both answers arrived.
#[test]
fn a_repeated_snapshot_answer_removes_no_records_that_follow_the_snapshot() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, node_2()).await.unwrap().0;
        log.follow(Epoch(9), NodeId(1)).await.unwrap();
        let (asked, answer) = (log.position(), FetchAnswer::Snapshot(id(20, 3)));
        let FetchOutcome::Snapshot(receiver) =
            log.apply_fetch(leader(9), asked, answer.clone()).await.unwrap()
        else {
            panic!("no receiver")
        };
        fill(receiver, &file(id(20, 3), 50)).await.finish().await.unwrap();
        let ticket = log.append_as_follower(Epoch(9), batch(20, 9, 30)).unwrap().ticket().unwrap();
        ticket.durable().await.unwrap();
        assert_eq!(log.durable_end(), Offset(50));
        let again = log.apply_fetch(leader(9), asked, answer).await;
        assert_eq!(log.end_offset(), Offset(50), "{:?}", again.map(drop));
    });
}

#[test]
fn a_repeated_diverging_answer_removes_no_records_of_the_leader() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, node_2()).await.unwrap().0;
        log.follow(Epoch(9), NodeId(1)).await.unwrap();
        follow_in(&log, 2, 9, 0..5).await;
        let answer = FetchAnswer::Diverging(EpochEnd { epoch: Epoch(2), end_offset: Offset(3) });
        let asked = log.position();
        let _ = log.apply_fetch(leader(9), asked, answer.clone()).await.unwrap();
        follow(&log, 9, 3..8).await;
        let again = log.apply_fetch(leader(9), asked, answer).await;
        assert!(matches!(again, Err(LogError::Late { .. })), "{again:?}");
        assert_eq!(log.end_offset(), Offset(8));
    });
}

#[test]
fn a_late_answer_truncates_nothing_after_the_next_leader_is_recorded() {
    let machine = machine(Latency::Between(1, 300));
    machine.block_on(async {
        let log = try_open(&machine, node_2()).await.unwrap().0;
        log.follow(Epoch(8), NodeId(3)).await.unwrap();
        follow(&log, 8, 0..7).await;
        log.follow(Epoch(9), NodeId(1)).await.unwrap();
        let (following, asked) = (log.clone(), log.position());
        let late = FetchAnswer::Diverging(EpochEnd { epoch: Epoch(8), end_offset: Offset(5) });
        let (offered, late) = both(
            async {
                following.follow(Epoch(10), NodeId(3)).await.unwrap();
                // The position of the first fetch in epoch 10. That leader assumes that this node has all records before it.
                following.durable_end()
            },
            log.apply_fetch(leader(9), asked, late),
        )
        .await;
        assert!(
            log.durable_end() >= offered,
            "leader 10 was told {offered}, the log ends at {}: {late:?}",
            log.durable_end()
        );
    });
}

/// Before it votes, a node compares its last epoch and its end offset with those of the candidate.
#[test]
fn the_last_epoch_does_not_go_back_when_the_snapshot_is_lost() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        follow(&log, 2, 0..11).await;
        receive(&log, id(20, 3)).await.unwrap();
        assert_eq!((log.last_epoch(), log.end_offset()), (Epoch(3), Offset(20)));
        let path = part("00000000000000000020-0000000003.checkpoint");
        machine.disk().remove_file(&path).unwrap();
        assert!(log.open_snapshot(id(20, 3)).await.is_err());
        assert_eq!((log.last_epoch(), log.end_offset()), (Epoch(3), Offset(20)));
    });
}

/// Kafka was here, and left a snapshot that is ahead of the log.
#[test]
fn a_damaged_snapshot_does_not_replace_the_log_at_open() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        follow(&log, 2, 0..11).await;
        log.update_high_watermark(Offset(11));
        log.close().await.unwrap();
        let mut bad = file(id(20, 3), 50);
        let at = bad.len() - 100;
        bad[at] ^= 1;
        machine.disk().write(&part("00000000000000000020-0000000003.checkpoint"), &bad).unwrap();
        machine.disk().write(&part("00000000000000000011.snapshot"), b"").unwrap();
        let opened = try_open(&machine, LogConfig::default()).await;
        assert!(matches!(opened, Err(OpenError::Snapshot(_))), "{:?}", opened.map(drop));
        assert!(machine.disk().read(&part("00000000000000000000.log")).is_some(), "the log is still there");
    });
}

/// Another program fills the disk while the log is truncated.
#[test]
fn a_full_disk_does_not_fence_a_truncation() {
    for name in ["leader-epoch-checkpoint.tmp", "kraftlog.state.tmp"] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
            follow(&log, 2, 0..11).await;
            let (path, segment) = (part(name), part("00000000000000000000.log"));
            let mut is_cut = false;
            machine.disk().on_step(move |_, step| {
                is_cut |= step.path == segment && step.to_string().contains("len");
                (is_cut && step.path == path).then_some(Fault::Fails(Errno::NOSPC))
            });
            let truncated = log.truncate_to(Offset(5)).await;
            machine.disk().clear_hook();
            assert_eq!(truncated.unwrap(), Offset(5), "{name}");
            let next = log.append_as_follower(Epoch(2), batch(5, 2, 1)).map(|_| ());
            assert!(!matches!(&next, Err(error) if error.kind() == ErrorKind::Fenced), "{name}: {next:?}");
        });
    }
}

#[test]
fn a_log_can_continue_after_every_snapshot_that_it_takes() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        let refused = receive(&log, id(i64::MAX, 3)).await;
        assert!(matches!(refused, Err(SnapshotError::InvalidId { .. })), "{refused:?}");
        let end = i64::MAX - (1 << 31);
        receive(&log, id(end, 3)).await.unwrap();
        // The batch builder of the tests takes no such offset, and the CRC does not cover it.
        let mut bytes = batch(0, 3, 1);
        bytes[..8].copy_from_slice(&end.to_be_bytes());
        append_from_leader(&log, 3, bytes).await;
    });
}
