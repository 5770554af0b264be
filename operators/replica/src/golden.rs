//! Compares `wire` with recorded exchanges of Kafka.

use crate::wire::{Address, Api, Header, Member, Quorum, Replica, Request, Response, Sender, decode, encode};
use bytes::Bytes;
use kraftlog_core::codecs::batch::Batches;
use kraftlog_core::codecs::cursor::Reader;
use kraftlog_core::codecs::error::DecodeError;
use kraftlog_core::{Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId};
use serde_json::Value;

struct Exchange {
    json: Value,
    api: Api,
    header: Header,
    request: Vec<u8>,
    response: Bytes,
}

fn exchanges() -> impl Iterator<Item = Exchange> {
    include_str!("../exchanges/4.4.0.jsonl").lines().map(|line| {
        let json: Value = serde_json::from_str(line).unwrap();
        let [request, response] = ["requestHex", "responseHex"].map(|key| {
            let hex = text(&json[key]);
            Vec::from_iter((0..hex.len() / 2).map(|at| u8::from_str_radix(&hex[2 * at..][..2], 16).unwrap()))
        });
        let apis = [Api::Versions, Api::Fetch, Api::FetchSnapshot, Api::DescribeCluster, Api::DescribeQuorum];
        let api = apis.into_iter().find(|api| json["api"] == api.name()).unwrap();
        let mut r = Reader::new(&request[2..]);
        let (version, correlation_id, len) = (r.i16().unwrap(), r.i32().unwrap(), r.u16().unwrap());
        let client_id = String::from_utf8(r.take(len.into()).unwrap().to_vec()).unwrap().leak();
        Exchange {
            json,
            api,
            header: Header { version, correlation_id, client_id },
            request,
            response: response.into(),
        }
    })
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn int<T: TryFrom<i64>>(value: &Value) -> T {
    value.as_i64().and_then(|number| number.try_into().ok()).unwrap()
}

fn list<T>(value: &Value, element: impl Fn(&Value) -> T) -> Vec<T> {
    value.as_array().unwrap().iter().map(element).collect()
}

fn snapshot_id(partition: &Value) -> SnapshotId {
    SnapshotId::new(int(&partition["snapshotId"]["endOffset"]), int(&partition["snapshotId"]["epoch"]))
}

fn leader(value: &Value) -> Leader {
    Leader { node: NodeId(int(&value["leaderId"])), epoch: Epoch(int(&value["leaderEpoch"])) }
}

fn replica(with_id: &Value, with_directory: &Value) -> Replica {
    Replica {
        node: NodeId(int(&with_id["replicaId"])),
        directory: text(&with_directory["replicaDirectoryId"]).parse().unwrap(),
    }
}

#[test]
fn requests_have_the_bytes_of_kafka() {
    let mut compared = 0;
    for Exchange { json, api, header, request: expected, .. } in exchanges() {
        let (asked, partition) = (&json["request"], &json["request"]["topics"][0]["partitions"][0]);
        let sender = |with_id| Sender {
            cluster_id: Some(text(&asked["clusterId"]).to_owned()),
            replica: Some(replica(with_id, partition)),
            epoch: Epoch(int(&partition["currentLeaderEpoch"])),
        };
        let request = match api {
            Api::DescribeCluster => Request::DescribeCluster,
            Api::DescribeQuorum => Request::DescribeQuorum,
            // The test client has sent values that no node sends.
            _ if json["by"] != "kafka" => continue,
            Api::Versions => Request::ApiVersions { software: "apache-kafka-java", version: "4.4.0" },
            Api::Fetch => Request::Fetch {
                sender: sender(&asked["replicaState"]),
                position: EpochEnd {
                    epoch: Epoch(int(&partition["lastFetchedEpoch"])),
                    end_offset: Offset(int(&partition["fetchOffset"])),
                },
                high_watermark: Offset(int(&partition["highWatermark"])),
                bytes_max: crate::wire::FETCH_BYTES,
            },
            _ => Request::FetchSnapshot {
                sender: sender(asked),
                id: snapshot_id(partition),
                position: int(&partition["position"]),
            },
        };
        assert_eq!(encode(header, &request).unwrap(), expected, "{}", json["name"]);
        compared += 1;
    }
    assert_eq!(compared, 11);
}

#[test]
fn responses_have_the_values_of_kafka() {
    for Exchange { json, api, header, response, .. } in exchanges() {
        println!("{}", json["name"]);
        let said = &json["response"];
        let partition = &said[if api == Api::Fetch { "responses" } else { "topics" }][0]["partitions"][0];
        let valid_bytes =
            |bytes: &[u8]| Batches::new(bytes).map(|(_, batch)| batch.unwrap().bytes().len()).sum::<usize>();
        let response = decode(api, header.correlation_id, &response).unwrap();
        assert_eq!(matches!(response, Response::NotLeader(_)), partition["errorCode"].as_i64() > Some(0));
        match response {
            Response::Error(_, code) => assert!(code != 0 && said["errorCode"] == code),
            Response::NotLeader(address) => assert_eq!(address, None),
            Response::ClusterId(id) => assert_eq!(said["clusterId"], id),
            Response::ApiVersions { is_refused, is_loading, ranges } => {
                assert_eq!(is_loading, !is_refused && said["finalizedFeaturesEpoch"].is_null());
                assert_eq!(is_refused, said["errorCode"] == 35);
                assert_eq!(
                    ranges,
                    list(&said["apiKeys"], |key| (
                        int(&key["apiKey"]),
                        int(&key["minVersion"])..=int(&key["maxVersion"])
                    ))
                );
            }
            Response::Quorum(found) => assert_eq!(found, quorum(said, partition)),
            Response::SnapshotPart(part) => {
                assert_eq!(
                    (part.id, part.len, part.position),
                    (snapshot_id(partition), int(&partition["size"]), 0)
                );
                assert_eq!(partition["unalignedRecordsSizeInBytes"], valid_bytes(&part.bytes));
            }
            Response::Fetched(from, answer) => {
                assert_eq!(from, Some(leader(&partition["currentLeader"])));
                let diverging = &partition["divergingEpoch"];
                match answer {
                    FetchAnswer::Snapshot(id) => assert_eq!(id, snapshot_id(partition)),
                    FetchAnswer::Diverging(end) => assert_eq!(
                        (end.epoch.0, end.end_offset.0),
                        (int(&diverging["epoch"]), int(&diverging["endOffset"]))
                    ),
                    FetchAnswer::Records { bytes, high_watermark } => {
                        assert!(diverging.is_null() && partition["snapshotId"].is_null());
                        assert_eq!(partition["recordsSizeInBytes"], valid_bytes(&bytes));
                        assert_eq!(partition["highWatermark"], high_watermark.0);
                    }
                }
            }
            other => panic!("{other:?}"),
        }
    }
}

fn quorum(said: &Value, partition: &Value) -> Quorum {
    let member = |member: &Value| Member {
        replica: replica(member, member),
        end: Offset(int(&member["logEndOffset"])),
        last_fetch_ms: int(&member["lastFetchTimestamp"]),
    };
    Quorum {
        leader: leader(partition),
        high_watermark: Offset(int(&partition["highWatermark"])),
        voters: list(&partition["currentVoters"], member),
        observers: list(&partition["observers"], member),
        listeners: list(&said["nodes"], |node| {
            let listener = &node["listeners"][0];
            (
                text(&listener["name"]).to_owned(),
                Address::new(text(&listener["host"]), int(&listener["port"])).unwrap(),
            )
        }),
    }
}

#[test]
fn a_damaged_response_causes_no_panic_and_a_short_one_no_other_value() {
    for Exchange { api, header, response, .. } in exchanges() {
        let decode = |bytes: Bytes| decode(api, header.correlation_id, &bytes);
        let complete = decode(response.clone());
        for at in 0..response.len() {
            let short = decode(response.slice(..at));
            assert!(short.is_err() || short == complete);
            for damage in [&[0x55][..], &[0x80], &[0xff, 0xff, 0xff, 0xff, 0x07]] {
                let damaged = decode([&response[..at], damage, &response[at + 1..]].concat().into());
                assert!(at >= 4 || damaged.is_err(), "the response to another request was accepted");
            }
        }
    }
    let two_billion_keys = Bytes::from_static(&[0, 0, 0, 1, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x07]);
    assert_eq!(decode(Api::Versions, 1, &two_billion_keys), Err(DecodeError::ArrayTooLong));
}
