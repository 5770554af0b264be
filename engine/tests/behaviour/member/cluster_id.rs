//! KIP-1262: a member learns its cluster id, and a leader puts it into the log.

use super::nodes::*;
use crate::support::records::version;
use crate::support::{Place, run_on_sim};
use futures_util::FutureExt;
use futures_util::future::join;
use kraftlog::bootstrap::ReplayedState;
use kraftlog::codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog::codecs::metadata::*;
use kraftlog::internal::{CheckpointTimes, zero_checkpoint};
use kraftlog::io::sim::Latency;
use kraftlog::loader::Loader;
use kraftlog::node::{ControllerAnswer, LearnedClusterId, Node, StartError, StartOptions};
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use kraftlog::{LogConfig, MetadataLog};
use std::sync::Arc;
use std::sync::atomic::Ordering;

const OTHER: &str = "ZTVjNmE4ZDktN2YxMC00Yg";
const LEVEL: MetadataVersion = MetadataVersion::WITH_CLUSTER_ID;

on_every_backend! {
    fn a_node_becomes_a_voter_only_with_an_id_and_then_leads_without_a_restart(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), unformatted(place, 2));
        place.run(async {
            let leadership = lead(&one, &[]).await;
            fetch_without_id(&one, &two).await;
            let added = leadership.add_voter(two.key(), two.endpoints());
            let refused = retry(join(added, fetch_without_id(&one, &two)).await.0);
            assert!(matches!(refused, QuorumError::NoClusterId { node: NodeId(2), .. }), "{refused}");
            assert!(matches!(refusal(try_campaign(&two, &[&one]).await), QuorumError::NotAVoter { .. }));

            // As the refusal has advised.
            let (id, learned) = join(two.cluster_id().wait(), two.learn_cluster_id(&answer(CLUSTER))).await;
            learned.unwrap();
            assert_eq!(&*id, CLUSTER);
            add(&leadership, &one, &two).await.unwrap();

            drop(leadership);
            drop(lead(&one, &[&two]).await);
            upgrade(&lead(&two, &[&one]).await, &two, &[&one]).await;
        });
    }

    fn a_follower_learns_the_id_from_the_committed_upgrade_and_then_leads(place: &Place) {
        let (one, two, new) = (dynamic(place, 1, 2), dynamic(place, 2, 2), unformatted(place, 3));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let first = leadership.upgrade_to_cluster_id_record().unwrap();
            let second = leadership.upgrade_to_cluster_id_record().unwrap();

            fetch_without_id(&one, &new).await;
            new.loader().caught_up().await.unwrap();
            assert_eq!(new.cluster_id().get(), None);
            assert!(second.committed().now_or_never().is_none());

            fetch_in_turn(&one, &[&two]).await;
            fetch_without_id(&one, &new).await;
            assert_eq!(&*new.cluster_id().wait().await, CLUSTER);
            assert_eq!(first.committed().await.unwrap(), second.committed().await.unwrap());

            add(&leadership, &one, &new).await.unwrap();
            drop(leadership);
            let leadership = lead(&new, &[&one]).await;
            let end = queued_end(&leadership);
            assert_eq!(upgrade(&leadership, &new, &[&one]).await, end);
        });
    }

    fn the_upgrade_lasts_through_appends_a_snapshot_and_a_restart(place: &Place) {
        for release in ["3.3", "4.4"] {
            let own = place.another();
            let mut request = FormatRequest::new(static_config(&own, 1, 1), CLUSTER);
            request.release_version = Some(release.into());

            let one = formatted(&own, request);
            place.run(async {
                let leadership = lead(&one, &[]).await;
                add_topic(&leadership, "a").await;
                upgrade(&leadership, &one, &[]).await;
                add_topic(&leadership, "b").await;
                compact(&one).await;
            });

            let (one, new) = (restart(place, one), unformatted(place, 2));
            place.run(async {
                let leadership = lead(&one, &[]).await;
                add_topic(&leadership, "c").await;
                fetch_without_id(&one, &new).await;

                assert_eq!(topics(&new).await, ["a", "b", "c"]);
                assert!(new.loader().loaded_snapshot().is_some());
            });
            assert_eq!(restart(place, new).cluster_id().get().as_deref(), Some(CLUSTER));
        }
    }
}

// "My controller was formatted again. The broker, which had never been formatted, then had topics of both clusters."
#[test]
fn an_unformatted_node_stores_the_id_before_any_record_and_follows_no_other_cluster() {
    run_on_sim(|place| {
        let (own, faults) = place.faulty();
        let (one, other, new) =
            (voter(place, 1, 1), of_other_cluster(place), start(&own, observer_config(&own, 2)));
        place.run(async {
            let _leaderships = (lead(&one, &[]).await, lead(&other, &[]).await);
            let late = ask(&other, &new.follower(), 1 << 20).await;

            faults.full.store(true, Ordering::SeqCst);
            assert_eq!(fetch_once(&one, &new).await.unwrap_err().kind(), ErrorKind::Retry);
            faults.full.store(false, Ordering::SeqCst);
            assert!(matches!(
                refusal(new.follower().apply(late.clone()).await),
                QuorumError::OtherCluster { .. }
            ));
            assert_eq!((new.cluster_id().get(), new.election()), (None, Election::default()));

            fetch_once(&one, &new).await.unwrap();
            assert!(own.read_text(&own.path().join("meta.properties")).contains(CLUSTER));
            assert_eq!(new.ends().end, Offset::ZERO);

            catch_up(&one, &new).await;
            assert!(matches!(refusal(new.follower().apply(late).await), QuorumError::OtherCluster { .. }));
        });

        let new = restart(place, new);
        assert!(matches!(refusal(place.run(fetch_once(&other, &new))), QuorumError::OtherCluster { .. }));
    });
}

#[test]
fn a_log_that_was_fetched_without_an_id_takes_only_that_of_a_leader_that_continues_it() {
    for needs_snapshot in [false, true] {
        let place = &Place::simulated(1, Latency::Between(1, 20));
        let (one, other, old) = (voter(place, 1, 1), of_other_cluster(place), unformatted(place, 2));
        place.run(async {
            let (leadership, _other) = (lead(&one, &[]).await, lead(&other, &[]).await);
            add_topic(&leadership, "a").await;
            fetch_without_id(&one, &old).await;

            // With that id, its longer log would also prove that the other voter is an older copy.
            for _ in 0..2 {
                assert!(matches!(
                    refusal(fetch_once(&other, &old).await),
                    QuorumError::LeaderLacksCommitted { .. }
                ));
            }
            assert!(old.cluster_id().get().is_none() && other.leadership().is_some());

            add_topic(&leadership, "b").await;
            if needs_snapshot {
                compact(&one).await;
            }
            let (mut follower, end) = (old.follower(), old.ends().end);
            while old.ends().end == end {
                follower.apply(ask(&one, &follower, 1 << 20).await).await.unwrap();
            }
            assert_eq!(old.cluster_id().get().as_deref(), Some(CLUSTER));
        });
    }
}

#[test]
fn no_append_changes_the_id_or_leaves_the_level() {
    run_on_sim(|place| {
        let one = voter(place, 1, 1);
        let leadership = place.run(lead(&one, &[]));
        let end = place.run(upgrade(&leadership, &one, &[]));

        let feature_level = MetadataVersion::LATEST_PRODUCTION.0;
        for record in [
            MetadataRecord::from(ClusterIdRecord { cluster_id: OTHER, ..Default::default() }),
            FeatureLevelRecord { name: METADATA_VERSION, feature_level, ..Default::default() }.into(),
        ] {
            assert_eq!(leadership.append([record]).unwrap_err().kind(), ErrorKind::Refused);
        }
        assert_eq!(queued_end(&leadership), end);
    });
}

#[test]
fn the_next_leader_repeats_an_upgrade_that_was_not_committed() {
    run_on_sim(|place| {
        let [one, two, three] = voters(place);
        place.run(async {
            let lost = lead(&one, &[&two, &three]).await.upgrade_to_cluster_id_record().unwrap();
            one.unchecked_log().flush().await.unwrap();

            let leadership = lead(&two, &[&three]).await;
            assert_eq!(leadership.image().unwrap().cluster_id(), None);
            catch_up(&two, &one).await;
            compact(&one).await;

            upgrade(&leadership, &two, &[&one, &three]).await;
            assert_eq!(lost.committed().await.unwrap_err().kind(), ErrorKind::LeadershipEnded);
        });
    });
}

#[test]
fn each_registered_node_must_support_the_level() {
    run_on_sim(|place| {
        let one = voter(place, 1, 1);
        let leadership = place.run(lead(&one, &[]));
        let append = |record: MetadataRecord<'_>| drop(leadership.append([record]).unwrap());
        let register_broker = |max: MetadataVersion| {
            let feature =
                BrokerFeature { name: METADATA_VERSION, max_supported_version: max.0, ..Default::default() };
            let features = ArrayBuf::<BrokerFeature>::of([feature]).unwrap();
            append(
                RegisterBrokerRecord { broker_id: 5, features: features.array(), ..Default::default() }
                    .into(),
            );
        };
        let obstacle = || match refusal(leadership.upgrade_to_cluster_id_record()) {
            QuorumError::LevelNotSupported { node, level, .. } if level == LEVEL.0 => node,
            other => panic!("{other}"),
        };

        register_broker(MetadataVersion::LATEST_PRODUCTION);
        append(RegisterControllerRecord { controller_id: 6, ..Default::default() }.into());
        assert_eq!(obstacle(), NodeId(5));

        // As the refusals advise.
        register_broker(LEVEL);
        assert_eq!(obstacle(), NodeId(6));
        append(UnregisterControllerRecord { controller_id: 6, ..Default::default() }.into());
        place.run(upgrade(&leadership, &one, &[]));
    });
}

#[test]
fn a_voter_that_an_older_leader_has_added_without_an_id_still_votes_and_leads() {
    run_on_sim(|place| {
        let (one, two) = (dynamic(place, 1, 1), unformatted(place, 2));
        place.run(async {
            let leadership = lead(&one, &[]).await;
            fetch_without_id(&one, &two).await;

            // This request passes the check that version 0.1.3 did not have.
            let request =
                FetchRequest { cluster: cluster(Some(CLUSTER)), ..two.follower().request().unwrap() };
            let added = leadership.add_voter(two.key(), two.endpoints());
            let _ = join(added, one.answer_fetch(request, async {})).await.0.unwrap();
            fetch_without_id(&one, &two).await;
        });

        let two = restart(place, two);
        place.run(async {
            let leadership = elect(&one, &[&two]).await;
            fetch_without_id(&one, &two).await;
            drop(leadership);

            let leadership = lead(&two, &[&one]).await;
            assert!(matches!(
                retry(leadership.upgrade_to_cluster_id_record()),
                QuorumError::NoClusterId { .. }
            ));

            two.learn_cluster_id(&answer(CLUSTER)).await.unwrap();
            upgrade(&leadership, &two, &[&one]).await;
        });
    });
}

#[test]
fn a_node_without_an_id_does_not_start_as_a_static_voter() {
    run_on_sim(|place| {
        place.run(start(place, observer_config(place, 1)).close()).unwrap();

        let refused = start_node(place, static_config(place, 1, 3)).unwrap_err();
        assert!(refused.to_string().contains("cluster"), "{refused}");
    });
}

#[test]
fn a_learned_id_keeps_other_clusters_out_and_never_changes() {
    run_on_sim(|place| {
        let (one, two) = (dynamic(place, 1, 1), unformatted(place, 2));
        place.run(async {
            two.learn_cluster_id(&answer(OTHER)).await.unwrap();
            assert!(matches!(refusal(fetch_once(&one, &two).await), QuorumError::OtherCluster { .. }));

            let error = two.learn_cluster_id(&answer(CLUSTER)).await.unwrap_err();
            assert!(matches!(error.downcast_ref(), Some(StartError::OtherCluster { .. })), "{error}");
        });
    });
}

#[test]
fn a_closed_member_learns_nothing() {
    run_on_sim(|place| {
        let new = unformatted(place, 2);
        place.run(new.close()).unwrap();

        assert_eq!(place.run(new.learn_cluster_id(&answer(CLUSTER))).unwrap_err().kind(), ErrorKind::Fenced);
        assert_eq!(start(place, new.config().clone()).cluster_id().get(), None);
    });
}

// The first leader wrote a random id, and its own loader then stopped at that record.
#[test]
fn a_log_that_was_opened_before_the_id_was_learned_bootstraps_with_it() {
    run_on_sim(|place| {
        let node = start_node(place, observer_config(place, 1)).unwrap();
        let checkpoint = zero_checkpoint(0, None, &[version(LEVEL.0)], CheckpointTimes::all(1)).unwrap();
        place.write(&place.part().join("00000000000000000000-0000000000.checkpoint"), checkpoint);

        place.run(async {
            let (log, _) = MetadataLog::open(node.metadata_dir(), LogConfig::default()).await.unwrap();
            node.learn_cluster_id(&answer(CLUSTER)).await.unwrap();

            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            let end = log.activate(Epoch(1), &ReplayedState::new(), 1).await.unwrap().end_offset;

            let loader = Loader::start(&node, &log).unwrap();
            let image = loader.wait_for(log.update_high_watermark(end)).await.unwrap();
            assert_eq!(image.cluster_id(), Some(CLUSTER));
        });
    });
}

fn observer_config(place: &Place, id: i32) -> NodeConfig {
    let builder = NodeConfig::builder(NodeId(id), place.path());
    builder.listener("host", 9093).bootstrap_server("host", 9093).build().unwrap()
}

fn unformatted(place: &Place, id: i32) -> Member {
    start(place, observer_config(&place.another(), id))
}

fn of_other_cluster(place: &Place) -> Member {
    let place = place.another();
    formatted(&place, FormatRequest::new(static_config(&place, 1, 1), OTHER))
}

/// Catches up with a leader that sends each request back as it came, as version 0.1.5 and Kafka's protocol do.
async fn fetch_without_id(leader: &Member, node: &Member) {
    leader.unchecked_log().flush().await.unwrap();
    let mut follower = node.follower();

    for _ in 0..10 {
        let request = follower.request().unwrap();
        let answer = leader.answer_fetch(request.clone(), async {}).await.unwrap();
        follower.apply(Answer { request, ..answer }).await.unwrap();
    }
}

fn start_node(place: &Place, config: NodeConfig) -> Result<Node, StartError> {
    let rt = Arc::clone(&place.rt);
    place.run(crate::support::start_node(config, StartOptions::default(), rt, place.backend.clone()))
}

fn answer(id: &str) -> LearnedClusterId {
    LearnedClusterId::Answers(vec![ControllerAnswer {
        controller: "host:9093".into(),
        cluster_id: id.into(),
    }])
}

async fn add(leadership: &Leadership, leader: &Member, new: &Member) -> Result<Offset, EngineError> {
    let commit = while_fetching(leader, &[new], leadership.add_voter(new.key(), new.endpoints())).await?;
    catch_up(leader, new).await;
    commit.committed().await
}

/// With a partition, because its record differs between the levels.
async fn add_topic(leadership: &Leadership, name: &str) {
    let (topic, brokers) = (topic(name), ArrayBuf::<i32>::of([1]).unwrap());
    let partition = PartitionRecord {
        topic_id: topic.topic_id,
        partition_id: 0,
        leader: 1,
        leader_epoch: 0,
        partition_epoch: 0,
        replicas: brokers.array(),
        isr: brokers.array(),
        ..Default::default()
    };
    leadership.append([MetadataRecord::from(topic), partition.into()]).unwrap().committed().await.unwrap();
}

/// Afterwards, the image of each of these nodes has the level and the id.
async fn upgrade(leadership: &Leadership, leader: &Member, others: &[&Member]) -> Offset {
    let commit = leadership.upgrade_to_cluster_id_record().unwrap();
    fetch_in_turn(leader, others).await;
    let end = commit.committed().await.unwrap();

    for member in others.iter().chain([&leader]) {
        let image = member.loader().wait_for(end).await.unwrap();
        assert_eq!((image.metadata_version(), image.cluster_id()), (Some(LEVEL), Some(CLUSTER)));
    }
    end
}
