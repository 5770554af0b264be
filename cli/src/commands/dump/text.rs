//! The text output of `dump`: the same lines as kafka-dump-log.
//!
//! The code does not use `format!`, because a dump spends most of its time on formatting.

use super::content::Content;
use super::fields::{compression, put_hex, size, timestamp_type};
use kraftlog_codecs::batch::{BatchHeader, GeneralRecord, Record};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::json;
use kraftlog_codecs::metadata::MetadataRecord;

/// The field of an entry that Java prints as an `OptionalLong`.
pub(super) const OPTIONAL_OFFSET: &str = "currentTxnFirstOffset";

/// Appends texts and integers in order.
macro_rules! put {
    ($out:expr, $($part:expr),* $(,)?) => {{ $(Part::put($part, $out);)* }};
}

trait Part {
    fn put(self, out: &mut Vec<u8>);
}

impl Part for &str {
    #[inline]
    fn put(self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.as_bytes());
    }
}

macro_rules! integers {
    ($($ty:ty)*) => {$(
        impl Part for $ty {
            #[inline]
            fn put(self, out: &mut Vec<u8>) {
                json::put_int(out, self);
            }
        }
    )*};
}

integers!(i16 i32 i64 u32);

impl Part for bool {
    fn put(self, out: &mut Vec<u8>) {
        json::put_bool(out, self);
    }
}

/// The line of a batch.
pub(super) fn batch(out: &mut Vec<u8>, position: u64, header: &BatchHeader, valid: bool) {
    let last_sequence = match header.base_sequence {
        -1 => -1,
        // After the largest sequence number comes 0.
        base => ((i64::from(base) + i64::from(header.last_offset_delta)) % (1 << 31)) as i32,
    };

    put!(out, "baseOffset: ", header.base_offset, " lastOffset: ", header.last_offset());
    put!(out, " count: ", header.records_count, " baseSequence: ", header.base_sequence);
    put!(out, " lastSequence: ", last_sequence, " producerId: ", header.producer_id);
    put!(out, " producerEpoch: ", header.producer_epoch, " partitionLeaderEpoch: ", header.leader_epoch);
    put!(out, " isTransactional: ", header.is_transactional(), " isControl: ", header.is_control());
    put!(out, " deleteHorizonMs: ");
    if header.attributes.has_delete_horizon() {
        put!(out, "OptionalLong[", header.base_timestamp, "]");
    } else {
        put!(out, "OptionalLong.empty");
    }

    put!(out, " position: ", position.cast_signed(), " ", timestamp_type(header), ": ", header.max_timestamp);
    put!(out, " size: ", header.size() as i64, " magic: 2 compresscodec: ", compression(header));
    put!(out, " crc: ", header.crc, " isvalid: ", valid, "\n");
}

/// The line of a record.
#[inline]
pub(super) fn record(
    out: &mut Vec<u8>,
    header: &BatchHeader,
    general: &GeneralRecord<'_>,
    content: &Content<'_>,
    like_kafka: bool,
) {
    let record = &general.record;
    let sequence = match header.base_sequence {
        -1 => -1,
        base => ((i64::from(base) + record.offset - header.base_offset) % (1 << 31)) as i32,
    };

    put!(out, "| offset: ", record.offset, " ", timestamp_type(header), ": ", record.timestamp);
    put!(out, " keySize: ", size(record.key), " valueSize: ", size(record.value), " sequence: ", sequence);
    put!(out, " headerKeys: [");
    for (index, (key, _)) in general.headers.enumerate() {
        put!(out, if index == 0 { "" } else { "," }, &*String::from_utf8_lossy(key));
    }
    put!(out, "]");

    match content {
        Content::Control(ControlRecord::Unknown { type_id, .. }) if like_kafka => {
            put!(out, " controlType: UNKNOWN(", *type_id, ")");
        }
        Content::Control(control) => control_text(out, control),
        _ => payload(out, " ", record, content),
    }
    put!(out, "\n");
}

/// The line of a record with only its key and value. It is empty for a control record.
pub(super) fn payload_only(out: &mut Vec<u8>, record: &Record<'_>, content: &Content<'_>) {
    payload(out, "| ", record, content);
    put!(out, "\n");
}

/// The line of an entry of an index or a producer snapshot.
pub(super) fn entry(out: &mut Vec<u8>, fields: &[(&str, i64)]) {
    for (index, &(name, value)) in fields.iter().enumerate() {
        put!(out, if index == 0 { "" } else { " " }, name, ": ");
        match (name, value) {
            (OPTIONAL_OFFSET, ..0) => put!(out, "OptionalLong.empty"),
            (OPTIONAL_OFFSET, _) => put!(out, "OptionalLong[", value, "]"),
            _ => put!(out, value),
        }
    }
    put!(out, "\n");
}

#[inline]
fn payload(out: &mut Vec<u8>, mut before: &str, record: &Record<'_>, content: &Content<'_>) {
    match content {
        Content::Metadata(framed) => {
            put!(out, before, "payload: ");
            framed_json(out, framed.record, framed.version);
        }
        Content::Bad(error, value) => {
            put!(out, before, "payload: Error at ", record.offset, ", skipping. ", &*error.to_string());
            put!(out, "; value ");
            put_hex(out, value);
        }
        Content::Text => {
            for (name, bytes) in [("key: ", record.key), ("payload: ", record.value)] {
                let Some(bytes) = bytes else { continue };
                put!(out, std::mem::replace(&mut before, " "), name);
                java_text(out, bytes);
            }
        }
        Content::Control(_) | Content::NotShown => {}
    }
}

/// Replaces invalid UTF-8 like Java. An encoded surrogate becomes one U+FFFD, where Rust makes one of each byte.
fn java_text(out: &mut Vec<u8>, mut bytes: &[u8]) {
    while let Some(chunk) = bytes.utf8_chunks().next() {
        bytes = &bytes[chunk.valid().len()..];
        put!(out, chunk.valid(), if bytes.is_empty() { "" } else { "\u{fffd}" });
        bytes = match bytes {
            [0xed, 0xa0..=0xbf, 0x80..=0xbf, rest @ ..] => rest,
            [0xed, 0xa0..=0xbf, rest @ ..] => rest,
            _ => &bytes[chunk.invalid().len()..],
        };
    }
}

#[inline]
fn framed_json(out: &mut Vec<u8>, record: MetadataRecord<'_>, version: i16) {
    if let MetadataRecord::Unknown(unknown) = &record {
        put!(out, "{\"type\":");
        match record.type_name() {
            Some(name) => put!(out, "\"", name, "\""),
            None => put!(out, unknown.api_key),
        }
        put!(out, ",\"version\":", unknown.version, ",\"hex\":");
        put_hex(out, unknown.body);
        put!(out, ",\"note\":\"needs a newer kraftlog\"}");
        return;
    }

    put!(
        out,
        "{\"type\":\"",
        record.type_name().unwrap_or_default(),
        "\",\"version\":",
        version,
        ",\"data\":"
    );
    record.write_json(version, out);
    put!(out, "}");
}

fn control_text(out: &mut Vec<u8>, control: &ControlRecord<'_>) {
    match control {
        ControlRecord::LeaderChange(_) => put!(out, " LeaderChange: "),
        ControlRecord::SnapshotHeader(_) => put!(out, " SnapshotHeader "),
        ControlRecord::SnapshotFooter(_) => put!(out, " SnapshotFooter "),
        ControlRecord::KRaftVersion(_) => put!(out, " KRaftVersion "),
        ControlRecord::Voters(_) => put!(out, " KRaftVoters "),
        ControlRecord::Abort(marker) | ControlRecord::Commit(marker) => {
            put!(out, " endTxnMarker: ", control.kind().name());
            return put!(out, " coordinatorEpoch: ", marker.coordinator_epoch);
        }
        ControlRecord::Unknown { type_id, value, .. } => {
            put!(out, " control type ", *type_id, " value ");
            return put_hex(out, value);
        }
        _ => put!(out, " ", control.kind().name(), " "),
    }
    control.write_json(out);
}
