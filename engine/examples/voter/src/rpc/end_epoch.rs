//! EndQuorumEpoch.

use super::fields;
use super::partition::{OnePartition, Reply};
use crate::peers::Peers;
use anyhow::Result;
use kafka_protocol::messages::end_quorum_epoch_request as asked;
use kafka_protocol::messages::{EndQuorumEpochRequest as Request, EndQuorumEpochResponse as Response};
use kraftlog::quorum::{Answer, EndEpochRequest, Member, Peer};
use kraftlog::{Epoch, Leader, NodeId};

pub(super) const VERSION: i16 = 1;

pub(super) async fn ask(
    peers: &Peers,
    to: &Peer,
    request: EndEpochRequest,
) -> Result<Answer<EndEpochRequest>> {
    let candidates = request.successors.iter().map(|key| {
        asked::ReplicaInfo::default()
            .with_candidate_id(key.id.0.into())
            .with_candidate_directory_id(fields::directory_id(*key))
    });
    let partition = asked::PartitionData::default()
        .with_leader_id(request.leader.node.0.into())
        .with_leader_epoch(request.leader.epoch.0)
        .with_preferred_candidates(candidates.collect());
    let message = Request::of(partition).with_cluster_id(fields::cluster_id(&request.cluster));

    peers.call(to, message, VERSION).await?.answer(request, to, |_| Ok(()))
}

pub(super) async fn respond(member: &Member, message: Request) -> Result<Response> {
    let asked = message.partition()?;
    let candidates = asked.preferred_candidates.iter();
    let request = EndEpochRequest {
        cluster: fields::cluster(&message.cluster_id),
        leader: Leader { node: NodeId(asked.leader_id.0), epoch: Epoch(asked.leader_epoch) },
        successors: candidates.map(|one| fields::key(one.candidate_id, one.candidate_directory_id)).collect(),
    };

    let answer = member.answer_end_epoch(request).await?;
    Response::of_answer(member, &answer, Default::default())
}
