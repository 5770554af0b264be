//! What an operator sees of a quorum: its metrics, and the events of roles and voters.

use super::growth::grown;
use super::{Delay, Running};
use crate::member::nodes::*;
use crate::observability::{Events, Published, events_of};
use crate::support::Place;
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use std::sync::atomic::Ordering;

const ROLE: &str = "the node has a new role or epoch";
const ROLES: [&str; 10] = [
    "leader",
    "resigned",
    "candidate",
    "prospective",
    "prospective-voted",
    "follower",
    "observer",
    "unattached",
    "unattached-voted",
    "stopped",
];

/// One recorder for all nodes and for the whole test, so that it keeps old values.
#[derive(Default)]
struct Exporter(Published);

impl Exporter {
    fn gauge(&self, node: &Member, series: &str) -> f64 {
        let id = node.id().to_string();
        metrics::with_local_recorder(&self.0, || node.publish_metrics_with(&[("node", &id)]));
        self.0.gauge(&format!("{series} node={id}"))
    }

    fn raft(&self, node: &Member, name: &str) -> f64 {
        self.gauge(node, &format!("kafka_server_raft_metrics_{name}"))
    }

    /// Exactly one role is 1, in both spellings.
    fn role(&self, node: &Member) -> &'static str {
        let shown = |series: &str| {
            let is_shown = |role: &&str| self.gauge(node, &series.replace("ROLE", role)) != 0.0;
            Vec::from_iter(ROLES.into_iter().filter(is_shown))
        };
        let roles = shown("kafka_server_raft_metrics_current_state_info state=ROLE current_state=ROLE");

        assert_eq!(roles, shown("kafka_server_raftmetrics_current_state current_state=ROLE"));
        assert_eq!(roles.len(), 1, "{roles:?}");
        roles[0]
    }

    /// The alert of `docs/observability.md`.
    fn has_no_leader(&self, nodes: &[Member]) -> bool {
        let series = "kafka_controller_kafkacontroller_activecontrollercount";
        nodes.iter().all(|node| self.gauge(node, series) != 1.0)
    }
}

fn simulated() -> Place {
    Place::simulated(1, Latency::Between(1, 20))
}

/// The changes of the voters that this node has reported.
fn voter_changes(events: &Events, node: &Member) -> Vec<String> {
    let of_node = events.of_node(node.id()).filter(|event| event.contains_key("by"));
    let subject = |event: &std::collections::BTreeMap<_, String>| {
        event.get("voter").or(event.get("kraft_version")).unwrap().clone()
    };
    of_node.map(|event| format!("{}: {} by {}", event["message"], subject(event), event["by"])).collect()
}

/// These fields of each event of the role.
fn roles(events: &Events, node: NodeId, fields: &[&str]) -> Vec<String> {
    let changes = events.of_node(node).filter(|event| event["message"] == ROLE);
    changes
        .map(|event| Vec::from_iter(fields.iter().filter_map(|name| event.get(name).cloned())).join(" "))
        .collect()
}

#[test]
fn the_metrics_follow_an_election_an_outage_and_a_close() {
    let (mut quorum, exporter) = (Running::new(1, 3), Exporter::default());
    quorum.nodes.push(broker(&quorum.place.another()));
    let nodes = &quorum.nodes;
    assert!(exporter.has_no_leader(nodes));

    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        assert!(!exporter.has_no_leader(nodes));
        for (at, node) in nodes.iter().enumerate() {
            let role = if node.is_voter() { "follower" } else { "observer" };
            assert_eq!(exporter.role(node), if at == leader { "leader" } else { role });
            assert_eq!(exporter.raft(node, "current_leader"), f64::from(nodes[leader].id().0));
            assert_eq!(exporter.raft(node, "current_epoch"), f64::from(leadership.epoch().0));
            assert_eq!(exporter.raft(node, "commit_latency_avg").is_nan(), at != leader);
        }
        assert_eq!(exporter.raft(&nodes[leader], "current_vote"), f64::from(nodes[leader].id().0));
        assert_eq!(exporter.raft(&nodes[leader], "number_of_voters"), 3.0);

        // No epoch begins without a majority, so the elections of the followers still name the old leader.
        quorum.reset_if(|_, _, _| true);
        quorum.sleep(10_000).await;
        assert!(exporter.has_no_leader(nodes));
        for node in nodes {
            let role = if node.is_voter() { "prospective" } else { "unattached" };
            let voted = if exporter.raft(node, "current_vote") < 0.0 { "" } else { "-voted" };
            assert_eq!(exporter.role(node), format!("{role}{voted}"));
            assert_eq!(exporter.raft(node, "current_leader"), -1.0);
        }

        quorum.reset_if(|_, _, _| false);
        drop(quorum.settled().await);
        assert!(!exporter.has_no_leader(nodes));
        assert!(nodes.iter().all(|node| exporter.raft(node, "current_leader") > 0.0));
    });

    for node in nodes {
        quorum.place.run(node.close()).unwrap();
        assert_eq!(exporter.role(node), "stopped");
    }
    assert!(exporter.has_no_leader(nodes));
}

#[test]
fn a_voter_shows_its_vote() {
    let (place, exporter) = (simulated(), Exporter::default());
    let [one, two, three] = voters(&place);
    let _leadership = place.run(elect(&one, &[&two]));

    assert_eq!([&two, &three].map(|node| exporter.raft(node, "current_vote")), [1.0, -1.0]);
    assert_eq!([&two, &three].map(|node| exporter.role(node)), ["unattached-voted", "unattached"]);
}

#[test]
fn the_leader_counts_a_voter_that_has_never_fetched_and_one_with_a_wrong_address() {
    let exporter = Exporter::default();
    let unreachable = |node| exporter.gauge(node, "kraftlog_unreachable_voters");

    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (old, _leadership) = quorum.settled().await;
        quorum.cut_off.set(Some(old));
        quorum.sleep(10_000).await;

        let (leader, _leadership) = quorum.settled().await;
        let follower = 3 - old - leader;
        assert_eq!([leader, follower, old].map(|at| unreachable(&quorum.nodes[at])), [1.0, 0.0, 0.0]);

        quorum.cut_off.set(None);
        quorum.sleep(5000).await;
        assert_eq!(unreachable(&quorum.nodes[leader]), 0.0);
    });

    let quorum = grown(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        let voter = &quorum.nodes[(leader + 1) % 3];
        let mut typo = voter.endpoints();
        typo[0].port += 90;

        for (endpoints, expected) in [(typo, 1.0), (voter.endpoints(), 0.0)] {
            leadership.update_voter(voter.key(), endpoints).unwrap().committed().await.unwrap();
            quorum.sleep(5000).await;
            assert_eq!(exporter.gauge(&quorum.nodes[leader], "kraftlog_unreachable_voters"), expected);
        }
    });
}

#[test]
fn the_lag_of_a_broker_that_never_had_a_record_grows_with_the_clock() {
    let (place, exporter) = (simulated(), Exporter::default());
    let node = broker(&place);
    let lags = || {
        [
            "kafka_server_broker_metadata_metrics_last_applied_record_lag_ms",
            "kafka_controller_kafkacontroller_lastappliedrecordlagms",
        ]
        .map(|series| exporter.gauge(&node, series))
    };

    let before = lags();
    place.run(place.rt.sleep(std::time::Duration::from_secs(600)));
    assert!(before[0] > 0.0 && lags().into_iter().all(|lag| lag >= before[0] + 600_000.0), "{:?}", lags());
}

#[test]
fn a_follower_reports_an_outage_once_and_each_event_of_the_quorum_names_its_node() {
    let quorum = Running::new(1, 3);
    let (_leadership, election) =
        events_of(|| quorum.place.run(lead(&quorum.nodes[0], &[&quorum.nodes[1], &quorum.nodes[2]])));
    let outage = async {
        for cut_off in [Some(2), None] {
            quorum.cut_off.set(cut_off);
            quorum.sleep(10_000).await;
        }
    };

    let ((), events) = events_of(|| quorum.run(outage));
    assert_eq!(
        roles(&events, NodeId(3), &["role", "epoch", "leader"]),
        ["prospective-voted 1", "follower 1 1"]
    );
    assert_eq!(roles(&events, NodeId(1), &["role", "cause"]), ["resigned the future of `run` was dropped"]);

    for events in [election, events] {
        let of_quorum = events.0.iter().filter(|event| event["target"].starts_with("kraftlog::quorum"));
        let named = Vec::from_iter(of_quorum.map(|event| event.contains_key("node")));
        assert!(named.len() > 1 && !named.contains(&false), "{events:?}");
    }
}

#[test]
fn each_role_from_the_start_to_the_close_is_one_event() {
    let place = simulated();
    let ((), events) = events_of(|| {
        let [one, two, three] = voters(&place);
        let _ = place.run(lead(&one, &[&two, &three])).resign();
        place.run(restart(&place, one).close()).unwrap();
    });

    let fields = ["role", "epoch", "leader"];
    let until_restart =
        ["unattached 0", "prospective 0", "candidate 1", "leader 1 1", "resigned 1", "stopped 1"];
    assert_eq!(
        roles(&events, NodeId(1), &fields),
        [&until_restart[..], &["resigned 1", "stopped 1"]].concat()
    );
    assert_eq!(
        roles(&events, NodeId(2), &fields)[..3],
        ["unattached 0", "unattached-voted 1", "follower 1 1"]
    );
    assert_eq!(roles(&events, NodeId(2), &["voters", "is_voter"])[0], "[1, 2, 3] true");
}

#[test]
fn the_end_of_a_leadership_has_its_cause() {
    type End = fn(&Place, &[Member; 3], Leadership, &crate::support::faulty::Faults);
    let ends: [(&str, &str, End); 7] = [
        ("resigned", "was dropped", |_, _, leadership, _| drop(leadership)),
        ("resigned", "asked to resign", |_, _, leadership, _| drop(leadership.resign())),
        ("resigned", "no majority", |place, _, leadership, _| {
            place.run(place.rt.sleep(std::time::Duration::from_secs(3)));
            leadership.check_quorum().unwrap_err();
        }),
        ("resigned", "newer epoch", |place, [one, two, three], _leadership, _| {
            let _next = place.run(elect(two, &[three]));
            place.run(fetch_once(one, three)).ok();
            place.run(one.learn(&place.run(ask(two, &three.follower(), 1)))).unwrap();
        }),
        ("resigned", "space", |place, _, leadership, faults| {
            faults.full.store(true, Ordering::SeqCst);
            place.run(leadership.append([topic("a")]).unwrap().committed()).unwrap_err();
        }),
        ("stopped", "sync", |place, _, leadership, faults| {
            faults.sync_fails.store(true, Ordering::SeqCst);
            place.run(leadership.append([topic("a")]).unwrap().committed()).unwrap_err();
        }),
        ("stopped", "closed", |place, nodes, _leadership, _| place.run(nodes[0].close()).unwrap()),
    ];

    for (role, cause, end) in ends {
        let (place, faults) = simulated().faulty();
        let nodes = voters(&place);
        let leadership = place.run(lead(&nodes[0], &[&nodes[1], &nodes[2]]));

        let ((), events) = events_of(|| end(&place, &nodes, leadership, &faults));
        let mut reported = roles(&events, NodeId(1), &["was", "role", "cause"]);
        reported.retain(|event| event.starts_with("leader "));
        assert_eq!(reported.len(), 1, "{cause}: {events:?}");
        assert!(
            reported[0].starts_with(&format!("leader {role} ")) && reported[0].contains(cause),
            "{reported:?}"
        );
    }
}

#[test]
fn each_node_reports_an_upgrade_and_a_new_voter_once() {
    let (quorum, events) = events_of(|| grown(1, 3));
    let expected = [
        "kraft.version has changed: 1 by record",
        "a voter was updated: 1 by record",
        "a voter was updated: 2 by record",
        "a voter was updated: 3 by record",
        "a voter was added: 4 by record",
    ];
    for node in &quorum.nodes[..3] {
        assert_eq!(voter_changes(&events, node), expected);
    }

    let sets = events.of_node(NodeId(1)).filter(|event| event["message"].starts_with("a voter was"));
    let sets = Vec::from_iter(sets.map(|event| event["voters"].as_str()));
    assert_eq!(sets, ["[1, 2, 3]", "[1, 2, 3]", "[1, 2, 3]", "[1, 2, 3, 4]"]);

    let of_new = roles(&events, NodeId(4), &["was", "role", "is_voter"]);
    assert_eq!(of_new.last().unwrap(), "observer follower true");
}

#[test]
fn voters_that_a_truncation_or_a_snapshot_changes_are_reported() {
    let place = simulated();
    let [one, two, three] = [1, 2, 3].map(|id| dynamic(&place, id, 3));
    let moved = |host: &str| vec![kraftlog::Endpoint { host: host.into(), ..three.endpoints().remove(0) }];

    let ((), events) = events_of(|| {
        place.run(async {
            let lost = lead(&one, &[&two, &three]).await;
            let _ = remove(&lost, &three, &one, &[&two]).await;
            one.unchecked_log().flush().await.unwrap();
            drop(lost);

            let leadership = lead(&two, &[&three]).await;
            catch_up(&two, &one).await;

            let update = leadership.update_voter(three.key(), moved("moved")).unwrap();
            while_fetching(&two, &[&three], update.committed()).await.unwrap();
            let snapshot = compact(&two).await;
            while_fetching(&two, &[&one], one.loader().wait_for(snapshot.end_offset)).await.unwrap();
        });
    });
    let expected = [
        "a voter was removed: 3 by record",
        "a voter was added: 3 by truncation",
        "a voter was updated: 3 by snapshot",
    ];
    assert_eq!(voter_changes(&events, &one), expected);
    assert_eq!(voter_changes(&events, &three), ["a voter was updated: 3 by record"]);
}

#[test]
fn the_commit_latency_lasts_until_a_majority_has_an_append_that_nobody_awaits() {
    let (quorum, exporter) = (Running::new(1, 3), Exporter::default());
    quorum.run(async {
        let (at, leadership) = quorum.settled().await;
        let leader = &quorum.nodes[at];
        let before = leader.metrics().commit_latency();
        [1, 2]
            .into_iter()
            .for_each(|next| quorum.delay((at + next) % 3, Delay { name: ".log", sync_ms: 200 }));

        let _ = leadership.append([topic("a")]).unwrap();
        leader.unchecked_log().flush().await.unwrap();
        assert_eq!(leader.metrics().commit_latency(), before);

        // These are simulated times.
        quorum.sleep(1000).await;
        let after = leader.metrics().commit_latency();
        assert_eq!(after.count(), before.count() + 1);
        let millis = (after.sum() - before.sum()).as_secs_f64() * 1000.0;
        assert!((200.0..1000.0).contains(&millis), "{millis}");
        assert_eq!(exporter.raft(leader, "commit_latency_max"), millis);
        assert!(exporter.raft(leader, "commit_latency_avg") < millis);
        assert_eq!(quorum.nodes[(at + 1) % 3].metrics().commit_latency().count(), 0);
    });
}

#[test]
fn a_leader_without_a_majority_keeps_a_limited_number_of_samples() {
    let place = simulated();
    let [one, two, three] = voters(&place);
    place.run(async {
        let leadership = lead(&one, &[&two, &three]).await;
        let before = one.metrics().commit_latency().count();
        for number in 0..1100 {
            append_own_batch(&leadership, &one, &number.to_string()).await;
        }

        fetch_in_turn(&one, &[&two]).await;
        assert_eq!(one.ends().high_watermark, one.ends().end);
        assert_eq!(one.metrics().commit_latency().count(), before + 1024);
    });
}

#[test]
fn the_lag_of_the_loader_is_what_is_committed_and_not_applied() {
    let (place, exporter) = (simulated(), Exporter::default());
    let (node, leadership) = only_leader(&place, |_| {});
    let applied = |name| {
        exporter.gauge(&node, &format!("kafka_server_broker_metadata_metrics_last_applied_record_{name}"))
    };
    assert_eq!(exporter.gauge(&node, "kraftlog_loader_lag_records"), 0.0);

    let end = place.run(leadership.append([topic("a"), topic("b")]).unwrap().committed()).unwrap();
    place.run(node.loader().wait_for(end)).unwrap();
    place.run(place.rt.sleep(std::time::Duration::from_secs(5)));
    assert_eq!(applied("offset"), (end.0 - 1) as f64);
    assert_eq!(applied("timestamp"), node.loader().image().provenance().timestamp_ms as f64);
    assert!((5000.0..6000.0).contains(&applied("lag_ms")), "simulated {} ms", applied("lag_ms"));

    // The loader stops at the removal of a topic that does not exist.
    let mut value = Vec::new();
    MetadataRecord::from(kraftlog::codecs::metadata::RemoveTopicRecord::default())
        .encode(0, &mut value)
        .unwrap();
    place
        .run(node.unchecked_log().append_records(leadership.epoch(), [&value, &value]).unwrap().durable())
        .unwrap();
    place.run(node.loader().wait_for(end + 2)).unwrap_err();
    assert_eq!(exporter.gauge(&node, "kraftlog_loader_lag_records"), 2.0);
}
