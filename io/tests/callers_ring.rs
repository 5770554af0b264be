//! A lane in the ring of the caller's runtime, at the moments when that runtime or the task ends.
//!
//! A sanitizer cannot see what the kernel does with a buffer. So the buffers here overwrite themselves when they are freed.

#![cfg(all(target_os = "linux", target_env = "gnu", feature = "uring"))]
#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]

use bytes::Bytes;
use futures_util::FutureExt;
use kraftlog_io::task::{move_for_write, unblock, yield_task};
use kraftlog_io::{
    Allocate, BackendChoice, DirLock, IoError, LaneFn, LocalExecutor, Op, OpenHow, Rt, ThreadRt,
};
use std::io::{PipeReader, PipeWriter, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tokio::task::LocalSet;

/// What happens to a lane, in order.
#[derive(Debug)]
enum Event {
    /// With the length of the file at that moment.
    BufferFreed(u64),
    Answered(Result<(), IoError>),
    /// A log would now unlock its directory.
    Ended,
}

fn until_the_end(events: &mpsc::Receiver<Event>) -> Vec<Event> {
    let mut all = Vec::new();
    while !matches!(all.last(), Some(Event::Ended)) {
        all.push(events.recv_timeout(Duration::from_secs(120)).expect("the lane hangs"));
    }
    all
}

struct OnDrop<F: FnMut()>(F);

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        self.0();
    }
}

struct Buffer<F: FnMut()>(Vec<u8>, F);

impl<F: FnMut()> AsRef<[u8]> for Buffer<F> {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl<F: FnMut()> Drop for Buffer<F> {
    fn drop(&mut self) {
        self.1();
        self.0.fill(0);
        std::hint::black_box(&self.0);
    }
}

async fn open_rt() -> Result<Arc<dyn Rt>, String> {
    open_on(&LocalExecutor::tokio_uring(), BackendChoice::Uring).await
}

/// Without a ring, the error says why.
async fn open_on(executor: &LocalExecutor, choice: BackendChoice) -> Result<Arc<dyn Rt>, String> {
    let (rt, report) =
        ThreadRt::open_on(executor, Path::new("."), choice).await.map_err(|error| error.to_string())?;
    if report.backend == "uring" { Ok(rt) } else { Err(report.to_string()) }
}

/// `None` if this machine cannot give its ring to a task.
fn runtime() -> Option<tokio_uring::Runtime> {
    let runtime = tokio_uring::Runtime::new(&tokio_uring::builder()).map_err(|error| error.to_string());
    let usable = runtime.and_then(|runtime| runtime.block_on(open_rt()).map(|_| runtime));
    usable.map_err(|reason| kraftlog_not_run::not_run!("{reason}")).ok()
}

/// Starts a lane that writes `bytes` ones, and returns when the kernel has that call. The lane then calls `in_flight`.
async fn begin_write(path: &Path, bytes: usize, in_flight: fn()) -> mpsc::Receiver<Event> {
    begin_write_on(&LocalExecutor::tokio_uring(), path, bytes, in_flight).await
}

async fn begin_write_on(
    executor: &LocalExecutor,
    path: &Path,
    bytes: usize,
    in_flight: fn(),
) -> mpsc::Receiver<Event> {
    let (events, happened) = mpsc::channel();
    let (tell, submitted) = futures_channel::oneshot::channel();
    let (rt, path) = (open_on(executor, BackendChoice::Uring).await.unwrap(), path.to_owned());

    let (own_rt, at_end, at_free) = (Arc::clone(&rt), events.clone(), events.clone());
    let lane: LaneFn = Box::new(move |disk| {
        let rest = async move {
            let file = disk.open(&path, OpenHow::Write).await.unwrap();
            let freed = move || at_free.send(Event::BufferFreed(path.metadata().unwrap().len())).unwrap();
            let mut write = file.write_at(0, vec![Bytes::from_owner(Buffer(vec![1; bytes], freed))]);

            move_for_write().await;
            assert!(write.as_mut().now_or_never().is_none(), "it was a plain call");
            yield_task().await;
            tell.send(()).unwrap();
            in_flight();
            events.send(Event::Answered(write.await)).unwrap();
        };
        Box::pin(async move {
            let _lock = OnDrop(|| at_end.send(Event::Ended).unwrap());
            own_rt.run_as_task(Box::pin(rest)).await;
        })
    });

    rt.spawn_busy_lane("test", Path::new("."), lane).unwrap();
    submitted.await.unwrap();
    happened
}

#[test]
fn a_runtime_that_is_dropped_or_panics_ends_the_write_before_its_buffer_is_freed() {
    for panics in [false, true] {
        let Some(runtime) = runtime() else { return };
        let file = tempfile::NamedTempFile::new().unwrap();
        let len = || file.path().metadata().unwrap().len();

        let events = runtime.block_on(begin_write(file.path(), 128 << 20, || ()));
        assert!((0..100_000_000).any(|_| len() > 0), "the task has not submitted its write");
        let ended = catch_unwind(AssertUnwindSafe(move || runtime.block_on(async { assert!(!panics) })));
        assert_eq!(ended.is_err(), panics);

        let events = until_the_end(&events);
        let [Event::BufferFreed(len_then), Event::Answered(answer), Event::Ended] = &events[..] else {
            panic!("{events:?}")
        };
        assert_eq!(*len_then, len());
        assert!(!std::fs::read(&file).unwrap().contains(&0));
        assert!(
            answer.as_ref().map_or_else(|error| error.op == Op::Sync, |()| len() == 128 << 20),
            "{answer:?}"
        );
    }
}

/// Its two ends, the path for writing, and the number of its bytes.
fn full_pipe() -> (PipeReader, PipeWriter, String, usize) {
    let (reader, writer) = std::io::pipe().unwrap();
    rustix::io::ioctl_fionbio(&writer, true).unwrap();
    let filled: usize = std::iter::from_fn(|| rustix::io::write(&writer, &[9; 4096]).ok()).sum();
    let path = format!("/proc/self/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&writer));
    (reader, writer, path, filled)
}

/// Lets `begin` write four bytes to a full pipe, where the call stays in flight. Nothing may happen until the pipe is read.
fn with_stuck_write(
    runtime: &tokio_uring::Runtime,
    begin: impl AsyncFnOnce(&Path) -> mpsc::Receiver<Event>,
) -> Vec<Event> {
    let (mut reader, _writer, path, filled) = full_pipe();

    runtime.block_on(async {
        let rt = open_rt().await.unwrap();
        let events = begin(Path::new(&path)).await;
        rt.sleep(Duration::from_millis(100)).await;
        events.try_recv().expect_err("the write is still in flight");

        unblock(move || {
            let mut bytes = vec![0; filled + 4];
            reader.read_exact(&mut bytes).unwrap();
            assert_eq!(bytes[filled..], [1; 4]);
            until_the_end(&events)
        })
        .await
    })
}

#[test]
fn a_task_that_is_dropped_in_a_living_runtime_waits_for_its_write() {
    let Some(runtime) = runtime() else { return };
    let events =
        with_stuck_write(&runtime, async |path| LocalSet::new().run_until(begin_write(path, 4, || ())).await);

    let [Event::BufferFreed(_), Event::Answered(Err(error)), Event::Ended] = &events[..] else {
        panic!("{events:?}")
    };
    assert!(error.op == Op::Sync && error.cause.to_string().contains("open the log again"), "{error:?}");
}

#[test]
#[expect(clippy::disallowed_methods, reason = "a real thread answers late")]
fn a_blocking_call_is_refused_while_a_resting_runtime_has_the_write_of_a_dropped_task() {
    let is_refused = || {
        let (sender, answer) = futures_channel::oneshot::channel();
        let send_later = async {
            std::thread::spawn(move || {
                std::thread::sleep(std::time::Duration::from_millis(200));
                sender.send(())
            });
            answer.await
        };
        catch_unwind(AssertUnwindSafe(|| kraftlog_io::rt::block_on(send_later))).is_err()
    };
    if runtime().is_none() {
        return;
    }
    let runtime = tokio_uring::Runtime::new(&tokio_uring::builder()).unwrap();
    let (_reader, _writer, path, _) = full_pipe();

    let events = runtime.block_on(LocalSet::new().run_until(begin_write(path.as_ref(), 4, || ())));
    assert!(is_refused());

    drop(runtime);
    assert!(!is_refused());
    until_the_end(&events);
}

/// Each case takes half a minute, so they run at the same time.
#[test]
fn nothing_waits_for_ever_for_a_runtime_that_does_not_run() {
    // On this thread, so that "not run" has the name of the test.
    if runtime().is_none() {
        return;
    }

    let write = |drops_task: bool| {
        let Some(runtime) = runtime() else { return };
        let dir = tempfile::tempdir().unwrap();
        let (lock, path) = (DirLock::acquire(dir.path()).unwrap(), dir.path().join("file"));
        let (_reader, _writer, pipe, _) = full_pipe();
        std::os::unix::fs::symlink(pipe, &path).unwrap();

        let begun = begin_write(&path, 4, || ());
        let events = if drops_task {
            runtime.block_on(LocalSet::new().run_until(begun))
        } else {
            runtime.block_on(begun)
        };

        // The buffer stays, also when the task learns what has happened.
        let seen = until_the_end(&events);
        let [Event::Answered(Err(error)), Event::Ended] = &seen[..] else { panic!("{seen:?}") };
        assert!(error.op == Op::Sync && error.cause.to_string().contains("restart the process"), "{error:?}");
        runtime.block_on(async { open_rt().await.unwrap().sleep(Duration::from_millis(50)).await });
        events.try_recv().expect_err("the write is still in flight");

        drop(lock);
        DirLock::acquire(dir.path()).expect_err("the write may still land");
    };
    let open = || {
        let Some(runtime) = runtime() else { return };
        let executor = runtime.block_on(async { LocalExecutor::tokio_uring() });
        let opening = std::thread::spawn(move || {
            kraftlog_io::rt::block_on(open_on(&executor, BackendChoice::Uring)).err()
        });
        assert!(opening.join().unwrap().unwrap().contains("did not run"));
    };

    let in_other_runtime = || {
        let Some(first) = runtime() else { return };
        let ((_reader, _writer, pipe, _), tasks) = (full_pipe(), LocalSet::new());
        let events = first.block_on(tasks.run_until(begin_write(pipe.as_ref(), 4, || ())));

        let second = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let seen = second.block_on(tasks.run_until(unblock(move || until_the_end(&events))));
        assert!(matches!(seen[..], [Event::Answered(Err(_)), Event::Ended]), "{seen:?}");
    };
    let short_pause = || {
        let Some(runtime) = runtime() else { return };
        let file = tempfile::NamedTempFile::new().unwrap();
        let events = runtime.block_on(begin_write(file.path(), 32 << 20, || ()));

        let first = events.recv_timeout(Duration::from_secs(6));
        let mut seen = Vec::from_iter(first);
        seen.extend(runtime.block_on(unblock(move || until_the_end(&events))));
        assert!(
            matches!(seen[..], [Event::BufferFreed(_), Event::Answered(Ok(())), Event::Ended]),
            "{seen:?}"
        );
    };

    std::thread::scope(|scope| {
        scope.spawn(in_other_runtime);
        scope.spawn(short_pause);
        scope.spawn(|| write(false));
        scope.spawn(|| write(true));
        scope.spawn(open);
    });
}

#[test]
fn a_lane_that_panics_ends_only_after_its_write() {
    let Some(runtime) = runtime() else { return };
    let events =
        with_stuck_write(&runtime, async |path| begin_write(path, 4, || panic!("a bug in the lane")).await);
    assert!(matches!(events[..], [Event::BufferFreed(_), Event::Ended]), "{events:?}");
}

#[test]
fn a_task_that_outlives_its_runtime_with_a_write_in_flight_does_not_panic() {
    let Some(first) = runtime() else { return };
    let (file, tasks) = (tempfile::NamedTempFile::new().unwrap(), LocalSet::new());
    let (executor, events) = first.block_on(tasks.run_until(async {
        let executor = LocalExecutor::tokio_uring();
        (executor.clone(), begin_write_on(&executor, file.path(), 32 << 20, || ()).await)
    }));
    drop(first);

    tokio_uring::start(tasks.run_until(async {
        let events = unblock(move || until_the_end(&events)).await;
        assert!(
            matches!(events[..], [Event::BufferFreed(_), Event::Answered(_), Event::Ended]),
            "{events:?}"
        );
        open_on(&executor, BackendChoice::Uring).await.expect("a panic has ended the task");
    }));
}

#[test]
fn the_helper_writes_with_portable_and_beside_a_ring_that_the_kernel_polls() {
    let Some(runtime) = runtime() else { return };
    let report =
        runtime.block_on(async { open_on(&LocalExecutor::tokio_uring(), BackendChoice::Portable).await });
    assert!(report.err().unwrap().contains("`portable` was chosen"));

    let polled = tokio_uring::Runtime::new(
        tokio_uring::builder().uring_builder(tokio_uring::uring_builder().setup_sqpoll(1)),
    );
    let Ok(polled) = polled else { return kraftlog_not_run::not_run!("SQPOLL is not available") };
    // While the thread of the kernel sleeps, the ring lists its entries like any other.
    runtime.block_on(async { open_rt().await.unwrap().sleep(Duration::from_millis(100)).await });
    let opened = polled.block_on(async {
        // An idle runtime would wake that thread.
        tokio_uring::spawn(async {
            loop {
                tokio::task::yield_now().await;
            }
        });
        open_rt().await
    });
    assert!(opened.err().unwrap().contains("SQPOLL"));
}

#[test]
fn one_step_is_preferred_for_a_small_append_to_zeros_and_with_a_ring_also_to_reserved_space() {
    let (temporary, (rt, report)) = (
        tempfile::NamedTempFile::new().unwrap(),
        ThreadRt::from_env_or_portable(Path::new("."), BackendChoice::Uring).unwrap(),
    );
    let has_ring = report.backend == "uring" && report.reason.is_none();

    kraftlog_io::rt::block_on(async {
        for (disk, has_ring) in [(rt.disk(), has_ring), (kraftlog_io::PortableDisk::new(), false)] {
            let file = disk.open(temporary.path(), OpenHow::Write).await.unwrap();
            if let Err(error) = file.allocate(Allocate::Zeros, 0, 4096).await {
                return kraftlog_not_run::not_run!("{error}");
            }
            file.sync_data().await.unwrap();
            let preferred = || [4096, 512 << 10, 513 << 10].map(|bytes| file.prefers_one_step(0, bytes));
            assert_eq!(preferred(), [true, false, false]);

            file.allocate(Allocate::Extend, 4096, 1 << 20).await.unwrap();
            assert_eq!(preferred(), [true, has_ring, false]);
            file.set_len(0).await.unwrap();
            assert_eq!(preferred(), [false; 3]);
        }
    });
}

#[test]
fn outside_of_tokio_uring_the_helper_writes_although_the_process_has_a_ring() {
    let Some(_other) = runtime() else { return };
    let tokio = tokio::runtime::Builder::new_current_thread().build().unwrap();

    let report = LocalSet::new().block_on(&tokio, open_rt()).err().unwrap();
    assert!(report.contains("helper thread") && report.contains("no runtime of tokio-uring"), "{report}");
}

/// Otherwise a fault in the search would only skip the other tests.
#[test]
fn the_ring_is_found_if_the_kernel_lists_its_entries() {
    let Ok(ring) = io_uring::IoUring::new(1) else {
        return kraftlog_not_run::not_run!("io_uring is not available");
    };
    let info =
        std::fs::read_to_string(format!("/proc/self/fdinfo/{}", std::os::fd::AsRawFd::as_raw_fd(&ring)));
    assert_eq!(runtime().is_some(), info.is_ok_and(|info| info.contains("SQEs:")));
}
