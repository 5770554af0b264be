//! BeginTransactionRecord, api key 23.

use crate::metadata::schema::schema;

schema! {
    /// Starts a metadata transaction. Not allowed in a snapshot, nor inside another transaction.
    BeginTransactionRecord<'a> = 23, BEGIN_TRANSACTION_RECORD, versions 0..=0 {
        /// Any text, for example `Bootstrap records`.
        name: Option<&'a str> => tag 0,
    }
}
