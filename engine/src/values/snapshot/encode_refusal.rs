//! Why the records of a new snapshot were refused.

use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::NotKnown;

/// Why records were refused. None of them was added.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeRefusal {
    /// No batch can have this record.
    #[error(
        "a record has {bytes} bytes, but the limit is {bytes_max}; use `write_all` for bytes of any size"
    )]
    RecordTooLarge {
        /// Size of the record.
        bytes: usize,
        /// The limit of Kafka's format.
        bytes_max: usize,
    },
    /// A record is not a metadata record that this build can read.
    #[error(
        "record {index} of the call cannot be loaded from a snapshot; encode it with `MetadataRecord::encode`"
    )]
    BadRecord {
        /// Its index in the call, from 0.
        index: usize,
        /// What is wrong with it.
        #[source]
        cause: NotKnown,
    },
    /// An AbortTransactionRecord. Without the marker, the aborted records would take effect.
    #[error(
        "record {index} of the call aborts a transaction; write the snapshot without the records and markers of that transaction"
    )]
    AbortedTransaction {
        /// Its index in the call, from 0.
        index: usize,
    },
    /// A BeginTransactionRecord inside a transaction, or an EndTransactionRecord outside of one.
    #[error(
        "record {index} of the call begins a transaction inside another one, or ends one that has not begun; pass both markers of a transaction or none"
    )]
    UnpairedMarker {
        /// Its index in the call, from 0.
        index: usize,
    },
    /// The bytes are not one batch that KRaft can read.
    #[error("the batch is not valid; pass exactly one complete batch without compression")]
    BadBatch {
        /// What is wrong with it.
        #[source]
        cause: DecodeError,
    },
    /// The batch has control records.
    #[error(
        "the batch has control records; leave it out, because the writer adds header, voters, and footer itself"
    )]
    ControlBatch,
}
