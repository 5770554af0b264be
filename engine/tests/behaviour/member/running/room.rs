//! Back pressure.

use super::{Delay, Running};
use crate::member::nodes::*;
use futures_util::future::{FutureExt, join, join_all};
use futures_util::stream::{FuturesUnordered, StreamExt};
use kraftlog::LogConfig;
use kraftlog::codecs::metadata::NoOpRecord;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;

/// A small one of each kind.
pub(super) const LIMITS: [fn(&mut LogConfig); 2] =
    [|options| options.uncommitted_records_max = 5, |options| options.queue_bytes_max = 1000];

pub(super) fn limited(voters: i32, limit: impl Fn(&mut LogConfig)) -> Running {
    Running::new(1, voters).restarted(|place, config| builder(place, config).log_options(&limit))
}

fn append(leadership: &Leadership, prefix: &str, count: usize) -> Result<Commit, EngineError> {
    let names = Vec::from_iter((0..count).map(|number| format!("{prefix}-{number}")));
    leadership.append(names.iter().map(|name| topic(name)))
}

#[test]
fn appends_are_refused_at_the_limit_until_a_commit_makes_room() {
    let quorum = limited(2, |options| options.uncommitted_records_max = 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        append(&leadership, "large", 100).unwrap().committed().await.unwrap();

        for name in ["a", "b", "c"] {
            let _ = append(&leadership, name, 1).unwrap();
        }
        assert!(matches!(retry(append(&leadership, "d", 3)), QuorumError::NoRoom { .. }));
        leadership.room().await.unwrap();
        let _ = append(&leadership, "d", 3).unwrap();

        quorum.cut_off.set(Some(leader));
        assert_eq!(leadership.room().await.unwrap_err().kind(), ErrorKind::LeadershipEnded);
    });
}

#[test]
fn clients_that_wait_for_room_are_refused_by_neither_limit() {
    for limit in LIMITS {
        let quorum = limited(2, limit);
        quorum.run(async {
            let (_, leadership) = quorum.settled().await;
            let client = async |id| {
                for round in 0..10 {
                    leadership.room().await.unwrap();
                    let _ = append(&leadership, &format!("{id}-{round}"), 2).unwrap();
                }
            };

            join_all((0..8).map(client)).await;
            assert_eq!(leadership.read().await.unwrap().topics().len(), 161);
        });
    }
}

#[test]
fn an_append_of_any_size_is_accepted_unless_the_queue_is_full() {
    let quorum = limited(2, |options| options.queue_bytes_max = 1000);
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        let _ = append(&leadership, "small", 15).unwrap();
        let _ = append(&leadership, "large", 100).unwrap();
        assert_eq!(append(&leadership, "next", 100).unwrap_err().kind(), ErrorKind::Retry);

        leadership.room().await.unwrap();
        append(&leadership, "next", 100).unwrap().committed().await.unwrap();
    });
}

#[test]
fn room_waits_for_the_followers_while_half_of_the_bytes_of_the_queue_are_not_committed() {
    let quorum = limited(2, |options| options.queue_bytes_max = 20_000);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        quorum.delay(1 - leader, Delay { name: ".log", sync_ms: 1500 });

        // Each batch has about 100 bytes.
        let mut appends = 0;
        while quorum.timeout(100, leadership.room()).await.is_some() {
            append_own_batch(&leadership, &quorum.nodes[leader], &format!("t{appends}")).await;
            appends += 1;
            assert!(appends < 120);
        }
        assert!(appends > 80, "{appends}");

        // Only `room` has this limit.
        let _ = append(&leadership, "more", 1).unwrap();
        leadership.room().await.unwrap();
    });
}

#[test]
fn room_and_reads_wait_for_the_disk_of_a_leader_whose_followers_have_committed() {
    let quorum = limited(3, |options| options.queue_bytes_max = 200);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        quorum.delay(leader, Delay { name: "", sync_ms: 200 });

        append(&leadership, "a", 15).unwrap().committed().await.unwrap();
        leadership.room().await.unwrap();
        append(&leadership, "b", 15).unwrap().committed().await.unwrap();
        leadership.read().await.unwrap();
    });
}

/// A client that appended in a loop kept its thread, until the followers elected another leader.
#[test]
fn room_and_reads_let_other_tasks_run_also_if_they_need_not_wait() {
    let quorum = Running::new(1, 1);
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        assert!(leadership.room().now_or_never().is_none() && leadership.read().now_or_never().is_none());
    });
}

#[test]
fn a_release_of_room_wakes_only_the_writes_that_fit() {
    // A long wait for one commit makes them leave the line for a while.
    [0, 2200].into_iter().for_each(expect_few_polls);
}

fn expect_few_polls(slow_sync_ms: u64) {
    const WRITES: u32 = 200;
    let (quorum, polls) = (limited(2, |options| options.uncommitted_records_max = 2), Cell::new(0));
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        let write = async |_| {
            let mut write = pin!(leadership.write(|_, records| {
                records.push(NoOpRecord::default());
                Ok(())
            }));
            let counted = poll_fn(|task| {
                polls.update(|count| count + 1);
                write.as_mut().poll(task)
            });
            counted.await.unwrap();
        };

        // Each future of this stream has a waker of its own.
        let writes = FuturesUnordered::from_iter((0..WRITES).map(write)).count();
        let slow_sync = async {
            while polls.get() < 4 * WRITES {
                quorum.sleep(1).await;
            }
            (0..2).for_each(|at| quorum.delay(at, Delay { name: "", sync_ms: slow_sync_ms }));
            quorum.sleep(100).await;
            (0..2).for_each(|at| quorum.delay(at, Delay::default()));
        };
        join(writes, slow_sync).await;
    });
    let polls_max = if slow_sync_ms == 0 { 10 } else { 15 };
    assert!(polls.get() < polls_max * WRITES, "{polls:?}");
}
