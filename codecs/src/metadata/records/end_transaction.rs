//! EndTransactionRecord, api key 24.

use crate::metadata::schema::schema;

schema! {
    /// Commits the open metadata transaction. Not allowed in a snapshot.
    EndTransactionRecord<'a> = 24, END_TRANSACTION_RECORD, versions 0..=0 {}
}
