//! What fences a log, and what happens to those who wait.

use crate::support::big_batch;
use crate::support::sim_node::{leader, machine, open, part};
use kraftlog::bare_log::{Isolation, MetadataDir};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use std::path::Path;
use std::time::Duration;

/// While a sync was slow, `create_snapshot` looked for its end twenty times a second, because a failed sync
/// woke no task. On the simulated machine, a task that is not woken waits forever.
#[test]
fn a_snapshot_that_waits_for_durability_is_woken_by_the_failed_sync() {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new("/node")).unwrap();
    let machine = Machine::with_disk(disk, Latency::Of(Op::Sync, 1000, 1000), 1);
    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new("/node"), machine.rt(), machine.backend()).await.unwrap();
        let (log, _) = MetadataLog::open(dir, LogConfig::default()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        // The first group also records its size in the state file. That step must be over before syncs fail.
        log.append_records(Epoch(1), [[1_u8, 20, 0, 0]]).unwrap().durable().await.unwrap();
        machine.disk().on_step(|_, step| (step.op == Op::Sync).then_some(Fault::Fails(Errno::IO)));

        let mut watch = log.watch();
        let ticket = log.append_records(Epoch(1), [[1_u8, 20, 0, 0]]).unwrap();
        let ends = watch.changed().await.unwrap();
        assert_eq!((ends.end, ends.durable_end), (Offset(2), Offset(1)), "written, and its sync is running");
        log.update_high_watermark(Offset(2));
        let refused = log.create_snapshot(SnapshotId::new(2, 1)).await.err().unwrap();
        assert!(matches!(refused, SnapshotError::Fenced(_)), "{refused}");
        assert_eq!(ticket.durable().await.unwrap_err().kind(), ErrorKind::Fenced);
    });
}

/// A combined Kafka node opens the log, which removes the zeros after the data, and appends to it long before it finds the lock.
#[test]
fn a_log_to_which_another_process_appends_is_fenced_and_leaves_its_records() {
    let machine = machine(Latency::Between(50, 200));
    machine.block_on(async {
        let (log, mut content) = opened_by_another_process(&machine).await;
        content.extend_from_slice(b"a batch of the other process");
        machine.disk().write(&part(SEGMENT), &content).unwrap();
        machine.rt().sleep(Duration::from_millis(2)).await;
        let refused = log.append_records(Epoch(1), [[1_u8, 20, 0, 0]]).unwrap().durable().await.unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::Fenced, "{refused}");
        drop(log);
        assert_eq!(machine.disk().read(&part(SEGMENT)).unwrap(), content);
    });
}

/// Such an append sets a new file length. After that, a check could not see that another process has changed the length.
#[test]
fn an_append_that_makes_the_file_longer_looks_for_other_processes_without_a_pause() {
    let machine = machine(Latency::Between(50, 200));
    machine.block_on(async {
        let (log, content) = opened_by_another_process(&machine).await;
        let refused = log.append_as_leader(Epoch(1), big_batch(0, 1, 40_000)).unwrap().durable().await;
        assert_eq!(refused.unwrap_err().kind(), ErrorKind::Fenced);
        assert_eq!(machine.disk().read(&part(SEGMENT)).unwrap(), content);
    });
}

const SEGMENT: &str = "00000000000000000000.log";

/// A log with some records, and the content of its segment after another process has opened it too.
async fn opened_by_another_process(machine: &Machine) -> (MetadataLog, Vec<u8>) {
    let log = open(machine).await;
    log.initialize_leader_epoch(Epoch(1)).await.unwrap();
    for _ in 0..10 {
        log.append_records(Epoch(1), [[1_u8, 20, 0, 0]]).unwrap().durable().await.unwrap();
    }
    let mut content = machine.disk().read(&part(SEGMENT)).unwrap();
    let data = content.iter().rposition(|byte| *byte != 0).unwrap() + 1;
    assert!(data < content.len(), "the log has prepared no space");
    content.truncate(data);
    machine.disk().write(&part(SEGMENT), &content).unwrap();
    (log, content)
}

// A loop that read up to the end offset never ended.
#[test]
fn a_fenced_log_can_be_read_up_to_its_end_offset() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        log.append_as_leader(Epoch(1), big_batch(0, 1, 40)).unwrap().durable().await.unwrap();
        machine.disk().on_step(|_, step| (step.op == Op::Sync).then_some(Fault::Fails(Errno::IO)));
        log.append_as_leader(Epoch(1), big_batch(0, 1, 40)).unwrap().durable().await.unwrap_err();

        let fetched = log.read(Offset(0), Isolation::Uncommitted, usize::MAX).await.unwrap();
        assert_eq!((fetched.next, log.end_offset()), (Offset(1), Offset(1)));
    });
}
