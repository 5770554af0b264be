//! UnregisterBrokerRecord, api key 1.

use crate::metadata::schema::schema;

schema! {
    /// Removes the registration of a broker.
    UnregisterBrokerRecord<'a> = 1, UNREGISTER_BROKER_RECORD, versions 0..=0 {
        /// Node id of the broker.
        broker_id: i32,
        /// Epoch of the registration to remove.
        broker_epoch: i64,
    }
}
