//! Why a control record is refused.

use crate::values::ids::Offset;
use kraftlog_codecs::error::DecodeError;

/// Highest kraft.version that is known here.
pub const KRAFT_VERSION_MAX: i16 = 1;

/// Why control records cannot be read, or a question about them cannot be answered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ControlFault {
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
