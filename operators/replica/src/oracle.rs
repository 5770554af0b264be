//! Compares `wire` with the crate `kafka-protocol`, which is generated from Kafka's schemas, in each version that both have.

use crate::wire::{self, Address, Api, Header, Member, Quorum, Replica, Request, Response, Sender, TOPIC};
use bytes::Bytes;
use kafka_protocol::messages::{self as theirs, RequestHeader, ResponseHeader, TopicName};
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Message};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::snapshot::SnapshotBytes;
use kraftlog_core::{Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId};

const METADATA_TOPIC: &str = "00000000000000000000000000000001";
const DIRECTORY: &str = "07070707070707070707070707070707";
const REPLICA: Replica = Replica { node: NodeId(77), directory: Uuid([7; 16]) };
const LEADER: Leader = Leader { node: NodeId(2), epoch: Epoch(9) };
const POSITION: EpochEnd = EpochEnd { epoch: Epoch(8), end_offset: Offset(1 << 40) };
const BYTES: Bytes = Bytes::from_static(&[5; 300]);

fn versions<M: Message>(api: Api) -> Vec<i16> {
    let common = Vec::from_iter(api.versions().filter(|version| *version <= M::VERSIONS.max));
    assert!(!common.is_empty(), "{api:?}");
    common
}

fn same_request<M>(request: Request, expected: impl Fn(i16) -> M)
where
    M: Message + Decodable + HeaderVersion + PartialEq + std::fmt::Debug,
{
    for version in versions::<M>(request.api()) {
        let header = Header { version, correlation_id: 47, client_id: "client" };
        let mut bytes = Bytes::from(wire::encode(header, &request).unwrap());
        let read = RequestHeader::decode(&mut bytes, M::header_version(version)).unwrap();
        assert_eq!(
            format!("{:?}", theirs::ApiKey::try_from(read.request_api_key).unwrap()),
            request.api().name()
        );
        assert_eq!(
            (read.request_api_version, read.correlation_id, read.client_id),
            (version, 47, Some("client".into()))
        );
        assert_eq!(M::decode(&mut bytes, version).unwrap(), expected(version));
        assert!(bytes.is_empty(), "extra bytes in version {version}");
    }
}

fn same_response<M: Message + Encodable + HeaderVersion>(api: Api, response: M, expected: Response) {
    for version in versions::<M>(api) {
        let mut bytes = Vec::new();
        ResponseHeader::default()
            .with_correlation_id(47)
            .encode(&mut bytes, M::header_version(version))
            .unwrap();
        response.encode(&mut bytes, version).unwrap();
        assert_eq!(wire::decode(api, 47, &bytes.into()).unwrap(), expected, "version {version}");
    }
}

fn sender() -> Sender {
    Sender { cluster_id: Some("cluster".to_owned()), replica: Some(REPLICA), epoch: LEADER.epoch }
}

#[test]
fn the_messages_of_a_login_agree() {
    same_request(Request::ApiVersions { software: "name", version: "1" }, |_| {
        theirs::ApiVersionsRequest::default()
            .with_client_software_name("name".into())
            .with_client_software_version("1".into())
    });
    let range = theirs::api_versions_response::ApiVersion::default()
        .with_api_key(1)
        .with_min_version(4)
        .with_max_version(18);
    same_response(
        Api::Versions,
        theirs::ApiVersionsResponse::default().with_api_keys(vec![range; 2]),
        Response::ApiVersions { is_refused: false, is_loading: false, ranges: vec![(1, 4..=18); 2] },
    );
    same_request(Request::SaslHandshake { mechanism: "PLAIN" }, |_| {
        theirs::SaslHandshakeRequest::default().with_mechanism("PLAIN".into())
    });
    same_response(
        Api::SaslHandshake,
        theirs::SaslHandshakeResponse::default().with_error_code(33).with_mechanisms(vec!["GSSAPI".into()]),
        Response::Mechanisms(vec!["GSSAPI".to_owned()]),
    );
    same_request(Request::SaslAuthenticate(BYTES.to_vec()), |_| {
        theirs::SaslAuthenticateRequest::default().with_auth_bytes(BYTES)
    });
    let token =
        theirs::SaslAuthenticateResponse::default().with_auth_bytes(BYTES).with_session_lifetime_ms(5000);
    let lifetime = Some(std::time::Duration::from_secs(5));
    same_response(Api::SaslAuthenticate, token, Response::SaslToken { token: BYTES, lifetime });
}

#[test]
fn the_descriptions_of_cluster_and_quorum_agree() {
    use theirs::{describe_quorum_request as asked, describe_quorum_response as said};
    same_request(Request::DescribeCluster, |_| {
        theirs::DescribeClusterRequest::default().with_endpoint_type(2)
    });
    let cluster = theirs::DescribeClusterResponse::default().with_cluster_id("cluster".into());
    same_response(Api::DescribeCluster, cluster, Response::ClusterId("cluster".to_owned()));

    same_request(Request::DescribeQuorum, |_| {
        let topic = asked::TopicData::default().with_topic_name(TopicName(TOPIC.into()));
        asked::DescribeQuorumRequest::default()
            .with_topics(vec![topic.with_partitions(vec![Default::default()])])
    });
    let state = said::ReplicaState::default()
        .with_replica_id(77.into())
        .with_replica_directory_id(DIRECTORY.parse().unwrap())
        .with_log_end_offset(60)
        .with_last_fetch_timestamp(7000)
        .with_unknown_tagged_field(9, BYTES);
    let partition = said::PartitionData::default()
        .with_leader_id(2.into())
        .with_leader_epoch(9)
        .with_high_watermark(50)
        .with_current_voters(vec![state.clone(); 3])
        .with_observers(vec![state; 200]);
    let topic =
        said::TopicData::default().with_topic_name(TopicName(TOPIC.into())).with_partitions(vec![partition]);
    let listener =
        said::Listener::default().with_name("C".into()).with_host("c.invalid".into()).with_port(40_000);
    let node = said::Node::default().with_listeners(vec![listener; 2]);
    let member = Member { replica: REPLICA, end: Offset(60), last_fetch_ms: 7000 };
    same_response(
        Api::DescribeQuorum,
        said::DescribeQuorumResponse::default().with_topics(vec![topic]).with_nodes(vec![node; 3]),
        Response::Quorum(Quorum {
            leader: LEADER,
            high_watermark: Offset(50),
            voters: vec![member; 3],
            observers: vec![member; 200],
            listeners: vec![("C".to_owned(), "c.invalid:40000".parse().unwrap()); 6],
        }),
    );
}

#[test]
fn fetch_requests_agree_with_and_without_an_identity() {
    use theirs::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
    for sender in [sender(), Sender { cluster_id: None, replica: None, ..sender() }] {
        let has_identity = sender.replica.is_some();
        let request =
            Request::Fetch { sender, position: POSITION, high_watermark: Offset(50), bytes_max: 123 };
        same_request(request, |version| {
            let mut fetch = FetchRequest::default().with_max_wait_ms(500).with_max_bytes(123);
            let mut partition = FetchPartition::default()
                .with_current_leader_epoch(9)
                .with_fetch_offset(1 << 40)
                .with_last_fetched_epoch(8);
            if version >= 18 {
                partition.high_watermark = 50;
            }
            if has_identity {
                (fetch.cluster_id, fetch.replica_state.replica_id) = (Some("cluster".into()), 77.into());
                partition.replica_directory_id = DIRECTORY.parse().unwrap();
            }
            let topic = FetchTopic::default().with_topic_id(METADATA_TOPIC.parse().unwrap());
            fetch.with_topics(vec![topic.with_partitions(vec![partition])])
        });
    }
}

#[test]
fn fetch_responses_agree() {
    use theirs::fetch_response as said;
    let leader = said::LeaderIdAndEpoch::default().with_leader_id(2.into()).with_leader_epoch(9);
    let partition = || {
        said::PartitionData::default()
            .with_high_watermark(50)
            .with_current_leader(leader.clone())
            .with_unknown_tagged_field(9, BYTES)
    };
    let fetched = |answer| Response::Fetched(Some(LEADER), answer);
    let records = |bytes| fetched(FetchAnswer::Records { bytes, high_watermark: Offset(50) });
    let diverging = said::EpochEndOffset::default().with_epoch(8).with_end_offset(1 << 40);
    let snapshot = said::SnapshotId::default().with_end_offset(30).with_epoch(4);
    let endpoints = [1, 2, 3].map(|id| {
        said::NodeEndpoint::default().with_node_id(id.into()).with_host("c.invalid".into()).with_port(id)
    });
    for (partition, expected) in [
        (partition().with_records(Some(BYTES)), records(BYTES)),
        (partition().with_records(None).with_aborted_transactions(None), records(Bytes::new())),
        (partition().with_aborted_transactions(Some(vec![Default::default(); 2])), records(Bytes::new())),
        (partition().with_diverging_epoch(diverging), fetched(FetchAnswer::Diverging(POSITION))),
        (partition().with_snapshot_id(snapshot), fetched(FetchAnswer::Snapshot(SnapshotId::new(30, 4)))),
        (partition().with_error_code(74), Response::NotLeader(Address::new("c.invalid", 2))),
        (partition().with_error_code(42), Response::Error(Api::Fetch, 42)),
    ] {
        let topic = said::FetchableTopicResponse::default().with_topic_id(METADATA_TOPIC.parse().unwrap());
        let response =
            said::FetchResponse::default().with_responses(vec![topic.with_partitions(vec![partition])]);
        same_response(Api::Fetch, response.with_node_endpoints(endpoints.to_vec()), expected);
    }
    same_response(
        Api::Fetch,
        said::FetchResponse::default().with_error_code(104),
        Response::Error(Api::Fetch, 104),
    );
}

#[test]
fn the_messages_of_a_snapshot_transfer_agree() {
    use theirs::{fetch_snapshot_request as asked, fetch_snapshot_response as said};
    let id = SnapshotId::new(30, 4);
    same_request(Request::FetchSnapshot { sender: sender(), id, position: 1 << 33 }, |_| {
        let partition = asked::PartitionSnapshot::default()
            .with_current_leader_epoch(9)
            .with_snapshot_id(asked::SnapshotId::default().with_end_offset(30).with_epoch(4))
            .with_position(1 << 33)
            .with_replica_directory_id(DIRECTORY.parse().unwrap());
        let topic = asked::TopicSnapshot::default()
            .with_name(TopicName(TOPIC.into()))
            .with_partitions(vec![partition]);
        asked::FetchSnapshotRequest::default()
            .with_cluster_id(Some("cluster".into()))
            .with_replica_id(77.into())
            .with_max_bytes(1 << 20)
            .with_topics(vec![topic])
    });
    let partition = said::PartitionSnapshot::default()
        .with_snapshot_id(said::SnapshotId::default().with_end_offset(30).with_epoch(4))
        .with_size(1 << 34)
        .with_position(1 << 33)
        .with_unaligned_records(BYTES);
    let topic =
        said::TopicSnapshot::default().with_name(TopicName(TOPIC.into())).with_partitions(vec![partition]);
    same_response(
        Api::FetchSnapshot,
        said::FetchSnapshotResponse::default().with_topics(vec![topic]),
        Response::SnapshotPart(SnapshotBytes::new(id, 1 << 34, 1 << 33, BYTES)),
    );
}

/// The requests are tested with a real controller. It seldom sends these parts of the responses.
#[test]
fn the_verdicts_of_changes_agree() {
    use theirs::{create_topics_response as topics, delete_acls_response as acls};
    let altered = |key, code| {
        let verdict = wire::Verdict { code, message: Some("why".to_owned()) };
        Response::Altered { throttle: std::time::Duration::from_secs(3), verdicts: vec![(key, verdict)] }
    };
    let topic = topics::CreatableTopicResult::default()
        .with_name(TopicName("t".into()))
        .with_error_code(89)
        .with_error_message(Some("why".into()))
        .with_topic_config_error_code(29)
        .with_configs(Some(vec![topics::CreatableTopicConfigs::default().with_value(None); 2]));
    let response =
        theirs::CreateTopicsResponse::default().with_throttle_time_ms(3000).with_topics(vec![topic]);
    same_response(Api::CreateTopics, response, altered(wire::Key::Topic("t".to_owned()), 89));

    let failed =
        acls::DeleteAclsMatchingAcl::default().with_error_code(42).with_error_message(Some("why".into()));
    let filter = acls::DeleteAclsFilterResult::default().with_matching_acls(vec![Default::default(), failed]);
    let response =
        theirs::DeleteAclsResponse::default().with_throttle_time_ms(3000).with_filter_results(vec![filter]);
    same_response(Api::DeleteAcls, response, altered(wire::Key::Index(0), 42));
}
