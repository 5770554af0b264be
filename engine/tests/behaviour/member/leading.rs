//! When records are committed, which are refused, and how a leadership ends.

use super::nodes::*;
use crate::support::{Place, wait};
use futures_util::FutureExt;
use futures_util::future::{join, join3};
use kraftlog::bare_log::{AppendError, Isolation};
use kraftlog::codecs::metadata::{
    AbortTransactionRecord, ClearElrRecord, PartitionRecord, TopicRecord, UserScramCredentialRecord,
};
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::{FetchReply, QuorumError, Refusal};
use kraftlog::{EpochEnd, FetchAnswer};
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Wake, Waker};

on_every_backend! {
    fn a_commit_needs_a_majority_and_an_observer_gets_only_committed_records(place: &Place) {
        let [one, two, three, _] = voters(place);
        let broker = broker(place);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            let commit = leadership.append([topic("a")]).unwrap();

            catch_up(&one, &two).await;
            fetch_in_turn(&one, &[&broker]).await;
            assert!(commit.committed().now_or_never().is_none());
            assert_eq!(broker.ends().end, one.ends().high_watermark);
            let seen = leadership.replicas().into_iter().find(|one| one.key == broker.key()).unwrap();
            assert_eq!((seen.end, seen.last_caught_up_ms), (broker.ends().end, seen.last_fetch_ms));

            assert_eq!(join(commit.committed(), catch_up(&one, &three)).await.0.unwrap(), queued_end(&leadership));
            catch_up(&one, &broker).await;
            assert_eq!(topics(&three).await, ["a"]);
            assert!(matches!(refusal(broker.lead_alone().await), QuorumError::NotAVoter { .. }));
        });
    }

    fn a_voter_that_comes_back_empty_does_not_count_with_its_old_end(place: &Place) {
        // As a new voter, and as a controller of Kafka.
        for high_watermark in [Offset(-2), Offset(-1)] {
            let [one, two, three, _, _] = voters(place);
            place.run(async {
                let leadership = lead(&one, &[&two, &three]).await;
                let commit = leadership.append([topic("a")]).unwrap();
                catch_up(&one, &two).await;

                let position = EpochEnd { epoch: Epoch::ZERO, end_offset: Offset::ZERO };
                let empty = FetchRequest { wanted: Wanted::Records { position, high_watermark }, ..two.follower().request().unwrap() };
                let _ = one.answer_fetch(empty, async {}).await.unwrap();

                catch_up(&one, &three).await;
                assert!(commit.committed().now_or_never().is_none());
            });
        }
    }

    fn a_waiting_fetch_gets_the_high_watermark_that_another_one_raises(place: &Place) {
        let [one, two, three, _, _] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            let _ = leadership.append([topic("a")]).unwrap();
            catch_up(&one, &two).await;

            let mut follower = two.follower();
            let mut waiting = pin!(one.answer_fetch(follower.request().unwrap(), pending()));
            assert!(waiting.as_mut().now_or_never().is_none());

            catch_up(&one, &three).await;
            follower.apply(waiting.await.unwrap()).await.unwrap();
            assert_eq!(two.ends().high_watermark, queued_end(&leadership));
        });
    }

    fn the_leader_counts_only_after_its_sync(place: &Place) {
        let (slow, faults) = place.faulty();
        let (one, two) = (voter(&slow, 1, 3), voter(place, 2, 3));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let release = delay_next_append(&faults);

            let commit = leadership.append([topic("a")]).unwrap();
            let mut follower = two.follower();
            follower.apply(one.answer_fetch(follower.request().unwrap(), pending()).await.unwrap()).await.unwrap();
            let _ = ask(&one, &follower, 1).await;
            assert_eq!(leadership.replicas()[0].end, queued_end(&leadership));
            assert!(commit.committed().now_or_never().is_none());

            // No further fetch is needed.
            release();
            commit.committed().await.unwrap();
        });
    }

    fn records_of_an_older_epoch_are_committed_only_with_one_of_the_new_epoch(place: &Place) {
        let [one, two] = voters(place);
        place.run(async {
            let old = lead(&one, &[&two]).await;
            let _ = old.append([topic("a")]).unwrap();
            let old_end = queued_end(&old);
            drop(old);
            let _leadership = campaign(&one, &[&two]).await.unwrap();

            fetch_up_to(&one, &two, old_end).await;
            assert_eq!(one.ends().high_watermark, old_end - 1);
            fetch_up_to(&one, &two, old_end + 1).await;
            assert_eq!(one.ends().high_watermark, old_end + 1);
        });
    }

    fn records_that_a_new_leader_replaces_never_count_as_committed(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let old = lead(&one, &[&two, &three]).await;
            let kept = old.append([topic("kept")]).unwrap();
            catch_up(&one, &two).await;
            let lost = old.append([topic("lost")]).unwrap();
            let lost_end = queued_end(&old);

            let new = campaign(&two, &[&three]).await.unwrap();
            let (waited, _) = join(lost.committed(), one.answer_begin_epoch(new.announcement(one.key()))).await;
            assert_eq!(waited.unwrap_err().kind(), ErrorKind::LeadershipEnded);

            // The log of the old leader is as long as that of the new one.
            two.unchecked_log().flush().await.unwrap();
            let diverged = ask(&two, &one.follower(), 1).await;
            assert!(matches!(diverged.result, Ok(FetchReply::Log(FetchAnswer::Diverging(_)))));
            assert_eq!(two.ends().high_watermark, lost_end - 1);

            catch_up(&two, &one).await;
            assert_eq!((one.ends().high_watermark, topics(&one).await), (lost_end, vec!["kept".to_owned()]));
            assert_eq!(lost.committed().await.unwrap_err().kind(), ErrorKind::LeadershipEnded);
            kept.committed().await.unwrap();
        });
    }

    fn a_failed_append_ends_the_leadership(place: &Place) {
        let (place, faults) = place.faulty();
        let one = voter(&place, 1, 1);
        place.run(async {
            let old = lead(&one, &[]).await;
            faults.full.store(true, Ordering::SeqCst);
            let failed = old.append([topic("a")]).unwrap();

            let text = format!("{:#}", failed.committed().await.unwrap_err());
            let QuorumError::Ended { cause: Some(cause), .. } = refusal(failed.committed().await) else { panic!("no cause") };
            assert!(matches!(*cause, AppendError::NoSpace { .. }));
            assert!(text.contains("after a failed append") && text.contains(&cause.to_string()), "{text}");
            faults.full.store(false, Ordering::SeqCst);
            for _ in 0..2 {
                assert_eq!(old.append([topic("b")]).unwrap_err().kind(), ErrorKind::LeadershipEnded);
            }

            // The old handle cannot end the new leadership.
            let new = lead(&one, &[]).await;
            drop(old);
            new.append([topic("a")]).unwrap().committed().await.unwrap();
            assert!(failed.committed().await.is_err());
        });
    }

    fn refused_records_change_nothing(place: &Place) {
        let one = voter(place, 1, 1);
        place.run(async {
            let leadership = one.lead_alone().await.unwrap();
            assert!(matches!(refusal(leadership.append([topic("a")])), QuorumError::NotActive { .. }));
            let (first, second) = join(leadership.activate(), leadership.activate()).await;
            first.and(second).unwrap();
            let end = leadership.append([topic("a")]).unwrap().committed().await.unwrap();

            // The last one has a conflict in the second batch of a transaction.
            let names = Vec::from_iter((0..BATCH_RECORDS_MAX).map(|number| number.to_string()));
            let many = names.iter().map(|name| topic(name)).chain([topic("a")]);
            for (records, kind) in [
                (vec![], ErrorKind::Invalid),
                (vec![topic("0").into(), AbortTransactionRecord::default().into()], ErrorKind::Invalid),
                (vec![topic("0").into(), topic("a").into()], ErrorKind::Refused),
                (vec![TopicRecord { name: "no-id", ..Default::default() }.into()], ErrorKind::Refused),
                (vec![PartitionRecord::default().into()], ErrorKind::Refused),
                (many.map(MetadataRecord::from).collect(), ErrorKind::Refused),
            ] {
                assert_eq!(leadership.append(records).unwrap_err().kind(), kind);
                assert_eq!(leadership.image().unwrap().topics().len(), 1);
            }

            assert_eq!(leadership.append([topic("0")]).unwrap().committed().await.unwrap(), end + 1);
            assert_eq!(topics(&one).await, ["0", "a"]);
        });
    }

    fn records_get_the_version_of_the_cluster(place: &Place) {
        for (release, version) in [("3.6", 0), ("3.7", 1), ("4.1", 2)] {
            let place = place.another();
            let mut request = FormatRequest::new(static_config(&place, 1, 1), CLUSTER);
            request.release_version = Some(release.into());
            let one = formatted(&place, request);

            let leadership = place.run(lead(&one, &[]));
            let partition = PartitionRecord { partition_id: 0, topic_id: topic("a").topic_id, ..PartitionRecord::default() };
            let end = place.run(leadership.append([MetadataRecord::from(topic("a")), partition.into()]).unwrap().committed()).unwrap();

            let read = wait(one.unchecked_log().read(end - 1, Isolation::Committed, 1)).unwrap();
            let last = read.records().last().unwrap().unwrap();
            assert_eq!(MetadataRecord::decode(last.payload()).unwrap().version, version);
            assert_eq!(leadership.append([ClearElrRecord::default()]).is_ok(), release == "4.1");
        }
    }

    fn a_leader_ends_without_a_majority(place: &Place) {
        let [one, two, _] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&two]).await;

            let waiting = one.answer_fetch(two.follower().request().unwrap(), pending());
            let checks = async {
                let at_once = leadership.check_quorum().is_ok();
                place.rt.sleep(std::time::Duration::from_secs(3)).await;
                [at_once, leadership.check_quorum().is_ok()]
            };
            let (answer, ended, checks) = join3(waiting, leadership.ended(), checks).await;

            assert_eq!((checks, ended.kind()), ([true, false], ErrorKind::LeadershipEnded));
            assert_eq!(answer.unwrap().result, Err(Refusal::NotLeader));
        });
    }

    fn a_hand_over_commits_what_waits_so_that_its_first_successor_can_win(place: &Place) {
        let [one, two, three] = voters(place);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            let commit = leadership.append([topic("a")]).unwrap();
            assert!(leadership.hand_over(pending()).now_or_never().is_none());
            assert!(matches!(refusal(leadership.append([topic("b")])), QuorumError::HandingOver { .. }));

            let resigned = while_fetching(&one, &[&three], leadership.hand_over(pending())).await;
            commit.committed().await.unwrap();
            assert_eq!(resigned.place_of(three.id()), Some(0));

            // Nobody fetches from the next leader, so only the timer ends its wait.
            let _ = campaign(&three, &[&one]).await.unwrap().hand_over(async {}).await;
        });
    }

    fn a_close_ends_each_wait(place: &Place) {
        let [one, two] = voters(place);
        place.run(async {
            let leadership = campaign(&one, &[&two]).await.unwrap();
            let mut subscription = one.subscribe(Offset::ZERO);

            let (activated, next, closed) = join3(leadership.activate(), subscription.next(), one.close()).await;
            closed.unwrap();
            assert_eq!(activated.unwrap_err().kind(), ErrorKind::Fenced);

            let changed = one.election_changed(one.election()).await;
            let answered = one.answer_fetch(two.follower().request().unwrap(), pending()).await;
            for error in [next.err(), changed.err(), answered.err(), one.follower().request().err(), one.lead_alone().await.err()] {
                assert_eq!(error.unwrap().kind(), ErrorKind::Fenced);
            }
        });
    }
}

#[derive(Default)]
struct Wakes(AtomicUsize);

impl Wake for Wakes {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, Ordering::SeqCst);
    }
}

#[test]
fn a_client_and_a_subscriber_are_woken_by_their_commit_and_not_before() {
    let place = &Place::simulated(1, Latency::None);
    let [one, two] = voters(place);
    place.run(async {
        let leadership = lead(&one, &[&two]).await;
        let mut subscription = one.subscribe(one.ends().end);
        while subscription.next().now_or_never().is_some() {}
        let commit = leadership.append([topic("a")]).unwrap();

        let wakes = Arc::new(Wakes::default());
        let waker = Waker::from(Arc::clone(&wakes));
        let mut both = pin!(join(commit.committed(), subscription.next()));
        assert!(both.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());

        one.unchecked_log().flush().await.unwrap();
        assert_eq!(wakes.0.load(Ordering::SeqCst), 0);
        catch_up(&one, &two).await;
        assert_eq!(wakes.0.load(Ordering::SeqCst), 2);
    });
}

#[test]
fn a_few_large_records_are_a_transaction_if_the_cluster_has_those() {
    let salt = vec![7; 3 << 20];
    let record = UserScramCredentialRecord { name: "user", mechanism: 1, salt: &salt, ..Default::default() };

    for (release, has_transactions) in [("3.5", false), ("3.6", true)] {
        let place = &Place::simulated(1, Latency::None);
        let mut request = FormatRequest::new(static_config(place, 1, 1), CLUSTER);
        request.release_version = Some(release.into());
        let one = formatted(place, request);
        let leadership = place.run(lead(&one, &[]));
        let start = one.ends().end;

        // A transaction has three more records: NoOp, Begin, and End.
        let end = place.run(async { leadership.append([record; 3])?.committed().await });
        assert_eq!(end.ok(), has_transactions.then_some(start + 6));
        assert!(leadership.image().is_ok());
    }
}
