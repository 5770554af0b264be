//! Work that the engine keeps in flight together. The simulated disk shows how many steps begin at the same moment.

use crate::support::follower::follow;
use crate::support::sim_node::{both, machine, try_open};
use crate::support::{NO_OP, append, batch, broker_config, start_node};
use kraftlog::bare_log::{Isolation, LogError};
use kraftlog::node::{LearnedClusterId, StartOptions};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_io::sim::{Latency, Machine};
use kraftlog_io::{Op, TOGETHER_MAX, together};
use std::sync::mpsc::channel;
use std::time::Duration;

/// Every step takes the same time, so steps that run together begin together.
const EQUAL: Latency = Latency::Between(100, 100);
const FILES: i64 = 40;

/// The result of `work`, and for each moment at which such steps began, their number.
fn waves<T>(
    machine: &Machine,
    op: Op,
    suffix: &'static str,
    work: impl Future<Output = T>,
) -> (T, Vec<usize>) {
    let (rt, (tell, told)) = (machine.rt(), channel());
    machine.disk().on_step(move |_, step| {
        if step.op == op && step.path.to_string_lossy().ends_with(suffix) {
            tell.send(rt.monotonic()).unwrap();
        }
        None
    });
    let result = machine.block_on(work);
    machine.disk().clear_hook();
    let moments: Vec<Duration> = told.try_iter().collect();
    (result, moments.chunk_by(Duration::eq).map(<[_]>::len).collect())
}

/// A log that reads everything from disk, with a segment for each batch.
async fn open(machine: &Machine) -> MetadataLog {
    let mut config = LogConfig::default();
    (config.segment_bytes_max, config.tail_cache_bytes_max, config.clean_every_ms) = (100, 0, 0);
    try_open(machine, config).await.unwrap().0
}

async fn filled(machine: &Machine) -> MetadataLog {
    let log = open(machine).await;
    log.initialize_leader_epoch(Epoch(1)).await.unwrap();
    for _ in 0..FILES {
        append(&log, 1, 1).durable().await.unwrap();
    }
    log
}

#[test]
fn data_directories_are_written_together_and_then_the_metadata_directory() {
    let (machine, config) = (machine(EQUAL), broker_config("/a,/b,/c,/d", "/b"));
    let start = start_node(config, StartOptions::default(), machine.rt(), machine.backend());
    let (node, syncs) = waves(&machine, Op::Sync, "meta.properties.tmp", start);
    assert_eq!(syncs, [3, 1]);
    let id = LearnedClusterId::Record { cluster_id: "Jk01gj4RQRegVl2GLqYuTg".to_owned(), offset: Offset(3) };
    let (learned, syncs) =
        waves(&machine, Op::Sync, "meta.properties.tmp", node.unwrap().learn_cluster_id(&id));
    learned.unwrap();
    assert_eq!(syncs, [3, 1]);
}

#[test]
fn open_and_fetches_read_many_files_together_but_not_all() {
    let machine = machine(EQUAL);
    let mut log = machine.block_on(async {
        let log = filled(&machine).await;
        log.update_high_watermark(Offset(FILES));
        for end in 1..=FILES {
            let mut writer = log.create_snapshot(SnapshotId::new(end, 1)).await.unwrap();
            writer.append(&[NO_OP]).await.unwrap();
            writer.freeze().await.unwrap();
        }
        log
    });
    for suffix in [".checkpoint", ".index", ".log"] {
        machine.block_on(log.close()).unwrap();
        let opens;
        (log, opens) = waves(&machine, Op::Open, suffix, open(&machine));
        assert_eq!(opens.iter().max(), Some(&TOGETHER_MAX), "{suffix}: {opens:?}");
    }
    let fetches = together((0..8).map(|from| log.read(Offset(from), Isolation::Uncommitted, 1)).collect());
    let (fetched, reads) = waves(&machine, Op::Read, ".log", fetches);
    assert_eq!(reads, [8]);
    for (from, read) in (0..).zip(fetched) {
        assert_eq!(read.unwrap().bytes, batch(from, 1, 1));
    }
    let fetches =
        together((1..=8).map(|end| log.snapshot_bytes(SnapshotId::new(end, 1), 0, 1 << 20)).collect());
    let (parts, reads) = waves(&machine, Op::Read, ".checkpoint", fetches);
    assert_eq!(reads, [8]);
    for part in parts.into_iter().map(Result::unwrap) {
        assert_eq!(part.bytes, machine.disk().read(&log.snapshot_path(part.id)).unwrap());
    }
}

#[test]
fn reads_in_flight_during_a_truncation_return_their_batch_or_nothing() {
    let machine = machine(Latency::Between(1, 300));
    machine.block_on(async {
        let log = filled(&machine).await;
        log.update_high_watermark(Offset(10));
        log.resign();
        let read_all =
            || together((0..FILES).map(|from| log.read(Offset(from), Isolation::Uncommitted, 1)).collect());
        let (reads, truncated) = both(read_all(), log.truncate_to(Offset(10))).await;
        truncated.unwrap();
        for (from, read) in (0..).zip(reads) {
            match read {
                Ok(read) => {
                    assert!(from >= 10 && read.bytes.is_empty() || read.bytes == batch(from, 1, 1), "{from}")
                }
                Err(error) => {
                    assert!(from > 10 && matches!(error, LogError::OutOfRange { .. }), "{from}: {error}")
                }
            }
        }
        log.initialize_leader_epoch(Epoch(2)).await.unwrap();
        for _ in 10..FILES {
            append(&log, 2, 1).durable().await.unwrap();
        }
        for (from, read) in (0..).zip(read_all().await) {
            assert_eq!(read.unwrap().bytes, batch(from, if from < 10 { 1 } else { 2 }, 1));
        }
    });
}

/// One read follows the other, so one of them waits for the disk when the log end moves.
#[test]
fn a_read_that_a_truncation_overtakes_does_not_return_the_removed_batch() {
    let machine = machine(Latency::Between(1, 3000));
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..3).await;
        let read_until_refused = async {
            loop {
                match log.read(Offset(2), Isolation::Uncommitted, 1).await {
                    Ok(read) => assert_eq!(read.next, log.end_offset()),
                    Err(error) => break error,
                }
            }
        };
        let (error, ()) = both(read_until_refused, async {
            log.truncate_to(Offset(1)).await.unwrap();
        })
        .await;
        assert!(matches!(error, LogError::OutOfRange { .. }), "{error}");
    });
}

#[test]
fn large_fetches_run_two_at_a_time_unless_the_disk_is_slow() {
    const MIB: usize = 1 << 20;
    for (micros, expected) in [(100, &[2, 2, 2, 2][..]), (20_000, &[2, 6])] {
        let machine = machine(Latency::Between(micros, micros));
        let log = machine.block_on(async {
            let mut config = LogConfig::default();
            (config.segment_bytes_max, config.tail_cache_bytes_max, config.check_records) =
                (MIB as u64 * 3 / 2, 0, false);
            let log = try_open(&machine, config).await.unwrap().0;
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            for _ in 0..8 {
                log.append_records(Epoch(1), [vec![7; MIB]]).unwrap().durable().await.unwrap();
            }
            log
        });
        let fetches =
            together((0..8).map(|from| log.read(Offset(from), Isolation::Uncommitted, MIB)).collect());
        let (fetched, opens) = waves(&machine, Op::Open, ".log", fetches);
        assert_eq!(opens, expected);
        assert!((1..).zip(fetched).all(|(next, read)| read.unwrap().next == Offset(next)));
    }
}
