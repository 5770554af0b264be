//! ApiVersions, which Kafka sends first on each connection.

use super::{begin_epoch, describe_cluster, describe_quorum, end_epoch, fetch, fetch_snapshot, vote, voters};
use crate::frame;
use anyhow::Result;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::api_versions_response::ApiVersion;
use kafka_protocol::messages::{ApiKey, ApiVersionsResponse, ResponseHeader};

pub(super) fn respond(header: &ResponseHeader, version: i16) -> Result<Vec<u8>> {
    let response = ApiVersionsResponse::default().with_api_keys(ApiKey::iter().filter_map(offer).collect());

    if version > ApiKey::ApiVersions.valid_versions().max {
        return frame::encode(header, &response.with_error_code(ResponseError::UnsupportedVersion.code()), 0);
    }
    frame::encode(header, &response, version)
}

fn offer(key: ApiKey) -> Option<ApiVersion> {
    let (min, max) = match key {
        ApiKey::Vote => (vote::VERSION, vote::VERSION),
        ApiKey::BeginQuorumEpoch => (begin_epoch::VERSION, begin_epoch::VERSION),
        ApiKey::EndQuorumEpoch => (end_epoch::VERSION, end_epoch::VERSION),
        ApiKey::Fetch => (fetch::VERSION, fetch::VERSION),
        ApiKey::FetchSnapshot => (fetch_snapshot::VERSION, fetch_snapshot::VERSION),
        ApiKey::DescribeCluster => (describe_cluster::VERSION, describe_cluster::VERSION),
        ApiKey::DescribeQuorum => (describe_quorum::VERSION, describe_quorum::VERSION),
        ApiKey::AddRaftVoter => (0, voters::ADD_VERSION_MAX),
        ApiKey::RemoveRaftVoter => (voters::REMOVE_VERSION, voters::REMOVE_VERSION),
        // A follower would repeat this request in the place of its fetches.
        ApiKey::UpdateRaftVoter => return None,
        // A broker looks for the next controller when its request ends the connection, but not if it cannot send the request.
        _ => (key.valid_versions().min, key.valid_versions().max),
    };
    Some(ApiVersion::default().with_api_key(key as i16).with_min_version(min).with_max_version(max))
}
