//! The ClusterIdRecord that a leader writes (KIP-1262).

use kraftlog_codecs::error::EncodeError;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{ClusterIdRecord, MetadataRecord};

/// Why a leader cannot write the cluster id. There is nothing to append.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ClusterIdFault {
    /// The metadata.version needs the cluster id in the log, but it is not known.
    #[error("metadata.version {version} needs the cluster id in the log, but the id is not known")]
    Missing {
        /// The metadata.version.
        version: MetadataVersion,
    },
    /// Two sources have different cluster ids.
    #[error(
        "the records have the cluster id \"{}\", but this node belongs to the cluster \"{}\"",
        found.escape_debug(), expected.escape_debug()
    )]
    Mismatch {
        /// The id of this node.
        expected: String,
        /// The id in the records.
        found: String,
    },
    /// The id cannot be encoded.
    #[error("the cluster id does not fit into a record")]
    Invalid(#[from] EncodeError),
}

/// Encodes the record.
pub(super) fn cluster_id_record(id: &str) -> Result<Vec<u8>, ClusterIdFault> {
    let mut out = Vec::new();
    let record = ClusterIdRecord { cluster_id: id, ..ClusterIdRecord::default() };
    MetadataRecord::from(record).encode(0, &mut out)?;
    Ok(out)
}

/// Refuses two different ids.
pub(super) fn same_cluster(expected: &str, found: &str) -> Result<(), ClusterIdFault> {
    if expected == found {
        return Ok(());
    }
    Err(ClusterIdFault::Mismatch { expected: expected.to_owned(), found: found.to_owned() })
}
