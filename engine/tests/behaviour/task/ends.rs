//! A log whose lane is a task, when its executor ends, is never idle, or is used in a wrong way. `io/tests/callers_ring.rs` has the buffers.

use crate::support::{Place, Way, append, batch, big_batch, broker_config, chain, each_seed, wait};
use futures_util::FutureExt;
use kraftlog::bare_log::{AppendError, Isolation, MetadataDir};
use kraftlog::node::{Node, StartOptions};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_io::{BackendChoice, LocalExecutor, ThreadRt};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::{Arc, mpsc};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, ThreadId};
use std::time::Duration;
use tokio::task::{LocalSet, spawn_blocking, spawn_local, yield_now};

async fn leader(way: Way, executor: &LocalExecutor, place: &Place) -> MetadataLog {
    let (log, report) = leader_with(way.choice(), executor, place).await;

    let words = if way == Way::TaskUring { "through the ring" } else { "through a helper thread" };
    assert!(report.contains(words), "{report}");
    log
}

/// A log that leads an epoch, and the report about its back end.
async fn leader_with(
    choice: BackendChoice,
    executor: &LocalExecutor,
    place: &Place,
) -> (MetadataLog, String) {
    let (rt, report) = ThreadRt::open_on(executor, place.path(), choice).await.unwrap();
    let dir = MetadataDir::with_rt(place.path(), rt, report).await.unwrap();
    let (log, report) = MetadataLog::open(dir, LogConfig::default()).await.unwrap();

    log.initialize_leader_epoch(Epoch(1)).await.unwrap();
    (log, report.backend.to_string())
}

async fn commit_and_close(log: MetadataLog) {
    for offset in 0..20 {
        assert_eq!(append(&log, 1, 1).durable().await.unwrap().first, Offset(offset));
    }
    assert!(log.close().await.unwrap().clean);
}

/// Makes five appends.
async fn assert_answered_on_this_thread(log: &MetadataLog) {
    struct TellThread(mpsc::Sender<ThreadId>);

    impl Wake for TellThread {
        fn wake(self: Arc<Self>) {
            self.0.send(thread::current().id()).unwrap();
        }
    }

    let (tell, told) = mpsc::channel();
    let waker = Waker::from(Arc::new(TellThread(tell)));
    for _ in 0..5 {
        let ticket = append(log, 1, 1);
        assert!(pin!(ticket.durable()).poll(&mut Context::from_waker(&waker)).is_pending());
        ticket.durable().await.unwrap();
        assert_eq!(told.recv(), Ok(thread::current().id()));
    }
}

/// Keeps the executor busy for ever. tokio-uring submits nothing while it has a task to run.
fn never_rest() {
    spawn_local(async {
        loop {
            yield_now().await;
        }
    });
    tokio::spawn(std::future::poll_fn(|context| {
        context.waker().wake_by_ref();
        Poll::<()>::Pending
    }));
}

/// True if the end of the executor has fenced the log.
fn end_during_appends(way: Way, seed: u64) -> bool {
    let (place, mut rng) = (Place::new(Way::Portable), fastrand::Rng::with_seed(seed));
    let (panics, bytes) = (rng.bool(), [100, 20_000, 400_000][rng.usize(..3)]);
    let (mut kept, mut tickets) = (None, Vec::new());

    let program = async |executor| {
        let log = kept.insert(leader(way, &executor, &place).await);
        let mut watch = log.watch();
        for _ in 0..rng.usize(1..8) {
            tickets.push(log.append_as_leader(Epoch(1), big_batch(0, 1, bytes)).unwrap());
            if rng.u8(..4) > 0 {
                watch.changed().await;
            }
        }
        assert!(!panics, "a bug of the program");
    };
    assert_eq!(catch_unwind(AssertUnwindSafe(|| way.run(program))).is_err(), panics);

    // The directory is locked again before any ticket is asked.
    drop(kept);
    let lock = place.lock();
    let files = place.everything();
    let acknowledged = tickets.iter().take_while(|ticket| ticket.durable_blocking().is_ok()).count();
    for ticket in &tickets[acknowledged..] {
        let error = ticket.durable_blocking().unwrap_err();
        assert!(
            matches!(error, AppendError::Fenced(_)) && chain(&error).contains("open the log again"),
            "{error:?}"
        );
    }
    place.run(place.rt.sleep(Duration::from_millis(10)));
    assert!(files == place.everything(), "a write has landed after the unlock; SEEDS={seed}");

    let (log, _) = MetadataLog::open_blocking(lock, LogConfig::default()).unwrap();
    assert!(log.end_offset().0 >= acknowledged as i64, "SEEDS={seed}");
    for offset in 0..log.end_offset().0 {
        let read = wait(log.read(Offset(offset), Isolation::Uncommitted, 1)).unwrap();
        assert!(read.bytes == big_batch(offset, 1, bytes), "offset {offset}; SEEDS={seed}");
    }
    acknowledged < tickets.len()
}

in_both_tasks! {
    fn each_ticket_gets_an_answer_when_the_executor_is_dropped_or_panics(way: Way) {
        let fenced = each_seed(0..20).filter(|seed| end_during_appends(way, *seed)).count();
        assert!(way == Way::TaskUring || fenced == 0, "a helper loses no result");
        assert!(way == Way::TaskHelper || fenced > 0 || (0..1000).any(|seed| end_during_appends(way, seed)), "no end has met a write");
    }

    fn a_log_outlives_its_executor(way: Way) {
        let place = Place::new(Way::Portable);
        let (log, executor) = way.run(async |executor| (leader(way, &executor, &place).await, executor));
        place.run(commit_and_close(log));

        let dir = place.run(MetadataDir::open_on(&executor, place.path(), way.choice())).unwrap();
        let (log, report) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
        assert!(report.backend.to_string().contains("a thread appends"), "{}", report.backend);
        assert_eq!(log.close_blocking().unwrap().durable_end, Offset(20));
    }

    fn tickets_are_answered_on_the_thread_of_the_executor(way: Way) {
        let place = Place::new(Way::Portable);
        way.run(async |executor| assert_answered_on_this_thread(&leader(way, &executor, &place).await).await);
    }

    fn an_executor_that_is_never_idle_commits(way: Way) {
        let place = Place::new(Way::Portable);
        way.run(async |executor| {
            never_rest();
            commit_and_close(leader(way, &executor, &place).await).await;
        });
    }

    fn other_threads_append_beside_the_tasks(way: Way) {
        let place = Place::new(Way::Portable);
        way.run(async |executor| {
            let log = leader(way, &executor, &place).await;
            let other = log.clone();
            let thread = spawn_blocking(move || {
                for _ in 0..50 {
                    other.append_and_wait(Epoch(1), batch(0, 1, 1)).unwrap();
                    append(&other, 1, 1).durable_blocking().unwrap();
                }
            });
            for _ in 0..50 {
                append(&log, 1, 1).durable().await.unwrap();
            }
            thread.await.unwrap();
            assert_eq!(log.close().await.unwrap().durable_end, Offset(150));
        });
    }

    /// Helper threads take and release the directory locks. They may still be working for the dropped start when the next one begins.
    fn a_node_starts_at_once_after_a_dropped_start_or_node(way: Way) {
        let place = Place::new(Way::Portable);
        let [data, metadata] = ["data", "metadata"].map(|name| place.path().join(name).display().to_string());

        way.run(async |executor| {
            let mut options = StartOptions::default();
            (options.executor, options.backend) = (Some(executor), way.choice());
            let start = || Box::pin(Node::start_with(broker_config(&data, &metadata), options.clone()));

            for polls in (0..14).cycle().take(42) {
                let (mut dropped, mut left) = (start(), 0..polls);
                std::future::poll_fn(move |context| match dropped.poll_unpin(context) {
                    Poll::Pending if left.next().is_some() => Poll::Pending,
                    _ => Poll::Ready(()),
                })
                .await;

                let node = start().await.unwrap_or_else(|error| panic!("{polls} polls: {}", chain(&error)));
                assert!(node.metadata_dir().backend().to_string().contains("a task of the caller"));
            }
        });
    }
}

/// The appends and the close of another thread waited for ever.
#[test]
fn a_log_continues_while_its_runtime_rests_and_returns_to_its_task_afterwards() {
    let place = Place::new(Way::Portable);
    let (tokio, tasks) = (tokio::runtime::Builder::new_current_thread().build().unwrap(), LocalSet::new());
    let log = tasks
        .block_on(&tokio, async { leader(Way::TaskHelper, &LocalExecutor::new(spawn_local), &place).await });

    let in_other_thread = |work: fn(MetadataLog)| {
        let (log, (done, ended)) = (log.clone(), mpsc::channel());
        thread::spawn(move || {
            work(log);
            done.send(())
        });
        ended.recv_timeout(Duration::from_secs(120)).expect("the log hangs");
    };

    in_other_thread(|log| {
        for offset in 0..5 {
            assert_eq!(append(&log, 1, 1).durable_blocking().unwrap().first, Offset(offset));
        }
    });
    tasks.block_on(&tokio, async {
        yield_now().await;
        append(&log, 1, 1).durable().await.unwrap();
        assert_answered_on_this_thread(&log).await;
    });
    in_other_thread(|log| assert_eq!(log.close_blocking().unwrap().durable_end, Offset(11)));
}

/// Between two runs of its executor, nothing else shows that a thread is async.
#[test]
fn a_blocking_call_on_the_thread_of_the_lane_is_refused_and_changes_nothing() {
    let place = Place::new(Way::Portable);
    let (tokio, tasks) = (tokio::runtime::Builder::new_current_thread().build().unwrap(), LocalSet::new());
    let log = tasks
        .block_on(&tokio, async { leader(Way::TaskHelper, &LocalExecutor::new(spawn_local), &place).await });

    let calls: [&dyn Fn(); 4] = [
        &|| drop(log.append_and_wait(Epoch(1), batch(0, 1, 1))),
        &|| drop(wait(log.flush())),
        &|| drop(log.clone().close_blocking()),
        &|| drop(wait(MetadataDir::open(place.path(), Way::Portable.choice()))),
    ];
    for call in calls {
        let refusal = || catch_unwind(AssertUnwindSafe(call)).unwrap_err();
        for refusal in [refusal(), tasks.block_on(&tokio, async { refusal() })] {
            assert!(refusal.downcast_ref::<&str>().unwrap().contains("await instead"));
        }
    }
    tasks.block_on(&tokio, commit_and_close(log));
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn tasks_that_move_from_tokio_uring_to_another_runtime_continue_with_the_helper() {
    if !Way::TaskUring.is_available() {
        return;
    }
    let (place, tasks) = (Place::new(Way::Portable), LocalSet::new());
    let open = async { leader(Way::TaskUring, &LocalExecutor::tokio_uring(), &place).await };

    let log = tokio_uring::start(tasks.run_until(open));
    tasks.block_on(&tokio::runtime::Builder::new_current_thread().build().unwrap(), commit_and_close(log));
}

/// With `auto`, an append got no answer while the program's own calls waited for another disk.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn auto_commits_while_the_program_blocks_each_worker_of_tokio_uring() {
    /// Linux gives a ring no more workers for files than it has entries.
    const ENTRIES: u32 = 4;

    if !Way::TaskUring.is_available() {
        return;
    }
    let (place, other) = (Place::new(Way::Portable), tempfile::tempdir().unwrap());
    let fifo = other.path().join("fifo");
    assert!(std::process::Command::new("mkfifo").arg(&fifo).status().unwrap().success());

    tokio_uring::builder().entries(ENTRIES).start(async {
        let executor = LocalExecutor::tokio_uring();
        let (log, report) = leader_with(BackendChoice::Auto, &executor, &place).await;

        // The open of a FIFO blocks its worker until there is a reader.
        for _ in 0..4 * ENTRIES {
            spawn_local(tokio_uring::fs::File::create(fifo.clone()));
        }
        let waiting = spawn_local(tokio_uring::fs::File::create(other.path().join("file")));
        tokio::time::sleep(Duration::from_millis(100)).await;

        let committed = tokio::time::timeout(Duration::from_secs(60), commit_and_close(log)).await;
        let _reader = std::fs::File::options().read(true).write(true).open(&fifo).unwrap();

        committed.expect("the appends wait behind the calls of the program");
        assert!(!waiting.is_finished(), "a worker was free");
        assert!(report.contains("through a helper thread; only `uring`"), "{report}");
        waiting.await.unwrap().unwrap();
    });
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn the_log_commits_while_the_program_fills_the_ring_of_tokio_uring() {
    if !Way::TaskUring.is_available() {
        return;
    }
    let fill = async || loop {
        tokio_uring::no_op().await.unwrap();
    };

    for (entries, others, is_never_idle) in [(1, 0, true), (2, 30, true), (2, 30, false), (256, 600, false)] {
        let place = Place::new(Way::Portable);
        tokio_uring::builder().entries(entries).start(async {
            (0..others).for_each(|_| drop(spawn_local(fill())));
            if is_never_idle {
                never_rest();
            }

            let log = leader(Way::TaskUring, &LocalExecutor::tokio_uring(), &place).await;
            commit_and_close(log).await;
        });
    }
}
