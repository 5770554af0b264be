//! DescribeCluster, with which Kafka's tools find the leader.

use super::fields;
use anyhow::{Result, ensure};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_cluster_response::DescribeClusterBroker;
use kafka_protocol::messages::{DescribeClusterRequest as Request, DescribeClusterResponse as Response};
use kraftlog::quorum::Member;

pub(super) const VERSION: i16 = 2;
/// The endpoint type that `--bootstrap-controller` asks for.
const CONTROLLERS: i8 = 2;

pub(super) async fn respond(member: &Member, message: Request) -> Result<Response> {
    ensure!(message.endpoint_type == CONTROLLERS, ResponseError::MismatchedEndpointType);

    let controllers = fields::addresses(member).map(|(id, address)| {
        DescribeClusterBroker::default()
            .with_broker_id(id)
            .with_host(address.host.into())
            .with_port(address.port.into())
    });
    Ok(Response::default()
        .with_endpoint_type(CONTROLLERS)
        .with_cluster_id(member.cluster_id().get().unwrap_or_default().to_string().into())
        .with_controller_id(fields::id_of(fields::named_leader(member, member.election().leader).as_ref()))
        .with_brokers(controllers.collect()))
}
