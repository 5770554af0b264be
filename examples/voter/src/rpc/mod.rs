//! Translates between Kafka's messages and those of `kraftlog::quorum`. Each file sends one kind of request, and responds to it.

mod api_versions;
pub(crate) mod begin_epoch;
pub(crate) mod end_epoch;
mod fetch;
mod fetch_snapshot;
mod fields;
pub(crate) mod vote;

use crate::frame;
use crate::voter::Voter;
use anyhow::{Result, bail};
use kafka_protocol::messages::{ApiKey, ResponseHeader};
use kafka_protocol::protocol::{Decodable, decode_request_header_from_buffer};
use kraftlog::NodeId;
use kraftlog::quorum::{FetchRequest, Wanted};

/// Takes a request, and returns the frame of its response.
pub(crate) async fn respond(voter: &Voter, mut bytes: frame::Message) -> Result<Vec<u8>> {
    let asked = decode_request_header_from_buffer(&mut bytes)?;
    let version = asked.request_api_version;
    let header = ResponseHeader::default().with_correlation_id(asked.correlation_id);

    macro_rules! serve {
        ($respond:path) => {
            frame::encode(&header, &$respond(voter, Decodable::decode(&mut bytes, version)?).await?, version)
        };
    }

    match (ApiKey::try_from(asked.request_api_key), version) {
        (Ok(ApiKey::ApiVersions), _) => api_versions::respond(&header, version),
        (Ok(ApiKey::Vote), vote::VERSION) => serve!(vote::respond),
        (Ok(ApiKey::BeginQuorumEpoch), begin_epoch::VERSION) => serve!(begin_epoch::respond),
        (Ok(ApiKey::EndQuorumEpoch), end_epoch::VERSION) => serve!(end_epoch::respond),
        (Ok(ApiKey::Fetch), fetch::VERSION) => serve!(fetch::respond),
        (Ok(ApiKey::FetchSnapshot), fetch_snapshot::VERSION) => serve!(fetch_snapshot::respond),
        _ => bail!("request {} in version {version} needs a Kafka controller", asked.request_api_key),
    }
}

pub(crate) async fn fetch(voter: &Voter, to: NodeId, request: FetchRequest) -> Result<fields::Fetched> {
    match request.wanted {
        Wanted::Records { position, high_watermark } => {
            fetch::ask(voter, to, request, position, high_watermark).await
        }
        Wanted::Snapshot { id, position } => fetch_snapshot::ask(voter, to, request, id, position).await,
    }
}
