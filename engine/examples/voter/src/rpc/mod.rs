//! Translates between Kafka's messages and those of `kraftlog::quorum`. Each request of Raft has a file that
//! sends it, and responds to it.

mod api_versions;
mod begin_epoch;
mod describe_cluster;
mod describe_quorum;
mod end_epoch;
mod fetch;
mod fetch_snapshot;
mod fields;
mod partition;
mod vote;
mod voters;

use crate::frame;
use crate::peers::Peers;
use anyhow::{Result, bail};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{ApiKey, ResponseHeader};
use kafka_protocol::protocol::{Decodable, decode_request_header_from_buffer};
use kraftlog::quorum::{Member, Peer, Request, Response};

/// Carries a request of the loop.
pub(crate) async fn send(peers: &Peers, to: Peer, request: Request) -> Result<Response> {
    Ok(match request {
        Request::Vote(request) => Response::Vote(vote::ask(peers, &to, request).await?),
        Request::BeginEpoch(request, endpoints) => {
            Response::BeginEpoch(begin_epoch::ask(peers, &to, request, endpoints).await?)
        }
        Request::EndEpoch(request) => Response::EndEpoch(end_epoch::ask(peers, &to, request).await?),
        Request::Fetch(request) => {
            let (answer, endpoints) = fetch::ask(peers, &to, request).await?;
            Response::Fetch(answer, endpoints)
        }
        _ => bail!("this voter cannot translate {request:?}"),
    })
}

/// Takes a request, and returns the frame of its response.
pub(crate) async fn respond(member: &Member, mut bytes: frame::Message) -> Result<Vec<u8>> {
    let asked = decode_request_header_from_buffer(&mut bytes)?;
    let version = asked.request_api_version;
    let header = ResponseHeader::default().with_correlation_id(asked.correlation_id);

    // A `ResponseError` becomes a response with only that code. Any other error ends the connection.
    macro_rules! serve {
        ($respond:path) => {{
            let (response, code) = match $respond(member, Decodable::decode(&mut bytes, version)?).await {
                Ok(response) => (response, 0),
                Err(error) => (Default::default(), error.downcast::<ResponseError>()?.code()),
            };
            frame::encode(&header, &response.with_error_code(code), version)
        }};
    }

    match (ApiKey::try_from(asked.request_api_key), version) {
        (Ok(ApiKey::ApiVersions), _) => api_versions::respond(&header, version),
        (Ok(ApiKey::Vote), vote::VERSION) => serve!(vote::respond),
        (Ok(ApiKey::BeginQuorumEpoch), begin_epoch::VERSION) => serve!(begin_epoch::respond),
        (Ok(ApiKey::EndQuorumEpoch), end_epoch::VERSION) => serve!(end_epoch::respond),
        (Ok(ApiKey::Fetch), fetch::VERSION) => serve!(fetch::respond),
        (Ok(ApiKey::FetchSnapshot), fetch_snapshot::VERSION) => serve!(fetch_snapshot::respond),
        (Ok(ApiKey::DescribeCluster), describe_cluster::VERSION) => serve!(describe_cluster::respond),
        (Ok(ApiKey::DescribeQuorum), describe_quorum::VERSION) => serve!(describe_quorum::respond),
        (Ok(ApiKey::AddRaftVoter), 0..=voters::ADD_VERSION_MAX) => serve!(voters::add),
        (Ok(ApiKey::RemoveRaftVoter), voters::REMOVE_VERSION) => serve!(voters::remove),
        _ => bail!("request {} in version {version} needs a Kafka controller", asked.request_api_key),
    }
}
