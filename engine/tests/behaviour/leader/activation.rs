//! What `activate` requires of its caller's role and state, and of the bootstrap records, before it appends.

use crate::support::follower::{id, receive};
use crate::support::records::{begin, value, version};
use crate::support::sim_node::{begin_and_drop, both, leader, machine, part, try_open};
use crate::support::snapshots::snapshot_file;
use crate::support::{NO_OP, voters_batch};
use kraftlog::bare_log::{AppendError, Replayed};
use kraftlog::bootstrap::{BootstrapError, BootstrapTooLarge, ReplayedState};
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::loader::Loader;
use kraftlog::{Epoch, LogConfig, MetadataLog, NodeId, Offset};
use kraftlog_codecs::metadata::ConfigRecord;
use kraftlog_codecs::names;
use kraftlog_io::sim::{Latency, Machine};

const EPOCH: Epoch = Epoch(1);
const WITH_TRANSACTIONS: i16 = 21;

/// The zero checkpoint has this metadata.version, `count` small records, and then `last`.
fn formatted(level: i16, count: usize, last: &[Vec<u8>]) -> Machine {
    let records = [&[version(level)], &vec![NO_OP.to_vec(); count][..], last].concat();
    let head = Head { last_contained_log_timestamp: 0, kraft_version: 0, voters: None };
    let mut file = Vec::new();
    let mut encoder = SnapshotEncoder::new(Epoch(0), &head, 0, &mut file);
    file.extend(encoder.append(&records, || 0).unwrap().unwrap_or_default());
    file.extend(encoder.finish(0));

    let machine = machine(Latency::Between(10, 100));
    machine.disk().write(&part(&names::checkpoint_name(0, 0)), &file).unwrap();
    machine
}

fn cluster_setting(text: &str) -> Vec<u8> {
    value(ConfigRecord {
        resource_type: ConfigRecord::BROKER,
        name: "a",
        value: Some(text),
        ..ConfigRecord::default()
    })
}

async fn leader_with(machine: &Machine, configure: impl FnOnce(&mut LogConfig)) -> MetadataLog {
    let mut config = LogConfig::default();
    configure(&mut config);
    let log = try_open(machine, config).await.unwrap().0;
    log.initialize_leader_epoch(EPOCH).await.unwrap();
    log
}

/// Commits all records, and gives the state that a loader makes of them.
async fn loaded(log: &MetadataLog) -> ReplayedState {
    log.flush().await.unwrap();
    let end = log.update_high_watermark(log.end_offset());
    Loader::start_without_node(log).unwrap().replayed(end).await.unwrap()
}

/// The state ended inside a transaction that a snapshot had replaced. The Abort record for it stopped each loader for ever.
#[test]
fn a_state_from_before_the_log_start_is_refused() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        drop(log.append_records(EPOCH, [version(WITH_TRANSACTIONS), begin()]).unwrap());
        let old = loaded(&log).await;

        log.resign();
        receive(&log, id(100, 2), &snapshot_file(id(100, 2), None, 0)).await.unwrap();
        log.initialize_leader_epoch(Epoch(10)).await.unwrap();

        let refused = log.activate(Epoch(10), &old, 1).await.unwrap_err();
        assert!(matches!(refused, BootstrapError::NotReplayed { offset: Offset(100) }), "{refused}");
        assert_eq!(log.end_offset(), Offset(100));
    });
}

#[test]
fn a_state_that_ends_with_the_snapshot_at_the_log_start_is_complete() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let end =
            log.append_records(EPOCH, [version(WITH_TRANSACTIONS)]).unwrap().durable().await.unwrap().end();
        log.update_high_watermark(end);
        let mut writer = log.create_snapshot(id(1, 1)).await.unwrap();
        writer.append(&[version(WITH_TRANSACTIONS)]).await.unwrap();
        log.delete_before(writer.freeze().await.unwrap().id).await.unwrap();

        let (mut state, mut replay) = (ReplayedState::new(), log.replay(None));
        loop {
            let step = replay.next().await.unwrap();
            state.apply(&step).unwrap();
            if matches!(step, Replayed::SnapshotEnd { .. }) {
                break;
            }
        }
        assert_eq!(log.activate(EPOCH, &state, 1).await.unwrap().end_offset, end);
    });
}

#[test]
fn role_and_queue_are_checked_also_if_there_is_nothing_to_append() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let log = leader(&machine).await;
        drop(log.append_records(EPOCH, [version(WITH_TRANSACTIONS)]).unwrap());
        let state = loaded(&log).await;
        log.activate(EPOCH, &state, 1).await.unwrap();

        drop(log.append_records(EPOCH, [begin()]).unwrap());
        let refused = log.activate(EPOCH, &state, 1).await.unwrap_err();
        assert!(matches!(refused, BootstrapError::NotReplayed { offset: Offset(1) }), "{refused}");

        begin_and_drop(log.follow(Epoch(2), NodeId(2))).await;
        let refused = log.activate(EPOCH, &state, 1).await.unwrap_err();
        assert!(matches!(refused, BootstrapError::Append(AppendError::WrongEpoch { .. })), "{refused}");
    });
}

/// Followers ask for a change of the voters by themselves, at any time.
#[test]
fn only_a_control_batch_may_come_between_the_batches_of_a_bootstrap() {
    for is_control in [true, false] {
        let machine = formatted(WITH_TRANSACTIONS, 200, &[]);
        machine.block_on(async {
            let log =
                leader_with(&machine, |config| (config.batch_records_max, config.queue_bytes_max) = (10, 1))
                    .await;
            let (mut watch, state) = (log.watch(), ReplayedState::new());
            let between = async {
                watch.wait_for(|ends| ends.end > Offset(0)).await;
                let bytes = if is_control { voters_batch(0, 1, 1) } else { crate::support::batch(0, 1, 1) };
                log.append_and_wait_as_task(EPOCH, bytes).await.unwrap()
            };

            let (activated, between) = both(log.activate(EPOCH, &state, 1), between).await;
            if is_control {
                assert!(between.end() < activated.unwrap().end_offset);
                assert!(loaded(&log).await.metadata_version().is_some());
            } else {
                assert!(
                    matches!(activated, Err(BootstrapError::NotReplayed { offset }) if offset == between.first)
                );
            }
        });
    }
}

#[test]
fn a_record_that_an_append_would_refuse_is_found_before_the_first_append() {
    // Type 127, version 0, no tagged fields.
    let machine = formatted(WITH_TRANSACTIONS, 50, &[vec![1, 127, 0, 0]]);
    machine.block_on(async {
        let log = leader_with(&machine, |config| config.batch_records_max = 10).await;
        let refused = log.activate(EPOCH, &ReplayedState::new(), 1).await.unwrap_err();
        assert!(
            matches!(refused, BootstrapError::Append(AppendError::BadRecord { index: 51, .. })),
            "{refused}"
        );

        log.flush().await.unwrap();
        assert_eq!(log.end_offset(), Offset(0));
    });
}

/// Each limit is tried on an empty log, and after an interrupted bootstrap, which needs an Abort record too.
#[test]
fn a_bootstrap_keeps_each_limit_of_the_log_or_appends_nothing() {
    let limits = (1..=12).map(|records| (records, 1 << 20, 1 << 20));
    let limits =
        limits.chain((90..260).step_by(5).flat_map(|bytes| [(100, bytes, 1 << 20), (100, 1 << 20, bytes)]));
    let mut outcomes = [0; 2];

    for ((records, bytes, segment_bytes), is_interrupted) in
        limits.flat_map(|limit| [(limit, false), (limit, true)])
    {
        let machine = formatted(WITH_TRANSACTIONS, 8, &[]);
        let activate = async |records, bytes, segment_bytes: usize| {
            let mut config = LogConfig::default();
            (config.batch_records_max, config.batch_bytes_max) = (records, bytes);
            config.segment_bytes_max = segment_bytes as u64;
            let log = try_open(&machine, config).await.unwrap().0;
            let epoch = Epoch(log.last_epoch().0 + 1);
            log.initialize_leader_epoch(epoch).await.unwrap();
            if is_interrupted && log.end_offset() == Offset(0) {
                log.append_records(epoch, [begin()]).unwrap().durable().await.unwrap();
            }

            let activated = log.activate(epoch, &ReplayedState::new(), 1).await;
            assert_eq!(loaded(&log).await.metadata_version().is_some(), activated.is_ok());
            (activated, log.close().await.unwrap().durable_end)
        };

        machine.block_on(async {
            let (Err(refused), end) = activate(records, bytes, segment_bytes).await else {
                return outcomes[0] += 1;
            };
            let is_limit = matches!(refused, BootstrapError::TooLarge(BootstrapTooLarge::Limits { .. }));
            assert!(
                is_limit && end == Offset(is_interrupted.into()),
                "{records}, {bytes}, {segment_bytes}: {refused}"
            );
            outcomes[1] += 1;

            // As the message advises.
            activate(100, 1000, 1000).await.0.unwrap();
        });
    }
    assert!(outcomes[0] > 100 && outcomes[1] > 2, "{outcomes:?}");
}

#[test]
fn one_record_above_the_limit_of_the_log_is_found_before_the_first_append() {
    let machine = formatted(WITH_TRANSACTIONS, 100, &[cluster_setting(&"x".repeat(500))]);
    machine.block_on(async {
        let log = leader_with(&machine, |config| config.batch_bytes_max = 400).await;
        let refused = log.activate(EPOCH, &ReplayedState::new(), 1).await.unwrap_err();
        assert!(matches!(refused, BootstrapError::TooLarge(_)), "{refused}");

        log.flush().await.unwrap();
        assert_eq!(log.end_offset(), Offset(0));
    });
}

#[test]
fn without_transactions_all_records_must_fit_into_one_batch_of_the_log() {
    let machine = formatted(7, 20, &[]);
    machine.block_on(async {
        let log = leader_with(&machine, |config| config.batch_records_max = 20).await;
        let refused = log.activate(EPOCH, &ReplayedState::new(), 1).await.unwrap_err();
        let BootstrapError::TooLarge(too_large) = refused else { panic!("{refused}") };
        assert!(
            matches!(too_large, BootstrapTooLarge::Limits { records: 21, records_max: 20, .. }),
            "{too_large}"
        );
    });
}
