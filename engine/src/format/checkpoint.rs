//! The bytes of the checkpoints that format writes.
//!
//! The zero checkpoint has the id (0, 0) and contains batches of epoch 0 with consecutive offsets:
//! control records (the header, kraft.version if it is at least 1, and the voters if there are any), as few data
//! batches of at most 8 MiB as the bootstrap records need, and the footer. Kafka writes only one data batch, and reads
//! any number. The first batch of the legacy `bootstrap.checkpoint` contains only the header, whose time is 0.
//!
//! File names have ASCII digits. Kafka uses the digits of the JVM's locale; with an Arabic locale, no server finds its files.

use super::error::FormatError;
use crate::scram::ScramCredential;
use kraftlog_codecs::batch::{AppendError, BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion, SnapshotFooter, SnapshotHeader, Voters};
use kraftlog_codecs::metadata::{
    ClusterIdRecord, FeatureLevelRecord, MetadataRecord, UserScramCredentialRecord,
};

/// The four times in a checkpoint, in milliseconds. Kafka reads its clock for each of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckpointTimes {
    /// `LastContainedLogTimestamp` of the header: the time of the format.
    pub header: i64,
    /// Timestamp of the first control batch.
    pub control: i64,
    /// Timestamp of the data batches.
    pub data: i64,
    /// Timestamp of the footer's batch.
    pub footer: i64,
}

impl CheckpointTimes {
    /// Uses the same time for all.
    pub fn all(time: i64) -> CheckpointTimes {
        CheckpointTimes { header: time, control: time, data: time, footer: time }
    }
}

/// Returns the bytes of a zero checkpoint. `records` are encoded metadata records and may be empty. The order
/// of `voters` does not change.
///
/// # Errors
/// [`FormatError::BatchTooLarge`] if one record or the voters do not fit into a batch of 8 MiB.
pub fn zero_checkpoint(
    kraft_version: i16,
    voters: Option<&Voters>,
    records: &[Vec<u8>],
    times: CheckpointTimes,
) -> Result<Vec<u8>, FormatError> {
    let mut out = Vec::new();
    let header = ControlRecord::SnapshotHeader(SnapshotHeader {
        version: 0,
        last_contained_log_timestamp: times.header,
        ..SnapshotHeader::default()
    });
    let mut builder = BatchBuilder::new(&mut out, BatchOptions::control(0, 0, times.control));
    builder.append_control(&header).map_err(too_large)?;
    if kraft_version >= 1 {
        let version = KRaftVersion { version: 0, kraft_version, ..KRaftVersion::default() };
        builder.append_control(&ControlRecord::KRaftVersion(version)).map_err(too_large)?;
    }
    if let Some(voters) = voters {
        builder.append_control(&ControlRecord::Voters(voters.clone())).map_err(too_large)?;
    }
    let next = builder.finish().next_offset();
    let next = data_batches(&mut out, next, records, times.data)?;
    footer(&mut out, next, times.footer)?;
    Ok(out)
}

/// Returns the bytes of a legacy `bootstrap.checkpoint`.
pub(super) fn legacy_checkpoint(records: &[Vec<u8>], times: CheckpointTimes) -> Result<Vec<u8>, FormatError> {
    let mut out = Vec::new();
    let header = ControlRecord::SnapshotHeader(SnapshotHeader::default());
    let mut builder = BatchBuilder::new(&mut out, BatchOptions::control(0, 0, times.control));
    builder.append_control(&header).map_err(too_large)?;
    let next = builder.finish().next_offset();
    let next = data_batches(&mut out, next, records, times.data)?;
    footer(&mut out, next, times.footer)?;
    Ok(out)
}

/// Appends the records in full batches, and returns the next offset.
fn data_batches(
    out: &mut Vec<u8>,
    mut next_offset: i64,
    records: &[Vec<u8>],
    time: i64,
) -> Result<i64, FormatError> {
    let mut rest = records.iter().peekable();
    while rest.peek().is_some() {
        let mut builder = BatchBuilder::new(out, BatchOptions::data(next_offset, 0, time));
        while let Some(record) = rest.peek() {
            match builder.append(None, record) {
                Ok(()) => drop(rest.next()),
                Err(AppendError::Full(_)) if !builder.is_empty() => break,
                Err(error) => return Err(too_large(error)),
            }
        }
        next_offset = builder.finish().next_offset();
    }
    Ok(next_offset)
}

fn footer(out: &mut Vec<u8>, base_offset: i64, time: i64) -> Result<(), FormatError> {
    let mut builder = BatchBuilder::new(out, BatchOptions::control(base_offset, 0, time));
    builder.append_control(&ControlRecord::SnapshotFooter(SnapshotFooter::default())).map_err(too_large)?;
    builder.finish();
    Ok(())
}

fn too_large(error: AppendError) -> FormatError {
    match error {
        AppendError::Full(full) => {
            FormatError::BatchTooLarge { size: full.batch_bytes + full.record_bytes, limit: full.bytes_max }
        }
        AppendError::Encode(error) => FormatError::Record(error),
    }
}

/// Encodes the bootstrap records in Kafka's order: metadata.version, the other features with a level above 0
/// sorted by name, the cluster id if it is given, and the SCRAM credentials in the order of the arguments.
///
/// # Errors
/// If a name is too long.
pub(super) fn bootstrap_records(
    features: &[(String, i16)],
    cluster_id: Option<&str>,
    scram: &[ScramCredential],
) -> Result<Vec<Vec<u8>>, FormatError> {
    let mut records = Vec::with_capacity(features.len() + 1 + scram.len());
    for (name, level) in features {
        let record = FeatureLevelRecord { name, feature_level: *level, ..FeatureLevelRecord::default() };
        records.push(encode(record.into())?);
    }
    if let Some(cluster_id) = cluster_id {
        records.push(encode(ClusterIdRecord { cluster_id, ..ClusterIdRecord::default() }.into())?);
    }
    for user in scram {
        let record = UserScramCredentialRecord {
            name: &user.name,
            mechanism: user.mechanism.code(),
            salt: &user.salt,
            stored_key: &user.stored_key,
            server_key: &user.server_key,
            iterations: user.iterations.cast_signed(),
            ..UserScramCredentialRecord::default()
        };
        records.push(encode(record.into())?);
    }
    Ok(records)
}

fn encode(record: MetadataRecord<'_>) -> Result<Vec<u8>, FormatError> {
    let mut out = Vec::new();
    record.encode(0, &mut out)?;
    Ok(out)
}
