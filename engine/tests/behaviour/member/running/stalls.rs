//! A leader that cannot commit is replaced within seconds. All times are simulated.

use super::links::{MIB, allow_large_batches, append_batch, with_large_batches};
use super::{Delay, Running};
use crate::member::events::warnings_of;
use crate::member::nodes::*;
use kraftlog::prelude::*;
use kraftlog::quorum::{QuorumError, Request};

fn with_no_ops() -> Running {
    Running::new(1, 3).restarted(|place, config| builder(place, config).no_op_records())
}

/// Returns the milliseconds until another node is the active leader.
async fn until_replaced(quorum: &Running, old: usize) -> u64 {
    let since_ms = quorum.now_ms();
    while quorum.leadership().is_none_or(|(at, _)| at == old) {
        quorum.sleep(10).await;
    }
    quorum.now_ms() - since_ms
}

/// Between these nodes and the others, answers above the usual size of a packet are lost.
fn open_black_hole(quorum: &Running, site: Vec<usize>) {
    quorum.lose_if(move |from, to, _, bytes| bytes > 1400 && site.contains(&from) != site.contains(&to));
}

#[test]
fn the_followers_replace_a_leader_whose_large_answers_vanish() {
    // In a site of two, both voters get the batch, and could elect each other.
    for (voters, site, bytes) in [(3, 1, 7 * MIB), (5, 2, MIB)] {
        let quorum = with_large_batches(voters);
        let test = async {
            let (leader, leadership) = quorum.settled().await;
            let site = Vec::from_iter((leader..leader + site).map(|at| at % quorum.nodes.len()));
            open_black_hole(&quorum, site.clone());

            let _ = append_batch(&leadership, bytes, None).unwrap();
            assert!(!site.contains(&quorum.commit_within(6).await));
        };
        let warnings = warnings_of(|| quorum.run(test));
        assert!(warnings.contains("answers probes, but serves no fetch"), "{warnings}");
    }
}

#[test]
fn one_follower_that_gets_no_records_deposes_no_leader_and_still_replaces_a_dead_one_at_once() {
    let quorum = with_large_batches(3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        open_black_hole(&quorum, vec![(leader + 1) % 3]);
        append_batch(&leadership, MIB, None).unwrap().committed().await.unwrap();
        quorum.sleep(300_000).await;

        quorum.lose_if(|_, _, _, _| false);
        quorum.sleep(7000).await;
        assert!(quorum.nodes.iter().all(|node| node.election().epoch == leadership.epoch()));

        quorum.cut_off.set(Some(leader));
        assert!(until_replaced(&quorum, leader).await < 2500);
    });
}

#[test]
fn a_black_hole_whose_records_have_arrived_does_not_prolong_the_next_one() {
    let history = |seed: &u64| {
        let quorum = allow_large_batches(Running::new(*seed, 3));
        let mut has_arrived = false;
        quorum.run(async {
            let (leader, leadership) = quorum.settled().await;
            quorum.cut_off.set(Some((leader + 1) % 3));
            open_black_hole(&quorum, vec![leader]);
            let _ = append_batch(&leadership, MIB, None).unwrap();
            quorum.sleep(300_000).await;

            quorum.cut_off.set(None);
            quorum.lose_if(|_, _, _, _| false);
            quorum.sleep(10_000).await;
            let (leader, leadership) = quorum.settled().await;

            // A leader without the batch removes it. Then no node learns that the link is fast, and its period shrinks only with time.
            has_arrived = quorum.nodes.iter().all(|node| node.metrics().bytes_appended() > MIB as u64 / 2);
            if has_arrived {
                open_black_hole(&quorum, vec![leader]);
                let _ = append_batch(&leadership, MIB, None).unwrap();
                assert_ne!(quorum.commit_within(6).await, leader, "seed {seed}");
            }
        });
        has_arrived
    };
    assert_eq!((1..30).filter(history).take(5).count(), 5);
}

#[test]
fn a_voter_catches_up_within_seconds_however_long_its_fetches_were_lost() {
    for seconds in [20, 70, 135, 600] {
        let quorum = Running::new(1, 3);
        quorum.run(async {
            let (leader, _) = quorum.settled().await;
            let behind = (leader + 1) % 3;
            quorum.lose_if(move |from, _, request, _| {
                from == behind && matches!(request, Request::Fetch(fetch) if fetch.epoch > Epoch::ZERO)
            });
            quorum.commit_within(1).await;
            quorum.sleep(seconds * 1000).await;

            quorum.lose_if(|_, _, _, _| false);
            let end = quorum.nodes[leader].ends().high_watermark;
            quorum.timeout(6100, quorum.nodes[behind].loader().wait_for(end)).await.unwrap().unwrap();
        });
    }
}

#[test]
fn a_leader_whose_loader_is_stuck_says_so_and_leads_again_only_after_progress() {
    let quorum = with_no_ops();
    let is_stuck = |at: usize| matches!(quorum.nodes[at].obstacle(), Some(QuorumError::StuckLoader { .. }));
    quorum.run(async {
        let (old, _) = quorum.settled().await;
        quorum.starve(old, "kraftlog-loader");
        assert!(until_replaced(&quorum, old).await < 6000);
        quorum.sleep(1000).await;
        assert!(is_stuck(old));

        // It is the first successor, and its vote is needed.
        for _ in 0..4 {
            let (leader, leadership) = quorum.leadership().unwrap();
            quorum.cut_off.set(Some(3 - leader - old));
            quorum.sleep(1000).await;
            let _ = leadership.resign();
            assert_eq!(quorum.commit_within(4).await, leader);
        }

        quorum.starve(old, "");
        quorum.sleep(2000).await;
        assert!(!is_stuck(old));
        let _ = quorum.leadership().unwrap().1.resign();
        assert_eq!(quorum.commit_within(1).await, old);
    });
}

#[test]
fn a_node_with_a_stuck_loader_leads_until_the_only_other_voter_has_its_records() {
    let quorum = with_no_ops();
    quorum.run(async {
        let (old, leadership) = quorum.settled().await;
        quorum.cut_off.set(Some((old + 1) % 3));
        quorum.way_ms.set(50);
        quorum.starve(old, "kraftlog-loader");

        while leadership.append([topic(&quorum.now_ms().to_string())]).is_ok() {
            quorum.sleep(20).await;
        }
        assert_eq!(quorum.commit_within(20).await, (old + 2) % 3);
    });
}

#[test]
fn a_leader_whose_log_begins_no_write_is_replaced() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (old, leadership) = quorum.settled().await;
        quorum.starve(old, "kraftlog-log");
        let _ = leadership.append([topic("a")]).unwrap();

        assert!(until_replaced(&quorum, old).await < 6000);
        quorum.starve(old, "");
    });
}

#[test]
fn a_leader_that_cannot_become_active_is_replaced() {
    let quorum = with_no_ops();
    quorum.starve(0, "kraftlog-loader");
    let _leadership = quorum.place.run(elect(&quorum.nodes[0], &[&quorum.nodes[1], &quorum.nodes[2]]));

    quorum.run(async { assert!(until_replaced(&quorum, 0).await < 6000) });
}

#[test]
fn after_an_election_on_slow_disks_a_hung_leader_gets_a_few_of_their_syncs() {
    let quorum = with_no_ops();
    let delay_all = |sync_ms| (0..3).for_each(|at| quorum.delay(at, Delay { name: "", sync_ms }));
    quorum.run(async {
        let (old, _) = quorum.settled().await;
        delay_all(10_000);
        quorum.cut_off.set(Some(old));
        until_replaced(&quorum, old).await;

        let (leader, _) = quorum.leadership().unwrap();
        delay_all(0);
        quorum.cut_off.set(None);
        quorum.delay(leader, Delay { name: "", sync_ms: 3_600_000 });
        assert!(until_replaced(&quorum, leader).await < 50_000);
    });
}
