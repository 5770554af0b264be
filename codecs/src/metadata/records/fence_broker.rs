//! FenceBrokerRecord, api key 7.

use crate::metadata::schema::schema;

schema! {
    /// Fences a broker. Deprecated: only written below metadata.version 6, but Kafka 4.x reads it.
    FenceBrokerRecord<'a> = 7, FENCE_BROKER_RECORD, versions 0..=0 {
        /// Node id of the broker.
        id: i32,
        /// Epoch of the registration.
        epoch: i64,
    }
}
