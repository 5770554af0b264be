//! A static quorum that becomes dynamic, and nodes that must find the address of their leader.

use super::{Delay, Running};
use crate::member::nodes::*;
use crate::support::each_seed;
use futures_util::future::join;
use kraftlog::codecs::metadata::{ArrayBuf, ControllerFeature, RegisterControllerRecord};
use kraftlog::format::QuorumArgument;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use std::path::Path;
use std::time::Duration;

/// The bootstrap server is node 1.
fn config(id: i32, dir: &Path, host: &str) -> NodeConfig {
    NodeConfig::builder(NodeId(id), dir).listener(host, 9093).bootstrap_server("host", 9093).build().unwrap()
}

fn controller(quorum: &Running, id: i32, host: &str) -> Member {
    let place = quorum.place.another();
    let mut request = FormatRequest::new(config(id, place.path(), host), CLUSTER);
    request.quorum = QuorumArgument::NoInitialControllers;
    formatted(&place, request)
}

fn keys(node: &Member) -> Vec<ReplicaKey> {
    node.voters().iter().map(ReplicaKey::from).collect()
}

/// A static quorum that was upgraded, and has got one more voter.
pub(super) fn grown(seed: u64, voters: i32) -> Running {
    let mut quorum = Running::new(seed, voters);
    let new = controller(&quorum, voters + 1, "new");
    quorum.nodes.push(new.clone());

    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        let add = || leadership.add_voter(new.key(), new.endpoints());
        assert!(matches!(refusal(add().await), QuorumError::StaticQuorum));

        let end = queued_end(&leadership) + 2;
        let (first, second) =
            join(leadership.upgrade_kraft_version(), leadership.upgrade_kraft_version()).await;
        for commit in [first, second, leadership.upgrade_kraft_version().await] {
            assert_eq!(commit.unwrap().committed().await.unwrap(), end);
        }
        assert_eq!(leadership.replicas().len(), voters as usize);

        add().await.unwrap().committed().await.unwrap();
        quorum.sleep(1000).await;
    });
    quorum
}

#[test]
fn a_static_quorum_is_upgraded_once_grows_and_starts_again_with_either_configuration() {
    for seed in each_seed(0..4) {
        let mut quorum = grown(seed, [1, 3][seed as usize % 2]);
        let expected = Vec::from_iter(quorum.nodes.iter().map(Member::key));

        for node in &mut quorum.nodes {
            if seed % 4 > 1 {
                quorum.place.run(compact(node));
            }
            *node = restart(&quorum.place, node.clone());
            assert_eq!((node.kraft_version(), &keys(node)), (1, &expected));
            assert!(
                node.voters()
                    .iter()
                    .all(|voter| (voter.kraft_version_min, voter.kraft_version_max) == (0, 1))
            );
        }
        quorum.run(async { drop(quorum.settled().await) });

        move_to(&mut quorum, 0, "host");
        quorum.run(async { drop(quorum.settled().await) });
    }
}

#[test]
fn the_upgrade_needs_recent_fetches_of_each_voter() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        let silent = (leader + 1) % 3;
        quorum.cut_off.set(Some(silent));
        quorum.sleep(3000).await;

        let refusal = retry(leadership.upgrade_kraft_version().await);
        assert!(
            matches!(refusal, QuorumError::NotFetching { node, .. } if node == quorum.nodes[silent].id())
        );
        assert_eq!(quorum.nodes[leader].kraft_version(), 0);

        quorum.cut_off.set(None);
        quorum.delay(silent, Delay { name: ".log", sync_ms: 10_000 });
        quorum.commit_within(1).await;
        quorum.sleep(5000).await;
        assert!(matches!(retry(leadership.upgrade_kraft_version().await), QuorumError::NotFetching { .. }));

        quorum.delay(silent, Delay::default());
        quorum.sleep(10_000).await;
        leadership.upgrade_kraft_version().await.unwrap().committed().await.unwrap();
        assert_eq!(quorum.nodes[leader].kraft_version(), 1);
    });
}

#[test]
fn the_upgrade_is_refused_until_each_other_registered_node_supports_it() {
    let quorum = Running::new(1, 1);
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        let old = RegisterControllerRecord { controller_id: 7, ..Default::default() };
        let own = RegisterControllerRecord { controller_id: quorum.nodes[0].id().0, ..old };
        let _ = leadership.append([own, old]).unwrap();
        let refusal = refusal(leadership.upgrade_kraft_version().await);
        assert!(matches!(refusal, QuorumError::LevelNotSupported { node: NodeId(7), .. }));

        let feature =
            ControllerFeature { name: "kraft.version", max_supported_version: 1, ..Default::default() };
        let features = ArrayBuf::<ControllerFeature>::of([feature]).unwrap();
        let _ = leadership.append([RegisterControllerRecord { features: features.array(), ..old }]).unwrap();
        leadership.upgrade_kraft_version().await.unwrap().committed().await.unwrap();
    });
}

pub(super) fn move_to(quorum: &mut Running, at: usize, host: &str) {
    let node = &mut quorum.nodes[at];
    quorum.place.run(node.close()).unwrap();
    *node = start(&quorum.place, config(node.id().0, node.config().metadata_dir(), host));
}

/// Node 1 cannot reach node 2, so only that one can be elected. No other log has its new address.
#[test]
fn a_voter_and_a_new_observer_find_a_leader_that_has_moved() {
    let mut quorum = grown(1, 1);
    move_to(&mut quorum, 1, "moved");
    quorum.nodes.push(broker(&quorum.place.another()));

    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        assert_eq!(leader, 1);
        assert!(quorum.nodes.iter().all(|node| node.ends().high_watermark == queued_end(&leadership)));
    });
}

#[test]
fn an_observer_says_that_it_has_no_leader_and_finds_the_next_one() {
    let mut quorum = grown(1, 3);
    let observer = broker(&quorum.place.another());
    quorum.nodes.push(observer.clone());

    quorum.run(async {
        let (old, _) = quorum.settled().await;
        quorum.cut_off.set(Some(4));
        quorum.sleep(3000).await;
        assert!(matches!(observer.obstacle(), Some(QuorumError::NoLeader)));

        quorum.cut_off.set(Some(old));
        let (_, leadership) = quorum.settled().await;
        quorum.timeout(3000, observer.loader().wait_for(queued_end(&leadership))).await.unwrap().unwrap();
        assert!(observer.obstacle().is_none());
    });
}

/// Its timers are also shorter than the time for which Kafka holds a fetch.
#[test]
fn voters_that_call_themselves_localhost_follow_each_other_and_are_upgraded_with_usable_addresses() {
    let mut quorum = Running::new(1, 0);
    for own in 1..=2 {
        let (place, other) = (quorum.place.another(), 3 - own);
        let config = NodeConfig::builder(NodeId(own), place.path())
            .listener(format!("host-{own}"), 9093)
            .voter(NodeId(own), "localhost", 9093)
            .voter(NodeId(other), format!("host-{other}"), 9093)
            .timers(|timers| timers.fetch_timeout = Duration::from_millis(200));
        quorum.nodes.push(formatted(&place, FormatRequest::new(config.build().unwrap(), CLUSTER)));
    }

    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        quorum.sleep(2000).await;
        leadership.upgrade_kraft_version().await.unwrap().committed().await.unwrap();
    });
    for voter in quorum.nodes[0].voters() {
        assert_eq!(voter.endpoints[0].host, format!("host-{}", voter.id));
    }
}

#[test]
fn a_first_voter_that_is_formatted_as_before_finds_its_leader_instead_of_leading_alone() {
    let mut quorum = Running::new(1, 0);
    quorum.nodes =
        vec![dynamic(&quorum.place, 1, 1), controller(&quorum, 2, "two"), controller(&quorum, 3, "three")];
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        for new in &quorum.nodes[1..] {
            leadership.add_voter(new.key(), new.endpoints()).await.unwrap().committed().await.unwrap();
        }
        quorum.sleep(1000).await;
    });

    let _leadership = quorum.place.run(lead(&quorum.nodes[1], &[&quorum.nodes[2]]));
    quorum.nodes[0] = dynamic(&quorum.place, 1, 1);
    quorum.run(quorum.sleep(15_000));
    assert_eq!(quorum.nodes[0].voters().len(), 3);
}
