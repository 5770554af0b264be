//! A voter that has lost its disk and was formatted again, and the first election.

use super::nodes::*;
use futures_util::FutureExt;
use futures_util::future::join;
use kraftlog::Leader;
use kraftlog::prelude::*;
use kraftlog::quorum::{BeginEpochRequest, QuorumError, Refusal, VoteRequest};
use std::future::pending;
use std::pin::pin;

/// The second round of a campaign, as if the first one had been won.
fn vote_request(candidate: &Member, voter: &Member) -> VoteRequest {
    VoteRequest {
        cluster: cluster(None),
        voter: voter.key(),
        candidate: candidate.key(),
        epoch: Epoch(candidate.election().epoch.0 + 1),
        position: candidate.unchecked_log().position(),
        is_pre_vote: false,
        needs_all: candidate.ends().end == Offset::ZERO,
    }
}

async fn gets_vote(candidate: &Member, voter: &Member) -> bool {
    voter.answer_vote(vote_request(candidate, voter)).await.unwrap().result.unwrap()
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
            place.run(introduce(&two, &one, &behind));
            place.run(fetch_up_to(&one, &two, behind.ends().end));
            let two = restart(place, two);
            assert!(matches!(retry(place.run(try_campaign(&two, &[&behind]))), QuorumError::NewVoter { .. }));
            assert!(!place.run(gets_vote(&behind, &two)));
            assert_eq!(two.election().epoch, Epoch(2));

            // This leader does not know yet what is committed.
            drop(leadership);
            let leadership = place.run(campaign(&one, &[&behind])).unwrap();
            place.run(introduce(&two, &one, &behind));
            assert!(place.run(fetch_once(&one, &two)).unwrap());
            assert!(two.is_new_voter());

            place.run(catch_up(&one, &two));
            drop(leadership);
            let two = restart(place, two);
            assert_eq!(place.run(lead(&two, &[&behind])).image().unwrap().topics().len(), 1);
        }
    }

    fn the_first_election_needs_all_voters_so_two_empty_ones_do_not_begin_again(place: &Place) {
        let lacks_first = |result| matches!(retry(result), QuorumError::NeedsAllVoters { missing, .. } if missing == [NodeId(1)]);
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

    fn an_empty_kafka_controller_gets_no_vote_of_a_new_voter(place: &Place) {
        let [kafka, new, _] = voters(place);
        for is_pre_vote in [true, false] {
            let request = VoteRequest { is_pre_vote, needs_all: false, ..vote_request(&kafka, &new) };
            assert_eq!(place.run(new.answer_vote(request)).unwrap().result, Ok(false));
        }
        assert!(new.is_new_voter());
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
        let ([one, two, _], new) = (voters(place), voter(&slow, 3, 3));
        let empty = voter(&place.another(), 2, 3);
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let snapshot = compact(&one).await;
            let _ = leadership.append([topic("a")]).unwrap();
            catch_up(&one, &two).await;
            introduce(&new, &one, &two).await;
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

            let add = || leadership.add_voter(two.key(), two.endpoints());
            leadership.append([topic("a")]).unwrap().committed().await.unwrap();
            fetch_up_to(&one, &two, end).await;
            assert!(matches!(retry(add().await), QuorumError::NotFetching { .. }));

            // A call that comes a moment too early succeeds.
            let mut added = pin!(add());
            assert!(added.as_mut().now_or_never().is_none());
            catch_up(&one, &two).await;
            assert!(added.await.is_ok());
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
            introduce(&second, &one, &two).await;
            catch_up(&one, &second).await;
        });
    }

    fn a_broker_with_the_id_of_a_voter_commits_nothing(place: &Place) {
        let [one, two, _] = voters(place);
        let config = NodeConfig::builder(NodeId(3), place.path()).broker().bootstrap_server("host", 9093);
        let broker = formatted(place, FormatRequest::new(config.build().unwrap(), CLUSTER));
        place.run(async {
            let _leadership = lead(&one, &[&two]).await;
            fetch_once(&one, &broker).await.unwrap();
            assert!(matches!(retry(fetch_once(&one, &broker).await), QuorumError::DuplicateVoter { .. }));
        });
    }

    fn a_leader_that_a_forgotten_vote_has_deposed_does_not_serve_the_new_voter(place: &Place) {
        let [one, two, three] = voters(place);
        drop(place.run(lead(&one, &[&two, &three])));
        let paused = place.run(lead(&one, &[&three]));
        let successor = place.run(lead(&three, &[&two]));

        let two = voter(place, 2, 3);
        place.run(async {
            for _ in 0..5 {
                assert!(!fetch_once(&one, &two).await.unwrap());
            }
            let refused = ask(&one, &two.follower(), 1).await.result;
            assert_eq!(refused.unwrap_err(), Refusal::Unconfirmed);

            // Both other voters are needed, and then they are enough.
            drop(paused);
            check_twice(&successor, &three, &one).await;
            introduce(&two, &three, &one).await;
            catch_up(&three, &two).await;
            assert!(!two.is_new_voter());
        });
    }

    fn a_voter_that_has_lost_its_vote_is_new_until_it_has_caught_up(place: &Place) {
        let ([one, _, three], two) = (voters(place), voter(place, 2, 3));
        let vote_file = place.part().join("quorum-state");
        drop(place.run(lead(&one, &[&two, &three])));
        let older_vote = place.read(&vote_file);

        let mut two = two;
        for left in [None, Some(older_vote)] {
            let _leadership = place.run(lead(&one, &[&two, &three]));
            place.run(two.close()).unwrap();
            match left {
                None => place.remove(&vote_file),
                Some(bytes) => place.write(&vote_file, &bytes),
            }

            two = start(place, two.config().clone());
            assert!(two.is_new_voter() && place.run(campaign(&three, &[&two])).is_none());

            place.run(introduce(&two, &one, &three));
            place.run(catch_up(&one, &two));
            assert!(!two.is_new_voter());
        }
    }

    fn an_only_voter_leads_without_its_vote(place: &Place) {
        let one = voter(place, 1, 1);
        drop(place.run(lead(&one, &[])));
        place.run(one.close()).unwrap();
        place.remove(&place.part().join("quorum-state"));

        let one = start(place, one.config().clone());
        assert_eq!(place.run(lead(&one, &[])).epoch(), Epoch(2));
    }

    fn one_of_two_static_voters_votes_while_it_is_new(place: &Place) {
        let [one, two] = voters(place);
        drop(place.run(lead(&one, &[&two])));

        let two = voter(&place.another(), 2, 2);
        let _leadership = place.run(campaign(&one, &[&two])).unwrap();
        assert!(two.is_new_voter(), "the other disk must not be replaced yet");

        place.run(catch_up(&one, &two));
        assert!(!two.is_new_voter());
    }

    fn a_node_that_a_check_has_forgotten_is_not_added_before_it_has_caught_up(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        place.run(async {
            let leadership = lead(&one, &[]).await;
            fetch_up_to(&one, &two, Offset::ZERO).await;
            let mut added = pin!(leadership.add_voter(two.key(), two.endpoints()));
            assert!(added.as_mut().now_or_never().is_none());

            leadership.check_quorum().and(leadership.check_quorum()).unwrap();
            let _ = ask(&one, &two.follower(), 1).await;
            assert!(matches!(retry(added.await), QuorumError::NotFetching { .. }));
        });
    }

    fn the_wait_for_a_node_that_fetches_but_stores_nothing_ends(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        place.run(async {
            let leadership = lead(&one, &[]).await;
            fetch_up_to(&one, &two, Offset::ZERO).await;
            let add = || leadership.add_voter(two.key(), two.endpoints());
            let mut added = pin!(add());
            assert!(added.as_mut().now_or_never().is_none());

            check_twice(&leadership, &one, &two).await;
            assert!(matches!(retry(added.await), QuorumError::NotFetching { .. }));

            // As the refusal has advised.
            catch_up(&one, &two).await;
            assert!(add().await.is_ok());
        });
    }

    fn no_voter_is_removed_if_the_next_election_would_need_a_new_or_silent_one(place: &Place) {
        let [one, two, late] = [1, 2, 3].map(|id| dynamic(place, id, 3));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let (end, commit) = (one.ends().end, leadership.append([topic("a")]).unwrap());
            while_fetching(&one, &[&two], commit.committed()).await.unwrap();

            introduce(&late, &one, &two).await;
            fetch_up_to(&one, &late, end).await;
            assert!(matches!(retry(leadership.remove_voter(two.id()).await), QuorumError::TooFewLeft { .. }));

            catch_up(&one, &late).await;
            // It has stopped a moment ago.
            place.rt.sleep(std::time::Duration::from_millis(1)).await;
            assert!(matches!(retry(leadership.remove_voter(two.id()).await), QuorumError::TooFewLeft { .. }));

            catch_up(&one, &late).await;
            let _ = remove(&leadership, &two, &one, &[&late]).await;
        });
    }
}
