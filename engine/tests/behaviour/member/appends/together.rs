//! Many appends in a short time: their batches, the other tasks, and the images of the loader.

use super::records::{config, decode};
use crate::member::nodes::*;
use crate::support::Place;
use futures_util::FutureExt;
use kraftlog::Isolation;
use kraftlog::codecs::batch::Batches;
use kraftlog::prelude::*;
use kraftlog_io::Op;
use kraftlog_io::sim::Latency;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

#[derive(Default)]
struct Task {
    is_woken: AtomicBool,
}

impl Wake for Task {
    fn wake(self: Arc<Task>) {
        self.is_woken.store(true, Ordering::SeqCst);
    }
}

fn only_leader(place: &Place) -> (Member, Leadership) {
    let node = voter(place, 1, 1);
    let leadership = place.run(lead(&node, &[]));
    (node, leadership)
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

#[test]
fn appends_that_wait_together_share_a_batch_up_to_its_limit_and_keep_their_offsets() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let (node, leadership) = only_leader(&place);
    let first = queued_end(&leadership);

    let commits = [1, 2, 9, 8, 1, 20, 3, 3].map(|records| append(&leadership, records));
    let ends = commits.map(|commit| place.run(commit.committed()).unwrap().0 - first.0);
    assert_eq!(ends, [1, 3, 12, 20, 21, 41, 44, 47]);

    let read = place.run(node.unchecked_log().read(first, Isolation::Committed, 1 << 20)).unwrap();
    let counts = Batches::new(&read.bytes).map(|(_, batch)| batch.unwrap().header().records_count);
    assert_eq!(Vec::from_iter(counts), [20, 1, 20, 6]);
}

// Some clients waited for more than a second, while another one appended in a loop.
#[test]
fn a_commit_that_is_ready_at_once_lets_the_other_tasks_run_one_time() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let (node, leadership) = only_leader(&place);
    let task = Arc::new(Task::default());
    let waker = Waker::from(Arc::clone(&task));
    let context = &mut Context::from_waker(&waker);

    for _ in 0..3 {
        let commit = ready_commit(&place, &node, &leadership);
        let mut first_wait = pin!(commit.committed());
        assert!(first_wait.as_mut().poll(context).is_pending());
        assert!(task.is_woken.swap(false, Ordering::SeqCst));
        assert!(matches!(first_wait.poll(context), Poll::Ready(Ok(_))));

        // A `select` makes a new future in each round.
        assert!(matches!(pin!(commit.committed()).poll(context), Poll::Ready(Ok(_))));
    }
}

#[test]
fn a_caller_that_only_asks_sees_a_commit_at_once() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let (node, leadership) = only_leader(&place);

    let commit = ready_commit(&place, &node, &leadership);
    assert!(matches!(commit.committed().now_or_never(), Some(Ok(_))));
}

#[test]
fn a_busy_loader_rests_for_at_most_100_ms_and_only_while_nobody_asks() {
    // The records come from the disk, so an image of many takes some time.
    let place = Place::simulated(1, Latency::Of(Op::Read, 500, 500));
    let node = voter(&place, 1, 1);
    place.run(node.close()).unwrap();
    let builder = builder(&place, node.config().clone());
    let node = place.run(builder.log_options(|options| options.tail_cache_bytes_max = 0).start()).unwrap();
    let leadership = place.run(lead(&node, &[]));

    let pause = |ms| place.run(place.rt.sleep(Duration::from_millis(ms)));
    let loaded_end = || Offset(node.loader().image().provenance().end_offset);
    let large = config(0, "a", Some(&"x".repeat(20_000)));
    let commit_and_pause = |commit: Commit| {
        let end = place.run(commit.committed()).unwrap();
        pause(30);
        end
    };
    // The first image uses up an earlier question, and the second one begins the rest.
    let commit_during_rest = || {
        pause(200);
        for _ in 0..2 {
            commit_and_pause(leadership.append(vec![decode(&large); 100]).unwrap());
        }
        commit_and_pause(append(&leadership, 1))
    };

    let end = commit_during_rest();
    assert!(loaded_end() < end);
    pause(20);
    assert_eq!(loaded_end(), end);

    let end = commit_during_rest();
    pause(100);
    assert_eq!(loaded_end(), end);
}
