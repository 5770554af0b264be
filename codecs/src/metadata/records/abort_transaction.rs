//! AbortTransactionRecord, api key 25.

use crate::metadata::schema::schema;

schema! {
    /// Aborts the open metadata transaction: readers return to the state before its BeginTransactionRecord.
    /// Not allowed in a snapshot.
    AbortTransactionRecord<'a> = 25, ABORT_TRANSACTION_RECORD, versions 0..=0 {
        /// Any text, for example `Controller failover`.
        reason: Option<&'a str> => tag 0,
    }
}
