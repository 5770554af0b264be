//! Who counts before, during, and after a change of the voters.

use super::nodes::*;
use crate::support::Place;
use futures_util::FutureExt;
use futures_util::future::{Either, join, select};
use kraftlog::Endpoint;
use kraftlog::codecs::metadata::{RegisterBrokerRecord, RegisterControllerRecord};
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::{QuorumError, Refusal};
use std::pin::pin;
use std::time::Duration;

on_every_backend! {
    fn an_added_voter_counts_from_its_append_on(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        place.run(async {
            let leadership = lead(&one, &[]).await;
            let add = || leadership.add_voter(two.key(), two.endpoints());
            assert!(matches!(refusal(add().await), QuorumError::NotFetching { .. }));
            catch_up(&one, &two).await;
            let right = two.endpoints().remove(0);
            for wrong in [
                vec![],
                vec![Endpoint { host: String::new(), ..right.clone() }],
                vec![Endpoint { port: 0, ..right.clone() }],
                vec![Endpoint { name: "OTHER".into(), ..right }],
            ] {
                let added = leadership.add_voter(two.key(), wrong).now_or_never().unwrap();
                assert!(matches!(refusal(added), QuorumError::WrongEndpoints { .. }));
            }

            let added = join(add(), ask(&one, &two.follower(), 1)).await.0.unwrap();
            assert!(matches!(refusal(add().await), QuorumError::ChangePending));
            let after = leadership.append([topic("a")]).unwrap();
            one.unchecked_log().flush().await.unwrap();
            assert!(added.committed().now_or_never().is_none());

            catch_up(&one, &two).await;
            after.committed().await.unwrap();
            assert!(two.is_voter());
            assert!(matches!(refusal(add().await), QuorumError::AlreadyVoter { .. }));
        });
    }

    fn a_removed_voter_and_a_voter_with_a_new_disk_do_not_count(place: &Place) {
        let [one, two, three] = [1, 2, 3].map(|id| dynamic(place, id, 3));
        let two_with_new_disk = dynamic(place, 2, 0);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            assert!(matches!(refusal(leadership.remove_voter(NodeId(1)).await), QuorumError::RemovesLeader { .. }));
            assert!(matches!(refusal(leadership.remove_voter(NodeId(9)).await), QuorumError::UnknownVoter { .. }));

            let removed = remove(&leadership, &three, &one, &[&two]).await;
            catch_up(&one, &two).await;
            removed.committed().await.unwrap();

            let commit = leadership.append([topic("a")]).unwrap();
            for other in [&three, &two_with_new_disk] {
                fetch_in_turn(&one, &[other]).await;

                // It claims to have the records that wait.
                let wanted = Wanted::Records { position: one.unchecked_log().position(), high_watermark: Offset::ZERO };
                let request = FetchRequest { wanted, ..other.follower().request().unwrap() };
                assert!(one.answer_fetch(request, async {}).await.unwrap().result.is_ok());
                assert!(commit.committed().now_or_never().is_none() && !other.is_voter());
            }
            catch_up(&one, &two).await;

            drop(leadership);
            assert!(matches!(retry(try_campaign(&one, &[&three, &two_with_new_disk]).await), QuorumError::VotersReplaced { .. }));

            // As the refusal has advised.
            lead(&two, &[&one]).await.remove_voter(NodeId(1)).await.unwrap().committed().await.unwrap();
        });
    }

    fn a_voter_with_a_new_directory_is_removed_and_added_as_the_refusals_advise(place: &Place) {
        let [one, two, three] = [1, 2, 3].map(|id| dynamic(place, id, 3));
        let new = dynamic(place, 3, 0);
        place.run(async {
            let leadership = lead(&one, &[&two, &three, &new]).await;
            let add = || leadership.add_voter(new.key(), new.endpoints());
            assert!(matches!(refusal(try_campaign(&new, &[&two]).await), QuorumError::NotAVoter { .. }));
            assert!(matches!(refusal(add().now_or_never().unwrap()), QuorumError::AlreadyVoter { .. }));

            let removed = remove(&leadership, &new, &one, &[&two]).await;
            assert!(matches!(refusal(add().await), QuorumError::ChangePending));
            while_fetching(&one, &[&two], removed.committed()).await.unwrap();

            let _ = while_fetching(&one, &[&new], add()).await.unwrap();
            catch_up(&one, &new).await;
            assert!(campaign(&new, &[&two]).await.is_some());
        });
    }

    fn a_majority_elects_although_the_leader_stops_during_a_removal(place: &Place) {
        let [one, two, three, four] = [1, 2, 3, 4].map(|id| dynamic(place, id, 4));
        place.run(async {
            let leadership = lead(&one, &[&two, &three, &four]).await;
            let _ = remove(&leadership, &four, &one, &[&two]).await;
            one.unchecked_log().flush().await.unwrap();

            let request = four.follower().request().unwrap();
            assert!(one.answer_fetch(request, std::future::pending()).now_or_never().is_none());
            four.follower().apply(ask(&one, &four.follower(), 1 << 20).await).await.unwrap();
            assert!(campaign(&two, &[&three, &four]).await.is_some());
        });
    }

    fn an_added_voter_votes_before_it_knows_that_it_is_one(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let mut follower = two.follower();
            let answer = ask(&one, &follower, 1).await;
            let added = leadership.add_voter(two.key(), two.endpoints()).await;
            assert!(added.is_ok() && follower.apply(answer).await.unwrap());

            drop(leadership);
            one.unchecked_log().flush().await.unwrap();
            assert!(!two.is_voter() && campaign(&one, &[&two]).await.is_some());
        });
    }

    fn neither_a_broker_nor_a_node_that_has_stopped_becomes_a_voter(place: &Place) {
        let (one, stopped, broker) = (dynamic(place, 1, 1), dynamic(place, 2, 0), broker(place));
        place.run(async {
            let leadership = lead(&one, &[&stopped, &broker]).await;
            let add = |node: &Member| leadership.add_voter(node.key(), one.voters().remove(0).endpoints);
            assert!(matches!(refusal(add(&broker).now_or_never().unwrap()), QuorumError::NoDirectory { .. }));

            leadership.check_quorum().and(leadership.check_quorum()).unwrap();
            assert!(matches!(refusal(add(&stopped).await), QuorumError::NotFetching { .. }));
        });
    }

    fn an_only_voter_does_not_follow_the_leader_of_another_quorum(place: &Place) {
        let [one, two] = voters(place);
        let alone = dynamic(place, 1, 1);
        place.run(async {
            drop((lead(&alone, &[]).await, lead(&two, &[&one]).await));
            let leadership = campaign(&two, &[&one]).await.unwrap();

            let answer = ask(&two, &alone.follower(), 1).await;
            assert!(matches!(refusal(alone.follower().apply(answer).await), QuorumError::OtherQuorum { .. }));
            assert!(alone.answer_begin_epoch(leadership.announcement(alone.key())).await.unwrap().result.is_err());
            assert_eq!((alone.election().epoch, alone.election().leader), (Epoch(1), None));
        });
    }

    fn voters_with_different_lists_refuse_each_other_until_the_list_is_corrected(place: &Place) {
        let [one, two, _] = voters(place);
        let wrong = voter(place, 3, 4);
        let _leadership = place.run(async {
            for lost in [try_campaign(&wrong, &[&one, &two]).await, try_campaign(&one, &[&two, &wrong]).await] {
                assert!(matches!(retry(lost), QuorumError::NeedsAllVoters { .. }));
            }

            let resigned = lead(&one, &[&two]).await.resign();
            assert_eq!(wrong.answer_end_epoch(resigned).await.unwrap().result.map_err(Refusal::code), Err(94));
            let leadership = lead(&one, &[&two]).await;
            let announced = wrong.answer_begin_epoch(leadership.announcement(wrong.key())).await.unwrap();
            assert_eq!(announced.result.err(), Refusal::from_code(94));

            let answer = ask(&one, &wrong.follower(), 1).await;
            wrong.learn(&answer).await.unwrap();
            assert!(matches!(refusal(wrong.follower().apply(answer).await), QuorumError::OtherVoterSet { .. }));
            wrong.close().await.unwrap();
            leadership
        });

        let corrected = start(place, static_config(place, 3, 3));
        place.run(introduce(&corrected, &one, &two));
        place.run(catch_up(&one, &corrected));
    }

    fn a_registered_broker_becomes_a_voter_only_as_a_registered_controller(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let add = async || join(leadership.add_voter(two.key(), two.endpoints()), catch_up(&one, &two)).await.0;

            let _ = leadership.append([RegisterBrokerRecord { broker_id: 2, ..Default::default() }]).unwrap();
            assert!(matches!(refusal(add().await), QuorumError::IsBroker { .. }));
            let _ = leadership.append([RegisterControllerRecord { controller_id: 2, ..Default::default() }]).unwrap();
            assert!(add().await.is_ok());
        });
    }

    fn a_static_quorum_keeps_its_voters(place: &Place) {
        let [one, two] = voters(place);
        let leadership = place.run(lead(&one, &[&two]));
        assert!(matches!(refusal(place.run(leadership.remove_voter(NodeId(2)))), QuorumError::StaticQuorum));
    }
}

/// An observer of Kafka sends no fetch while its AddRaftVoter is open, and gives that up after two seconds.
#[test]
fn a_node_that_does_not_fetch_during_the_call_gets_its_answer_in_time() {
    let place = &Place::simulated(1, Latency::None);
    let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
    let sleep = |ms| place.rt.sleep(Duration::from_millis(ms));
    place.run(async {
        let leadership = lead(&one, &[]).await;
        let add = async || match select(pin!(leadership.add_voter(two.key(), two.endpoints())), sleep(1000))
            .await
        {
            Either::Left((added, _)) => added,
            Either::Right(_) => panic!("the leader waits for a fetch"),
        };

        fetch_up_to(&one, &two, Offset::ZERO).await;
        assert!(matches!(retry(add().await), QuorumError::NotFetching { .. }));

        // Its last fetch is too old.
        catch_up(&one, &two).await;
        sleep(3100).await;
        assert!(matches!(retry(add().await), QuorumError::NotFetching { .. }));

        // It still fetches, but has stored nothing for too long.
        leadership.append([topic("a")]).unwrap().committed().await.unwrap();
        for _ in 0..2 {
            let _ = ask(&one, &two.follower(), 1).await;
        }
        assert!(matches!(retry(add().await), QuorumError::NotFetching { .. }));

        // Under load, there is always a newer commit.
        catch_up(&one, &two).await;
        leadership.append([topic("b")]).unwrap().committed().await.unwrap();
        sleep(600).await;
        let added = add().await.unwrap();
        while_fetching(&one, &[&two], added.committed()).await.unwrap();
    });
}
