//! UnfenceBrokerRecord, api key 8.

use crate::metadata::schema::schema;

schema! {
    /// Unfences a broker. Deprecated: only written below metadata.version 6, but Kafka 4.x reads it.
    UnfenceBrokerRecord<'a> = 8, UNFENCE_BROKER_RECORD, versions 0..=0 {
        /// Node id of the broker.
        id: i32,
        /// Epoch of the registration.
        epoch: i64,
    }
}
