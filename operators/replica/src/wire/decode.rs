//! Responses from bytes. The fields that are read have the same place in all versions that this crate sends.

use super::address::Address;
use super::admin;
use super::arrays::{Decoded, old_array, structs};
use super::messages::{Api, Member, Quorum, Replica, Response, TOPIC, code};
use bytes::Bytes;
use kraftlog_core::codecs::cursor::Reader;
use kraftlog_core::codecs::error::DecodeError;
use kraftlog_core::codecs::tagged::{self, read_unknown as skip_tags};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::snapshot::SnapshotBytes;
use kraftlog_core::{Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId};
use std::time::Duration;

/// Decodes header and body of the response to the request with this correlation id.
pub(crate) fn decode(api: Api, correlation_id: i32, frame: &Bytes) -> Decoded<Response> {
    let r = &mut Reader::new(frame);
    require(r.i32()? == correlation_id)?;
    if !matches!(api, Api::Versions | Api::SaslHandshake) {
        skip_tags(r)?;
    }
    if Api::ALTERING.contains(&api) {
        return admin::response(api, r);
    }
    if matches!(api, Api::Fetch | Api::FetchSnapshot | Api::DescribeCluster) {
        let _throttle_ms = r.i32()?;
    }
    match (api, r.i16()?) {
        (Api::Versions, 0) => versions(r),
        (Api::Versions, code::UNSUPPORTED_VERSION) => {
            let ranges = old_array(r, |r| Ok((r.i16()?, r.i16()?..=r.i16()?)))?;
            Ok(Response::ApiVersions { is_refused: true, is_loading: false, ranges })
        }
        (Api::SaslHandshake, 0 | code::UNSUPPORTED_SASL_MECHANISM) => {
            old_array(r, old_string).map(Response::Mechanisms)
        }
        (Api::SaslAuthenticate, 0) => {
            let _message = r.nullable_string()?;
            let (token, lifetime_ms) = (frame.slice_ref(r.bytes()?), r.i64()?);
            let lifetime = (lifetime_ms > 0).then(|| Duration::from_millis(lifetime_ms.unsigned_abs()));
            Ok(Response::SaslToken { token, lifetime })
        }
        (Api::DescribeCluster, 0) => {
            let (_message, _endpoint_type) = (r.nullable_string()?, r.i8()?);
            Ok(Response::ClusterId(r.string()?.to_owned()))
        }
        (Api::DescribeQuorum, 0) => quorum(r),
        (Api::Fetch, 0) => fetch(r, frame),
        (Api::FetchSnapshot, 0) => snapshot_part(r, frame),
        (_, error) => Ok(Response::Error(api, error)),
    }
}

fn versions(r: &mut Reader<'_>) -> Decoded<Response> {
    const SUPPORTED_FEATURES: u32 = 0;
    const FINALIZED_FEATURES_EPOCH: u32 = 1;
    let ranges = structs(r, |r| Ok((r.i16()?, r.i16()?..=r.i16()?)))?;
    let (_throttle_ms, tags) = (r.i32()?, skip_tags(r)?);
    // Kafka leaves out the epoch while it is -1.
    let has = |wanted| tags.iter().any(|(tag, _)| tag == wanted);
    Ok(Response::ApiVersions {
        is_refused: false,
        is_loading: has(SUPPORTED_FEATURES) && !has(FINALIZED_FEATURES_EPOCH),
        ranges,
    })
}

fn fetch(r: &mut Reader<'_>, frame: &Bytes) -> Decoded<Response> {
    let _session = r.i32()?;
    let error = partition_error(r, |r| Ok(r.uuid()? == Uuid::METADATA_TOPIC))?;
    let (high_watermark, _last_stable, _log_start) = (Offset(r.i64()?), r.i64()?, r.i64()?);
    let _aborted_transactions = structs(r, |r| r.take(16).map(drop))?;
    let _read_replica = r.i32()?;
    let bytes = frame.slice_ref(r.nullable_bytes()?.unwrap_or_default());
    let (mut answer, mut leader) = (FetchAnswer::Records { bytes, high_watermark }, None);
    tagged::read(r, 3, |tag, r| {
        match tag {
            0 => {
                let end = EpochEnd { epoch: Epoch(r.i32()?), end_offset: Offset(r.i64()?) };
                if end.epoch >= Epoch::ZERO {
                    answer = FetchAnswer::Diverging(end);
                }
            }
            1 => leader = known_leader(r)?,
            _ => {
                let id = SnapshotId::new(r.i64()?, r.i32()?);
                if id.epoch >= Epoch::ZERO {
                    answer = FetchAnswer::Snapshot(id);
                }
            }
        }
        skip_tags(r).map(drop)
    })?;
    skip_tags(r)?;
    let mut address = None;
    tagged::read(r, 1, |_, r| {
        let endpoints = structs(r, |r| {
            let (node, host, port, _rack) = (NodeId(r.i32()?), r.string()?, r.i32()?, r.nullable_string()?);
            if leader.is_some_and(|leader| leader.node == node) {
                address = Address::new(host, port);
            }
            Ok(())
        });
        endpoints.map(drop)
    })?;
    Ok(if error == 0 { Response::Fetched(leader, answer) } else { failed(Api::Fetch, error, address) })
}

fn snapshot_part(r: &mut Reader<'_>, frame: &Bytes) -> Decoded<Response> {
    let error = partition_error(r, |r| Ok(r.string()? == TOPIC))?;
    if error != 0 {
        return Ok(failed(Api::FetchSnapshot, error, None));
    }
    let id = SnapshotId::new(r.i64()?, r.i32()?);
    skip_tags(r)?;
    let mut unsigned = || u64::try_from(r.i64()?).map_err(|_| DecodeError::NegativeLength);
    let (len, position) = (unsigned()?, unsigned()?);
    Ok(Response::SnapshotPart(SnapshotBytes::new(id, len, position, frame.slice_ref(r.bytes()?))))
}

fn quorum(r: &mut Reader<'_>) -> Decoded<Response> {
    let _message = r.nullable_string()?;
    let error = partition_error(r, |r| Ok(r.string()? == TOPIC))?;
    if error != 0 {
        return Ok(failed(Api::DescribeQuorum, error, None));
    }
    let _message = r.nullable_string()?;
    let leader = known_leader(r)?.ok_or(DecodeError::BadFieldValue)?;
    let high_watermark = Offset(r.i64()?);
    let (voters, observers) = (structs(r, member)?, structs(r, member)?);
    skip_tags(r)?;
    skip_tags(r)?;
    let mut listeners = Vec::new();
    structs(r, |r| {
        let _node = r.i32()?;
        structs(r, |r| {
            let (name, address) = (r.string()?, Address::new(r.string()?, r.u16()?.into()));
            listeners.extend(address.map(|address| (name.to_owned(), address)));
            Ok(())
        })
    })?;
    Ok(Response::Quorum(Quorum { leader, high_watermark, voters, observers, listeners }))
}

fn member(r: &mut Reader<'_>) -> Decoded<Member> {
    let replica = Replica { node: NodeId(r.i32()?), directory: r.uuid()? };
    let (end, last_fetch_ms, _caught_up_ms) = (Offset(r.i64()?), r.i64()?, r.i64()?);
    Ok(Member { replica, end, last_fetch_ms })
}

fn known_leader(r: &mut Reader<'_>) -> Decoded<Option<Leader>> {
    let (node, epoch) = (r.i32()?, r.i32()?);
    Ok((node >= 0 && epoch >= 0).then_some(Leader { node: NodeId(node), epoch: Epoch(epoch) }))
}

/// Reads up to the error code of the only partition of the only topic.
fn partition_error(r: &mut Reader<'_>, is_topic: fn(&mut Reader<'_>) -> Decoded<bool>) -> Decoded<i16> {
    require(r.compact_len()? == Some(1) && is_topic(r)?)?;
    require(r.compact_len()? == Some(1) && r.i32()? == 0)?;
    r.i16()
}

fn failed(api: Api, error: i16, leader: Option<Address>) -> Response {
    match error {
        code::NOT_LEADER
        | code::BROKER_NOT_AVAILABLE
        | code::FENCED_LEADER_EPOCH
        | code::UNKNOWN_LEADER_EPOCH => Response::NotLeader(leader),
        _ => Response::Error(api, error),
    }
}

fn require(is_valid: bool) -> Decoded<()> {
    if is_valid { Ok(()) } else { Err(DecodeError::BadFieldValue) }
}

fn old_string(r: &mut Reader<'_>) -> Decoded<String> {
    let len = r.u16()?;
    Ok(String::from_utf8_lossy(r.take(len.into())?).into_owned())
}
