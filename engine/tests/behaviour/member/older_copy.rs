//! An only voter on an older copy of its directory, and the replicas that must not stop an only voter.
//! `cli/tests/behaviour/older_copy_advice.rs` follows the advice of the refusal.

use super::nodes::*;
use crate::support::{Place, run_on_sim};
use futures_util::FutureExt;
use futures_util::future::join;
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::{BeginEpochRequest, FetchRequest, QuorumError, Refusal, Wanted};
use kraftlog::{EpochEnd, FetchAnswer, Leader};
use std::future::ready;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::Duration;

const RESTORED: i32 = 1_000_000;

type Files = Vec<(PathBuf, Vec<u8>)>;

fn stop_and_copy(place: &Place, node: &Member) -> Files {
    place.run(node.close()).unwrap();
    place.at(node.config().metadata_dir().to_path_buf()).everything()
}

fn start_on(place: &Place, node: &Member, files: &Files) -> Member {
    stop_and_copy(place, node).iter().for_each(|(path, _)| place.remove(path));
    files.iter().for_each(|(path, bytes)| place.write(path, bytes));
    start(place, node.config().clone())
}

/// After the copy, the voter has led this many epochs, each with three topics. The broker has them all. The
/// voter runs on the copy now, and has not led yet.
fn after_return_to_copy(place: &Place, mut one: Member, epochs: usize) -> (Member, Member) {
    let replica = broker(&place.another());
    drop(place.run(lead(&one, &[&replica])));
    let copy = stop_and_copy(place, &one);

    for epoch in 0..epochs {
        one = restart(place, one);
        place.run(async {
            let leadership = lead(&one, &[]).await;
            for number in 0..3 {
                append_own_batch(&leadership, &one, &format!("lost-{epoch}-{number}")).await;
            }
            catch_up(&one, &replica).await;
        });
    }
    (start_on(place, &one, &copy), replica)
}

/// The leadership after a restore that has skipped to this epoch.
async fn lead_in(node: &Member, epoch: i32) -> Leadership {
    node.unchecked_log().follow(Epoch(epoch - 1), NodeId(77)).await.unwrap();
    lead(node, &[]).await
}

/// The first fetch may only tell the replica the epoch, and the second one that the leader lacks its records.
async fn fetch_thrice(leader: &Member, replica: &Member) {
    for _ in 0..3 {
        let _ = fetch_once(leader, replica).await;
    }
}

fn fetch_at(leader: &Member, replica: &Member, epoch: i32, end: i64, high_watermark: i64) -> FetchRequest {
    let position = EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end) };
    FetchRequest {
        epoch: leader.election().epoch.max(position.epoch),
        wanted: Wanted::Records { position, high_watermark: Offset(high_watermark) },
        ..replica.follower().request().unwrap()
    }
}

#[track_caller]
fn assert_stopped_by(result: Result<Leadership, EngineError>, by: Option<NodeId>) {
    let refused = refusal(result);
    assert!(matches!(refused, QuorumError::OlderCopy { replica, .. } if replica == by), "{refused}");
}

// "I went back to a snapshot of the controller's disk. My broker then had topics that the controller lacked,
// and lacked others."
#[test]
fn a_replica_stops_the_voter_for_good_and_keeps_its_log_whichever_epoch_is_higher() {
    for (lost_epochs, new_epochs, restarts_replica) in
        [(1, 1, false), (1, 1, true), (3, 1, false), (3, 1, true), (1, 3, false), (1, 3, true), (2, 3, false)]
    {
        println!("{lost_epochs} lost epochs, {new_epochs} new ones, restart: {restarts_replica}");
        let place = &Place::simulated(1, Latency::Between(1, 20));
        let (one, mut replica) = after_return_to_copy(place, voter(place, 1, 1), lost_epochs);
        if restarts_replica {
            replica = restart(place, replica);
        }
        let position = replica.unchecked_log().position();

        place.run(async {
            for _ in 1..new_epochs {
                drop(lead(&one, &[]).await);
            }
            let leadership = lead(&one, &[]).await;
            fetch_thrice(&one, &replica).await;

            assert_eq!(leadership.append([topic("new")]).unwrap_err().kind(), ErrorKind::LeadershipEnded);
            assert!(matches!(one.obstacle(), Some(QuorumError::OlderCopy { .. })));
            assert_stopped_by(one.lead_alone().await, Some(replica.id()));
        });

        let one = restart(place, one);
        place.run(async {
            let before = (one.election(), one.ends().end);
            assert_stopped_by(one.lead_alone().await, None);
            fetch_thrice(&one, &replica).await;
            assert_eq!((one.election(), one.ends().end), before);
        });
        assert_eq!(replica.unchecked_log().position(), position);
    }
}

#[test]
fn the_loop_ends_with_the_proof_and_at_each_later_start() {
    run_on_sim(|place| {
        let (one, replica) = after_return_to_copy(place, voter(place, 1, 1), 1);
        let run = async |node: &Member| {
            let sleep = |time| place.rt.sleep(time);
            refusal(node.run(|_, _| ready(Err("no network")), sleep, sleep(Duration::from_secs(60))).await)
        };
        let fetch = async {
            drop(one.wait_for_leadership().await.unwrap());
            fetch_thrice(&one, &replica).await;
        };

        let (error, ()) = place.run(join(run(&one), fetch));
        assert!(error.to_string().contains("committed records that node 9 has"), "{error}");
        assert!(matches!(place.run(run(&restart(place, one))), QuorumError::OlderCopy { .. }));
    });
}

#[test]
fn a_mark_that_a_full_disk_has_refused_is_written_before_the_program_gets_the_error() {
    run_on_sim(|place| {
        let (place, faults) = place.faulty();
        let (one, replica) = after_return_to_copy(&place, voter(&place, 1, 1), 1);
        place.run(async {
            let _leadership = lead(&one, &[]).await;
            faults.full.store(true, Ordering::SeqCst);
            fetch_thrice(&one, &replica).await;
            assert!(one.leadership().is_none() && !one.is_new_voter());

            faults.full.store(false, Ordering::SeqCst);
            assert_stopped_by(one.lead_alone().await, Some(replica.id()));
        });
        assert_stopped_by(place.run(restart(&place, one).lead_alone()), None);
    });
}

/// Its own records have the epochs and offsets of others, which no fetch would notice.
#[test]
fn a_stopped_voter_follows_no_leader_of_the_quorum_that_has_grown_since_the_copy() {
    run_on_sim(|place| {
        let (one, replica) = after_return_to_copy(place, dynamic(place, 1, 1), 1);
        place.run(async {
            let _leadership = lead(&one, &[]).await;
            fetch_thrice(&one, &replica).await;
        });

        let one = restart(place, one);
        let leader = Leader { node: NodeId(2), epoch: Epoch(9) };
        let request = BeginEpochRequest { cluster: cluster(Some(CLUSTER)), voter: one.key(), leader };
        assert_eq!(place.run(one.answer_begin_epoch(request)).unwrap().result, Err(Refusal::InvalidRequest));
    });
}

#[test]
fn a_replica_from_before_a_restore_or_of_another_restore_stops_nothing() {
    run_on_sim(|place| {
        let (one, replica) = after_return_to_copy(place, voter(place, 1, 1), 2);
        place.run(async {
            let _leadership = lead_in(&one, RESTORED + 50_000).await;
            fetch_thrice(&one, &replica).await;
            assert!(matches!(
                refusal(fetch_once(&one, &replica).await),
                QuorumError::LeaderLacksCommitted { .. }
            ));

            for epoch in [RESTORED + 10_000, RESTORED + 90_000, 3 * RESTORED] {
                let _ = one.answer_fetch(fetch_at(&one, &replica, epoch, 500, 500), async {}).await.unwrap();
            }
            assert!(one.leadership().is_some());

            // This is a copy of the restored directory.
            let _ = one.answer_fetch(fetch_at(&one, &replica, RESTORED + 50_002, 500, 500), async {}).await;
            assert!(one.leadership().is_none());
        });
    });
}

#[test]
fn a_replica_of_another_or_an_unknown_cluster_and_one_without_a_known_commit_stop_nothing() {
    run_on_sim(|place| {
        let (one, replica) = (voter(place, 1, 1), broker(&place.another()));
        place.run(async {
            drop(lead(&one, &[]).await);
            let _leadership = lead(&one, &[]).await;
            let (fetch, end) =
                (|epoch, end, known| fetch_at(&one, &replica, epoch, end, known), one.ends().end.0);

            for request in [
                FetchRequest { cluster: cluster(Some("other-cluster")), ..fetch(2, 500, 500) },
                FetchRequest { cluster: cluster(None), ..fetch(2, 500, 500) },
                // A leader of Kafka sends records that are not durable, and an old fetch has no high watermark.
                fetch(1, 500, i64::MAX),
                fetch(1, 500, end - 1),
                fetch(1, 500, -1),
                // One bit has raised the last epoch of the replica.
                fetch(66, end, -1),
                // The replica has lost a campaign.
                FetchRequest { epoch: Epoch(5), ..fetch(2, end, end) },
            ] {
                let answer = one.answer_fetch(request, async {}).await.unwrap();
                assert!(one.leadership().is_some(), "{:?}", answer.request);
            }
        });
    });
}

#[test]
fn a_node_with_records_that_were_not_durable_on_the_only_voter_truncates_them() {
    run_on_sim(|place| {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        let leadership = place.run(lead(&one, &[&two]));
        let durable = place.at(one.config().metadata_dir().to_path_buf()).everything();

        // The added voter gets the records, but the leader loses them before it has told of their commit.
        place.run(async {
            let _ = while_fetching(&one, &[&two], leadership.add_voter(two.key(), two.endpoints()))
                .await
                .unwrap();
            for name in ["a", "b", "c"] {
                append_own_batch(&leadership, &one, name).await;
            }
            let mut follower = two.follower();
            assert!(follower.apply(ask(&one, &follower, 1 << 20).await).await.unwrap());
        });

        let one = start_on(place, &one, &durable);
        place.run(async {
            let _leadership = lead(&one, &[]).await;
            assert!(two.ends().end > one.ends().end);

            catch_up(&one, &two).await;
            assert!(one.leadership().is_some() && topics(&two).await.is_empty());
        });
    });
}

#[test]
fn a_deposed_leader_with_a_longer_log_does_not_stop_the_voter_that_has_removed_it() {
    run_on_sim(|place| {
        let [one, two] = [1, 2].map(|id| dynamic(place, id, 2));
        let three = dynamic(place, 3, 0);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            let _ = while_fetching(&one, &[&three], leadership.add_voter(three.key(), three.endpoints()))
                .await
                .unwrap();
            fetch_in_turn(&one, &[&two, &three]).await;
            for number in 0..20 {
                append_own_batch(&leadership, &one, &number.to_string()).await;
            }
            drop(leadership);

            let leadership = lead(&two, &[&three]).await;
            let _ = remove(&leadership, &one, &two, &[&three]).await;
            catch_up(&two, &three).await;
            leadership.remove_voter(three.id()).now_or_never().unwrap().unwrap().committed().await.unwrap();
            assert!(two.voters().len() == 1 && one.ends().end > two.ends().end);

            fetch_once(&two, &one).await.unwrap();
            let answer = ask(&two, &one.follower(), 1).await;
            assert!(matches!(answer.result, Ok(FetchReply::Log(FetchAnswer::Diverging(_)))));
            catch_up(&two, &one).await;
            assert!(two.leadership().is_some());
        });
    });
}
