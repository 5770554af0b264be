//! A candidate needs a majority of voters that are not new, or all voters.

use super::nodes::*;
use crate::support::Place;
use futures_util::future::try_join;
use kraftlog::prelude::*;
use kraftlog::quorum::{Answer, QuorumError, Refusal, VoteRequest};
use std::future::ready;

const MARK: &str = "kraftlog.new-voter";

/// The first two have the committed topic `a`, and the third is behind.
fn three_with_a_topic(place: &Place, is_dynamic: bool) -> ([Member; 3], Leadership) {
    let [one, two, three] = [1, 2, 3].map(|id| format_voter(place, id, 3, is_dynamic));
    let leadership = place.run(lead(&one, &[&two, &three]));
    let commit = leadership.append([topic("a")]).unwrap();
    place.run(while_fetching(&one, &[&two], commit.committed())).unwrap();
    ([one, two, three], leadership)
}

/// Afterwards, each node has the topic, and none is new.
async fn expect_recovery(leader: &Member, others: &[&Member]) {
    fetch_in_turn(leader, others).await;
    for node in others.iter().chain([&leader]) {
        assert!(!node.is_new_voter() && node.obstacle().is_none(), "{node:?}");
        assert_eq!(topics(node).await, ["a"]);
    }
}

fn has_lost(result: Result<Option<Leadership>, EngineError>, ids: [i32; 2]) -> bool {
    matches!(retry(result), QuorumError::RecordsLost { voters, .. } if voters == ids.map(NodeId))
}

on_every_backend! {
    fn all_voters_elect_the_best_log_after_a_start_without_their_votes(place: &Place) {
        for is_dynamic in [false, true] {
            let (nodes, _) = three_with_a_topic(place, is_dynamic);
            let [one, two, behind] = nodes.map(|node| restart_without_vote(place, node));
            place.run(async {
                let lacking = retry(try_campaign(&two, &[&behind]).await);
                assert!(matches!(lacking, QuorumError::NewVoter { missing, .. } if missing == [one.id()]));
                let denied = retry(try_campaign(&behind, &[&one, &two]).await).to_string();
                assert!(denied.contains("a longer log") && !denied.contains("start the"), "{denied}");

                let _leadership = campaign(&two, &[&one, &behind]).await.unwrap();
                expect_recovery(&two, &[&one, &behind]).await;
            });
        }
    }

    fn a_leader_serves_two_new_voters_when_it_has_heard_both_unless_they_are_empty(place: &Place) {
        let ([one, two, three], leadership) = three_with_a_topic(place, false);
        let [two, three] = [two, three].map(|node| restart_without_vote(place, node));

        place.run(fetch_in_turn(&one, &[&two]));
        assert!(matches!(two.obstacle(), Some(QuorumError::NotServed { refusal: Refusal::Unconfirmed, .. })));
        place.run(expect_recovery(&one, &[&two, &three]));
        drop(leadership);

        let ([one, ..], _leadership) = three_with_a_topic(place, true);
        let [two, three] = [2, 3].map(|id| dynamic(place, id, 3));
        place.run(fetch_in_turn(&one, &[&two, &three]));
        assert_eq!([two.ends().end, three.ends().end], [Offset::ZERO; 2]);
    }

    fn a_voter_with_a_part_of_its_lost_records_abstains_also_after_it_has_lost_its_vote(place: &Place) {
        for is_mark_of_0_1_3 in [false, true] {
            let ([one, _, behind], leadership) = three_with_a_topic(place, true);
            let two = dynamic(place, 2, 3);
            place.run(introduce(&two, &one, &behind));
            if is_mark_of_0_1_3 {
                place.write(&part_of(place, &two).join(MARK), b"");
            }

            let two = restart(place, two);
            place.run(fetch_up_to(&one, &two, behind.ends().end));
            drop(leadership);

            let (one, two) = (dynamic(place, 1, 3), restart_without_vote(place, two));
            assert!(has_lost(place.run(try_campaign(&behind, &[&one, &two])), [1, 2]));
            place.run(fetch_once(&behind, &two)).unwrap();
            assert!(has_lost(place.run(try_campaign(&two, &[&one, &behind])), [1, 2]));
        }
    }

    fn a_majority_goes_on_if_the_first_leader_stops_before_any_fetch(place: &Place) {
        let [one, two, three] = voters(place);
        drop(place.run(campaign(&one, &[&two, &three])).unwrap());

        let [two, three] = [two, three].map(|node| restart(place, node));
        assert!(place.run(campaign(&two, &[&three])).is_some());
    }

    fn a_new_one_of_two_static_voters_votes_for_kafka_and_for_version_0_1_3(place: &Place) {
        let [one, two] = voters(place);
        drop(place.run(lead(&one, &[&two])));

        let two = voter(&place.another(), 2, 2);
        let elected = one.campaign(|request| two.answer_vote(VoteRequest { needs_all: false, ..request }));
        assert!(place.run(elected).unwrap().is_some());
    }

    fn a_voter_without_pre_votes_is_asked_for_its_vote_but_begins_no_cluster(place: &Place) {
        let without_pre_votes = |request: VoteRequest| {
            let result = if request.is_pre_vote { Err(Refusal::from_code(35).unwrap()) } else { Ok(true) };
            let epoch = if request.is_pre_vote { Epoch::ZERO } else { request.epoch };
            ready(granted(request).map(|answer| Answer { result, epoch, ..answer }))
        };

        let ([_, two, _], _) = three_with_a_topic(place, false);
        assert!(place.run(two.campaign(without_pre_votes)).unwrap().is_some());

        let empty = voter(place, 1, 3);
        assert!(place.run(empty.campaign(without_pre_votes)).is_err() && empty.is_new_voter());
    }

    fn the_survivor_of_two_replaced_directories_is_led_to_a_restore(place: &Place) {
        let ([one, ..], _) = three_with_a_topic(place, true);
        let [two, three] = [2, 3].map(|id| dynamic(place, id, 0));

        let refused = retry(place.run(try_campaign(&one, &[&two, &three]))).to_string();
        assert!(refused.contains("[2, 3]") && refused.contains("`kraftlog restore`"), "{refused}");
    }

    fn a_candidate_asks_again_in_its_epoch_until_a_voter_denies(place: &Place) {
        let ([one, two, _], _) = three_with_a_topic(place, false);
        for (is_denied, epoch) in [(false, 2), (true, 2), (false, 3)] {
            // Only the third voter answers pre-votes, and only the second one votes.
            let lost = one.campaign(|request| {
                ready(match (request.is_pre_vote, request.voter.id == two.id()) {
                    (true, false) => granted(request),
                    (false, true) if is_denied => granted(request).map(|answer| Answer { result: Ok(false), ..answer }),
                    _ => Err(()),
                })
            });
            assert!(place.run(lost).unwrap().is_none());
            assert_eq!(one.election().epoch, Epoch(epoch));
        }
    }

    fn a_leader_that_is_named_twice_at_once_is_stored_once(place: &Place) {
        let ([one, two, _], _) = three_with_a_topic(place, false);
        place.run(async {
            let _leadership = elect(&one, &[&two]).await;
            let answer = ask(&one, &two.follower(), 1).await;
            let before = two.metrics().files_replaced();

            try_join(two.learn(&answer), two.learn(&answer)).await.unwrap();
            assert_eq!(two.metrics().files_replaced(), before + 1);
        });
    }

    fn a_lost_campaign_names_the_voters(place: &Place) {
        let ([one, two, behind], _) = three_with_a_topic(place, false);
        assert!(place.run(campaign(&behind, &[&two])).is_none());

        let Some(QuorumError::NotElected { denying, missing, .. }) = behind.obstacle() else { panic!() };
        assert_eq!((denying, missing), (vec![two.id()], vec![one.id()]));
    }
}
