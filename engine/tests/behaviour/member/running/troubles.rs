//! The loop with slow disks, lost messages, records that it cannot use, and a careless program.

use super::{Delay, Running};
use crate::member::nodes::*;
use crate::support::each_seed;
use futures_util::FutureExt;
use futures_util::future::join;
use kraftlog::codecs::metadata::{ConfigRecord, RemoveTopicRecord};
use kraftlog::loader::LoadError;
use kraftlog::prelude::*;
use std::future::pending;

fn encoded(record: MetadataRecord<'_>) -> Vec<u8> {
    let mut value = Vec::new();
    record.encode(0, &mut value).unwrap();
    value
}

#[test]
fn a_follower_with_a_slow_disk_completes_a_snapshot_of_two_parts() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        let (behind, text) = ((leader + 1) % 3, "v".repeat(30_000));
        quorum.cut_off.set(Some(behind));

        let of_broker =
            ConfigRecord { resource_type: ConfigRecord::BROKER, resource_name: "1", ..Default::default() };
        for name in (0..66).map(|number| number.to_string()) {
            let record = ConfigRecord { name: &name, value: Some(&text), ..of_broker };
            leadership.append([record]).unwrap().committed().await.unwrap();
        }
        let id = compact(&quorum.nodes[leader]).await;

        quorum.delay(behind, Delay { name: "", sync_ms: 300 });
        quorum.cut_off.set(None);
        quorum.timeout(15_000, quorum.nodes[behind].loader().wait_for(id.end_offset)).await.unwrap().unwrap();
    });
}

#[test]
fn a_new_voter_with_a_slow_disk_is_heard_during_its_writes_and_catches_up_under_load() {
    let quorum = Running::new(1, 3);
    drop(quorum.place.run(lead(&quorum.nodes[0], &[&quorum.nodes[1]])));
    quorum.delay(2, Delay { name: ".log", sync_ms: 4000 });
    // A formatted voter sends no fetch for this long.
    quorum.place.run(quorum.sleep(10_000));

    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        for _ in 0..60 {
            quorum.commit_within(1).await;
            let times = Vec::from_iter(leadership.replicas().iter().map(|one| one.last_fetch_ms.unwrap()));
            assert!(times[0].abs_diff(times[1]) < 2000, "{times:?}");
            quorum.sleep(500).await;
        }
    });
    assert!(!quorum.nodes[2].is_new_voter());
}

/// The slow follower denies the first pre-vote of the only node that can win.
#[test]
fn a_lost_campaign_costs_one_election_timeout_although_the_old_leader_is_silent() {
    for seed in each_seed(0..6) {
        let quorum = Running::new(seed, 3);
        quorum.run(async {
            let (old, leadership) = quorum.settled().await;
            quorum.delay((old + 1) % 3, Delay { name: ".log", sync_ms: 300 });
            for name in ["a", "b", "c"] {
                leadership.append([topic(name)]).unwrap().committed().await.unwrap();
            }

            quorum.cut_off.set(Some(old));
            quorum.sleep(4400).await;
            assert!(quorum.nodes[(old + 2) % 3].election().epoch > leadership.epoch(), "seed {seed}");
        });
    }
}

#[test]
fn a_follower_that_has_lost_one_fetch_does_not_wait_long_for_a_silent_voter() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        quorum.cut_off.set(Some((leader + 1) % 3));
        quorum.commit_within(1).await;

        quorum.cut_off.set(Some((leader + 2) % 3));
        quorum.timeout(2900, leadership.append([topic("a")]).unwrap().committed()).await.unwrap().unwrap();
    });
}

#[test]
fn a_hand_over_that_the_program_has_dropped_is_completed() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (old, leadership) = quorum.settled().await;
        let _ = leadership.append([topic("a")]).unwrap();
        assert!(leadership.hand_over(pending()).now_or_never().is_none());

        assert_ne!(quorum.commit_within(7).await, old);
    });
}

#[test]
fn voters_that_cannot_become_active_pause_between_their_elections() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        // A record of a newer Kafka, with a field that has the tag 99.
        let mut value = encoded(topic("a").into());
        value.pop();
        value.extend([1, 99, 1, 0]);

        let (leader, leadership) = quorum.settled().await;
        let _ = quorum.nodes[leader].unchecked_log().append_records(leadership.epoch(), [value]).unwrap();
        quorum.sleep(500).await;
        let _ = leadership.resign();
        quorum.sleep(5000).await;

        let elections = quorum.nodes[0].election().epoch.0 - leadership.epoch().0;
        assert!((2..=6).contains(&elections), "{elections} elections");
    });
}

#[test]
fn the_loop_returns_the_error_of_a_loader_that_has_stopped() {
    let quorum = Running::new(1, 1);
    let conflict = async {
        let (epoch, value) = (quorum.settled().await.1.epoch(), encoded(RemoveTopicRecord::default().into()));
        let _ = quorum.nodes[0].unchecked_log().append_records(epoch, [value]).unwrap();
    };

    let (ended, ()) = quorum.place.run(join(quorum.run_node(0, quorum.sleep(10_000)), conflict));
    assert!(ended.unwrap_err().downcast_ref::<LoadError>().is_some());
}
