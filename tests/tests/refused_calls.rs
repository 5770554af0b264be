//! Appends and snapshots on a thread for which one system call always fails.
//!
//! The log writes and syncs a small group with `pwritev2`. With `sync_file_range`, the disk begins to write a large group before its sync,
//! and writes the pieces of a snapshot.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]
#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]

use bytes::{Bytes, BytesMut};
use kraftlog::bare_log::{AppendError, MetadataDir};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, LogConfig, MetadataLog, SnapshotId};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_io::rt::block_on;
use kraftlog_io::{
    Allocate, AppendSyncError, BackendChoice, DirLock, FileSystem, LaneFn, Op, OpenHow, PortableDisk,
    ThreadRt, together,
};
use rustix::io::Errno;
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    TargetArch, apply_filter,
};
use std::collections::BTreeMap;
use std::time::Duration;

const PREAD: i64 = 17;
const FSYNC: i64 = 74;
const IO_URING_SETUP: i64 = 425;
const IO_URING_ENTER: i64 = 426;
const PWRITEV2: i64 = 328;
const SYNC_FILE_RANGE: i64 = 277;

/// From now on, the call fails on this thread and those that it starts. Without rules, it always fails.
fn refuse(call: i64, rules: Vec<SeccompRule>, errno: Errno) {
    let answer = SeccompAction::Errno(errno.raw_os_error() as u32);
    let calls = BTreeMap::from([(call, rules)]);
    let filter = SeccompFilter::new(calls, SeccompAction::Allow, answer, TargetArch::x86_64).unwrap();
    apply_filter(&BpfProgram::try_from(filter).unwrap()).unwrap();
}

fn open() -> (tempfile::TempDir, MetadataLog) {
    let temporary = tempfile::tempdir().unwrap();
    let dir = block_on(MetadataDir::open(temporary.path(), BackendChoice::Portable)).unwrap();
    let (log, _) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
    block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
    (temporary, log)
}

/// Appends a record that is not known here, with `bytes` bytes.
fn append(log: &MetadataLog, bytes: usize) -> Result<(), AppendError> {
    let mut record = vec![0; bytes];
    record[..2].copy_from_slice(&[1, 20]);
    let mut batch = Vec::new();
    let mut builder = BatchBuilder::new(&mut batch, BatchOptions::data(0, 1, 0));
    builder.append(None, &record).unwrap();
    builder.finish();
    log.append_and_wait(Epoch(1), batch).map(drop)
}

/// Runs on a thread of its own, because a filter cannot be removed.
///
/// Open the log in `run`, so that its threads have the filter too. A caller writes its own append only if the log lane sleeps.
fn while_refused<T: Send>(call: i64, errno: Errno, run: impl FnOnce() -> T + Send) -> T {
    while_refused_if(call, Vec::new(), errno, run)
}

fn while_refused_if<T: Send>(
    call: i64,
    rules: Vec<SeccompRule>,
    errno: Errno,
    run: impl FnOnce() -> T + Send,
) -> T {
    std::thread::scope(|scope| {
        let thread = scope.spawn(|| {
            refuse(call, rules, errno);
            run()
        });
        thread.join().unwrap()
    })
}

/// An old kernel or a sandbox does not know the call, and memory can be short. The plain calls do the same work.
const REFUSALS: [Errno; 5] = [Errno::NOSYS, Errno::PERM, Errno::INVAL, Errno::NOMEM, Errno::AGAIN];

#[test]
fn small_appends_continue_with_plain_calls() {
    for errno in REFUSALS {
        let (_dir, log) = while_refused(PWRITEV2, errno, || {
            let (dir, log) = open();
            // Enough for zeros ahead, which the log writes in a pause.
            (0..400).for_each(|_| append(&log, 4).unwrap());
            let (rt, _) = ThreadRt::open(dir.path(), BackendChoice::Portable).unwrap();
            block_on(rt.sleep(Duration::from_millis(100)));

            (0..50).for_each(|_| append(&log, 4).unwrap());
            (dir, log)
        });
        append(&log, 4).unwrap();
        log.close_blocking().unwrap();
    }
}

#[test]
fn large_appends_continue_without_an_early_begin() {
    for errno in REFUSALS {
        let (_dir, log) = while_refused(SYNC_FILE_RANGE, errno, || {
            let (dir, log) = open();
            append(&log, 3 << 20).unwrap();
            (dir, log)
        });
        append(&log, 3 << 20).unwrap();
        log.close_blocking().unwrap();
    }
}

/// The kernel may report such an error only once.
#[test]
fn a_disk_that_fails_before_the_sync_of_a_large_append_fences_the_log() {
    for errno in [Errno::IO, Errno::NOSPC] {
        while_refused(SYNC_FILE_RANGE, errno, || {
            let (_dir, log) = open();
            let failed = append(&log, 3 << 20);
            assert!(matches!(failed, Err(AppendError::Fenced(_))), "{errno:?}: {failed:?}");
            assert!(matches!(append(&log, 4), Err(AppendError::Fenced(_))));
        });
    }
}

/// Writes a snapshot of several pieces, with a log that is opened on this thread.
fn write_snapshot() -> Result<(), SnapshotError> {
    let (_dir, log) = open();
    append(&log, 4).unwrap();
    log.update_high_watermark(log.durable_end());
    let mut writer =
        log.create_snapshot_blocking(SnapshotId { end_offset: log.durable_end(), epoch: Epoch(1) })?;
    let mut record = vec![0; 1 << 20];
    record[..2].copy_from_slice(&[1, 20]);
    writer.append_blocking(&[record])?;
    writer.freeze_blocking().map(drop)
}

#[test]
fn a_snapshot_is_written_with_plain_syncs() {
    for errno in REFUSALS {
        while_refused(SYNC_FILE_RANGE, errno, || write_snapshot().unwrap());
    }
}

/// The kernel reports a failed write only once, and with some disks its error looks like that of a refused call.
#[test]
fn a_disk_that_fails_to_write_a_piece_of_a_snapshot_fences_the_log() {
    let at = FileSystem::at(&std::env::temp_dir()).unwrap();
    if !["ext4", "xfs"].contains(&at.name) {
        kraftlog_not_run::not_run!("on {}, snapshots are written with plain syncs", at.name);
        return;
    }
    for errno in [Errno::IO, Errno::NOMEM] {
        // A call without flags does nothing, and succeeds.
        let flags = SeccompCondition::new(3, SeccompCmpArgLen::Dword, SeccompCmpOp::Ne, 0).unwrap();
        let rules = vec![SeccompRule::new(vec![flags]).unwrap()];
        let failed = while_refused_if(SYNC_FILE_RANGE, rules, errno, write_snapshot);
        assert!(matches!(failed, Err(SnapshotError::Fenced(_))), "{errno:?}: {failed:?}");
    }
}

/// The call also returns the errors of its sync, and these can look like a full disk or like a refusal.
#[test]
fn an_error_of_a_write_with_its_sync_is_a_failed_sync() {
    let (dir, disk) = (tempfile::tempdir().unwrap(), PortableDisk::new());
    let file = block_on(disk.open(&dir.path().join("file"), OpenHow::CreateNew { mode: 0o644 })).unwrap();
    if let Err(error) = block_on(file.allocate(Allocate::Zeros, 0, 4096)) {
        return kraftlog_not_run::not_run!("{error}");
    }
    block_on(file.sync_data()).unwrap();
    for errno in [Errno::NOSPC, Errno::IO, Errno::INTR].into_iter().chain(REFUSALS) {
        // A call without buffers does nothing, and succeeds.
        let buffers = SeccompCondition::new(2, SeccompCmpArgLen::Dword, SeccompCmpOp::Ne, 0).unwrap();
        let rules = vec![SeccompRule::new(vec![buffers]).unwrap()];
        let append = || block_on(file.append_and_sync(0, &[Bytes::from("new")], None));
        let failed = while_refused_if(PWRITEV2, rules, errno, append);
        assert!(matches!(failed, Err(AppendSyncError::Sync(_))), "{errno:?}: {failed:?}");
    }
}

#[test]
fn a_ring_that_takes_no_entries_reports_its_changes_as_unknown_and_never_makes_them() {
    let dir = tempfile::tempdir().unwrap();
    let rt = match ThreadRt::open(dir.path(), BackendChoice::Uring) {
        Ok((rt, _)) => rt,
        Err(error) => return kraftlog_not_run::not_run!("{error}"),
    };
    let lock = DirLock::acquire(dir.path()).unwrap();
    let (path, (tell, told)) = (dir.path().join("file"), std::sync::mpsc::channel());
    let lane: LaneFn = Box::new(move |disk| {
        Box::pin(async move {
            let file = disk.open(&path, OpenHow::CreateNew { mode: 0o644 }).await.unwrap();
            file.write_at(0, vec![Bytes::from("old")]).await.unwrap();
            refuse(IO_URING_ENTER, Vec::new(), Errno::AGAIN);
            // More reads than the ring has entries wait after the write.
            let context = &mut std::task::Context::from_waker(std::task::Waker::noop());
            let mut write = file.write_at(0, vec![Bytes::from("new")]);
            assert!(write.as_mut().poll(context).is_pending());
            let mut reads: Vec<_> = (0..100).map(|_| file.read_at(0, 3, BytesMut::from("the "))).collect();
            assert!(reads.iter_mut().all(|read| read.as_mut().poll(context).is_pending()));
            let unknown = write.await.unwrap_err();
            assert_eq!(unknown.op, Op::Sync);
            assert!(unknown.cause.to_string().contains("restart the process"), "{unknown:?}");
            for read in reads {
                assert_eq!(read.await.unwrap(), "the old");
            }
            file.append_and_sync(3, &[Bytes::from("er")], None).await.unwrap();
            tell.send(std::fs::read(&path).unwrap()).unwrap();
        })
    });
    rt.spawn_busy_lane("refused", dir.path(), lane).unwrap();
    assert_eq!(
        told.recv_timeout(Duration::from_secs(600)).expect("the lane has panicked, or hangs"),
        b"older"
    );

    drop(lock);
    assert_stays_locked(dir.path());
}

/// The kernel may still make a write, which would land in the records of the next owner.
fn assert_stays_locked(dir: &std::path::Path) {
    let refusal = DirLock::acquire(dir).unwrap_err();
    assert!(refusal.to_string().contains("restart the process"), "{refusal}");

    // Only the lock in the kernel keeps other processes out.
    let inode = std::os::unix::fs::MetadataExt::ino(&dir.join(".lock").metadata().unwrap());
    let locks = std::fs::read_to_string("/proc/locks").unwrap();
    assert!(locks.contains(&format!(":{inode} ")), "{inode}: {locks}");
}

#[cfg(target_env = "gnu")]
#[test]
fn a_task_whose_ring_takes_no_more_entries_fences_its_log_and_keeps_the_directory_locked() {
    // A filter cannot be removed from its thread.
    std::thread::spawn(append_in_a_refused_ring).join().unwrap();
}

#[cfg(target_env = "gnu")]
fn append_in_a_refused_ring() {
    let dir = tempfile::tempdir().unwrap();
    if let Err(error) = ThreadRt::open(dir.path(), BackendChoice::Uring) {
        return kraftlog_not_run::not_run!("{error}");
    }

    let program = async {
        let executor = kraftlog_io::LocalExecutor::tokio_uring();
        let opened = MetadataDir::open_on(&executor, dir.path(), BackendChoice::Uring).await.unwrap();
        let (log, report) = MetadataLog::open(opened, LogConfig::default()).await.unwrap();
        if report.backend.backend != "uring" {
            return kraftlog_not_run::not_run!("{}", report.backend);
        }
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();

        refuse(IO_URING_ENTER, Vec::new(), Errno::AGAIN);

        // The helper writes the first groups, for which it must prepare space.
        let mut failed = None;
        for _ in 0..1000 {
            failed = log.append_records(Epoch(1), [[1u8, 20, 0, 0]]).unwrap().durable().await.err();
            if failed.is_some() {
                break;
            }
        }
        assert!(matches!(failed, Some(AppendError::Fenced(_))), "{failed:?}");
        log.close().await.unwrap_err();
        assert_stays_locked(dir.path());
    };

    match tokio_uring::Runtime::new(&tokio_uring::builder()) {
        // tokio-uring panics if it cannot end its calls in the drop.
        Ok(runtime) => std::mem::ManuallyDrop::new(runtime).block_on(program),
        Err(error) => kraftlog_not_run::not_run!("{error}"),
    }
}

/// The plain calls fail here, so only what goes through the ring succeeds.
#[test]
fn auto_uses_the_ring_for_work_that_runs_together_and_for_nothing_else() {
    let dir = tempfile::tempdir().unwrap();
    let (rt, report) = ThreadRt::from_env_or_portable(dir.path(), BackendChoice::Auto).unwrap();
    let has_ring =
        ThreadRt::open(dir.path(), BackendChoice::Uring).is_ok_and(|(_, uring)| uring.reason.is_none());
    let has_filter = !std::fs::read_to_string("/proc/thread-self/status").unwrap().contains("Seccomp:\t0");
    let is_auto = BackendChoice::from_env_or(BackendChoice::Auto).unwrap() == BackendChoice::Auto;
    if !has_ring || has_filter || !is_auto || FileSystem::at(dir.path()).unwrap().name != "ext4" {
        return kraftlog_not_run::not_run!("the back end is {report}");
    }
    let (disk, path) = (rt.disk(), dir.path().join("file"));
    let file = block_on(disk.open(&path, OpenHow::CreateNew { mode: 0o644 })).unwrap();
    let content: Bytes = (0..4 << 20).map(|at| (at % 251) as u8).collect();
    block_on(file.write_at(0, vec![content.clone()])).unwrap();
    while_refused(FSYNC, Errno::IO, || {
        let synced = block_on(together(vec![file.sync_all(), disk.sync_dir(dir.path())]));
        assert!(synced.iter().all(Result::is_ok), "{synced:?}");
        assert!(block_on(together(vec![file.sync_all()]))[0].is_err());
        assert!(block_on(file.sync_all()).is_err());
    });
    // The first half stays in the page cache. Reads are in it, across its end, after it, and across the end of the file.
    rustix::fs::fadvise(std::fs::File::open(&path).unwrap(), 2 << 20, None, rustix::fs::Advice::DontNeed)
        .unwrap();
    while_refused(PREAD, Errno::IO, || {
        const BYTES: usize = 100_000;
        let read = |part: usize| file.read_at((part * BYTES) as u64, BYTES, BytesMut::new());
        let parts = block_on(together((0..content.len().div_ceil(BYTES)).map(read).collect()));
        assert!(parts.into_iter().flat_map(Result::unwrap).eq(content.iter().copied()));
        assert!(block_on(read(0)).is_err());
    });
}

/// True if this thread has given a sync to a ring of its own. The kernel names the worker for that after the thread.
fn has_worker_of_ring() -> bool {
    let this_thread = std::fs::read_link("/proc/thread-self").unwrap();
    let worker = format!("iou-wrk-{}\n", this_thread.file_name().unwrap().display());

    let mut threads = std::fs::read_dir("/proc/self/task").unwrap().flatten();
    threads.any(|thread| std::fs::read_to_string(thread.path().join("comm")).is_ok_and(|name| name == worker))
}

/// After one ring had found no memory, no later lane of the process got a ring of its own.
#[test]
fn a_lane_gets_its_own_ring_again_after_a_shortage() {
    let dir = tempfile::tempdir().unwrap();
    let rt = match ThreadRt::open(dir.path(), BackendChoice::Uring) {
        Ok((rt, report)) if report.reason.is_none() => rt,
        other => return kraftlog_not_run::not_run!("{:?}", other.map(|(_, report)| report)),
    };
    let lane_has_ring = || {
        let (tell, told) = std::sync::mpsc::channel();
        let path = dir.path().to_owned();
        let lane: LaneFn = Box::new(move |disk| {
            Box::pin(async move {
                disk.sync_dir(&path).await.unwrap();
                tell.send(has_worker_of_ring()).unwrap();
            })
        });
        rt.spawn_busy_lane("busy", dir.path(), lane).unwrap();
        told.recv().unwrap()
    };

    while_refused(IO_URING_SETUP, Errno::NOMEM, || assert!((0..20).all(|_| !lane_has_ring())));
    assert!(lane_has_ring());
}
