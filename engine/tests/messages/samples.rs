//! A message for each variant. Fields of one type have different values, so that a change of order shows.

use bytes::Bytes;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::prelude::*;
use kraftlog::quorum::{Request, Response};
use kraftlog::snapshot::SnapshotBytes;
use kraftlog::{Endpoint, EpochEnd, FetchAnswer, Leader, SnapshotId};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Debug;
use std::sync::Arc;

const LEADER: Leader = Leader { node: NodeId(1), epoch: Epoch(7) };
const POSITION: EpochEnd = EpochEnd { epoch: Epoch(6), end_offset: Offset(300) };
const SNAPSHOT: SnapshotId = SnapshotId { end_offset: Offset(200), epoch: Epoch(5) };
const RECORDS: Wanted = Wanted::Records { position: POSITION, high_watermark: Offset(-2) };
const PART: Wanted = Wanted::Snapshot { id: SNAPSHOT, position: 40 };

pub(super) trait Message: Serialize + DeserializeOwned + PartialEq + Debug {}

impl Message for Request {}
impl Message for Response {}

pub(super) fn requests() -> Vec<Request> {
    vec![
        Request::Vote(vote()),
        Request::Fetch(fetch(RECORDS)),
        Request::Fetch(fetch(PART)),
        Request::BeginEpoch(begin(), endpoints()),
        Request::EndEpoch(end()),
    ]
}

pub(super) fn responses() -> Vec<Response> {
    let bytes = Bytes::from_static(&[0, 1, 0xfb, 0xff]);
    let part = FetchReply::Snapshot(SnapshotBytes::new(SNAPSHOT, 90, 40, bytes.clone()));
    let of_log = |reply| Response::Fetch(answer(fetch(RECORDS), Ok(FetchReply::Log(reply))), Vec::new());

    vec![
        Response::Vote(answer(vote(), Ok(true))),
        of_log(FetchAnswer::Records { bytes, high_watermark: Offset(250) }),
        of_log(FetchAnswer::Diverging(POSITION)),
        of_log(FetchAnswer::Snapshot(SNAPSHOT)),
        Response::Fetch(answer(fetch(PART), Ok(part)), Vec::new()),
        Response::Fetch(answer(fetch(RECORDS), Err(Refusal::NotLeader)), endpoints()),
        Response::BeginEpoch(answer(begin(), Ok(()))),
        Response::EndEpoch(answer(end(), Err(Refusal::from_code(-1).unwrap()))),
    ]
}

fn vote() -> VoteRequest {
    VoteRequest {
        cluster: cluster(),
        voter: key(2),
        candidate: key(1),
        epoch: Epoch(7),
        position: POSITION,
        is_pre_vote: true,
        needs_all: false,
    }
}

fn fetch(wanted: Wanted) -> FetchRequest {
    let cluster = Cluster { id: None, static_voters: None };
    FetchRequest {
        cluster,
        leader: Some(NodeId(1)),
        replica: key(2),
        epoch: Epoch(7),
        wanted,
        bytes_max: 1000,
    }
}

fn begin() -> BeginEpochRequest {
    BeginEpochRequest { cluster: cluster(), voter: key(2), leader: LEADER }
}

fn end() -> EndEpochRequest {
    EndEpochRequest { cluster: cluster(), leader: LEADER, successors: vec![key(3), key(2)] }
}

fn answer<R, T>(request: R, result: Result<T, Refusal>) -> Answer<R, T> {
    Answer { request, from: NodeId(2), epoch: Epoch(8), leader: Some(NodeId(3)), result }
}

fn cluster() -> Cluster {
    Cluster { id: Some("abc".into()), static_voters: Some(Arc::new([1, 2, 3].map(NodeId).into())) }
}

fn key(id: u8) -> ReplicaKey {
    ReplicaKey { id: NodeId(id.into()), directory_id: Uuid::from_halves(7, id.into()) }
}

fn endpoints() -> Vec<Endpoint> {
    vec![Endpoint { name: "CONTROLLER".into(), host: "host".into(), port: 9093, ..Endpoint::default() }]
}
