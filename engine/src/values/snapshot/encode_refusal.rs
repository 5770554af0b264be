//! Why the records of a new snapshot were refused.

use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::NotKnown;

/// Why records were refused. None of them was added.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeRefusal {
    /// They need more than one batch.
    #[error(
        "the records of one call need a batch of {bytes} bytes, but the limit is {bytes_max}; pass fewer records"
    )]
    BatchTooLarge {
        /// Size of the batch they would need.
        bytes: usize,
        /// Kafka's limit.
        bytes_max: usize,
    },
    /// A record has no bytes. No reader would accept it.
    #[error("record {index} of the call is empty")]
    EmptyRecord {
        /// Its index in the call, from 0.
        index: usize,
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
