//! Disks that hang, or are slower than the timers. All times are simulated.

use super::nodes::*;
use super::running::{Delay, Running};
use crate::support::{Place, each_seed};
use futures_util::FutureExt;
use kraftlog::io::sim::Latency;
use kraftlog::quorum::QuorumError;
use std::pin::pin;
use std::time::Duration;

const HANGS: Delay = Delay { name: "", sync_ms: 3_600_000 };
const SLOW: Delay = Delay { name: "", sync_ms: 10_000 };
const SLOW_SEGMENTS: Delay = Delay { name: ".log", ..SLOW };

#[test]
fn a_leader_whose_disk_hangs_or_is_slow_says_so_and_is_replaced() {
    for seed in each_seed(0..6) {
        let quorum = Running::new(seed, 3);
        quorum.run(async {
            let slow = quorum.commit_within(10).await;
            quorum.sleep(100).await;
            quorum.delay(slow, [HANGS, SLOW, SLOW_SEGMENTS][seed as usize % 3]);

            // The followers may commit the batch whose sync hangs.
            quorum.commit_within(15).await;
            assert_ne!(quorum.commit_within(15).await, slow, "seed {seed}");
        });

        let obstacles = quorum.obstacles.take();
        assert!(obstacles.iter().any(|reason| matches!(reason, QuorumError::LeaderCannotStore { .. })));
    }
}

#[test]
fn an_only_voter_stays_and_shows_the_age_of_its_write() {
    let quorum = Running::new(1, 1);
    let age = || quorum.nodes[0].metrics().oldest_write_age();
    quorum.run(async {
        quorum.commit_within(10).await;
        quorum.sleep(5000).await;
        assert_eq!(age(), Duration::ZERO);

        quorum.delay(0, SLOW_SEGMENTS);
        let mut committed = pin!(quorum.commit_within(20));
        assert!(committed.as_mut().now_or_never().is_none());
        quorum.sleep(8500).await;
        assert_eq!(age().as_secs(), 8);

        committed.await;
        quorum.sleep(100).await;
    });
    assert_eq!((age(), quorum.nodes[0].election().epoch.0), (Duration::ZERO, 1));
}

#[test]
fn a_quorum_whose_disks_are_all_slow_commits_and_replaces_a_leader_quickly_again_afterwards() {
    for seed in each_seed(0..12) {
        let quorum = Running::new(seed, [3, 5, 2][seed as usize % 3]);
        let delay_all = |delay| (0..quorum.nodes.len()).for_each(|at| quorum.delay(at, delay));
        quorum.run(async {
            quorum.commit_within(10).await;
            let name = ["", ".log"][seed as usize % 2];
            let seconds = [10, 4, 2, 1][seed as usize / 2 % 4];
            delay_all(Delay { name, sync_ms: seconds * 1000 });
            for _ in 0..10 {
                quorum.commit_within(60 * seconds).await;
            }

            delay_all(Delay::default());
            quorum.sleep(60_000).await;
            let leader = quorum.commit_within(1).await;
            if quorum.nodes.len() > 2 {
                quorum.sleep(3000).await;
                quorum.delay(leader, HANGS);
                quorum.commit_within(15).await;
                assert_ne!(quorum.commit_within(15).await, leader, "seed {seed}");
            }
        });
    }
}

#[test]
fn a_quorum_that_needs_a_slow_voter_commits() {
    for seed in each_seed(0..4) {
        let quorum = Running::new(seed, 3);
        quorum.run(async {
            let leader = quorum.commit_within(10).await;
            quorum.sleep(2000).await;
            quorum.cut_off.set(Some((leader + 2) % 3));
            quorum.delay((leader + seed as usize % 2) % 3, [SLOW, SLOW_SEGMENTS][seed as usize / 2 % 2]);

            for _ in 0..10 {
                quorum.commit_within(600).await;
            }
        });
    }
}

#[test]
fn a_follower_waits_for_the_sync_of_a_snapshot_instead_of_fetching() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let leader = quorum.commit_within(10).await;
        let behind = (leader + 1) % 3;
        quorum.sleep(2000).await;
        quorum.cut_off.set(Some(behind));
        for _ in 0..3 {
            quorum.commit_within(1).await;
        }
        let id = compact(&quorum.nodes[leader]).await;

        quorum.delay(behind, Delay { name: ".checkpoint", ..SLOW });
        quorum.cut_off.set(None);
        quorum.fetches.set(0);
        quorum.sleep(30_000).await;

        assert_eq!(quorum.nodes[behind].ends().start, id.end_offset);
        assert!(quorum.fetches.get() < 200, "{} fetches", quorum.fetches.get());
    });
}

#[test]
fn a_leader_steps_down_if_its_majority_fetches_but_stores_nothing() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let [one, two, _] = voters(&place);
    place.run(async {
        let leadership = lead(&one, &[&two]).await;
        for name in ["a", "b", "c", "d", "e"] {
            append_own_batch(&leadership, &one, name).await;
        }
        let check = async || {
            place.rt.sleep(Duration::from_secs(3)).await;
            let _ = ask(&one, &two.follower(), 1).await;
            leadership.check_quorum()
        };

        // A follower that is behind, but catches up, is no reason.
        for _ in 0..3 {
            check().await.unwrap();
            fetch_once(&one, &two).await.unwrap();
        }
        check().await.unwrap();
        check().await.unwrap();
        assert!(matches!(refusal(check().await), QuorumError::MajorityCannotStore { .. }));

        // It may be the only node that can be elected.
        assert!(campaign(&one, &[&two]).await.is_some());
    });
}

#[test]
fn a_leader_whose_activation_waits_finds_out_that_its_disk_hangs() {
    let quorum = Running::new(1, 3);
    let (one, two) = (&quorum.nodes[0], &quorum.nodes[1]);
    quorum.place.run(async {
        let leadership = elect(one, &[two]).await;
        let mut activation = pin!(leadership.activate());
        assert!(activation.as_mut().now_or_never().is_none());
        catch_up(one, two).await;

        quorum.delay(0, HANGS);
        let mut checked = Ok(());
        for _ in 0..3 {
            quorum.sleep(3000).await;
            let _ = ask(one, &two.follower(), 1).await;
            checked = checked.and_then(|()| leadership.check_quorum());
        }
        assert!(matches!(refusal(checked), QuorumError::LeaderCannotStore { .. }));
    });
}

#[test]
fn a_node_takes_no_part_in_an_election_during_a_slow_write_but_at_once_after_it() {
    let quorum = Running::new(1, 3);
    let (one, two) = (&quorum.nodes[0], &quorum.nodes[1]);
    quorum.place.run(async {
        let leadership = lead(one, &[two]).await;
        quorum.delay(0, SLOW_SEGMENTS);
        let _ = leadership.append([topic("a")]).unwrap();
        one.unchecked_log().flush().await.unwrap();
        let _ = leadership.append([topic("b")]).unwrap();
        while_fetching(one, &[two], quorum.sleep(1000)).await;
        drop(leadership);

        assert!(campaign(two, &[one]).await.is_none() && campaign(one, &[two]).await.is_none());
        assert!(matches!(one.obstacle(), Some(QuorumError::SlowDisk { .. })));

        quorum.delay(0, Delay::default());
        one.unchecked_log().flush().await.unwrap();
        assert!(campaign(one, &[two]).await.is_some());
    });
}

// Two of five voters were behind one black hole, and passed the lead back and forth.
#[test]
fn a_leader_whose_majority_stores_nothing_hands_over_to_a_voter_of_that_majority() {
    let place = Place::simulated(1, Latency::Between(1, 20));
    let [one, beside, three, four, five] = voters(&place);
    place.run(async {
        let others = [&beside, &three, &four, &five];
        let leadership = lead(&one, &others).await;
        append_own_batch(&leadership, &one, "a").await;
        catch_up(&one, &beside).await;

        let stall = loop {
            place.rt.sleep(Duration::from_secs(3)).await;
            for other in others {
                let _ = ask(&one, &other.follower(), 1).await;
            }
            if let stall @ Err(_) = leadership.check_quorum() {
                break stall;
            }
        };
        assert!(matches!(refusal(stall), QuorumError::MajorityCannotStore { .. }));

        let request = leadership.resign();
        let successors = Vec::from_iter(request.successors.iter().map(|voter| voter.id));
        assert_eq!(successors, [&five, &four, &three, &beside].map(|voter| voter.id()));
    });
}
