//! `meta.properties`: the identity of a directory.
//!
//! The version decides which keys are required: 0 has an optional `broker.id`, 1 needs `node.id` and
//! `cluster.id`, 2 (KIP-1262, not used by any release yet) needs `node.id`. Values are not
//! trimmed, except the version, as in Kafka, so a space at the end of an id is visible in errors. A file
//! without keys is damage; Kafka reads it as version 0. Some file systems leave such a file after a power
//! failure.
//!
//! This module reads and writes one file. `kraftlog::node` checks that the directories of a node agree.

use crate::properties::{self, Properties, PropertiesError};
use crate::quoted::Quoted;
use crate::uuid::Uuid;

const VERSION: &str = "version";
const CLUSTER_ID: &str = "cluster.id";
const NODE_ID: &str = "node.id";
const BROKER_ID: &str = "broker.id";
const DIRECTORY_ID: &str = "directory.id";

/// Version of a `meta.properties` file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MetaVersion {
    /// The version of ZooKeeper clusters: `broker.id`, and no required key.
    V0,
    /// The version that every release writes.
    V1,
    /// KIP-1262: the cluster id may be unknown. No release of Kafka reads it yet, so kraftlog writes it only for a node that
    /// does not know its cluster.
    V2,
}

impl MetaVersion {
    /// The number in the file.
    pub const fn number(self) -> i32 {
        match self {
            MetaVersion::V0 => 0,
            MetaVersion::V1 => 1,
            MetaVersion::V2 => 2,
        }
    }

    const fn node_id_key(self) -> &'static str {
        match self {
            MetaVersion::V0 => BROKER_ID,
            MetaVersion::V1 | MetaVersion::V2 => NODE_ID,
        }
    }
}

/// Content of a `meta.properties` file. Unknown keys are ignored, as in Kafka.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetaProperties {
    /// Version of the file.
    pub version: MetaVersion,
    /// Any text, usually a UUID. Always present in version 1.
    pub cluster_id: Option<String>,
    /// `node.id`, or `broker.id` in version 0, where it may be absent.
    pub node_id: Option<i32>,
    /// Id of this directory. If it is missing, the next start of the node adds it.
    pub directory_id: Option<Uuid>,
}

/// Why a `meta.properties` file cannot be used. Reserved directory ids are not checked here.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MetaPropertiesError {
    /// The file is empty or has only comments.
    #[error(
        "no entry in the file; a power failure can cause this; the directory may have been formatted before"
    )]
    EmptyMetaProperties,
    /// An unknown version.
    #[error("version {version} is not known, known are 0 to 2; a newer build may have written it")]
    UnsupportedMetaVersion {
        /// The version found.
        version: i32,
    },
    /// A value is not valid.
    #[error("{key} is {}, expected {expected}", Quoted(.value))]
    MetaPropertiesInvalid {
        /// The key.
        key: &'static str,
        /// The value in the file.
        value: String,
        /// The expected value.
        expected: &'static str,
    },
    /// A required key is missing.
    #[error("{key} is missing, but version {version} requires it")]
    MissingKey {
        /// The key.
        key: &'static str,
        /// Version of the file.
        version: i32,
    },
    /// Version 1 without a cluster id.
    #[error("cluster.id is missing, but version 1 requires it")]
    ClusterIdMissing,
    /// The file is not a properties file.
    #[error("not a properties file: {cause}")]
    NotProperties {
        /// Why it is not one.
        #[source]
        cause: PropertiesError,
    },
}

impl MetaPropertiesError {
    /// The text of Kafka 4.4 for the same error.
    pub fn kafka_text(&self) -> String {
        match self {
            MetaPropertiesError::UnsupportedMetaVersion { version } => {
                format!("Unknown meta.properties version number {version}")
            }
            MetaPropertiesError::MetaPropertiesInvalid { key, value, .. } if *key == VERSION => {
                format!("Invalid meta.properties version string '{value}'")
            }
            MetaPropertiesError::MetaPropertiesInvalid { key, value, .. } if *key == DIRECTORY_ID => {
                format!("Unable to read directory.id as a Uuid: {}", Quoted(value))
            }
            MetaPropertiesError::MetaPropertiesInvalid { key, .. } => {
                format!("Unable to read {key} as a base-10 number.")
            }
            MetaPropertiesError::MissingKey { key, .. } => format!("Failed to find {key}"),
            MetaPropertiesError::ClusterIdMissing => "cluster.id was not found.".to_owned(),
            MetaPropertiesError::NotProperties { .. } => "Malformed \\uxxxx encoding.".to_owned(),
            MetaPropertiesError::EmptyMetaProperties => self.to_string(),
        }
    }
}

impl MetaProperties {
    /// Parses the content of the file.
    ///
    /// # Errors
    /// [`MetaPropertiesError`]. It shows values in quotes.
    pub fn parse(bytes: &[u8]) -> Result<MetaProperties, MetaPropertiesError> {
        let properties =
            Properties::parse(bytes).map_err(|cause| MetaPropertiesError::NotProperties { cause })?;
        MetaProperties::from_properties(&properties)
    }

    /// Reads the values from properties that are already parsed.
    ///
    /// # Errors
    /// As [`MetaProperties::parse`].
    pub fn from_properties(properties: &Properties) -> Result<MetaProperties, MetaPropertiesError> {
        if properties.is_empty() {
            return Err(MetaPropertiesError::EmptyMetaProperties);
        }
        let version = version(properties)?;
        let node_id_key = version.node_id_key();
        let node_id = number(properties, node_id_key)?;
        if node_id.is_none() && version > MetaVersion::V0 {
            return Err(MetaPropertiesError::MissingKey { key: node_id_key, version: version.number() });
        }
        let cluster_id = properties.get(CLUSTER_ID).map(str::to_owned);
        if cluster_id.is_none() && version == MetaVersion::V1 {
            return Err(MetaPropertiesError::ClusterIdMissing);
        }
        let directory_id = match properties.get(DIRECTORY_ID) {
            None => None,
            Some(text) => {
                Some(text.parse().map_err(|_| invalid(DIRECTORY_ID, text, "a base64 id of 22 characters"))?)
            }
        };
        Ok(MetaProperties { version, cluster_id, node_id, directory_id })
    }

    /// Sets the cluster id. Version 2 becomes version 1, which every Kafka 4.x reads.
    pub fn set_cluster_id(&mut self, id: &str) {
        self.cluster_id = Some(id.to_owned());
        if self.version == MetaVersion::V2 {
            self.version = MetaVersion::V1;
        }
    }

    /// True for version 0 without the id of the broker or of the cluster. No KRaft node starts on such a file.
    pub fn is_legacy(&self) -> bool {
        self.version == MetaVersion::V0 && (self.node_id.is_none_or(|id| id < 0) || self.cluster_id.is_none())
    }

    /// The content of the file, in the order of Kafka on JDK 17. `date` is the text of the second line (see
    /// [`properties::java_date_utc`]).
    pub fn encode(&self, date: &str) -> Vec<u8> {
        let node_id = self.node_id.map(|id| id.to_string());
        let directory_id = self.directory_id.map(|id| id.to_string());
        let version = self.version.number().to_string();
        let entries = [
            (self.version.node_id_key(), node_id.as_deref()),
            (DIRECTORY_ID, directory_id.as_deref()),
            (VERSION, Some(version.as_str())),
            (CLUSTER_ID, self.cluster_id.as_deref()),
        ];
        properties::store("", date, entries.into_iter().filter_map(|(key, value)| Some((key, value?))))
    }
}

fn invalid(key: &'static str, value: &str, expected: &'static str) -> MetaPropertiesError {
    MetaPropertiesError::MetaPropertiesInvalid { key, value: value.to_owned(), expected }
}

fn version(properties: &Properties) -> Result<MetaVersion, MetaPropertiesError> {
    let Some(text) = properties.get(VERSION) else { return Ok(MetaVersion::V0) };
    match properties::trim(text).parse::<i32>() {
        Ok(0) => Ok(MetaVersion::V0),
        Ok(1) => Ok(MetaVersion::V1),
        Ok(2) => Ok(MetaVersion::V2),
        Ok(version) => Err(MetaPropertiesError::UnsupportedMetaVersion { version }),
        Err(_) => Err(invalid(VERSION, text, "a number")),
    }
}

fn number(properties: &Properties, key: &'static str) -> Result<Option<i32>, MetaPropertiesError> {
    let Some(text) = properties.get(key) else { return Ok(None) };
    text.parse().map(Some).map_err(|_| invalid(key, text, "a number"))
}
