//! Invalid requests end their own connection, and nothing else.

use crate::support::{Quorum, eventually};
use kafka_protocol::messages::VoteResponse;
use kafka_protocol::protocol::Decodable;
use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};

const API_VERSIONS: i16 = 18;
const VOTE: i16 = 52;
const BEGIN_EPOCH: i16 = 53;
pub(crate) const RESPONSE_HEADER_BYTES: usize = 5;
/// No cluster id, no voter id, and one topic with one partition.
const BEFORE_PARTITION: &[u8] = b"\0\xff\xff\xff\xff\x02\x13__cluster_metadata\x02";
const NO_TIMEOUT: &str = "controller.quorum.request.timeout.ms=3600000";

fn one_voter(lines: &str) -> Option<Quorum> {
    let mut quorum = Quorum::format()?;
    quorum.configure(0, lines);
    quorum.start(0, &[]);
    Some(quorum)
}

/// With correlation id 7, no client id, and no tags.
pub(crate) fn request(key: i16, version: i16, body: &[u8]) -> Vec<u8> {
    [&key.to_be_bytes()[..], &version.to_be_bytes(), &[0, 0, 0, 7, 0xff, 0xff, 0], body].concat()
}

fn api_versions() -> Vec<u8> {
    request(API_VERSIONS, 3, &[1, 1, 0])
}

/// A pre-vote for node 0 in epoch 0, without directory ids.
fn pre_vote() -> Vec<u8> {
    request(VOTE, 2, &[BEFORE_PARTITION, &[0; 56], &[1, 0, 0, 0]].concat())
}

/// Returns `None` if the voter closes the connection.
fn response(stream: &mut TcpStream) -> Option<Vec<u8>> {
    let mut length = [0; 4];
    if let Err(error) = stream.read_exact(&mut length) {
        assert!(matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset), "{error}");
        return None;
    }

    let mut bytes = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut bytes).unwrap();
    Some(bytes)
}

pub(crate) fn ask(stream: &mut TcpStream, request: &[u8]) -> Option<Vec<u8>> {
    stream.write_all(&[&(request.len() as u32).to_be_bytes(), request].concat()).ok()?;
    response(stream)
}

fn assert_unharmed(quorum: &Quorum) {
    assert!(ask(&mut quorum.connect(0), &pre_vote()).is_some());
    assert!(!quorum.output(0).contains("panicked"));
}

#[test]
fn huge_lengths_and_counts_are_refused_before_an_allocation() {
    let Some(quorum) = one_voter(NO_TIMEOUT) else { return };
    assert_unharmed(&quorum);
    let before_kib = quorum.peak_virtual_kib(0);

    for length in [i32::MAX, -1, 16 * 1024 + 1] {
        let mut stream = quorum.connect(0);
        stream.write_all(&length.to_be_bytes()).unwrap();
        assert_eq!(response(&mut stream), None, "{length}");
    }

    // About 2^32, 2^28, and 16,000 topics. The last count is below the number of bytes that follow.
    for count in [&[0xff, 0xff, 0xff, 0xff, 0x0f][..], &[0xff, 0xff, 0xff, 0x7f], &[0x80, 0x7d]] {
        let body = [&[0; 5], count, &[0; 16_100]].concat();
        assert_eq!(ask(&mut quorum.connect(0), &request(VOTE, 2, &body)), None, "{count:?}");
    }

    // The allocator reserves up to 128 MiB for each thread that starts meanwhile.
    assert!(quorum.peak_virtual_kib(0) - before_kib < 1024 * 1024);
    assert_unharmed(&quorum);
}

#[test]
fn truncated_and_malformed_requests_cause_no_panic() {
    let Some(quorum) = one_voter(NO_TIMEOUT) else { return };
    let valid = pre_vote();

    for position in 0..valid.len() {
        assert_eq!(ask(&mut quorum.connect(0), &valid[..position]), None, "{position}");

        for byte in [0, 0x7f, 0xff] {
            let mut changed = valid.clone();
            changed[position] = byte;
            ask(&mut quorum.connect(0), &changed);
        }
    }

    let mut stream = quorum.connect(0);
    stream.write_all(&[0, 0, 0, 9, 0]).unwrap();
    stream.shutdown(Shutdown::Write).unwrap();
    assert_eq!(response(&mut stream), None);

    assert_unharmed(&quorum);
}

#[test]
fn a_request_without_a_topic_of_another_cluster_or_of_a_newer_version_gets_an_error_code() {
    let Some(quorum) = one_voter(NO_TIMEOUT) else { return };
    let mut stream = quorum.connect(0);

    let invalid = ask(&mut stream, &request(VOTE, 2, &[0, 0, 0, 0, 0, 1, 0])).unwrap();
    assert_eq!(invalid[..7], [0, 0, 0, 7, 0, 0, 42]);

    let of_cluster_x = [b"\x02x", &BEFORE_PARTITION[1..], &[0; 56], &[1, 0, 0, 0]].concat();
    let foreign = ask(&mut stream, &request(VOTE, 2, &of_cluster_x)).unwrap();
    assert_eq!(foreign, [0, 0, 0, 7, 0, 0, 104, 1, 0]);

    let unsupported = ask(&mut stream, &request(API_VERSIONS, 99, &[])).unwrap();
    assert_eq!(unsupported[..6], [0, 0, 0, 7, 0, 35]);
}

#[test]
fn slow_and_silent_connections_are_closed() {
    for (lines, sent) in [
        ("controller.quorum.request.timeout.ms=100", &[0, 0][..]),
        ("controller.quorum.request.timeout.ms=100", &[0, 0, 0, 9, 0]),
        ("connections.max.idle.ms=100", &[]),
    ] {
        let Some(quorum) = one_voter(lines) else { return };
        let mut stream = quorum.connect(0);

        stream.write_all(sent).unwrap();
        assert_eq!(response(&mut stream), None);
        quorum.node_that_says(&format!("{}: deadline", stream.local_addr().unwrap()));
    }
}

#[test]
fn connections_above_the_limit_are_closed_until_one_ends() {
    let Some(quorum) = one_voter("max.connections=1") else { return };
    // By now it has searched for a leader, which must not have taken the only connection.
    quorum.node_that_says("no answer from node");
    let mut first = quorum.connect(0);

    assert!(ask(&mut first, &api_versions()).is_some());
    assert_eq!(ask(&mut quorum.connect(0), &api_versions()), None);

    drop(first);
    eventually(|| ask(&mut quorum.connect(0), &api_versions()));
}

/// A Kafka node ends if an answer names a leader for which it has no address.
#[test]
fn no_answer_names_a_leader_that_is_not_a_voter() {
    let Some(quorum) = one_voter(NO_TIMEOUT) else { return };
    let mut stream = quorum.connect(0);

    for (epoch, leader, named) in [(1, 2, 2), (2, 44, -1)] {
        let body = [BEFORE_PARTITION, &[0; 20], &[0, 0, 0, leader, 0, 0, 0, epoch], &[0, 0, 1, 0]].concat();
        ask(&mut stream, &request(BEGIN_EPOCH, 1, &body)).unwrap();

        let answer = ask(&mut stream, &pre_vote()).unwrap();
        let answer = VoteResponse::decode(&mut &answer[RESPONSE_HEADER_BYTES..], 2).unwrap();
        let partition = &answer.topics[0].partitions[0];
        assert_eq!((partition.leader_epoch, partition.leader_id.0), (epoch.into(), named));
    }
}
