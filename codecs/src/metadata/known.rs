//! Decides whether this build understands a metadata record, without decoding its fields.
//!
//! A log must not accept a record that its next open refuses, so this check runs for every append.
//! It reads the frame and compares type and version with those of the schemas. Only two small records
//! are decoded, because their content matters: FeatureLevelRecord and ZkMigrationStateRecord.
//!
//! The fields of other records are not checked; [`MetadataRecord::decode`](super::MetadataRecord::decode)
//! does that. Nothing here allocates.

use super::frame::{FRAME_VERSION, read_frame};
use super::records::{
    FeatureLevelRecord, PARTITION, PARTITION_VERSION_MAX, ZkMigrationStateRecord, highest_version_of,
};
use crate::cursor::Reader;
use crate::error::DecodeError;
use crate::features::{METADATA_VERSION, MetadataVersion};

/// A record that this build understands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Known {
    /// Any record of a known type and version, except the following.
    Record,
    /// A ZkMigrationStateRecord with this state. Kafka 4.x does not start on an unfinished migration.
    ZkMigrationState(i8),
}

/// Why this build does not understand a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NotKnown {
    /// A newer build added the type or the version.
    #[error(
        "metadata record type {api_key} version {version} is not known; if Kafka wrote it, use a newer build"
    )]
    Type {
        /// Kafka's number for the type.
        api_key: i16,
        /// The version of the record.
        version: i16,
    },
    /// A FeatureLevelRecord sets `metadata.version` to a level that this build does not support.
    #[error(
        "metadata.version {level} is not known, known are {} to {}; use a newer build",
        MetadataVersion::MINIMUM.0,
        MetadataVersion::LATEST_TESTING.0
    )]
    MetadataVersion {
        /// The level.
        level: i16,
    },
    /// The bytes are not a metadata record.
    #[error("not a metadata record")]
    NotARecord(#[source] DecodeError),
}

/// Decides whether this build understands the record with this value (frame and body).
///
/// # Errors
/// [`NotKnown`]. If the frame is right but the fields are damaged, the result can be `Ok`.
#[inline]
pub fn examine(value: &[u8]) -> Result<Known, NotKnown> {
    if let [FRAME_VERSION, PARTITION, ..=PARTITION_VERSION_MAX, ..] = value {
        // Most records, so they get the shortest way.
        return Ok(Known::Record);
    }
    if let [FRAME_VERSION, api_key @ ..0x80, version @ ..0x80, ..] = *value {
        let api_key = i16::from(api_key);
        if examiner_of_body(api_key).is_none() && highest_version_of(api_key) >= Some(i16::from(version)) {
            return Ok(Known::Record);
        }
    }
    examine_rare(value)
}

/// A function of its own, so that the rest is small enough to be part of the caller's loop.
#[cold]
fn examine_rare(value: &[u8]) -> Result<Known, NotKnown> {
    let (api_key, version, body) = read_frame(value).map_err(NotKnown::NotARecord)?;
    if highest_version_of(api_key).is_none_or(|highest| version > highest) {
        return Err(NotKnown::Type { api_key, version });
    }
    examiner_of_body(api_key).map_or(Ok(Known::Record), |examine| examine(body))
}

type ExamineBody = fn(Reader<'_>) -> Result<Known, NotKnown>;

/// `None` for the types whose frame alone decides.
#[inline]
fn examiner_of_body(api_key: i16) -> Option<ExamineBody> {
    match api_key {
        FeatureLevelRecord::API_KEY => Some(examine_feature_level),
        ZkMigrationStateRecord::API_KEY => Some(examine_migration),
        _ => None,
    }
}

fn examine_feature_level(body: Reader<'_>) -> Result<Known, NotKnown> {
    // Both records have version 0 only, as `highest_version_of` has confirmed.
    let feature = FeatureLevelRecord::read_whole(body, 0).map_err(NotKnown::NotARecord)?;
    let level = feature.feature_level;
    if feature.name == METADATA_VERSION && !MetadataVersion(level).is_supported() {
        return Err(NotKnown::MetadataVersion { level });
    }
    Ok(Known::Record)
}

fn examine_migration(body: Reader<'_>) -> Result<Known, NotKnown> {
    let migration = ZkMigrationStateRecord::read_whole(body, 0).map_err(NotKnown::NotARecord)?;
    Ok(Known::ZkMigrationState(migration.zk_migration_state))
}

const _: () = assert!(FeatureLevelRecord::HIGHEST_VERSION == 0);
const _: () = assert!(ZkMigrationStateRecord::HIGHEST_VERSION == 0);
