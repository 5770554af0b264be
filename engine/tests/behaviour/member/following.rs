//! What a follower asks for, and what it does with late, repeated, and wrong answers.

use super::nodes::*;
use futures_util::FutureExt;
use kraftlog::internal::Follower;
use kraftlog::prelude::*;
use kraftlog::quorum::{Answer, FetchRequest, QuorumError, Refusal, Wanted};
use kraftlog::{EpochEnd, FetchAnswer, SnapshotId};

fn wants_snapshot(follower: &Follower) -> bool {
    matches!(follower.request().unwrap().wanted, Wanted::Snapshot { .. })
}

on_every_backend! {
    fn a_request_has_only_durable_records_also_after_a_dropped_call(place: &Place) {
        let (slow, faults) = place.faulty();
        let (one, two) = (voter(place, 1, 2), voter(&slow, 2, 2));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let _ = leadership.append([topic("a")]).unwrap();
            one.unchecked_log().flush().await.unwrap();

            let release = delay_next_append(&faults);
            let (mut follower, mut watch) = (two.follower(), two.unchecked_log().watch());
            let answer = ask(&one, &follower, 1).await;
            assert!(follower.apply(answer.clone()).now_or_never().is_none());

            watch.wait_for(|ends| ends.end == one.ends().end).await;
            assert_eq!(follower.request().unwrap().wanted, answer.request.wanted);

            release();
            assert!(follower.apply(answer).await.unwrap());
            assert_eq!(two.ends().durable_end, one.ends().end);
        });
    }

    fn a_new_follower_finds_the_leader_and_its_snapshot_although_all_answers_come_again(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let _ = leadership.append([topic("a")]).unwrap();
            catch_up(&one, &two).await;
            let id = compact(&one).await;
            let _ = leadership.append([topic("b")]).unwrap();
            let end = queued_end(&leadership);
            one.unchecked_log().flush().await.unwrap();

            let mut follower = three.follower();
            assert_eq!(follower.request().unwrap().leader, None);
            assert!(!follower.apply(ask(&two, &follower, 1).await).await.unwrap());
            assert_eq!(follower.request().unwrap().leader, Some(NodeId(1)));

            introduce(&three, &one, &two).await;
            let mut answers = Vec::new();
            while three.ends().high_watermark < end {
                assert!(answers.len() < 20, "the transfer begins again and again");
                answers.push(ask(&one, &follower, 100).await);
                for answer in answers.iter().rev() {
                    follower.apply(answer.clone()).await.unwrap();
                }
            }
            assert_eq!(three.unchecked_log().latest_snapshot(), Some(id));
            assert_eq!(topics(&three).await, ["a", "b"]);
        });
    }

    fn a_transfer_ends_with_a_refusal_and_with_its_leader(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            compact(&one).await;
            introduce(&three, &one, &two).await;
            let mut follower = three.follower();
            for _ in 0..3 {
                follower.apply(ask(&one, &follower, 10).await).await.unwrap();
            }
            assert!(wants_snapshot(&follower));

            let refused = Answer { result: Err(Refusal::from_code(-1).unwrap()), ..ask(&one, &follower, 10).await };
            assert!(!follower.apply(refused).await.unwrap() && !wants_snapshot(&follower));

            follower.apply(ask(&one, &follower, 10).await).await.unwrap();
            let late = ask(&one, &follower, 1 << 20).await;
            drop(leadership);
            let new = lead(&two, &[&one]).await;
            let _ = three.answer_begin_epoch(new.announcement(three.key())).await.unwrap();

            assert!(!wants_snapshot(&follower) && !follower.apply(late).await.unwrap());
            assert_eq!(three.ends().end, Offset::ZERO);
        });
    }

    fn two_followers_of_one_node_can_fetch_the_same_snapshot(place: &Place) {
        let (one, other) = (voter(place, 1, 1), broker(&place.another()));
        place.run(async {
            let _leadership = lead(&one, &[]).await;
            compact(&one).await;
            let mut slow = other.follower();
            for _ in 0..3 {
                slow.apply(ask(&one, &slow, 10).await).await.unwrap();
            }
            assert!(wants_snapshot(&slow) && !other.is_new_voter());

            catch_up(&one, &other).await;
            assert!(slow.apply(ask(&one, &slow, 1 << 20).await).await.unwrap() && !wants_snapshot(&slow));
        });
    }

    fn a_leader_stops_offering_a_snapshot_that_a_follower_finds_damaged(place: &Place) {
        let (one, other) = (voter(place, 1, 1), broker(&place.another()));
        let leadership = place.run(lead(&one, &[]));
        let good = place.run(compact(&one));
        let damaged = place.run(async {
            let end = leadership.append([topic("a")]).unwrap().committed().await.unwrap();
            one.loader().wait_for(end).await.unwrap();
            one.unchecked_log().snapshot_path(one.loader().write_snapshot().await.unwrap().id)
        });
        let mut bytes = place.read(&damaged);
        bytes[200] ^= 1;
        place.write(&damaged, &bytes);

        let mut follower = other.follower();
        for _ in 0..10 {
            if let Ok(answer) = place.run(one.answer_fetch(follower.request().unwrap(), async {})) {
                let _ = place.run(follower.apply(answer));
            }
        }
        assert_eq!(other.unchecked_log().latest_snapshot(), Some(good));
        assert_eq!(place.run(topics(&other)), ["a"]);
    }

    fn a_leader_writes_its_only_snapshot_again_for_a_follower_that_the_next_commit_needs(place: &Place) {
        let [one, two, behind] = voters(place);
        let leadership = place.run(lead(&one, &[&two, &behind]));
        let commit = leadership.append([topic("a")]).unwrap();
        place.run(while_fetching(&one, &[&two], commit.committed())).unwrap();

        let id = place.run(compact(&one));
        place.remove(&one.unchecked_log().snapshot_path(id));
        let names = Vec::from_iter((0..=BATCH_RECORDS_MAX).map(|at| at.to_string()));
        let _transaction = leadership.append(names.iter().map(|name| topic(name))).unwrap();

        // With the first batch of the transaction, the newest image ends inside that batch.
        place.run(fetch_up_to(&one, &two, id.end_offset + 2));
        place.run(one.loader().replayed(id.end_offset + 2)).unwrap();

        assert!(place.run(one.unchecked_log().open_snapshot(id)).is_err());
        place.wait_until(|| one.unchecked_log().latest_snapshot() == Some(id));
        place.run(catch_up(&one, &behind));
        assert_eq!(place.run(topics(&behind)).len(), names.len() + 1);
    }

    fn answers_for_another_node_or_from_another_cluster_are_refused(place: &Place) {
        let [one, two, three] = voters(place);
        let stranger = formatted(place, FormatRequest::new(static_config(place, 3, 3), "other-cluster"));
        place.run(async {
            let _leadership = lead(&one, &[&two]).await;

            let answer = ask(&one, &two.follower(), 1).await;
            assert!(matches!(refusal(three.follower().apply(answer).await), QuorumError::OtherRequest { .. }));
            let answer = ask(&one, &stranger.follower(), 1).await;
            assert!(matches!(refusal(stranger.follower().apply(answer).await), QuorumError::OtherCluster { node: NodeId(1), .. }));

            assert!(matches!(retry(try_campaign(&stranger, &[&one, &two]).await), QuorumError::NeedsAllVoters { .. }));
            assert_eq!([three.election(), stranger.election()], [Election::default(); 2]);
        });
    }

    fn a_follower_keeps_the_committed_records_that_its_leader_lacks(place: &Place) {
        let [one, two] = voters(place);
        place.run(async {
            let _leadership = lead(&one, &[&two]).await;
            let end = two.ends().end;

            let diverging = FetchAnswer::Diverging(EpochEnd { epoch: Epoch(1), end_offset: Offset(1) });
            let answer = Answer { result: Ok(FetchReply::Log(diverging)), ..ask(&one, &two.follower(), 1).await };
            assert!(matches!(refusal(two.follower().apply(answer).await), QuorumError::LeaderLacksCommitted { .. }));
            assert_eq!(two.ends().end, end);
        });
    }

    fn wrong_fetches_get_the_codes_of_kafka(place: &Place) {
        let [one, two] = voters(place);
        place.run(async {
            let _leadership = lead(&one, &[&two]).await;
            let id = compact(&one).await;
            let fetch = |epoch, wanted| FetchRequest { epoch: Epoch(epoch), wanted, ..two.follower().request().unwrap() };
            let records = |epoch, end| {
                let position = EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end) };
                Wanted::Records { position, high_watermark: Offset(i64::MIN) }
            };

            for (asked, request, code) in [
                (&one, fetch(1, records(1, i64::MAX)), 0),
                (&one, fetch(0, records(0, 0)), 74),
                (&one, fetch(6, records(0, 0)), 75),
                (&two, fetch(1, records(0, 0)), 6),
                (&one, fetch(1, records(2, 0)), 42),
                (&one, fetch(1, records(0, -1)), 42),
                (&one, FetchRequest { replica: one.key(), ..fetch(1, records(0, 0)) }, -1),
                (&one, fetch(1, Wanted::Snapshot { id: SnapshotId::new(1, 1), position: 0 }), 98),
                (&one, fetch(1, Wanted::Snapshot { id, position: u64::MAX }), 99),
            ] {
                let answer = asked.answer_fetch(request, std::future::pending()).await.unwrap();
                assert_eq!(answer.result.err(), Refusal::from_code(code), "{:?}", answer.request);
                assert_eq!((answer.epoch, answer.leader), (Epoch(1), Some(NodeId(1))));
            }
        });
    }
}
