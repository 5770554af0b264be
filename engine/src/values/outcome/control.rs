//! Why a control record is refused.

use crate::values::ids::{NodeId, Offset};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::uuid::Uuid;

/// Highest kraft.version that is known here.
pub const KRAFT_VERSION_MAX: i16 = 1;

/// Why control records cannot be read, or a question about them cannot be answered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ControlError {
    /// A control record does not decode.
    #[error("control record at offset {offset} cannot be decoded")]
    Undecodable {
        /// Offset of the record, or of its batch if the records cannot be read one after the other.
        offset: Offset,
        /// What is wrong with it.
        #[source]
        cause: DecodeError,
    },
    /// A kraft.version that only a newer build knows.
    #[error(
        "kraft.version {found} at offset {offset} is above {KRAFT_VERSION_MAX}, the newest known here; use a newer build"
    )]
    UnsupportedKRaftVersion {
        /// Offset of the record.
        offset: Offset,
        /// The version found.
        found: i16,
    },
    /// A question about an offset that is not in the log yet.
    #[error("offset {offset} is not in the log yet, which ends at {next}")]
    NotReadYet {
        /// The offset asked for.
        offset: Offset,
        /// First offset that is not read yet.
        next: Offset,
    },
}

/// Why no leader change can be written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LeaderChangeRefusal {
    /// Neither log nor snapshot has a voter set, and none was configured.
    #[error("kraft.version is {kraft_version} but no voter set is in the log, in a snapshot or configured")]
    NoVoterSet {
        /// The kraft.version in force.
        kraft_version: i16,
    },
    /// The leader is not one of the voters.
    #[error("node {leader} is not in the voter set and cannot be leader")]
    NotAVoter {
        /// The node that asked.
        leader: NodeId,
    },
    /// The leader's id is a voter, under another directory id.
    #[error("node {leader} is a voter with directory id {expected}, not {found}: another disk")]
    OtherDirectory {
        /// The node that asked.
        leader: NodeId,
        /// Directory id in the voter set.
        expected: Uuid,
        /// Directory id of the node that asked.
        found: Uuid,
    },
}
