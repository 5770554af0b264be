//! UnregisterControllerRecord, api key 29.

use crate::metadata::schema::schema;

schema! {
    /// Removes the registration of a controller (KIP-1312, Kafka 4.4).
    UnregisterControllerRecord<'a> = 29, UNREGISTER_CONTROLLER_RECORD, versions 0..=0 {
        /// Node id of the controller.
        controller_id: i32,
    }
}
