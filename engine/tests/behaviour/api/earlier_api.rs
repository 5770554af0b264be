//! A program for the first release (commit 5798dd5). It must build with that release too, so it uses no newer names and no support module.
#![allow(deprecated, reason = "the program is older than the new names")]

use kraftlog::bootstrap::{FileFault, TransactionOrderError};
use kraftlog::codecs::batch::Batch;
use kraftlog::format::{EntryPart, Layout};
use kraftlog::io::disk::LocalFuture;
use kraftlog::io::rt::{BoxFuture, block_on};
use kraftlog::io::{BackendChoice, PortableDisk};
use kraftlog::node::{Ensemble, StartOptions};
use kraftlog::scram::ScramProblem;
use kraftlog::snapshot::{self, SnapshotHead};
use kraftlog::{
    Cut, Epoch, ErrorKind, FlushError, HighWatermarkError, LogConfig, MetadataDir, MetadataLog, Offset,
    SnapshotId, ValidBehind,
};
use std::time::Duration;

const NO_OP: [u8; 4] = [1, 20, 0, 0];

#[test]
fn a_program_with_the_old_names_runs() {
    let temporary = tempfile::tempdir().unwrap();
    let path = temporary.path().canonicalize().unwrap();
    let (part, disk) = (path.join("__cluster_metadata-0"), PortableDisk::new());
    let dir = MetadataDir::open_blocking(&path, BackendChoice::Portable).unwrap();
    let (log, _) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
    log.initialize_leader_epoch_blocking(Epoch(1)).unwrap();
    log.append_records(Epoch(1), [NO_OP]).unwrap().durable_blocking().unwrap();
    let flush: LocalFuture<'_, Result<(), FlushError>> = Box::pin(log.flush());
    block_on(flush).unwrap();
    let sleep: BoxFuture<()> = log.dir().rt().sleep(Duration::ZERO);
    block_on(sleep);

    let (metrics, nanos) = (log.metrics().snapshot(), log.metrics().commit_nanos());
    assert_ne!(nanos, 0);
    assert!(metrics.contains(&("kraftlog_commit_nanoseconds_total", nanos)));
    assert_eq!(metrics[0], ("kraftlog_batches_appended_total", 1));
    assert_eq!(metrics.last().unwrap().0, "kraftlog_uring");

    let _ = log.update_high_watermark(Offset(1));
    let id = SnapshotId::new(1, 1);
    let frozen = log.create_snapshot_blocking(id).unwrap().freeze_blocking().unwrap();
    assert_eq!(block_on(snapshot::list(&*disk, &part)).unwrap().len_of(id), Some(frozen.bytes));
    let file = std::fs::read(snapshot::checkpoint_path(&part, id)).unwrap();
    let head = SnapshotHead::from_batch(&Batch::check(&file).unwrap()).unwrap();
    assert_eq!(&head, log.open_snapshot_blocking(id).unwrap().head());

    let dir = log.dir().clone();
    log.close_blocking().unwrap();
    // After a clean close, extra bytes would be corruption.
    std::fs::remove_file(part.join("kraftlog.state")).unwrap();
    let segment = part.join("00000000000000000000.log");
    std::fs::write(&segment, [std::fs::read(&segment).unwrap(), vec![7; 5]].concat()).unwrap();
    let (log, report) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
    assert!(matches!(report.torn_tail, Some(Cut { bytes: 5, end: Offset(1), .. })));
    log.clone().close_blocking().unwrap();
    assert_eq!(log.dir().path(), path);

    let ensemble = block_on(Ensemble::load(&*disk, std::slice::from_ref(&path), &path));
    let mut random = || log.dir().rt().random();
    assert_ne!(ensemble.fresh_directory_id(&mut random), ensemble.fresh_directory_id(&mut random));
    assert_eq!(Layout::default(), Layout::V4_4);
    assert!(!StartOptions::default().discover_cluster_id);
    let error = HighWatermarkError { offset: Offset(2), start: Offset(0), end: Offset(1) };
    assert_eq!(error.kind(), ErrorKind::Invalid);
}

#[expect(dead_code, reason = "the old patterns must build")]
fn patterns(
    errors: (TransactionOrderError, FlushError, ValidBehind),
    faults: (EntryPart, FileFault, ScramProblem),
) -> bool {
    matches!(
        errors,
        (TransactionOrderError::EndOutside { .. }, FlushError::Closed, ValidBehind { batches: 1, .. })
    ) && matches!(faults, (EntryPart::Whole, FileFault::BehindFooter, ScramProblem::BehindQuote))
}
