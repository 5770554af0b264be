//! Votes, pre-votes, campaigns, and what a node remembers of them.

use super::nodes::*;
use crate::support::wait;
use futures_util::FutureExt;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::prelude::*;
use kraftlog::quorum::{BeginEpochRequest, QuorumError, Refusal, VoteRequest};
use kraftlog::{EpochEnd, Leader, ReplicaKey};
use std::future::{pending, poll_fn, ready};
use std::pin::pin;
use std::task::Poll;

fn at(epoch: i32, end: i64) -> EpochEnd {
    EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end) }
}

/// A request of a candidate with a long log.
fn request(candidate: &Member, voter: &Member, epoch: i32, is_pre_vote: bool) -> VoteRequest {
    let position = at(if is_pre_vote { epoch } else { epoch - 1 }, 1000);
    VoteRequest {
        cluster: cluster(Some(CLUSTER)),
        voter: voter.key(),
        candidate: candidate.key(),
        epoch: Epoch(epoch),
        position,
        is_pre_vote,
        needs_all: false,
    }
}

async fn result(voter: &Member, request: VoteRequest) -> Result<bool, i16> {
    voter.answer_vote(request).await.unwrap().result.map_err(Refusal::code)
}

on_every_backend! {
    fn a_vote_of_an_older_epoch_does_not_count(place: &Place) {
        let [one, two] = voters(place);
        place.run(async {
            drop(lead(&one, &[&two]).await);
            let elected = one.campaign(async |request| granted(request).map(|answer| Answer { epoch: Epoch(1), ..answer }));
            assert!(elected.await.unwrap().is_none() && one.election().epoch == Epoch(2));
        });
    }

    fn a_voter_that_has_campaigned_grants_pre_votes_although_it_keeps_its_follower(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let _leadership = lead(&one, &[&two, &three]).await;
            let mut follower = two.follower();
            assert!(follower.apply(ask(&one, &follower, 1).await).await.unwrap());
            assert!(campaign(&three, &[&two]).await.is_none());

            assert!(campaign(&two, &[]).await.is_none());
            assert!(campaign(&three, &[&two]).await.is_some());
        });
    }

    fn a_network_with_wrong_addresses_gives_no_vote_twice(place: &Place) {
        let [one, two, three, four, five] = voters(place);
        place.run(async {
            drop(lead(&one, &[&two, &three, &four, &five]).await);
            let any = kraftlog::ReplicaKey { id: NodeId(-1), ..two.key() };

            for receiver in [&two, &one] {
                let elected = one.campaign(async |request| {
                    let answer = receiver.answer_vote(VoteRequest { voter: any, ..request.clone() }).await?;
                    assert_eq!(answer.result.is_ok(), receiver.id() != one.id());
                    Ok::<_, EngineError>(Answer { request, ..answer })
                });
                assert!(elected.await.unwrap().is_none());
            }
        });
    }

    fn half_of_the_voters_are_no_majority_and_change_nothing(place: &Place) {
        let [one, two, three, four] = voters(place);
        drop(place.run(lead(&one, &[&two, &three, &four])));
        let stored = || [&one, &two].map(|node| wait(node.unchecked_log().quorum_state().read()).unwrap());
        let before = stored();

        assert!(place.run(campaign(&one, &[&two])).is_none());
        assert!(matches!(refusal(place.run(one.lead_alone())), QuorumError::NotAlone { .. }));
        assert_eq!(stored(), before);

        let leadership = place.run(campaign(&one, &[&two, &three])).unwrap();
        assert_eq!(one.election().known_leader(), Some(Leader { node: NodeId(1), epoch: Epoch(2) }));
        assert_eq!(two.election().vote.map(|vote| vote.id), Some(NodeId(1)));
        assert!(matches!(refusal(place.run(one.lead_alone())), QuorumError::IsLeader { .. }));
        assert!(matches!(refusal(one.follower().request()), QuorumError::IsLeader { .. }));

        drop(leadership);
        assert_eq!(one.election().leader, None);
    }

    fn an_answer_counts_only_for_its_voter_and_its_round(place: &Place) {
        let (one, two) = (voter(place, 1, 5), voter(&place.another(), 2, 5));
        drop(place.run(elect(&one, &[&two])));
        place.run(one.unchecked_log().flush()).unwrap();
        place.run(async {
            assert!(one.campaign(|request| two.answer_vote(request)).await.unwrap().is_none());

            let of_one_voter = |request| ready(granted(VoteRequest { voter: two.key(), ..request }));
            assert!(one.campaign(of_one_voter).await.unwrap().is_none());
            assert_eq!(one.election().epoch, Epoch(1));

            let only_pre_votes = |request| ready(granted(VoteRequest { is_pre_vote: true, ..request }));
            assert!(one.campaign(only_pre_votes).await.unwrap().is_none());
            assert_eq!((one.election().epoch, one.election().leader), (Epoch(2), None));
        });
    }

    fn a_follower_answers_votes_with_the_codes_of_kafka(place: &Place) {
        let [one, two, three] = voters(place);
        drop(place.run(lead(&one, &[&two])));
        place.run(async {
            let _leadership = lead(&one, &[&two]).await;
            let before = two.election();

            for is_pre_vote in [true, false] {
                let good = || request(&three, &two, 2, is_pre_vote);
                let voter = |id, directory_id| VoteRequest { voter: ReplicaKey { id: NodeId(id), directory_id }, ..good() };
                for (request, expected) in [
                    (good(), Ok(is_pre_vote)),
                    (VoteRequest { cluster: cluster(None), ..good() }, Ok(is_pre_vote)),
                    (voter(-1, Uuid::ZERO), Ok(is_pre_vote)),
                    (VoteRequest { position: at(1, 1000), ..good() }, Ok(false)),
                    (VoteRequest { cluster: cluster(Some("x")), epoch: Epoch(9), ..good() }, Err(104)),
                    (voter(77, Uuid::ZERO), Err(125)),
                    (voter(2, three.key().directory_id), Err(125)),
                    (request(&three, &two, 1, is_pre_vote), Err(74)),
                    (VoteRequest { position: at(3, 1000), ..good() }, Err(42)),
                    (VoteRequest { position: at(1, -1), ..good() }, Err(42)),
                ] {
                    assert_eq!(result(&two, request.clone()).await, expected, "{request:?}");
                }
            }

            assert_eq!(two.election(), before);

            let answer = two.answer_vote(request(&three, &two, 9, true)).await.unwrap();
            assert_eq!((answer.epoch, answer.leader, answer.result), (Epoch(9), None, Ok(true)));
            assert_eq!((two.election().epoch, two.election().vote), (Epoch(9), None));
        });
    }

    fn a_silent_voter_is_the_last_successor_although_it_has_the_longest_log(place: &Place) {
        let [one, silent, three] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&silent, &three]).await;
            let _ = leadership.append([topic("a")]).unwrap();
            catch_up(&one, &silent).await;

            check_twice(&leadership, &one, &three).await;
            assert_eq!(leadership.resign().place_of(silent.id()), Some(1));
        });
    }

    fn an_old_leader_that_cannot_store_the_next_epoch_sends_a_broker_elsewhere(place: &Place) {
        let (full, faults) = place.faulty();
        let (one, [_, two, three], broker) = (voter(&full, 1, 3), voters(place), broker(place));
        place.run(async {
            drop(lead(&one, &[&two, &three, &broker]).await);
            let code = async || ask(&one, &broker.follower(), 1).await.result.unwrap_err().code();
            assert_eq!(code().await, 6);

            faults.full.store(true, std::sync::atomic::Ordering::SeqCst);
            let _leadership = lead(&two, &[&three]).await;
            assert!(fetch_once(&two, &one).await.is_err());
            assert_eq!(code().await, 8);
        });
    }

    fn no_pre_vote_is_granted_until_the_leader_resigns(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            let mut follower = two.follower();
            assert!(follower.apply(ask(&one, &follower, 1).await).await.unwrap());

            let _ = leadership.append([topic("a")]).unwrap();
            catch_up(&one, &three).await;
            assert!(campaign(&three, &[&one, &two]).await.is_none());
            assert_eq!(three.election().epoch, Epoch(1));

            let late = ask(&one, &follower, 1).await;
            let resigned = leadership.resign();
            assert_eq!(Vec::from_iter(resigned.successors.iter().map(|voter| voter.id.0)), [3, 2]);
            assert_eq!(two.answer_end_epoch(resigned).await.unwrap().result, Ok(()));
            follower.apply(late).await.unwrap();
            assert!(campaign(&three, &[&two]).await.is_some());
        });
    }

    fn a_voter_that_is_removed_after_a_lost_campaign_can_follow_again(place: &Place) {
        let [one, two] = [1, 2].map(|id| dynamic(place, id, 2));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let only_pre_votes = |request| ready(granted(VoteRequest { is_pre_vote: true, ..request }));
            assert!(two.campaign(only_pre_votes).await.unwrap().is_none());
            leadership.remove_voter(two.id()).await.unwrap().committed().await.unwrap();
            assert_eq!(ask(&one, &two.follower(), 1).await.result, Err(Refusal::UnknownEpoch));

            assert!(campaign(&two, &[&one]).await.is_none());
            assert_eq!(lead(&one, &[&two]).await.epoch(), Epoch(3));
        });
    }

    fn an_observer_in_a_higher_epoch_says_so_and_follows_after_a_hand_over(place: &Place) {
        let ([one, two, three], observer) = (voters(place), broker(place));
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            let only_pre_votes = |request| ready(granted(VoteRequest { is_pre_vote: true, ..request }));
            assert!(three.campaign(only_pre_votes).await.unwrap().is_none());

            let fetch = async |node: &Member, from| node.follower().apply(ask(from, &node.follower(), 1).await).await;
            assert!(!fetch(&observer, &three).await.unwrap() && !fetch(&three, &one).await.unwrap());
            assert!(matches!(retry(fetch(&observer, &one).await), QuorumError::AheadOfLeader { .. }));

            let _ = leadership.hand_over(async {}).await;
            let _leadership = lead(&two, &[&one]).await;
            catch_up(&two, &observer).await;
        });
    }

    fn a_restart_keeps_the_vote_and_the_log_corrects_an_old_epoch(place: &Place) {
        let (one, two) = (voter(place, 1, 2), voter(&place.another(), 2, 2));
        assert_eq!(place.run(result(&one, request(&two, &one, 1, false))), Ok(true));
        let one = restart(place, one);
        assert_eq!(one.election().vote.map(|vote| vote.id), Some(NodeId(2)));
        let old_vote = place.read(&place.part().join("quorum-state"));

        let _leadership = place.run(lead(&one, &[&two]));
        let one = restart(place, one);
        assert_eq!((one.election().epoch, one.election().leader), (Epoch(2), None));

        place.run(one.close()).unwrap();
        place.write(&place.part().join("quorum-state"), &old_vote);
        let one = start(place, one.config().clone());
        assert_eq!((one.election().epoch, one.election().vote), (Epoch(2), None));
        assert_eq!(place.run(lead(&one, &[&two])).epoch(), Epoch(3));
    }

    fn an_epoch_takes_one_leader_which_ends_a_campaign(place: &Place) {
        let one = voter(place, 1, 3);
        let begin = async |node, epoch| {
            let leader = Leader { node: NodeId(node), epoch: Epoch(epoch) };
            let answer = one.answer_begin_epoch(BeginEpochRequest { cluster: cluster(None), voter: one.key(), leader }).await;
            answer.unwrap().result.map_err(Refusal::code)
        };
        place.run(async {
            let mut silent = pin!(one.campaign(|_| pending::<Result<_, ()>>()));
            assert!(silent.as_mut().now_or_never().is_none());
            assert!(matches!(refusal(one.lead_alone().await), QuorumError::Campaigning));
            let (lost, begun) = futures_util::future::join(silent, begin(2, 5)).await;
            assert!(lost.unwrap().is_none() && begun.is_ok());

            for (node, epoch, expected) in [(2, 5, Ok(())), (3, 5, Err(42)), (3, 4, Err(74)), (1, 6, Err(42)), (-1, 6, Err(42))] {
                assert_eq!(begin(node, epoch).await, expected, "node {node} in epoch {epoch}");
            }
            assert_eq!(one.election().known_leader(), Some(Leader { node: NodeId(2), epoch: Epoch(5) }));

            begin(2, i32::MAX).await.unwrap();
            assert!(matches!(refusal(one.lead_alone().await), QuorumError::EpochsUsedUp { .. }));
        });
    }

    fn a_campaign_that_is_dropped_at_any_wait_leaves_no_leader(place: &Place) {
        let one = voter(place, 1, 1);
        place.run(async {
            for polls in 1.. {
                let (mut campaign, mut left) = (Box::pin(one.lead_alone()), polls);
                let elected = poll_fn(|context| {
                    left -= 1;
                    match campaign.as_mut().poll(context) {
                        Poll::Pending if left == 0 => Poll::Ready(None),
                        polled => polled.map(Some),
                    }
                });
                if let Some(leadership) = elected.await {
                    return leadership.unwrap().activate().await.unwrap();
                }

                drop(campaign);
                one.unchecked_log().quorum_state().read().await.unwrap();
                assert_eq!(one.election().leader, None, "after {polls} polls");
            }
        });
    }
}
