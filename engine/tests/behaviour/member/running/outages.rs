//! An outage lasts hardly longer than its cause, and costs little meanwhile. All times are simulated.

use super::growth::grown;
use super::{Delay, Running};
use crate::member::events::warnings_of;
use crate::member::nodes::*;
use crate::support::each_seed;
use futures_util::future::{join_all, select};
use kraftlog::EpochEnd;
use kraftlog::prelude::*;
use kraftlog::quorum::{Refusal, Request};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::future::pending;
use std::pin::pin;

/// Cuts the leader off, and returns the epochs and the time until another one is active.
async fn failover(quorum: &Running) -> (i32, u64) {
    let (old, leadership) = quorum.leadership().unwrap();
    let since_ms = quorum.now_ms();
    quorum.cut_off.set(Some(old));

    loop {
        quorum.sleep(10).await;
        if let Some((_, next)) = quorum.leadership().filter(|(new, _)| *new != old) {
            return (next.epoch().0 - leadership.epoch().0, quorum.now_ms() - since_ms);
        }
    }
}

#[test]
fn a_leader_steps_down_three_to_four_seconds_after_the_last_fetch_of_a_majority() {
    for idle_ms in [0, 700, 1400, 2100, 2800] {
        let quorum = Running::new(1, 3);
        quorum.run(async {
            let (leader, leadership) = quorum.settled().await;
            quorum.sleep(idle_ms).await;
            quorum.commit_within(1).await;
            quorum.cut_off.set(Some(leader));

            assert!(quorum.timeout(2950, leadership.ended()).await.is_none());
            assert!(quorum.timeout(1100, leadership.ended()).await.is_some(), "after {idle_ms} ms");
        });
    }
}

#[test]
fn a_vote_request_that_fails_is_repeated_within_its_round() {
    for seed in each_seed(0..4) {
        let quorum = Running::new(seed, 3);
        quorum.run(async {
            drop(quorum.settled().await);
            quorum.commit_within(1).await;

            let mut used = BTreeSet::new();
            quorum.reset_if(move |from, to, request| {
                matches!(request, Request::Vote(vote) if used.insert((from, to, vote.is_pre_vote)))
            });
            let (epochs, ms) = failover(&quorum).await;
            assert!(epochs == 1 && ms < 2400, "seed {seed}: {epochs} epochs in {ms} ms");
        });
    }
}

#[test]
fn a_failover_with_slow_syncs_or_long_round_trips_needs_one_epoch() {
    for (sync_ms, way_ms) in [(70, 1), (0, 150)] {
        let quorum = Running::new(1, 3);
        quorum.run(async {
            drop(quorum.settled().await);
            (0..3).for_each(|at| quorum.delay(at, Delay { name: "", sync_ms }));
            quorum.way_ms.set(way_ms);
            quorum.commit_within(1).await;

            assert_eq!(failover(&quorum).await.0, 1, "{sync_ms} ms for a sync");
        });
    }
}

#[test]
fn a_node_asks_each_voter_that_is_down_twice_a_second_and_follows_soon_afterwards() {
    let mut quorum = Running::new(1, 3);
    let broker = broker(&quorum.place.another());
    quorum.nodes.push(broker.clone());

    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        quorum.reset_if(|from, _, _| from == 3);
        quorum.sleep(5000).await;

        // The two followers send 240 of them. The broker knows the three voters only by one address.
        quorum.fetches.set(0);
        quorum.sleep(60_000).await;
        assert!((340..=490).contains(&quorum.fetches.get()), "{:?}", quorum.fetches);

        let end = leadership.append([topic("a")]).unwrap().committed().await.unwrap();
        quorum.reset_if(|_, _, _| false);
        quorum.timeout(700, broker.loader().wait_for(end)).await.unwrap().unwrap();
    });
}

#[test]
fn a_leader_that_restarts_at_once_tells_its_followers() {
    let mut quorum = Running::new(1, 3);
    let old = quorum.place.run(lead(&quorum.nodes[0], &[&quorum.nodes[1], &quorum.nodes[2]])).epoch();
    quorum.nodes[0] = restart(&quorum.place, quorum.nodes[0].clone());

    let nodes = join_all((0..3).map(|at| quorum.run_node(at, pending())));
    quorum.place.run(select(quorum.sleep(200), pin!(nodes)));
    assert!(quorum.nodes[1].election().epoch > old);
}

#[test]
fn the_only_node_that_can_be_elected_campaigns_soon_after_the_stall_of_its_follower() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        quorum.cut_off.set(Some((leader + 1) % 3));
        quorum.delay((leader + 2) % 3, Delay { name: "", sync_ms: 9000 });
        for name in ["a", "b"] {
            let _ = leadership.append([topic(name)]).unwrap();
            quorum.sleep(100).await;
        }
        quorum.delay((leader + 2) % 3, Delay::default());

        leadership.ended().await;
        while !quorum.nodes[(leader + 2) % 3].metrics().oldest_write_age().is_zero() {
            quorum.sleep(10).await;
        }
        quorum.commit_within(3).await;
    });
}

#[test]
fn a_voter_that_fetches_but_does_not_answer_at_its_address_is_shown_until_it_is_updated() {
    let (quorum, wrong) = (grown(1, 3), Cell::new(0));
    let warnings = warnings_of(|| {
        quorum.run(async {
            let (leader, leadership) = quorum.settled().await;
            let voter = &quorum.nodes[(leader + 1) % 3];
            let unreachable = || {
                Vec::from_iter(
                    leadership.replicas().iter().filter(|one| one.is_unreachable).map(|one| one.key),
                )
            };
            let mut typo = voter.endpoints();
            typo[0].port += 90;
            wrong.set(voter.id().0);

            for (endpoints, expected) in [(typo, vec![voter.key()]), (voter.endpoints(), vec![])] {
                leadership.update_voter(voter.key(), endpoints).unwrap().committed().await.unwrap();
                quorum.sleep(5000).await;
                assert_eq!(unreachable(), expected);
            }
        })
    });

    assert_eq!(warnings.matches("fetches, but does not answer").count(), 1, "{warnings}");
    assert!(warnings.contains(&format!("node {} at host:9183 fetches", wrong.get())), "{warnings}");
}

#[test]
fn a_voter_that_comes_back_after_an_outage_is_not_taken_for_one_with_a_wrong_address() {
    let quorum = Running::new(1, 3);
    let _leadership = quorum.place.run(lead(&quorum.nodes[0], &[&quorum.nodes[1], &quorum.nodes[2]]));
    let outages = async {
        for tenths in 5..60 {
            quorum.cut_off.set(Some(2));
            quorum.sleep(tenths * 100).await;
            quorum.cut_off.set(None);
            quorum.sleep(3030).await;
        }
    };

    let warnings = warnings_of(|| quorum.run(outages));
    assert!(warnings.contains("no answer from node 3") && !warnings.contains("fetches, but"), "{warnings}");
}

#[test]
fn a_probe_keeps_a_leader_only_if_it_comes_from_the_directory_of_the_voter() {
    for is_voter in [true, false] {
        let quorum = Running::new(1, 2);
        let [one, two] = &quorum.nodes[..] else { unreachable!() };
        let sender = if is_voter { two.clone() } else { voter(&quorum.place.another(), 2, 2) };
        quorum.place.run(async {
            let leadership = lead(one, &[two]).await;
            quorum.sleep(3000).await;

            let position = EpochEnd { epoch: Epoch::ZERO, end_offset: Offset::ZERO };
            let wanted = Wanted::Records { position, high_watermark: Offset(-1) };
            let probe = FetchRequest { epoch: Epoch::ZERO, wanted, ..sender.follower().request().unwrap() };
            assert_eq!(one.answer_fetch(probe, async {}).await.unwrap().result, Err(Refusal::OldEpoch));
            assert_eq!(leadership.check_quorum().is_ok(), is_voter);
        });
    }
}
