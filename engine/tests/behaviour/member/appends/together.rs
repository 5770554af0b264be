//! Many appends in a short time: their batches, and the turns of the other tasks.

use super::records::{config, decode};
use crate::member::nodes::*;
use crate::support::{Place, Way};
use futures_util::FutureExt;
use futures_util::future::{Either, select};
use kraftlog::bare_log::Isolation;
use kraftlog::codecs::batch::{Batch, Batches};
use kraftlog::prelude::*;
use kraftlog_io::sim::Latency;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use tokio::task::{LocalSet, spawn_local};

#[derive(Default)]
struct Task {
    is_woken: AtomicBool,
}

impl Wake for Task {
    fn wake(self: Arc<Task>) {
        self.is_woken.store(true, Ordering::SeqCst);
    }
}

fn append(leadership: &Leadership, records: usize) -> Commit {
    let record = config(0, "a", Some("b"));
    leadership.append(vec![decode(&record); records]).unwrap()
}

/// An append that is committed, and for which nobody has waited yet.
fn ready_commit(place: &Place, node: &Member, leadership: &Leadership) -> Commit {
    let commit = append(leadership, 1);
    place.run(node.unchecked_log().flush()).unwrap();
    assert_eq!(node.ends().high_watermark, queued_end(leadership));
    commit
}

fn work(place: &Place, ms: u64) {
    place.run(place.rt.sleep(Duration::from_millis(ms)));
}

fn records_in_batches(place: &Place, node: &Member, from: Offset) -> Vec<i32> {
    let read = place.run(node.unchecked_log().read(from, Isolation::Committed, 1 << 20)).unwrap();
    Batches::new(&read.bytes).map(|(_, batch)| batch.unwrap().header().records_count).collect()
}

#[test]
fn appends_that_wait_together_share_a_batch_up_to_its_limit_and_keep_their_offsets() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let (node, leadership) = only_leader(&place, |_| {});
    let first = queued_end(&leadership);

    let commits = [1, 2, 9, 8, 1, 20, 3, 3].map(|records| append(&leadership, records));
    let ends = commits.map(|commit| place.run(commit.committed()).unwrap().0 - first.0);
    assert_eq!(ends, [1, 3, 12, 20, 21, 41, 44, 47]);
    assert_eq!(records_in_batches(&place, &node, first), [20, 1, 20, 6]);
}

// `--at TIME` must not keep a record that is later than that time.
#[test]
fn a_shared_batch_has_the_time_of_its_last_append() {
    let place = Place::simulated(1, Latency::Between(10_000, 10_000));
    let (node, leadership) = only_leader(&place, |_| {});

    // The second and the third append wait for the sync of the first one.
    let [_, (second_ms, _), (third_ms, commit)] = [(); 3].map(|()| {
        work(&place, 2);
        (place.rt.now().as_millis() as i64, append(&leadership, 1))
    });
    assert!(second_ms < third_ms);
    assert_eq!(leadership.image().unwrap().provenance().timestamp_ms, third_ms);

    let end = place.run(commit.committed()).unwrap();
    let read = place.run(node.unchecked_log().read(end - 1, Isolation::Committed, 1)).unwrap();
    let header = *Batch::parse(&read.bytes).unwrap().header();
    assert_eq!((header.records_count, header.max_timestamp), (2, third_ms));
}

#[test]
fn a_shared_batch_has_at_most_64_kib_and_no_append_with_more_than_30_records() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let (node, leadership) = only_leader(&place, |options| options.batch_records_max = 10_000);
    let (first, latencies) = (queued_end(&leadership), node.metrics().append_latency().count());

    let _ = [30, 30, 31].map(|records| append(&leadership, records));
    let large = config(0, "a", Some(&"x".repeat(20_000)));
    let _ = [(); 5].map(|()| leadership.append([decode(&large)]).unwrap());
    place.run(node.unchecked_log().flush()).unwrap();

    assert_eq!(records_in_batches(&place, &node, first), [60, 31, 3, 2]);
    assert_eq!(node.metrics().append_latency().count(), latencies + 8);
}

#[test]
fn appends_in_a_shared_batch_keep_their_space_in_the_queue_until_it_is_written() {
    let place = Place::simulated(1, Latency::Between(1_000, 1_000));
    let (_node, leadership) = only_leader(&place, |options| options.queue_bytes_max = 40_000);
    let large = config(0, "a", Some(&"x".repeat(20_000)));
    let append = || leadership.append([decode(&large)]);

    let [_, second] = [append().unwrap(), append().unwrap()];
    place.run(place.rt.sleep(Duration::from_micros(500)));
    assert_eq!(append().unwrap_err().kind(), ErrorKind::Retry);

    place.run(second.committed()).unwrap();
    place.run(leadership.room()).unwrap();
    let _ = append().unwrap();
}

#[test]
fn the_markers_of_a_transaction_share_no_batch() {
    for check_records in [true, false] {
        let place = Place::simulated(1, Latency::Between(1, 20));
        let (node, leadership) = only_leader(&place, |options| options.check_records = check_records);
        let first = queued_end(&leadership);

        let [.., last] = [1, 40, 1].map(|records| append(&leadership, records));
        place.run(last.committed()).unwrap();
        assert_eq!(records_in_batches(&place, &node, first), [1, 2, 20, 20, 1, 1]);
    }
}

// Some clients waited for more than a second, while another one appended in a loop.
#[test]
fn a_timer_of_tokio_ends_beside_a_loop_of_appends_that_never_has_to_wait() {
    // tokio looks at its timers after 61 polls in any case.
    const APPENDS_MAX: usize = 50;

    for awaits_commit in [true, false] {
        let place = Place::new(Way::Portable);
        let (node, leadership) = only_leader(&place, |_| {});
        let tokio = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();

        let appends = async move {
            let timer = spawn_local(tokio::time::sleep(Duration::from_millis(1)));
            for _ in 0..APPENDS_MAX {
                let (commit, until) =
                    (append(&leadership, 1), place.rt.monotonic() + Duration::from_millis(2));
                let is_committed = || node.ends().high_watermark == queued_end(&leadership);
                while !is_committed() || place.rt.monotonic() < until {
                    std::thread::yield_now();
                }

                if awaits_commit {
                    commit.committed().await.unwrap();
                } else {
                    leadership.room().await.unwrap();
                }
            }

            assert!(timer.is_finished(), "awaits_commit: {awaits_commit}");
            node.close().await.unwrap();
        };
        LocalSet::new().block_on(&tokio, async { spawn_local(appends).await.unwrap() });
    }
}

#[test]
fn a_commit_that_had_to_wait_does_not_pause_too() {
    let place = Place::simulated(1, Latency::Between(1_000, 1_000));
    let (_node, leadership) = only_leader(&place, |_| {});
    let waker = Waker::from(Arc::new(Task::default()));
    let context = &mut Context::from_waker(&waker);

    for _ in 0..20 {
        let commit = append(&leadership, 1);
        let mut wait = pin!(commit.committed());
        assert!(wait.as_mut().poll(context).is_pending());

        work(&place, 100);
        assert!(wait.poll(context).is_ready());
    }
}

#[test]
fn only_some_commits_that_are_ready_at_once_pause() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let (node, leadership) = only_leader(&place, |_| {});
    let task = Arc::new(Task::default());
    let waker = Waker::from(Arc::clone(&task));
    let context = &mut Context::from_waker(&waker);

    let mut pauses = Vec::new();
    for number in 1..=40 {
        let commit = ready_commit(&place, &node, &leadership);
        // The last ones follow each other too closely for a pause.
        work(&place, u64::from(number <= 24));

        let mut wait = pin!(commit.committed());
        if wait.as_mut().poll(context).is_pending() {
            pauses.push(number);
            assert!(!task.is_woken.load(Ordering::SeqCst), "a runtime looks at its timers when it is idle");

            work(&place, 1);
            assert!(task.is_woken.swap(false, Ordering::SeqCst));
            assert!(matches!(wait.poll(context), Poll::Ready(Ok(_))));
        }
    }
    assert_eq!(pauses, [8, 16, 24]);
}

#[test]
fn a_commit_is_seen_at_once_by_a_caller_that_only_asks_and_after_the_end_of_the_leadership() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let (node, leadership) = only_leader(&place, |_| {});
    let commit = ready_commit(&place, &node, &leadership);
    work(&place, 10);
    for _ in 0..20 {
        assert!(matches!(commit.committed().now_or_never(), Some(Ok(_))));
        assert!(pin!(commit.committed()).poll(&mut Context::from_waker(Waker::noop())).is_ready());
    }

    let _ = leadership.resign();
    for _ in 0..20 {
        let (committed, ended) = (pin!(commit.committed()), pin!(leadership.ended()));
        assert!(matches!(place.run(select(committed, ended)), Either::Left((Ok(_), _))));
    }
}
