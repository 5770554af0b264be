//! What an image lacks of its records.

use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::MetadataRecord;

/// The first record whose content is not completely in an image.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the image is incomplete: the record at offset {offset} {missing}")]
#[non_exhaustive]
pub struct Incomplete {
    /// The offset of the record. The offsets in a snapshot start at 0.
    pub offset: i64,
    /// What is missing.
    pub missing: Missing,
}

/// What an image lacks of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Missing {
    /// The type or its version is not known. The record was left out.
    #[error(
        "has type {api_key} version {version}, which is not known; if Kafka wrote it, use a newer build; \
         if a program of your own did, read it with that program"
    )]
    Record {
        /// Kafka's number for the type.
        api_key: i16,
        /// The version.
        version: i16,
    },
    /// A tagged field is not known. The other fields were applied. Any program can append such a field, so there may be no
    /// build that knows it.
    #[error(
        "has type {api_key} with tagged field {tag}, which is not known; if a newer Kafka wrote it, use a newer build; \
         if a program of your own did, stop appending the field; `kraftlog restore --at` with an earlier offset gives a log \
         without it, but also without all later changes"
    )]
    Tag {
        /// Kafka's number for the type.
        api_key: i16,
        /// The tag.
        tag: u32,
    },
    /// This metadata.version is not known, so known records may have a new meaning.
    #[error("sets metadata.version {0}, which is not known; use a newer build")]
    MetadataVersion(MetadataVersion),
    /// The record was refused, and the caller continued after it.
    #[error("was refused and left out; start again with a newer snapshot")]
    Refused,
}

impl Missing {
    /// What this build does not know in the fields of a record.
    pub(crate) fn of(record: &MetadataRecord<'_>) -> Option<Missing> {
        if let MetadataRecord::FeatureLevel(feature) = record
            && feature.name == METADATA_VERSION
        {
            // Old logs begin with levels that have a name but are not supported any more.
            let version = MetadataVersion(feature.feature_level);
            if !version.is_supported() && version.name().is_none() {
                return Some(Missing::MetadataVersion(version));
            }
        }
        let mut first = None;
        record.visit_unknown_tags(&mut |_, tag, _| first = first.or(Some(tag)));
        first.map(|tag| Missing::Tag { api_key: record.api_key(), tag })
    }
}
