//! Logs that have a snapshot and no record after it.

use crate::open::lost_end::Files;
use crate::support::follower::{follow, id};
use crate::support::sim_node::{disks_during, part, state, try_open};
use crate::support::snapshots::commit_and_snapshot;
use kraftlog::offline::Verdict;
use kraftlog::{LogConfig, Offset};
use kraftlog_codecs::names::LEADER_EPOCH_CHECKPOINT;
use kraftlog_io::sim::{Latency, Machine};

/// Kafka has fetched a snapshot, and has replaced its log by it.
fn fetched_once() -> Files {
    Files::new().segment(200, &[]).snapshot(200, 1).epochs(&[]).vote(state(1, Some(2), None), &[2, 3, 4])
}

/// Kafka stopped before its second truncation, and starts at 500. Open said `LostTail`, and `verify` said "corrupt".
#[test]
fn a_second_fetched_snapshot_replaces_an_empty_log_of_kafka() {
    let files = fetched_once().snapshot(500, 1);
    let judged = files.judge();
    assert_eq!(judged.verdict(), Verdict::Sound, "{:?}", judged.findings);
    assert_eq!(judged.log.unwrap().end, Offset(500));

    let disks = disks_during(&files.0, || {
        let report = files.open(LogConfig::default()).unwrap();
        assert_eq!(
            (report.start, report.end, report.truncated_to),
            (Offset(500), Offset(500), Some(id(500, 1)))
        );
    });
    assert_eq!(files.judge().verdict(), Verdict::Sound);

    for (seed, disk) in (0..).zip(disks) {
        let files = Files(Machine::with_disk(disk.crash(seed), Latency::None, 1));
        assert_eq!(files.open(LogConfig::default()).unwrap().start, Offset(500), "step {seed}");
    }
}

#[test]
fn an_empty_log_at_the_end_of_its_snapshot_is_not_replaced() {
    let report = fetched_once().open(LogConfig::default()).unwrap();
    assert!(report.is_quiet() && report.start == Offset(200), "{report}");
}

/// Each open said that `leader-epoch-checkpoint` "was rebuilt: it disagrees with the batches".
#[test]
fn a_log_that_was_cleaned_up_to_its_end_opens_quietly() {
    let files = Files::follower();
    files.0.block_on(async {
        let (log, _) = try_open(&files.0, LogConfig::default()).await.unwrap();
        follow(&log, 1, 10..20).await;
        commit_and_snapshot(&log, id(20, 1)).await;
        log.delete_before(id(20, 1)).await.unwrap();
        log.close().await.unwrap();
    });
    assert_eq!(files.0.disk().read(&part(LEADER_EPOCH_CHECKPOINT)).unwrap(), b"0\n1\n1 20\n");

    files.0.disk().on_step(|_, step| {
        assert!(
            !step.changes() || !step.path.to_string_lossy().contains(LEADER_EPOCH_CHECKPOINT),
            "{step:?}"
        );
        None
    });
    let report = files.open(LogConfig::default()).unwrap();
    assert!(report.is_quiet() && report.start == Offset(20), "{report}");
}
