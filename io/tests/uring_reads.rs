//! Reads with io_uring: more of them at once than the ring has entries, and reads whose futures are dropped.

#![cfg(target_os = "linux")]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use bytes::{Bytes, BytesMut};
use kraftlog_io::{
    BackendChoice, BackendError, BoxFuture, Disk, File, IoError, LocalFuture, OpenHow, ThreadRt,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::task::{Context, Waker};

const READS: usize = 200;
const BYTES: usize = 1000;

/// Runs a test in a lane with a ring, and waits until the lane has ended. Prints a message without io_uring.
fn in_a_lane(test: impl FnOnce(Arc<dyn Disk>, PathBuf) -> LocalFuture<'static, ()> + Send + 'static) {
    let dir = tempfile::tempdir().unwrap();
    let rt = match ThreadRt::open(dir.path(), BackendChoice::Uring) {
        Ok((rt, _)) => rt,
        Err(BackendError::Unsupported { reason }) => {
            kraftlog_not_run::not_run!("{reason}");
            return;
        }
        Err(error) => panic!("{error:?}"),
    };
    let (tell, told) = channel();
    let path = dir.path().join("file");
    let lane = move |disk| -> LocalFuture<'static, ()> {
        Box::pin(async move {
            test(disk, path).await;
            tell.send(()).unwrap();
        })
    };
    rt.spawn_busy_lane("test", dir.path(), Box::new(lane)).unwrap();
    told.recv().expect("the lane panicked");
}

/// A file with [`READS`] parts, each with its own byte.
async fn file_of_parts(disk: &dyn Disk, path: &Path) -> Arc<dyn File> {
    let file = disk.open(path, OpenHow::CreateNew { mode: 0o644 }).await.unwrap();
    let parts = (0..READS).map(|part| Bytes::from(vec![part as u8; BYTES])).collect();
    file.write_at(0, parts).await.unwrap();
    file
}

/// All reads, in the ring as far as it has space.
fn begin(file: &dyn File) -> Vec<BoxFuture<'_, Result<BytesMut, IoError>>> {
    let read = |part| file.read_at((part * BYTES) as u64, BYTES, BytesMut::new());
    let mut reads: Vec<_> = (0..READS).map(read).collect();
    for read in &mut reads {
        assert!(read.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }
    reads
}

#[test]
fn more_concurrent_reads_than_ring_entries_are_all_complete() {
    in_a_lane(|disk, path| {
        Box::pin(async move {
            let file = file_of_parts(&*disk, &path).await;
            for (part, read) in begin(&*file).into_iter().enumerate() {
                assert!(read.await.unwrap() == vec![part as u8; BYTES], "read {part}");
            }
        })
    });
}

#[test]
fn dropped_reads_do_not_affect_later_ones() {
    in_a_lane(|disk, path| {
        Box::pin(async move {
            let file = file_of_parts(&*disk, &path).await;
            drop(begin(&*file));
            let read = file.read_at(BYTES as u64, BYTES, BytesMut::new()).await.unwrap();
            assert!(read == vec![1; BYTES]);
            // The lane ends while these are in flight.
            drop(begin(&*file));
        })
    });
}

/// Its thread never slept, so nothing was submitted, and the ring was taken for one that does not answer.
#[test]
fn a_lane_that_always_wakes_itself_gets_its_answers() {
    in_a_lane(|disk, path| {
        Box::pin(async move {
            let mut created = disk.create_dir(&path);
            let restless = std::future::poll_fn(|context| {
                context.waker().wake_by_ref();
                created.as_mut().poll(context)
            });
            restless.await.unwrap();
        })
    });
}
