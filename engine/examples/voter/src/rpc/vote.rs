//! Vote, for pre-votes and votes.

use super::fields;
use super::partition::{OnePartition, Reply};
use crate::peers::Peers;
use anyhow::Result;
use bytes::Bytes;
use kafka_protocol::messages::vote_request::{self as asked, VoteRequest as Request};
use kafka_protocol::messages::vote_response::{self as told, VoteResponse as Response};
use kraftlog::Epoch;
use kraftlog::quorum::{Answer, Member, Peer, VoteRequest};

pub(super) const VERSION: i16 = 2;
/// An empty field of our own, for `VoteRequest::needs_all`. Kafka ignores a tag that it does not know.
const NEEDS_ALL_TAG: i32 = 10_000;

pub(super) async fn ask(peers: &Peers, to: &Peer, request: VoteRequest) -> Result<Answer<VoteRequest, bool>> {
    let partition = asked::PartitionData::default()
        .with_replica_epoch(request.epoch.0)
        .with_replica_id(request.candidate.id.0.into())
        .with_replica_directory_id(fields::directory_id(request.candidate))
        .with_voter_directory_id(fields::directory_id(request.voter))
        .with_last_offset_epoch(request.position.epoch.0)
        .with_last_offset(request.position.end_offset.0)
        .with_pre_vote(request.is_pre_vote);
    let needs_all = request.needs_all.then(|| (NEEDS_ALL_TAG, Bytes::new()));
    let message = Request::of(partition)
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_voter_id(request.voter.id.0.into())
        .with_unknown_tagged_fields(needs_all.into_iter().collect());

    let response = peers.call(to, message, VERSION).await?;
    response.answer(request, to, |told| Ok(told.vote_granted))
}

pub(super) async fn respond(member: &Member, message: Request) -> Result<Response> {
    let asked = message.partition()?;
    let request = VoteRequest {
        cluster: fields::cluster(&message.cluster_id),
        voter: fields::key(message.voter_id, asked.voter_directory_id),
        candidate: fields::key(asked.replica_id, asked.replica_directory_id),
        epoch: Epoch(asked.replica_epoch),
        position: fields::position(asked.last_offset_epoch, asked.last_offset),
        is_pre_vote: asked.pre_vote,
        needs_all: message.unknown_tagged_fields.contains_key(&NEEDS_ALL_TAG),
    };

    let answer = member.answer_vote(request).await?;
    let partition = told::PartitionData::default().with_vote_granted(answer.result == Ok(true));
    Response::of_answer(member, &answer, partition)
}
