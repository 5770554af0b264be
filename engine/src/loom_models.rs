//! Rules that must hold in every order of the threads, tried by loom: two or three threads and one rule each, with the
//! types that the lanes use.
//!
//! ```text
//! RUSTFLAGS="--cfg loom" cargo test --profile loom -p kraftlog-core --no-default-features --lib loom_models
//! ```
//!
//! In one run, a thread is interrupted at most three times where it could continue, unless `LOOM_MAX_PREEMPTIONS` is set;
//! no known fault needs more. A lost wake-up shows as loom's `deadlock`: a future is polled again only after it was woken.
//! The registry of locked directories and the task of a lane have their models in `kraftlog-io`.

use crate::lane::commit_delay::{CommitDelay, Wait};
use crate::lane::shared::answer::{Outcome, Outcomes};
use crate::log_state::log::Ends;
use crate::sync::fence::Fence;
use crate::sync::observed::{Observed, View};
use crate::sync::oneshot::oneshot;
use crate::sync::queue::{Queue, Woken};
use crate::sync::semaphore::Semaphore;
use crate::sync::{AtomicBool, AtomicU64, Ordering};
use crate::values::error::QueueClosed;
use crate::values::ids::Offset;
use kraftlog_io::{IoError, Op};
use loom::future::block_on;
use loom::thread;
use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Context, Waker};
use std::time::Duration;

const PREEMPTIONS_MAX: usize = 3;

fn model(run: impl Fn() + Sync + Send + 'static) {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound.get_or_insert(PREEMPTIONS_MAX);
    builder.check(run);
}

/// Takes from a queue until it is closed and empty, as a lane does.
async fn drain<S>(queue: &Queue<u32, S>) -> Vec<u32> {
    let (mut taken, mut all) = (VecDeque::new(), Vec::new());
    while queue.take(&mut taken).await {
        all.extend(taken.drain(..));
    }
    all
}

#[test]
fn operations_of_two_threads_are_taken_once_and_in_the_order_of_the_pushes() {
    model(|| {
        // The state counts the pushes, so each operation has its number in the order.
        let queue = Arc::new(Queue::new(0));
        let push = |queue: &Queue<u32, u32>| {
            queue.push_with(|count| {
                *count += 1;
                Ok::<_, QueueClosed>((*count, *count))
            })
        };
        let other = {
            let queue = Arc::clone(&queue);
            thread::spawn(move || push(&queue).expect("open"))
        };
        let lane = {
            let queue = Arc::clone(&queue);
            thread::spawn(move || block_on(drain(&queue)))
        };
        let ours = push(&queue).expect("open");
        let theirs = other.join().expect("no panic");
        assert_ne!(ours, theirs, "two pushes with one number");
        queue.close();
        assert_eq!(lane.join().expect("no panic"), [1, 2]);
    });
}

/// Serves a queue whose lane can be borrowed, until it is closed or `count` operations are done. The lane is the list of them; `None`
/// if it was dropped.
async fn serve(queue: &Queue<u32, (), Vec<u32>>, count: usize) -> Option<Vec<u32>> {
    let mut done = Vec::new();
    loop {
        queue.with(|(), waiting| done.extend(waiting.drain(..)));
        if done.len() == count {
            return Some(done);
        }
        let (awake, woken) = queue.sleep(done, None).await?;
        done = awake;
        if woken == Woken::Closed {
            return Some(done);
        }
    }
}

fn push(op: u32) -> impl FnOnce(&mut (), &mut VecDeque<u32>) -> Result<(), QueueClosed> {
    move |(), waiting| {
        waiting.push_back(op);
        Ok(())
    }
}

/// Serves the queue on a thread, until it is closed or two operations are done.
fn start_lane(queue: &Arc<Queue<u32, (), Vec<u32>>>) -> thread::JoinHandle<Option<Vec<u32>>> {
    let queue = Arc::clone(queue);
    thread::spawn(move || block_on(serve(&queue, 2)))
}

#[test]
fn a_lane_that_gathers_is_woken_by_the_last_operation_by_one_that_may_not_wait_and_by_the_close() {
    let clients: [fn(&Queue<u32>); 3] = [
        |queue| [1, 2].into_iter().for_each(|op| queue.push(op).expect("open")),
        |queue| queue.push(0).expect("open"),
        |queue| queue.close(),
    ];
    for (client, queued) in clients.into_iter().zip([2, 1, 0]) {
        model(move || {
            let queue = Arc::new(Queue::new(()));
            let other = Arc::clone(&queue);
            let client = thread::spawn(move || client(&other));

            block_on(queue.gather(
                2,
                |ops, count| ops.len() >= count || ops.contains(&0),
                Box::pin(std::future::pending()),
            ));
            assert_eq!(queue.with(|(), waiting| waiting.len()), queued);
            client.join().expect("no panic");
        });
    }
}

#[test]
fn operations_are_done_once_by_the_lane_or_by_a_client_that_borrows_it() {
    model(|| {
        let queue = Arc::new(Queue::new(()));
        let lane = start_lane(&queue);
        let client = |op| {
            let queue = Arc::clone(&queue);
            move || {
                let queued = queue.change_and_borrow(push(op));
                if let ((), Some(mut lane)) = queued.expect("open") {
                    let first = queue.with(|(), waiting| waiting.pop_front());
                    lane.get().extend(first);
                    // Only this wakes the lane: the queue is not closed.
                    let has_more = lane.get().len() == 2;
                    lane.give_back(has_more);
                }
            }
        };
        let other = thread::spawn(client(1));
        client(2)();
        other.join().expect("no panic");
        let mut done = lane.join().expect("no panic").expect("the lane is still there");
        done.sort_unstable();
        assert_eq!(done, [1, 2]);
    });
}

/// While the lane waits for its clients, it has no waker in the queue. This models the queue and the rules of that wait, and not
/// `gather.rs` itself, which needs a disk.
#[test]
fn an_operation_that_comes_during_or_after_the_wait_for_a_full_group_is_done_in_order() {
    model(|| {
        let queue = Arc::new(Queue::<u32, (), Vec<u32>>::new(()));
        let client = {
            let queue = Arc::clone(&queue);
            thread::spawn(move || [1, 2].map(|op| queue.push(op).expect("open")))
        };

        let mut commit_delay = CommitDelay::default();
        commit_delay.synced(Duration::from_micros(120));
        let mut wait = Wait::new(2, 0);
        let mut done = Vec::new();
        while commit_delay.may_continue(&wait) {
            queue.with(|(), waiting| done.extend(waiting.drain(..)));
            wait.advance(Duration::from_micros(20), done.len());
        }

        done.extend(block_on(serve(&queue, 2 - done.len())).expect("the lane is still there"));
        client.join().expect("no panic");
        assert_eq!(done, [1, 2]);
    });
}

#[test]
fn a_lane_that_a_client_drops_ends_and_nothing_more_is_queued() {
    model(|| {
        let queue = Arc::new(Queue::new(()));
        let lane = start_lane(&queue);
        let queued = queue.change_and_borrow(push(1));
        match queued.expect("open").1 {
            Some(borrowed) => {
                drop(borrowed);
                assert_eq!(lane.join().expect("no panic"), None);
                assert!(queue.push(2).is_err(), "nobody would do it");
            }
            None => {
                queue.close();
                assert_eq!(lane.join().expect("no panic"), Some(vec![1]));
            }
        }
    });
}

#[test]
fn a_push_during_the_close_is_taken_or_refused_never_lost() {
    model(|| {
        let queue = Arc::new(Queue::new(()));
        let pusher = {
            let queue = Arc::clone(&queue);
            thread::spawn(move || queue.push(7))
        };
        let closer = {
            let queue = Arc::clone(&queue);
            thread::spawn(move || queue.push_last(8))
        };
        let taken = block_on(drain(&queue));
        assert!(closer.join().expect("no panic").is_ok());
        match pusher.join().expect("no panic") {
            Ok(()) => assert_eq!(taken, [7, 8], "the last operation is the last"),
            Err(_) => assert_eq!(taken, [8]),
        }
        assert!(queue.push(9).is_err());
    });
}

#[test]
fn a_single_answer_that_is_awaited_while_it_is_sent_arrives() {
    model(|| {
        let (sender, receiver) = oneshot();
        let lane = thread::spawn(move || sender.send(5));
        assert_eq!(block_on(receiver.get()), Some(5));
        // The answer stays.
        assert_eq!(block_on(receiver.get()), Some(5));
        lane.join().expect("no panic");
    });
}

#[test]
fn two_tasks_that_await_a_single_answer_both_get_it() {
    model(|| {
        let (sender, receiver) = oneshot();
        let receiver = Arc::new(receiver);
        let other = {
            let receiver = Arc::clone(&receiver);
            thread::spawn(move || block_on(receiver.get()))
        };
        let lane = thread::spawn(move || sender.send(5));
        assert_eq!(block_on(receiver.get()), Some(5));
        assert_eq!(other.join().expect("no panic"), Some(5));
        lane.join().expect("no panic");
    });
}

#[test]
fn a_lane_that_ends_without_an_answer_ends_the_wait() {
    model(|| {
        let (sender, receiver) = oneshot::<u32>();
        let lane = thread::spawn(move || drop(sender));
        assert_eq!(block_on(receiver.into_answer()), None);
        lane.join().expect("no panic");
    });
}

/// Appends of one record each that share an answer. An `AppendOp` also has their bytes.
struct Joined {
    calls: usize,
    end: Offset,
    outcomes: Arc<Outcomes>,
}

/// As `Tail::push_batch`, and then `Ticket::durable`. The state of the queue is the next offset.
fn append_and_wait(queue: &Queue<Joined, Offset>) -> (Offset, Outcome) {
    let queued = queue.change(|next, waiting| {
        *next = *next + 1;
        if waiting.is_empty() {
            waiting.push_back(Joined { calls: 0, end: *next, outcomes: Arc::new(Outcomes::new()) });
        }

        let open = &mut waiting[0];
        (open.calls, open.end) = (open.calls + 1, *next);
        Ok::<_, QueueClosed>((Arc::clone(&open.outcomes), open.calls - 1, *next))
    });

    let (outcomes, number, end) = queued.expect("open");
    (end, block_on(outcomes.wait(number, end)))
}

#[test]
fn an_append_that_joins_while_the_lane_takes_the_group_is_answered_after_its_own_sync() {
    model(|| {
        let (queue, synced) = (Arc::new(Queue::new(Offset::ZERO)), Arc::new(AtomicU64::new(0)));
        let clients = [(); 2].map(|()| {
            let (queue, synced) = (Arc::clone(&queue), Arc::clone(&synced));
            thread::spawn(move || {
                let (end, outcome) = append_and_wait(&queue);
                assert!(matches!(outcome, Outcome::Durable));
                assert!(synced.load(Ordering::Relaxed) >= end.0.cast_unsigned(), "{end} is not synced");
            })
        });

        let mut taken: VecDeque<Joined> = VecDeque::new();
        while synced.load(Ordering::Relaxed) < 2 && block_on(queue.take(&mut taken)) {
            for op in taken.drain(..) {
                synced.store(op.end.0.cast_unsigned(), Ordering::Relaxed);
                op.outcomes.durable(op.end);
            }
        }
        clients.into_iter().for_each(|client| client.join().expect("no panic"));
    });
}

#[test]
fn the_tickets_of_a_group_that_is_committed_only_in_part_get_their_own_outcomes() {
    model(|| {
        let outcomes = Arc::new(Outcomes::new());
        let [first, second] = [0, 1].map(|number| {
            let outcomes = Arc::clone(&outcomes);
            thread::spawn(move || block_on(outcomes.wait(number, Offset(number as i64 + 1))))
        });

        outcomes.durable(Offset(1));
        outcomes.end_others(Outcome::Abandoned);
        assert!(matches!(first.join().expect("no panic"), Outcome::Durable));
        assert!(matches!(second.join().expect("no panic"), Outcome::Abandoned));
    });
}

#[test]
fn two_tasks_that_await_one_ticket_are_both_answered() {
    model(|| {
        let outcomes = Arc::new(Outcomes::new());
        let tasks = [(); 2].map(|()| {
            let outcomes = Arc::clone(&outcomes);
            thread::spawn(move || block_on(outcomes.wait(0, Offset(1))))
        });

        outcomes.durable(Offset(1));
        for task in tasks {
            assert!(matches!(task.join().expect("no panic"), Outcome::Durable));
        }
    });
}

fn failed_sync(file: &'static str) -> IoError {
    IoError::new(Op::Sync, file, std::io::ErrorKind::Other)
}

/// The offsets of a log without the rest of its state.
struct Offsets {
    end: i64,
    durable_end: i64,
    fence: Arc<Fence>,
}

impl View for Offsets {
    type Seen = Ends;

    fn view(&self) -> Ends {
        Ends {
            start: Offset(0),
            end: Offset(self.end),
            durable_end: Offset(self.durable_end),
            high_watermark: Offset(0),
            generation: 0,
            is_fenced: self.fence.get().is_some(),
        }
    }
}

fn offsets(end: i64) -> (Arc<Observed<Offsets>>, Arc<Fence>) {
    let fence = Arc::new(Fence::new());
    let offsets = Offsets { end, durable_end: end, fence: Arc::clone(&fence) };
    (Arc::new(Observed::new(offsets)), fence)
}

#[test]
fn everybody_gets_the_first_cause_of_a_fence() {
    model(|| {
        let fence = Arc::new(Fence::new());
        let raise = |fence: &Fence, file| {
            let first = fence.raise(failed_sync(file)).cause.path;
            // After this, the thread never sees the log without the fence.
            assert_eq!(fence.get().map(|fenced| fenced.cause.path.clone()), Some(first.clone()));
            first
        };
        let other = {
            let fence = Arc::clone(&fence);
            thread::spawn(move || raise(&fence, "theirs"))
        };
        let ours = raise(&fence, "ours");
        assert_eq!(ours, other.join().expect("no panic"));
    });
}

#[test]
fn after_the_lane_failed_the_queued_appends_of_a_fenced_log_no_append_is_queued() {
    model(|| {
        let fence = Arc::new(Fence::new());
        let queue = Arc::new(Queue::<u32>::new(()));
        let appender = {
            let (fence, queue) = (Arc::clone(&fence), Arc::clone(&queue));
            thread::spawn(move || {
                // As `MetadataLog::append_*`: the check of the fence and the queueing are one step.
                let append = |op| {
                    queue.push_with(|()| match fence.get() {
                        Some(_) => Err(QueueClosed::ByProgram),
                        None => Ok((op, ())),
                    })
                };
                let (first, second) = (append(1), append(2));
                assert!(first.is_ok() || second.is_err(), "an append after a refused one was queued");
                u32::from(first.is_ok()) + u32::from(second.is_ok())
            })
        };
        // As the lane after a failed sync: it raises the fence, then it fails everything that is queued.
        fence.raise(failed_sync("ours"));
        let failed = queue.with(|(), waiting| std::mem::take(waiting));
        let queued = appender.join().expect("no panic");
        assert_eq!(failed.len(), queued as usize, "an append was queued after the fence");
        assert_eq!(queue.with(|(), waiting| waiting.len()), 0);
    });
}

#[test]
fn a_task_that_waits_for_durability_is_woken_by_a_fence() {
    model(|| {
        let (offsets, fence) = offsets(3);
        let lane = {
            let offsets = Arc::clone(&offsets);
            thread::spawn(move || {
                fence.raise(failed_sync("ours"));
                offsets.wake_all();
            })
        };
        // As `create_snapshot` waits for an offset that never becomes durable.
        let waited = block_on(offsets.wait(|ends| {
            let is_durable = ends.durable_end >= Offset(9);
            (ends.is_fenced || is_durable).then_some(is_durable)
        }));
        assert_eq!(waited, Some(false));
        lane.join().expect("no panic");
    });
}

#[test]
fn a_task_that_begins_to_wait_while_an_offset_changes_is_woken() {
    model(|| {
        let (offsets, _) = offsets(3);
        let lane = {
            let offsets = Arc::clone(&offsets);
            thread::spawn(move || {
                offsets.change(|offsets| offsets.end = 5);
                offsets.change(|offsets| offsets.durable_end = 5);
            })
        };
        let durable = block_on(offsets.wait(|ends| {
            assert!(
                ends.durable_end <= ends.end,
                "durable up to {}, written up to {}",
                ends.durable_end,
                ends.end
            );
            (ends.durable_end >= Offset(5)).then_some(ends.end)
        }));
        assert_eq!(durable, Some(Offset(5)));
        lane.join().expect("no panic");
    });
}

#[test]
fn every_wait_ends_when_the_log_is_closed() {
    model(|| {
        let (offsets, _) = offsets(3);
        let lane = {
            let offsets = Arc::clone(&offsets);
            thread::spawn(move || offsets.close())
        };
        assert_eq!(block_on(offsets.wait(|_| None::<()>)), None);
        lane.join().expect("no panic");
    });
}

#[test]
fn a_wait_that_was_dropped_takes_no_wake_up_from_others() {
    model(|| {
        let (offsets, _) = offsets(3);
        let waiter = {
            let offsets = Arc::clone(&offsets);
            thread::spawn(move || block_on(offsets.wait(|ends| (ends.end >= Offset(4)).then_some(()))))
        };
        // Polled once and dropped, while the other task begins to wait.
        block_on(async {
            let mut dropped = std::pin::pin!(offsets.wait(|_| None::<()>));
            std::future::poll_fn(|context| {
                assert!(dropped.as_mut().poll(context).is_pending());
                std::task::Poll::Ready(())
            })
            .await;
        });
        offsets.change(|offsets| offsets.end = 4);
        assert_eq!(waiter.join().expect("no panic"), Some(()));
    });
}

#[test]
fn bytes_that_are_given_back_reach_the_task_that_waits_for_them() {
    model(|| {
        let budget = Arc::new(Semaphore::new(10));
        let held = budget.try_take(8).expect("nothing is taken yet");
        let out = Arc::new(AtomicBool::new(true));
        let holder = {
            let out = Arc::clone(&out);
            thread::spawn(move || {
                out.store(false, Ordering::SeqCst);
                drop(held);
            })
        };
        let permit = block_on(budget.take(5));
        assert!(!out.load(Ordering::SeqCst), "13 of 10 bytes are taken");
        drop(permit);
        holder.join().expect("no panic");
        assert_eq!(budget.used(), 0);
    });
}

#[test]
fn a_caller_that_waits_for_its_turn_gets_it_when_the_one_before_it_leaves_the_line() {
    model(|| {
        let budget = Arc::new(Semaphore::new(10));
        let _held = budget.try_take(8).expect("nothing is taken yet");
        let mut first = Box::pin(budget.take(5));
        assert!(first.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());

        let second = {
            let budget = Arc::clone(&budget);
            thread::spawn(move || {
                block_on(budget.build_and_take(|| Ok::<_, ()>([0; 2]))).expect("it is built").1
            })
        };
        drop(first);
        let _permit = second.join().expect("no panic");
        assert_eq!(budget.used(), 8 + 2);
    });
}
