//! BeginQuorumEpoch. It has the addresses of the leader, because the log of a voter may still lack them.

use super::fields;
use super::partition::{OnePartition, Reply};
use crate::peers::Peers;
use anyhow::{Result, bail};
use kafka_protocol::messages::begin_quorum_epoch_request as asked;
use kafka_protocol::messages::{BeginQuorumEpochRequest as Request, BeginQuorumEpochResponse as Response};
use kraftlog::quorum::{self, Answer, BeginEpochRequest, Member, Peer};
use kraftlog::{Endpoint, Epoch, Leader, NodeId};

pub(super) const VERSION: i16 = 1;

pub(super) async fn ask(
    peers: &Peers,
    to: &Peer,
    request: BeginEpochRequest,
    endpoints: Vec<Endpoint>,
) -> Result<Answer<BeginEpochRequest>> {
    let partition = asked::PartitionData::default()
        .with_leader_id(request.leader.node.0.into())
        .with_leader_epoch(request.leader.epoch.0)
        .with_voter_directory_id(fields::directory_id(request.voter));
    let endpoints = endpoints.into_iter().map(|one| {
        asked::LeaderEndpoint::default()
            .with_name(one.name.into())
            .with_host(one.host.into())
            .with_port(one.port)
    });
    let message = Request::of(partition)
        .with_leader_endpoints(endpoints.collect())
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

    let endpoints =
        message.leader_endpoints.iter().map(|one| fields::endpoint(&one.name, &one.host, one.port));

    let request = quorum::Request::BeginEpoch(request, endpoints.collect());
    let quorum::Response::BeginEpoch(answer) = member.answer(request, tokio::time::sleep).await? else {
        bail!("the engine has answered another request");
    };
    Response::of_answer(member, &answer, Default::default())
}
