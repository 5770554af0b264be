//! BeginQuorumEpoch. It needs no address of the leader, because each voter of a static quorum knows all addresses.

use super::fields;
use super::partition::{OnePartition, Reply};
use crate::peers::Peers;
use anyhow::Result;
use kafka_protocol::messages::begin_quorum_epoch_request as asked;
use kafka_protocol::messages::{BeginQuorumEpochRequest as Request, BeginQuorumEpochResponse as Response};
use kraftlog::quorum::{Answer, BeginEpochRequest, Member, Peer};
use kraftlog::{Epoch, Leader, NodeId};

pub(super) const VERSION: i16 = 1;

pub(super) async fn ask(
    peers: &Peers,
    to: &Peer,
    request: BeginEpochRequest,
) -> Result<Answer<BeginEpochRequest>> {
    let partition = asked::PartitionData::default()
        .with_leader_id(request.leader.node.0.into())
        .with_leader_epoch(request.leader.epoch.0)
        .with_voter_directory_id(fields::directory_id(request.voter));
    let message = Request::of(partition)
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_voter_id(request.voter.id.0.into());

    peers.call(to, message, VERSION).await?.answer(request, to, |_| Ok(()))
}

pub(super) async fn respond(member: &Member, message: Request) -> Result<Response> {
    let asked = message.partition()?;
    let request = BeginEpochRequest {
        cluster: fields::cluster(&message.cluster_id),
        voter: fields::key(message.voter_id, asked.voter_directory_id),
        leader: Leader { node: NodeId(asked.leader_id.0), epoch: Epoch(asked.leader_epoch) },
    };

    let answer = member.answer_begin_epoch(request).await?;
    Response::of_answer(member, &answer, Default::default())
}
