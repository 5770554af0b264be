//! A crash can leave files that name offsets after the end of the log. A voter opens these directories, and refuses similar ones that no
//! crash leaves. The orders of writes are those of Kafka's `UnifiedLog`: `append`, `roll`, `truncateTo`, and `truncateFullyAndStartAt`.

use super::lost_end::{Files, batches};
use crate::support::follower::follow;
use crate::support::sim_node::{disks_during, open, state, try_open, used_bytes};
use crate::support::{append_from_leader, big_batch, voters};
use kraftlog::bare_log::{Evidence, OpenError};
use kraftlog::offline::Kind;
use kraftlog::{Epoch, LogConfig, NodeId, Offset};
use kraftlog_codecs::index::INDEX_BYTES_MAX;
use kraftlog_codecs::names::{offset_index_name, segment_name};
use kraftlog_io::sim::{Latency, Machine, SimDisk};

const THREE: &[i32] = &[1, 2, 3];
const POWER_CUTS: u64 = 6;

impl Files {
    /// Adds an index of the full, preallocated length, as Kafka has it for its active segment.
    fn index_in_use(self, base: i64) -> Files {
        self.put(&offset_index_name(base), &vec![0; INDEX_BYTES_MAX])
    }

    /// Checks that the log opens and ends at `end`, also after a power cut at each step of the open.
    #[track_caller]
    fn assert_opens(&self, end: i64, hint: Evidence) {
        assert!(!self.has_finding(Kind::LostRecords), "{:?}", self.judge().findings);

        let disks = disks_during(&self.0, || {
            let report = self.open(LogConfig::default()).unwrap();
            let lost = report.lost_end.unwrap();
            assert_eq!((report.end, lost.evidence, lost.is_proved), (Offset(end), hint, false));
        });
        assert_each_opens(&disks, &LogConfig::default());

        let again = self.open(LogConfig::default()).unwrap();
        assert!(again.is_quiet(), "{again}");
    }
}

fn assert_each_opens(disks: &[SimDisk], config: &LogConfig) {
    for (step, disk) in disks.iter().enumerate() {
        for seed in 0..POWER_CUTS {
            let files = Files(Machine::with_disk(disk.crash(seed), Latency::None, 1));
            assert!(
                !files.has_finding(Kind::LostRecords),
                "step {step}, seed {seed}: {:?}",
                files.judge().findings
            );
            files.open(config.clone()).unwrap_or_else(|error| panic!("step {step}, seed {seed}: {error}"));
        }
    }
}

#[test]
fn kafka_is_killed_between_the_epochs_of_an_answer_and_its_batches() {
    let ahead = || Files::follower().epochs(&[(1, 0), (3, 15)]).vote(state(3, Some(2), None), THREE);
    ahead().index_in_use(0).assert_opens(10, Evidence::EpochCheckpoint);

    // A leader begins its epoch at the end of its log.
    ahead().index_in_use(0).vote(state(3, Some(1), None), THREE).assert_lost(Evidence::EpochCheckpoint, 15);
}

#[test]
fn kafka_is_killed_in_a_truncation() {
    let cut = || Files::follower().epochs(&[(1, 0), (2, 15)]).producer_snapshot(20);
    cut().vote(state(3, Some(2), None), THREE).assert_opens(10, Evidence::ProducerSnapshot);
    cut().vote(state(4, Some(2), Some(2)), THREE).assert_opens(10, Evidence::ProducerSnapshot);

    let renamed_only_segment = cut().put(&offset_index_name(20), &[]).vote(state(3, Some(2), None), THREE);
    renamed_only_segment.assert_opens(10, Evidence::Index);

    // In these states, the node had no reason to truncate. First: it voted for its leader directly after epoch 2, so
    // that leader has all its records. Second: its last records are from its leader. Third: it has no leader.
    for vote in [state(3, Some(2), Some(2)), state(2, Some(2), None), state(3, None, None)] {
        cut().vote(vote, THREE).assert_lost(Evidence::ProducerSnapshot, 20);
    }
}

#[test]
fn kafka_is_killed_when_a_snapshot_has_replaced_a_longer_log() {
    let replaced = Files::follower().remove(&segment_name(0)).segment(8, &[]).snapshot(8, 2);
    let replaced = replaced.producer_snapshot(10).vote(state(2, Some(2), None), THREE);
    replaced.assert_opens(8, Evidence::ProducerSnapshot);
}

#[test]
fn the_power_fails_while_open_replaces_a_longer_log_of_kafka() {
    let files = Files::follower().producer_snapshot(10).snapshot(8, 2).vote(state(3, None, None), THREE);
    let disks =
        disks_during(&files.0, || assert_eq!(files.open(LogConfig::default()).unwrap().end, Offset(8)));
    assert_each_opens(&disks, &LogConfig::default());
}

#[test]
fn a_leader_of_kafka_loses_power_in_a_roll() {
    let torn = &batches(0..12, 1)[..batches(0..10, 1).len() + 30];
    let rolled = || {
        Files::follower()
            .segment(0, torn)
            .segment(12, &[])
            .put(&offset_index_name(12), &[])
            .producer_snapshot(12)
    };
    rolled().vote(state(1, Some(1), None), THREE).assert_opens(10, Evidence::ProducerSnapshot);

    // A follower has synced each answer before the next one.
    rolled().assert_lost(Evidence::ProducerSnapshot, 12);
}

#[test]
fn a_broker_of_kafka_loses_power_and_is_opened_as_a_voter() {
    let broker = Files::follower().epochs(&[(1, 0), (3, 15)]).vote(state(3, Some(2), None), &[2, 3, 4]);
    broker.assert_opens(10, Evidence::EpochCheckpoint);
}

#[test]
fn a_hint_does_not_become_a_proof_on_a_full_disk() {
    let files =
        Files::follower().epochs(&[(1, 0), (3, 15)]).vote(state(3, Some(2), None), THREE).index_in_use(0);
    // The removal of the large index frees no space for others.
    files.0.disk().set_capacity(Some(used_bytes(files.0.disk()) - INDEX_BYTES_MAX as u64));
    let (log, report) = files.0.block_on(try_open(&files.0, LogConfig::default())).unwrap();
    assert!(report.no_space.is_some(), "{report}");
    drop(log);
    files.0.run_until_idle();

    files.0.disk().set_capacity(None);
    assert_eq!(files.open(LogConfig::default()).unwrap().end, Offset(10));
}

fn only_voter() -> LogConfig {
    let mut config = LogConfig::default();
    config.segment_bytes_max = 8000;
    config.static_voters = Some(voters(1));
    config
}

#[test]
fn the_power_fails_while_an_only_voter_creates_segments() {
    let files = Files::new();
    let disks = disks_during(&files.0, || {
        files.0.block_on(async {
            let (log, _) = try_open(&files.0, only_voter()).await.unwrap();
            for offset in 0..5 {
                append_from_leader(&log, 1, big_batch(offset, 1, 2000)).await;
            }
        });
    });
    assert_each_opens(&disks, &only_voter());
}

/// Neither the voter set nor the vote of this node shows that it is a follower, which may truncate its log.
#[test]
fn the_power_fails_while_a_truncation_leaves_an_only_voter() {
    let files = Files::new();
    let log = files.0.block_on(async {
        let (log, _) = try_open(&files.0, only_voter()).await.unwrap();
        follow(&log, 1, 0..3).await;
        for offset in 3..9 {
            append_from_leader(&log, offset as i32, big_batch(offset, offset as i32, 2000)).await;
        }
        log
    });

    let disks = disks_during(&files.0, || {
        assert_eq!(files.0.block_on(log.truncate_to(Offset(2))).unwrap(), Offset(2))
    });
    assert_each_opens(&disks, &only_voter());
}

/// The node opened without 20 committed records, and voted for a candidate that lacked them, too.
#[test]
fn a_missing_segment_is_no_truncation_unless_the_state_file_says_so() {
    let mut config = only_voter();
    config.static_voters = None;
    let files = Files::new();
    let killed = files.0.block_on(async {
        let (log, _) = try_open(&files.0, config.clone()).await.unwrap();
        log.follow(Epoch(1), NodeId(2)).await.unwrap();
        for offset in 0..7 {
            append_from_leader(&log, 1, big_batch(offset, 1, 2000)).await;
        }
        files.0.disk().fork(1)
    });

    let files = Files(Machine::with_disk(killed, Latency::None, 1)).remove(&segment_name(6));
    let files = files.epochs(&[(1, 0), (2, 7)]);
    assert!(matches!(files.open(config), Err(OpenError::LostRecords { .. })));
}

#[test]
fn a_hint_does_not_become_a_proof_if_an_open_on_a_full_disk_is_killed() {
    let files = Files::follower().epochs(&[(1, 0), (2, 15)]).put(&offset_index_name(20), &[]);
    let files = files.producer_snapshot(20).vote(state(3, Some(2), None), THREE);
    files.0.disk().set_capacity(Some(used_bytes(files.0.disk())));

    let disks = disks_during(&files.0, || drop(files.0.block_on(try_open(&files.0, LogConfig::default()))));
    disks.iter().for_each(|disk| disk.set_capacity(None));
    assert_each_opens(&disks, &LogConfig::default());
}

#[test]
fn an_epoch_without_a_batch_is_no_sign() {
    let files = Files::follower();
    files.0.block_on(async {
        let log = open(&files.0).await;
        log.quorum_state().write(&state(2, Some(1), Some(1))).await.unwrap();
        log.initialize_leader_epoch(Epoch(2)).await.unwrap();
    });
    files.0.run_until_idle();

    let report = files.open(LogConfig::default()).unwrap();
    assert!(report.is_quiet(), "{report}");
}
