//! AddRaftVoter and RemoveRaftVoter, which only the leader answers. Kafka's tool sends them, and so does a controller with
//! `controller.quorum.auto.join.enable`: it has its earlier directory removed, and then itself added.

use super::fields;
use anyhow::{Result, ensure};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
};
use kafka_protocol::protocol::StrBytes;
use kraftlog::quorum::{Leadership, Member, QuorumError};
use kraftlog::{EngineError, ErrorKind, ReplicaKey};

pub(super) const ADD_VERSION_MAX: i16 = 1;
pub(super) const REMOVE_VERSION: i16 = 0;

pub(super) async fn add(member: &Member, message: AddRaftVoterRequest) -> Result<AddRaftVoterResponse> {
    let leadership = leadership(member, message.cluster_id)?;
    let key = fields::key(message.voter_id.into(), message.voter_directory_id);
    let endpoints = message.listeners.iter().map(|one| fields::endpoint(&one.name, &one.host, one.port));

    let commit = leadership.add_voter(key, endpoints.collect()).await.map_err(code_of)?;
    println!("adds voter {}", key.id);

    // A controller that asks for itself does not fetch before it has the response, and the commit may need that fetch.
    if message.ack_when_committed {
        commit.committed().await.map_err(code_of)?;
    }
    Ok(AddRaftVoterResponse::default().with_error_message(None))
}

pub(super) async fn remove(
    member: &Member,
    message: RemoveRaftVoterRequest,
) -> Result<RemoveRaftVoterResponse> {
    let leadership = leadership(member, message.cluster_id)?;
    let key = fields::key(message.voter_id.into(), message.voter_directory_id);

    // A request for an earlier directory must not remove the present one.
    ensure!(member.voters().iter().any(|voter| ReplicaKey::from(voter) == key), ResponseError::VoterNotFound);
    let commit = leadership.remove_voter(key.id).await.map_err(code_of)?;
    println!("removes voter {}", key.id);

    commit.committed().await.map_err(code_of)?;
    Ok(RemoveRaftVoterResponse::default().with_error_message(None))
}

fn leadership(member: &Member, cluster_id: Option<StrBytes>) -> Result<Leadership> {
    let own = member.cluster_id().get();
    ensure!(
        cluster_id.is_none_or(|id| own.as_deref() == Some(id.as_str())),
        ResponseError::InconsistentClusterId
    );
    Ok(member.leadership().ok_or(ResponseError::NotLeaderOrFollower)?)
}

/// Kafka's code for a change that has failed. The reason is printed.
fn code_of(error: EngineError) -> ResponseError {
    eprintln!("a change of the voters has failed: {error:#}");
    match (error.downcast_ref(), error.kind()) {
        (Some(QuorumError::AlreadyVoter { .. }), _) => ResponseError::DuplicateVoter,
        (Some(QuorumError::UnknownVoter { .. }), _) => ResponseError::VoterNotFound,
        (Some(QuorumError::StaticQuorum), _) => ResponseError::UnsupportedVersion,
        (_, ErrorKind::Retry) => ResponseError::RequestTimedOut,
        (_, ErrorKind::Refused) => ResponseError::InvalidRequest,
        _ => ResponseError::NotLeaderOrFollower,
    }
}
