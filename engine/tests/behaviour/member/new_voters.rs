//! A voter that has lost its disk and was formatted again, or has missed the first election.

use super::nodes::*;
use crate::support::Place;
use futures_util::FutureExt;
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::{QuorumError, VoteRequest};
use std::sync::atomic::Ordering;

fn format_voter(place: &Place, id: i32, voters: i32, is_dynamic: bool) -> Member {
    if is_dynamic { dynamic(place, id, voters) } else { voter(&place.another(), id, voters) }
}

async fn fetch_once(from: &Member, node: &Member) -> Result<bool, EngineError> {
    node.follower().apply(ask(from, &node.follower(), 70).await).await
}

/// A candidate of Kafka 3 asks for no pre-vote.
async fn gets_vote(candidate: &Member, voter: &Member) -> bool {
    let request = VoteRequest {
        cluster: cluster(None),
        voter: voter.key(),
        candidate: candidate.key(),
        epoch: Epoch(candidate.election().epoch.0 + 1),
        position: candidate.unchecked_log().position(),
        is_pre_vote: false,
    };
    voter.answer_vote(request).await.unwrap().result.unwrap()
}

on_every_backend! {
    fn a_voter_that_was_formatted_again_elects_nobody_until_it_has_caught_up(place: &Place) {
        for is_dynamic in [false, true] {
            let [one, two, behind] = [1, 2, 3].map(|id| format_voter(place, id, 3, is_dynamic));
            let leadership = place.run(lead(&one, &[&two, &behind]));
            let commit = leadership.append([topic("a")]).unwrap();
            place.run(while_fetching(&one, &[&two], commit.committed())).unwrap();

            let two = format_voter(place, 2, 3, is_dynamic);
            assert!(place.run(campaign(&behind, &[&two])).is_none());
            assert_eq!(behind.election().epoch, Epoch(1));

            place.run(fetch_up_to(&one, &two, behind.ends().end));
            let two = restart(place, two);
            assert!(matches!(refusal(place.run(try_campaign(&two, &[&behind]))), QuorumError::NewVoter { .. }));
            assert!(!place.run(gets_vote(&behind, &two)));

            // This leader does not know yet what is committed.
            drop(leadership);
            let leadership = place.run(campaign(&one, &[&behind])).unwrap();
            for _ in 0..2 {
                place.run(fetch_once(&one, &two)).unwrap();
            }
            assert!(two.is_new_voter());

            place.run(catch_up(&one, &two));
            drop(leadership);
            let two = restart(place, two);
            assert_eq!(place.run(lead(&two, &[&behind])).image().unwrap().topics().len(), 1);
        }
    }

    fn two_empty_voters_that_have_reached_the_third_do_not_begin_again(place: &Place) {
        let [one, two, three] = voters(place);
        drop(place.run(lead(&one, &[&two, &three])));

        let [_, two, three] = voters(place);
        assert!(!place.run(fetch_once(&one, &two)).unwrap());
        assert!(matches!(refusal(place.run(try_campaign(&two, &[&three]))), QuorumError::NewVoter { .. }));
    }

    fn the_voters_of_the_first_leader_elect_again_without_a_fetch(place: &Place) {
        let [one, two, _] = voters(place);
        place.run(async {
            // Its fetch learns the epoch before the request for its vote arrives.
            let elected = one.campaign(async |request| {
                fetch_once(&one, &two).await?;
                two.answer_vote(request).await
            });
            drop(elected.await.unwrap().unwrap());
            one.unchecked_log().flush().await.unwrap();

            assert!(campaign(&one, &[&two]).await.is_some());
        });
    }

    fn a_late_voter_votes_after_the_advice_to_delete_its_mark(place: &Place) {
        let [one, two, late] = voters(place);
        drop(place.run(lead(&one, &[&two])));
        assert!(place.run(campaign(&late, &[&one])).is_none() && place.run(campaign(&one, &[&late])).is_none());

        let QuorumError::NewVoter { mark, .. } = refusal(place.run(try_campaign(&late, &[&one]))) else { panic!() };
        place.run(late.close()).unwrap();
        place.remove(&mark);
        let late = start(place, late.config().clone());
        assert!(place.run(campaign(&one, &[&late])).is_some());
    }

    fn a_new_voter_stores_no_epoch_without_its_mark(place: &Place) {
        let [one, two, _] = voters(place);
        let _leadership = place.run(lead(&one, &[&two]));
        let (faulty, faults) = place.faulty();
        let late = voter(&faulty, 3, 3);

        faults.full.store(true, Ordering::SeqCst);
        assert_eq!(place.run(fetch_once(&one, &late)).unwrap_err().kind(), ErrorKind::Retry);
        faults.full.store(false, Ordering::SeqCst);

        place.run(fetch_once(&one, &late)).unwrap();
        assert!(restart(&faulty, late).is_new_voter());
    }

    fn one_of_two_static_voters_can_be_replaced_without_a_leader(place: &Place) {
        let [one, two] = voters(place);
        drop(place.run(lead(&one, &[&two])));

        let two = voter(&place.another(), 2, 2);
        assert!(place.run(campaign(&one, &[&two])).is_some());
    }

    fn no_voter_is_removed_if_the_next_election_would_need_a_new_one(place: &Place) {
        let [one, two, late] = [1, 2, 3].map(|id| dynamic(place, id, 3));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let (end, commit) = (one.ends().end, leadership.append([topic("a")]).unwrap());
            while_fetching(&one, &[&two], commit.committed()).await.unwrap();

            fetch_up_to(&one, &late, end).await;
            assert!(matches!(refusal(leadership.remove_voter(two.id())), QuorumError::TooFewLeft { .. }));

            catch_up(&one, &late).await;
            assert!(leadership.remove_voter(two.id()).is_ok());
        });
    }
}

#[test]
fn no_leader_lacks_a_committed_record_while_voters_lose_their_disks() {
    let elections: usize = (0..12).map(lose_disks).sum();
    assert!(elections > 30, "only {elections} elections");
}

/// Random commits, fetches, restarts, and elections. A voter loses its disk only if no other one is new. Returns the number of elections.
fn lose_disks(seed: u64) -> usize {
    let (place, mut rng) = (Place::simulated(seed, Latency::Between(1, 20)), fastrand::Rng::with_seed(seed));
    let format = |at: usize| format_voter(&place, at as i32 + 1, 3, seed % 2 == 1);
    let mut nodes = [0, 1, 2].map(format);

    let (mut leader, mut leadership) = (0, place.run(lead(&nodes[0], &[&nodes[1], &nodes[2]])));
    let (mut committed, mut elections) = (0, 0);
    for _ in 0..80 {
        let follower = (leader + rng.usize(1..3)) % 3;
        let third = 3 - leader - follower;

        match rng.u8(..7) {
            0 => {
                let commit = leadership.append([topic(&committed.to_string())]).unwrap();
                place.run(catch_up(&nodes[leader], &nodes[follower]));
                commit.committed().now_or_never().unwrap().unwrap();
                committed += 1;
            }
            1 if !nodes[third].is_new_voter() => nodes[follower] = format(follower),
            2 => nodes[follower] = restart(&place, nodes[follower].clone()),
            3 | 4 => {
                let Ok(Some(next)) = place.run(try_campaign(&nodes[follower], &[&nodes[third]])) else {
                    continue;
                };
                (leader, leadership, elections) = (follower, next, elections + 1);

                place.run(while_fetching(&nodes[leader], &[&nodes[third]], leadership.activate())).unwrap();
                assert_eq!(leadership.image().unwrap().topics().len(), committed, "seed {seed}");
            }
            _ => (0..rng.u8(1..4))
                .for_each(|_| _ = place.run(fetch_once(&nodes[leader], &nodes[follower])).unwrap()),
        }
    }
    elections
}
