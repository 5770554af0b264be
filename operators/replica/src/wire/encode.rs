//! Requests as bytes, exactly as a Kafka node writes them.

use super::admin;
use super::messages::{Api, FETCH_BYTES, FETCH_WAIT_MS, NO_TAGS, Request, Sender, TOPIC};
use kraftlog_core::codecs::cursor::Put;
use kraftlog_core::codecs::error::EncodeError;
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::{EpochEnd, Offset, SnapshotId};

/// Compact lengths of an array or a string.
const EMPTY: u8 = 1;
const ONE_ELEMENT: u8 = 2;
const ENDPOINTS_OF_CONTROLLERS: u8 = 2;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Header {
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    pub(crate) client_id: &'static str,
}

/// Header and body, without the length before them.
pub(crate) fn encode(header: Header, request: &Request) -> Result<Vec<u8>, EncodeError> {
    let mut out = Vec::new();
    out.put_i16(request.api() as i16);
    out.put_i16(header.version);
    out.put_i32(header.correlation_id);
    put_old_string(&mut out, header.client_id);
    if request.api() != Api::SaslHandshake {
        out.put_u8(NO_TAGS);
    }
    match request {
        Request::ApiVersions { software, version } => {
            out.put_string(software)?;
            out.put_string(version)?;
            if header.version >= 5 {
                out.put_nullable_string(None)?; // cluster id
                out.put_i32(-1); // node id
            }
            out.put_u8(NO_TAGS);
        }
        Request::SaslHandshake { mechanism } => put_old_string(&mut out, mechanism),
        Request::SaslAuthenticate(token) => {
            out.put_bytes(token)?;
            out.put_u8(NO_TAGS);
        }
        Request::DescribeCluster => {
            out.put_bool(false); // authorized operations
            out.put_u8(ENDPOINTS_OF_CONTROLLERS);
            if header.version >= 2 {
                out.put_bool(false); // fenced brokers
            }
            out.put_u8(NO_TAGS);
        }
        Request::Alter(alterations) => admin::put_request(&mut out, alterations)?,
        Request::DescribeQuorum => {
            put_named_partition(&mut out)?;
            out.put(&[NO_TAGS; 3]);
        }
        Request::Fetch { sender, position, high_watermark, bytes_max } => {
            let high_watermark = (header.version >= 18).then_some(*high_watermark);
            put_fetch(&mut out, sender, *position, high_watermark, *bytes_max)?;
        }
        Request::FetchSnapshot { sender, id, position } => {
            put_fetch_snapshot(&mut out, sender, *id, *position)?
        }
    }
    Ok(out)
}

fn put_fetch(
    out: &mut Vec<u8>,
    sender: &Sender,
    position: EpochEnd,
    high_watermark: Option<Offset>,
    bytes_max: i32,
) -> Result<(), EncodeError> {
    out.put_i32(FETCH_WAIT_MS.into());
    out.put_i32(0); // fewest bytes
    out.put_i32(bytes_max);
    out.put_i8(0); // isolation level
    out.put_i32(0); // session id
    out.put_i32(-1); // session epoch
    out.put_u8(ONE_ELEMENT);
    out.put_uuid(Uuid::METADATA_TOPIC);
    out.put_u8(ONE_ELEMENT);
    out.put_i32(0); // partition
    out.put_i32(sender.epoch.0);
    out.put_i64(position.end_offset.0);
    out.put_i32(position.epoch.0);
    out.put_i64(-1); // log start
    out.put_i32(0); // most bytes of the partition, which a controller ignores
    put_tags(out, &[directory(sender), high_watermark.map(|offset| offset.0.to_be_bytes().to_vec())]);
    out.put(&[NO_TAGS, EMPTY, EMPTY]); // tags of the topic, forgotten topics, rack
    let replica = sender.replica.map(|replica| {
        let mut state = Vec::new();
        state.put_i32(replica.node.0);
        state.put_i64(-1); // broker epoch
        state.put_u8(NO_TAGS);
        state
    });
    put_tags(out, &[cluster_id(sender)?, replica]);
    Ok(())
}

fn put_fetch_snapshot(
    out: &mut Vec<u8>,
    sender: &Sender,
    id: SnapshotId,
    position: u64,
) -> Result<(), EncodeError> {
    out.put_i32(sender.replica.map_or(-1, |replica| replica.node.0));
    out.put_i32(FETCH_BYTES);
    put_named_partition(out)?;
    out.put_i32(sender.epoch.0);
    out.put_i64(id.end_offset.0);
    out.put_i32(id.epoch.0);
    out.put_u8(NO_TAGS);
    out.put_i64(position.cast_signed());
    put_tags(out, &[directory(sender)]);
    out.put_u8(NO_TAGS);
    put_tags(out, &[cluster_id(sender)?]);
    Ok(())
}

fn put_named_partition(out: &mut Vec<u8>) -> Result<(), EncodeError> {
    out.put_u8(ONE_ELEMENT);
    out.put_string(TOPIC)?;
    out.put_u8(ONE_ELEMENT);
    out.put_i32(0);
    Ok(())
}

fn put_old_string(out: &mut Vec<u8>, text: &'static str) {
    out.put_u16(text.len() as u16);
    out.put(text.as_bytes());
}

/// The index of a field is its tag.
fn put_tags(out: &mut Vec<u8>, fields: &[Option<Vec<u8>>]) {
    out.put_uvarlong(fields.iter().flatten().count() as u64);
    for (tag, field) in (0..).zip(fields) {
        if let Some(field) = field {
            out.put_uvarint(tag);
            out.put_uvarlong(field.len() as u64);
            out.put(field);
        }
    }
}

fn directory(sender: &Sender) -> Option<Vec<u8>> {
    sender.replica.map(|replica| replica.directory.0.to_vec())
}

fn cluster_id(sender: &Sender) -> Result<Option<Vec<u8>>, EncodeError> {
    let Some(id) = &sender.cluster_id else { return Ok(None) };
    let mut field = Vec::new();
    field.put_string(id)?;
    Ok(Some(field))
}
