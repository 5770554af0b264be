//! A snapshot file: four readers agree on whether it is complete and what it contains. One returns its
//! batches, one reads them on two threads, one only checks them, and one reads through a `Disk`.
#![no_main]

use kraftlog_core::snapshot::{
    SnapshotError, SnapshotFault, SnapshotFile, SnapshotSummary, fold_file, inspect, verify, verify_file,
};
use kraftlog_fuzz::{checksums, scratch};
use kraftlog_io::OpenHow;
use kraftlog_io::sim::Machine;
use libfuzzer_sys::fuzz_target;
use std::num::NonZeroUsize;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

/// Reads a snapshot batch by batch. The summary must match the batches.
fn walk(path: &Path) -> Result<SnapshotSummary, SnapshotError> {
    let mut file = SnapshotFile::open(path)?;
    let (mut batches, mut at) = (0, 0);
    while let Some(batch) = file.next_batch()? {
        at += batch.bytes().len() as u64;
        batches += 1;
        batch.check_crc().expect("the reader checks the batches");
    }
    let summary = file.summary().expect("the snapshot is complete");
    assert_eq!((summary.batches, at), (batches, file.len()));
    Ok(summary)
}

fn fault(error: SnapshotError) -> SnapshotFault {
    match error {
        SnapshotError::Invalid { fault, .. } => fault,
        other => panic!("a file that can be read: {other}"),
    }
}

fn check(bytes: &[u8]) {
    let file = scratch::file(bytes);
    let path = PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()));
    let walked = walk(&path).map_err(fault);
    let verified = verify_file(&path).map_err(fault);
    assert_eq!(walked.is_ok(), verified.is_ok(), "{walked:?} or {verified:?}");
    if let (Ok(walked), Ok(verified)) = (&walked, &verified) {
        assert_eq!(walked, verified);
    }
    let two = NonZeroUsize::new(2).expect("two is not zero");
    let folded = fold_file(&path, two, || 0, |batches, _| *batches += 1).map_err(fault);
    assert_eq!(folded.is_ok(), verified.is_ok(), "{folded:?} or {verified:?}");
    let machine = Machine::new(1);
    let here = Path::new("/checkpoint");
    machine.disk().write(here, bytes).expect("the disk is empty");
    let (sender, receiver) = std::sync::mpsc::channel();
    let len = bytes.len() as u64;
    let lane = move |disk: std::sync::Arc<dyn kraftlog_io::Disk>| {
        Box::pin(async move {
            let file = disk.open(here, OpenHow::Read).await.expect("the file exists");
            let complete = verify(&*file, len).await.expect("the disk has no faults");
            let head = inspect(&*disk, here, len).await.expect("the disk has no faults");
            sender.send((complete, head)).expect("the receiver exists");
        }) as kraftlog_io::LocalFuture<'static, ()>
    };
    machine.rt().spawn_lane("look", Path::new("/"), Box::new(lane)).expect("the machine is running");
    machine.run_until_idle();
    let (complete, head) = receiver.recv().expect("a result");
    assert_eq!(complete, verified);
    // `inspect` does not read the middle, which may be damaged. What `verify` accepts, `inspect` accepts too.
    assert!(complete.is_err() || head.is_ok(), "the file is complete, but: {head:?}");
}

fuzz_target!(|bytes: &[u8]| {
    check(bytes);
    check(&checksums::batches(bytes));
});
