//! DescribeQuorum and DescribeCluster. The expected values are those that controllers of Kafka 4.4.0 answer.
//! The case `live/describe` of `tests/interop/voter` checks Kafka's tool with both as the leader.

use crate::requests::{RESPONSE_HEADER_BYTES, ask, request};
use crate::support::{CLUSTER_ID, NODES, Quorum, eventually};
use kafka_protocol::messages::describe_quorum_response::{PartitionData, ReplicaState};
use kafka_protocol::messages::fetch_request::{self, FetchPartition, FetchRequest, FetchTopic};
use kafka_protocol::messages::{ApiKey, DescribeClusterResponse, DescribeQuorumResponse, FetchResponse};
use kafka_protocol::protocol::{Decodable, Encodable};
use rustix::process::Signal;
use std::time::UNIX_EPOCH;
use uuid::Uuid;

const BROKERS: u8 = 1;
const CONTROLLERS: u8 = 2;

/// Returns the quorum with its epoch and its leader. Only a resignation causes another election.
fn led_quorum(options: &[&str]) -> Option<(Quorum, u32, usize)> {
    let mut quorum = Quorum::format()?;
    for node in NODES {
        quorum.configure(node, "controller.quorum.fetch.timeout.ms=3600000");
        quorum.start(node, &[options, &["--lead-seconds", "3600"]].concat());
    }

    for node in NODES {
        eventually(|| quorum.output(node).contains("is up to date").then_some(()));
    }
    let (epoch, leader) = quorum.leader_after(0);
    Some((quorum, epoch, leader))
}

pub(crate) fn call<R: Decodable>(quorum: &Quorum, node: usize, key: ApiKey, version: i16, body: &[u8]) -> R {
    let response = ask(&mut quorum.connect(node), &request(key as i16, version, body)).unwrap();
    R::decode(&mut &response[RESPONSE_HEADER_BYTES..], version).unwrap()
}

fn describe_cluster(quorum: &Quorum, node: usize, endpoint_type: u8) -> DescribeClusterResponse {
    call(quorum, node, ApiKey::DescribeCluster, 2, &[0, endpoint_type, 0, 0])
}

fn describe_quorum(quorum: &Quorum, node: usize) -> DescribeQuorumResponse {
    call(quorum, node, ApiKey::DescribeQuorum, 2, b"\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0")
}

fn partition_when(quorum: &Quorum, node: usize, is_ready: impl Fn(&PartitionData) -> bool) -> PartitionData {
    eventually(|| describe_quorum(quorum, node).topics[0].partitions.pop().filter(&is_ready))
}

fn progress(state: &ReplicaState) -> [i64; 3] {
    [state.log_end_offset, state.last_fetch_timestamp, state.last_caught_up_timestamp]
}

fn now_ms() -> i64 {
    UNIX_EPOCH.elapsed().unwrap().as_millis() as i64
}

#[test]
fn the_leader_describes_each_voter_with_its_address() {
    let Some((quorum, epoch, leader)) = led_quorum(&[]) else { return };
    let begun_ms = now_ms();
    let told = partition_when(&quorum, leader, |told| {
        told.current_voters.iter().all(|voter| voter.last_caught_up_timestamp >= begun_ms)
    });
    let nodes = describe_quorum(&quorum, leader).nodes;

    assert_eq!((told.error_code, told.leader_id.0, told.leader_epoch), (0, leader as i32, epoch as i32));
    assert_eq!((told.current_voters.len(), told.observers.len(), nodes.len()), (3, 0, 3));
    assert!(told.high_watermark > 0);

    for node in NODES {
        // In a static quorum, no voter has a directory id.
        let voter = &told.current_voters[node];
        assert_eq!((voter.replica_id.0, voter.replica_directory_id), (node as i32, Uuid::nil()));
        assert_eq!(voter.log_end_offset, told.high_watermark);
        assert!((begun_ms..=now_ms()).contains(&voter.last_fetch_timestamp));

        let [listener] = &nodes[node].listeners[..] else { panic!("{nodes:?}") };
        let named =
            format!("{} {}://{}:{}", nodes[node].node_id.0, listener.name, listener.host, listener.port);
        assert_eq!(named, format!("{node} CONTROLLER://{}", quorum.address(node)));
    }
}

#[test]
fn a_stopped_voter_keeps_its_last_fetch_and_falls_behind() {
    let Some((mut quorum, _, leader)) = led_quorum(&["--clients", "1"]) else { return };
    let (stopped, running) = ((leader + 1) % 3, (leader + 2) % 3);
    quorum.end(stopped, Signal::KILL);

    partition_when(&quorum, leader, |told| {
        let [end, fetch_ms, _] = progress(&told.current_voters[stopped]);
        let is_old = (1..told.current_voters[running].last_fetch_timestamp - 1000).contains(&fetch_ms);
        is_old && (1..told.high_watermark).contains(&end)
    });
}

#[test]
fn a_voter_without_a_fetch_in_this_epoch_has_no_offset_and_no_times() {
    let Some((mut quorum, epoch, first)) = led_quorum(&[]) else { return };
    quorum.end(first, Signal::TERM);
    let (_, second) = quorum.leader_after(epoch);

    let told = partition_when(&quorum, second, |_| true);
    assert_eq!(progress(&told.current_voters[first]), [-1, -1, -1]);
}

#[test]
fn an_observer_is_described_with_its_directory() {
    let Some((quorum, epoch, leader)) = led_quorum(&[]) else { return };
    let directory_id = Uuid::from_u128(12_345);
    let partition = FetchPartition::default()
        .with_current_leader_epoch(epoch as i32)
        .with_last_fetched_epoch(0)
        .with_replica_directory_id(directory_id);
    let topic = FetchTopic::default().with_topic_id(Uuid::from_u128(1)).with_partitions(vec![partition]);
    let fetch = FetchRequest::default()
        .with_replica_state(fetch_request::ReplicaState::default().with_replica_id(9.into()))
        .with_topics(vec![topic]);

    let mut body = Vec::new();
    fetch.encode(&mut body, 18).unwrap();
    let begun_ms = now_ms();
    call::<FetchResponse>(&quorum, leader, ApiKey::Fetch, 18, &body);

    let told = partition_when(&quorum, leader, |_| true);
    let [observer] = &told.observers[..] else { panic!("{told:?}") };
    assert_eq!((observer.replica_id.0, observer.replica_directory_id), (9, directory_id));
    assert_eq!((observer.log_end_offset, observer.last_caught_up_timestamp), (0, -1));
    assert!(observer.last_fetch_timestamp >= begun_ms);
}

#[test]
fn a_follower_describes_no_quorum_but_names_the_leader_of_the_cluster() {
    let Some((quorum, _, leader)) = led_quorum(&[]) else { return };
    let follower = (leader + 1) % 3;

    let refused = describe_quorum(&quorum, follower);
    let told = &refused.topics[0].partitions[0];
    assert_eq!((refused.error_code, told.error_code, told.leader_id.0, told.leader_epoch), (0, 6, 0, 0));
    assert_eq!((refused.nodes.len(), told.current_voters.len()), (0, 0));

    let cluster = describe_cluster(&quorum, follower, CONTROLLERS);
    assert_eq!((cluster.error_code, cluster.endpoint_type), (0, 2));
    assert_eq!((cluster.cluster_id.as_str(), cluster.controller_id.0), (CLUSTER_ID, leader as i32));

    let named = cluster.brokers.iter().map(|one| format!("{}@{}:{}", one.broker_id.0, one.host, one.port));
    assert_eq!(Vec::from_iter(named), NODES.map(|node| format!("{node}@{}", quorum.address(node))));

    assert_eq!(describe_cluster(&quorum, follower, BROKERS).error_code, 114);
}
