//! DescribeQuorum, which only the leader answers.

use super::fields;
use super::partition::OnePartition;
use anyhow::Result;
use kafka_protocol::messages::describe_quorum_response::{Listener, Node, PartitionData, ReplicaState};
use kafka_protocol::messages::{DescribeQuorumRequest as Request, DescribeQuorumResponse as Response};
use kraftlog::Voter;
use kraftlog::quorum::{Member, Refusal, Replica};
use std::time::UNIX_EPOCH;

pub(super) const VERSION: i16 = 2;
/// For an offset or a time.
const UNKNOWN: i64 = -1;

pub(super) async fn respond(member: &Member, message: Request) -> Result<Response> {
    message.partition()?;
    let Some(leadership) = member.leadership() else {
        // Without a message, a client shows its own text for the code.
        let refusal = PartitionData::default().with_error_code(Refusal::NotLeader.code());
        return Ok(Response::of(refusal.with_error_message(None)));
    };

    // The end of the leader is read last, so that no replica is ahead of it.
    let replicas = leadership.replicas();
    let ends = member.ends();
    let now_ms = UNIX_EPOCH.elapsed()?.as_millis().try_into()?;
    let own = ReplicaState::default()
        .with_replica_id(member.id().0.into())
        .with_log_end_offset(ends.end.0)
        .with_last_fetch_timestamp(now_ms)
        .with_last_caught_up_timestamp(now_ms);

    let voters = member.voters();
    let states = voters.iter().map(|voter| {
        let silent = ReplicaState::default().with_replica_id(voter.id.into()).with_log_end_offset(UNKNOWN);
        let state = match replicas.iter().find(|replica| replica.is_voter && replica.key.id.0 == voter.id) {
            Some(replica) => state(replica),
            None if voter.id == member.id().0 => own.clone(),
            None => silent,
        };
        state.with_replica_directory_id(fields::directory_id(voter.into()))
    });
    let partition = PartitionData::default()
        .with_leader_id(member.id().0.into())
        .with_leader_epoch(leadership.epoch().0)
        .with_high_watermark(ends.high_watermark.0)
        .with_current_voters(states.collect())
        .with_observers(replicas.iter().filter(|replica| !replica.is_voter).map(state).collect());
    Ok(Response::of(partition).with_nodes(voters.into_iter().map(node).collect()))
}

fn state(replica: &Replica) -> ReplicaState {
    ReplicaState::default()
        .with_replica_id(replica.key.id.0.into())
        .with_replica_directory_id(fields::directory_id(replica.key))
        .with_log_end_offset(replica.end.0)
        .with_last_fetch_timestamp(replica.last_fetch_ms.unwrap_or(UNKNOWN))
        .with_last_caught_up_timestamp(replica.last_caught_up_ms.unwrap_or(UNKNOWN))
}

fn node(voter: Voter) -> Node {
    let listeners = voter.endpoints.into_iter().map(|one| {
        Listener::default().with_name(one.name.into()).with_host(one.host.into()).with_port(one.port)
    });
    Node::default().with_node_id(voter.id.into()).with_listeners(listeners.collect())
}
