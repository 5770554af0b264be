//! What this build does not understand in a record whose checksum is right.
//!
//! A newer Kafka or another distribution writes such records. They are no damage. A record of a known type and version that does not
//! match its schema is damage, and is not described here.
//!
//! The frame version is the first number in each metadata record. Kafka writes 1. The value 2 is taken for a newer Kafka, and any other for damage.
//! `shell`, `diff`, and `history` report an unknown type or field, and continue. They fail at an unknown frame version, unless they can use a
//! later snapshot.
//!
//! The next step of each kind says what still works. A backup stores such a log in every case. With an unknown `kraft.version`, or an unknown
//! version of a control record or of `quorum-state`, no restore works. A repair then mends nothing, and neither does it with an unknown version of
//! `meta.properties`. In the other cases, it mends other damage, and leaves the unknown records as they are.

use super::finding::Finding;
use super::kind::Kind;
use kraftlog_codecs::control::{ControlKey, ControlRecord};
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion, replaces_metadata_version};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use kraftlog_codecs::quoted::Quoted;
use std::fmt;
use std::path::Path;

/// The next versions of a control record. A higher number is more likely the beginning of other bytes.
const VERSION_MAX: u8 = 8;
/// Kafka has never had a second frame. Other first bytes are those of foreign records, such as 8 of protobuf.
const NEXT_FRAME: u8 = 2;

/// What is not understood in one record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unknown {
    Frame(u8),
    Record {
        api_key: i16,
        version: i16,
    },
    Tag {
        api_key: i16,
        tag: u32,
    },
    MetadataVersion(i16),
    Feature {
        name: String,
        level: i16,
    },
    /// The feature that another distribution has in the place of metadata.version.
    Distribution {
        name: String,
        level: i16,
    },
    ControlType(i16),
    ControlTag {
        type_id: i16,
        tag: u32,
    },
    /// A known type, which cannot be decoded in this version.
    ControlVersion {
        type_id: i16,
        version: i16,
    },
}

impl Unknown {
    /// For the value of a metadata record.
    pub(crate) fn of_value(value: &[u8]) -> Option<Unknown> {
        match MetadataRecord::decode(value) {
            Ok(framed) => Unknown::of_record(&framed.record),
            Err(_) => value.first().copied().filter(|frame| *frame == NEXT_FRAME).map(Unknown::Frame),
        }
    }

    #[inline]
    pub(crate) fn of_record(record: &MetadataRecord<'_>) -> Option<Unknown> {
        let of_content = match record {
            MetadataRecord::Unknown(unknown) => {
                Some(Unknown::Record { api_key: unknown.api_key, version: unknown.version })
            }
            MetadataRecord::FeatureLevel(feature) => Unknown::of_feature(feature),
            _ => None,
        };

        of_content.or_else(|| {
            let mut first = None;
            record.visit_unknown_tags(&mut |_, tag, _| first = first.or(Some(tag)));
            first.map(|tag| Unknown::Tag { api_key: record.api_key(), tag })
        })
    }

    pub(crate) fn of_control(record: &ControlRecord<'_>) -> Option<Unknown> {
        if let ControlRecord::Unknown { type_id, .. } = record {
            return Some(Unknown::ControlType(*type_id));
        }

        let mut first = None;
        record.visit_unknown_tags(&mut |_, tag, _| first = first.or(Some(tag)));
        first.map(|tag| Unknown::ControlTag { type_id: record.kind().id(), tag })
    }

    /// For a control record that cannot be decoded. Its key and its value each begin with a version.
    pub(crate) fn of_undecodable_control(key: &[u8], value: &[u8]) -> Option<Unknown> {
        let key = ControlKey::decode(key).ok()?;
        let version = i16::from_be_bytes(*value.first_chunk()?).max(key.version);

        (1..=i16::from(VERSION_MAX))
            .contains(&version)
            .then_some(Unknown::ControlVersion { type_id: key.kind.id(), version })
    }

    /// Levels of metadata.version below the supported ones are understood: the logs of old clusters begin with them.
    fn of_feature(feature: &FeatureLevelRecord<'_>) -> Option<Unknown> {
        let (name, level) = (feature.name, feature.feature_level);

        if name == METADATA_VERSION {
            let is_newer =
                level > MetadataVersion::LATEST_TESTING.0 && !MetadataVersion(level).is_supported();
            is_newer.then_some(Unknown::MetadataVersion(level))
        } else if level <= level_max(name) {
            None
        } else if replaces_metadata_version(name) {
            Some(Unknown::Distribution { name: name.to_owned(), level })
        } else {
            Some(Unknown::Feature { name: name.to_owned(), level })
        }
    }

    pub(crate) fn kind(&self) -> Kind {
        match self {
            Unknown::Frame(_) | Unknown::Record { .. } => Kind::UnknownRecordType,
            Unknown::Tag { .. } => Kind::UnknownField,
            Unknown::MetadataVersion(_) => Kind::UnsupportedMetadataVersion,
            Unknown::Feature { .. } => Kind::UnsupportedFeature,
            Unknown::Distribution { .. } => Kind::OtherDistribution,
            Unknown::ControlType(_) | Unknown::ControlTag { .. } => Kind::UnknownControlRecord,
            Unknown::ControlVersion { .. } => Kind::UnsupportedKRaftVersion,
        }
    }

    /// The caller adds the place in the file.
    pub(crate) fn finding(&self, path: &Path) -> Finding {
        let expected = match self {
            Unknown::MetadataVersion(_) => {
                let (min, max) = (MetadataVersion::MINIMUM.0, MetadataVersion::LATEST_TESTING.0);
                format!("metadata.version {min} to {max}")
            }
            Unknown::Feature { name, level } => {
                let expected = format!("{name:?} with at most level {}", level_max(name));
                return Finding::new(self.kind(), path, expected, format!("level {level}"));
            }
            Unknown::Distribution { .. } => "the metadata.version of Apache Kafka".to_owned(),
            _ => "a record that this build knows".to_owned(),
        };
        Finding::new(self.kind(), path, expected, self)
    }
}

impl fmt::Display for Unknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unknown::Frame(version) => write!(f, "frame version {version}"),
            Unknown::Record { api_key, version } => write!(f, "type {api_key} version {version}"),
            Unknown::Tag { api_key, tag } => write!(f, "type {api_key} with the tagged field {tag}"),
            Unknown::MetadataVersion(level) => write!(f, "metadata.version {level}"),
            Unknown::Feature { name, level } => write!(f, "{} at level {level}", Quoted(name)),
            Unknown::Distribution { name, level } => {
                write!(f, "{} at level {level}, of another distribution", Quoted(name))
            }
            Unknown::ControlType(type_id) => write!(f, "control type {type_id}"),
            Unknown::ControlTag { type_id, tag } => {
                write!(f, "control type {type_id} with the tagged field {tag}")
            }
            Unknown::ControlVersion { type_id, version } => {
                write!(f, "control type {type_id} version {version}")
            }
        }
    }
}

fn level_max(feature: &str) -> i16 {
    Feature::from_name(feature).map_or(0, Feature::level_max)
}
