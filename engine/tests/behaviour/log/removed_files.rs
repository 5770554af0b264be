//! When files are removed, and when their space becomes free.

use crate::support::follower::{file, follow, id, receive};
use crate::support::sim_node::{machine, try_open};
use crate::support::snapshots::commit_and_snapshot;
use kraftlog::bare_log::{Isolation, LogError};
use kraftlog::{LogConfig, MetadataLog, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};
use std::time::Duration;

/// Ten segments, which are read from disk, and a snapshot of five.
async fn filled(machine: &Machine) -> MetadataLog {
    let mut config = LogConfig::default();
    (config.segment_bytes_max, config.tail_cache_bytes_max, config.clean_every_ms) = (100, 0, 0);
    let (log, _) = try_open(machine, config).await.unwrap();
    follow(&log, 1, 0..10).await;
    commit_and_snapshot(&log, id(5, 1)).await;
    log
}

#[test]
fn a_fenced_log_does_not_continue_a_cleaning() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = filled(&machine).await;
        let mut has_removed = false;
        machine.disk().on_step(move |_, step| {
            has_removed |= step.op == Op::Remove && step.path.extension().is_some_and(|end| end == "log");
            (has_removed && step.op == Op::SyncDir).then_some(Fault::Fails(Errno::IO))
        });
        assert!(matches!(log.delete_before(id(5, 1)).await, Err(LogError::Fenced(_))));
        machine.disk().clear_hook();
        let before = machine.disk().files();
        assert!(matches!(log.clean().await, Err(LogError::Fenced(_))));
        assert_eq!(machine.disk().files(), before);
    });
}

#[test]
fn no_file_stays_open_that_a_truncation_or_a_snapshot_has_removed() {
    let machine = machine(Latency::None);
    let open_files = async || {
        machine.rt().sleep(Duration::from_secs(1)).await;
        machine.disk().open_files()
    };
    machine.block_on(async {
        let log = filled(&machine).await;
        // The writer of the snapshot has read one segment.
        let without_readers = open_files().await - 1;
        log.read(Offset(8), Isolation::Uncommitted, 1).await.unwrap();
        log.truncate_to(Offset(7)).await.unwrap();
        assert_eq!(open_files().await, without_readers);
        log.read(Offset(0), Isolation::Uncommitted, 1).await.unwrap();
        log.snapshot_bytes(id(5, 1), 0, 1).await.unwrap();
        receive(&log, id(100, 1), &file(id(100, 1), 1)).await.unwrap();
        assert_eq!(open_files().await, without_readers);
    });
}
