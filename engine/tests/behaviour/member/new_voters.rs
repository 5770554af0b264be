//! A voter that has lost its disk and was formatted again, and the first election.

use super::nodes::*;
use crate::support::{Place, seeds};
use futures_util::FutureExt;
use futures_util::future::join;
use kraftlog::Leader;
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::{BeginEpochRequest, QuorumError, VoteRequest};
use std::future::pending;
use std::pin::pin;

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

/// Two checks of the quorum, during which only this follower fetches.
async fn check_twice(leadership: &Leadership, leader: &Member, follower: &Member) {
    follower.learn(&ask(leader, &follower.follower(), 1).await).await.unwrap();
    for _ in 0..2 {
        let _ = ask(leader, &follower.follower(), 1).await;
        leadership.check_quorum().unwrap();
    }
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

            place.run(check_twice(&leadership, &one, &behind));
            place.run(fetch_up_to(&one, &two, behind.ends().end));
            let two = restart(place, two);
            assert!(matches!(retry(place.run(try_campaign(&two, &[&behind]))), QuorumError::NewVoter { .. }));
            assert!(!place.run(gets_vote(&behind, &two)));
            assert_eq!(two.election().epoch, Epoch(2));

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

    fn the_first_election_needs_all_voters_so_two_empty_ones_do_not_begin_again(place: &Place) {
        let lacks_first = |result| matches!(retry(result), QuorumError::NeedsAllVoters { missing } if missing == [1]);
        let [one, two, three] = voters(place);
        assert!(lacks_first(place.run(try_campaign(&two, &[&three]))));
        assert!(matches!(refusal(place.run(two.lead_alone())), QuorumError::NotAlone { .. }));
        drop(place.run(lead(&two, &[&one, &three])));

        let [_, two, three] = voters(place);
        place.run(async {
            for node in [&two, &three] {
                fetch_once(&one, node).await.unwrap();
            }
            assert!(lacks_first(try_campaign(&three, &[&two]).await));
            assert!(matches!(retry(try_campaign(&three, &[&one, &two]).await), QuorumError::NewVoter { .. }));
        });
    }

    fn a_vote_in_the_first_election_removes_the_mark(place: &Place) {
        let [one, two] = [1, 2].map(|id| dynamic(place, id, 2));
        place.run(async {
            // Its fetch learns the epoch before the request for its vote arrives.
            let elected = one.campaign(async |request| {
                fetch_once(&one, &two).await?;
                assert!(two.is_new_voter());
                two.answer_vote(request).await
            });
            drop(elected.await.unwrap().unwrap());
            one.unchecked_log().flush().await.unwrap();

            assert!(campaign(&one, &[&two]).await.is_some());
        });
    }

    fn an_announcement_during_the_first_vote_leaves_no_mark(place: &Place) {
        let [one, two, _] = voters(place);
        let leader = Leader { node: one.id(), epoch: Epoch(1) };
        let announced = two.answer_begin_epoch(BeginEpochRequest { cluster: cluster(None), voter: two.key(), leader });

        assert!(place.run(join(gets_vote(&one, &two), announced)).0 && !two.is_new_voter());
    }

    fn a_new_voter_stores_no_epoch_without_its_mark(place: &Place) {
        let [one, two, _] = voters(place);
        let _leadership = place.run(lead(&one, &[&two]));
        let new = voter(place, 3, 3);

        place.make_dir(&place.part().join("kraftlog.new-voter.tmp"));
        assert!(place.run(fetch_once(&one, &new)).is_err());
        assert_eq!(new.election().epoch, Epoch::ZERO);
    }

    fn a_voter_stays_new_until_the_last_committed_record_is_durable(place: &Place) {
        let (slow, faults) = place.faulty();
        let ([one, two, empty], new) = (voters(place), voter(&slow, 3, 3));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let snapshot = compact(&one).await;
            let _ = leadership.append([topic("a")]).unwrap();
            catch_up(&one, &two).await;
            fetch_up_to(&one, &new, snapshot.end_offset).await;
            assert!(!gets_vote(&empty, &new).await);

            let (release, mut follower) = (delay_next_append(&faults), new.follower());
            let answer = ask(&one, &follower, 1).await;
            let mut applied = pin!(follower.apply(answer));
            assert!(applied.as_mut().now_or_never().is_none() && new.is_new_voter());

            release();
            assert!(applied.await.unwrap() && !new.is_new_voter());
        });
    }

    fn a_controller_that_knows_no_voters_is_new_and_is_added_only_after_that(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        place.run(async {
            let leadership = lead(&one, &[]).await;
            let end = one.ends().end;
            fetch_up_to(&one, &two, Offset::ZERO).await;

            let mut added = pin!(leadership.add_voter(two.key(), two.endpoints()));
            assert!(added.as_mut().now_or_never().is_none());
            leadership.append([topic("a")]).unwrap().committed().await.unwrap();
            fetch_up_to(&one, &two, end).await;
            assert!(added.as_mut().now_or_never().is_none());

            catch_up(&one, &two).await;
            assert!(added.now_or_never().unwrap().is_ok());
        });
    }

    fn a_node_that_was_formatted_as_the_only_voter_begins_no_cluster_beside_one_that_it_has_reached(place: &Place) {
        for is_dynamic in [false, true] {
            let [two, three] = [2, 3].map(|id| format_voter(place, id, 3, is_dynamic));
            let alone = format_voter(place, 1, 1, is_dynamic);
            place.run(async {
                assert!(try_campaign(&two, &[&three, &alone]).await.is_err());
                let _leadership = lead(&two, &[&three]).await;
                assert_eq!(fetch_once(&two, &alone).await.is_ok(), is_dynamic);
                assert!(alone.lead_alone().await.is_err());
            });
        }
    }

    fn a_second_directory_of_a_static_voter_is_served_only_when_the_first_is_silent(place: &Place) {
        let ([one, two, three], second) = (voters(place), voter(place, 3, 3));
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            fetch_once(&one, &second).await.unwrap();
            check_twice(&leadership, &one, &three).await;

            let answer = one.answer_fetch(second.follower().request().unwrap(), pending()).await.unwrap();
            assert!(matches!(retry(second.follower().apply(answer).await), QuorumError::DuplicateVoter { .. }));

            check_twice(&leadership, &one, &two).await;
            catch_up(&one, &second).await;
        });
    }

    fn one_of_two_static_voters_can_be_replaced_without_a_leader(place: &Place) {
        let [one, two] = voters(place);
        drop(place.run(lead(&one, &[&two])));

        let two = voter(&place.another(), 2, 2);
        assert!(place.run(campaign(&one, &[&two])).is_some());
    }

    fn no_voter_is_removed_if_the_next_election_would_need_a_new_or_silent_one(place: &Place) {
        let [one, two, late] = [1, 2, 3].map(|id| dynamic(place, id, 3));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let (end, commit) = (one.ends().end, leadership.append([topic("a")]).unwrap());
            while_fetching(&one, &[&two], commit.committed()).await.unwrap();

            fetch_up_to(&one, &late, end).await;
            assert!(matches!(retry(leadership.remove_voter(two.id()).now_or_never().unwrap()), QuorumError::TooFewLeft { .. }));

            catch_up(&one, &late).await;
            let (removed, ()) = join(leadership.remove_voter(two.id()), check_twice(&leadership, &one, &two)).await;
            assert!(matches!(retry(removed), QuorumError::TooFewLeft { .. }));

            catch_up(&one, &late).await;
            let _ = remove(&leadership, &two, &one, &[&late]).await;
        });
    }
}

#[test]
fn no_leader_lacks_a_committed_record_while_voters_lose_their_disks() {
    let elections: usize = seeds(12).map(lose_disks).sum();
    assert!(elections >= seeds(12).count() / 2, "only {elections} elections");
}

/// Random commits, fetches, restarts, and elections. Any follower can lose its disk at any time. Returns the number of elections.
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
            1 => {
                nodes[follower] = format(follower);
                place.run(check_twice(&leadership, &nodes[leader], &nodes[third]));
            }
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
