//! RegisterControllerRecord, api key 27.

use crate::metadata::array::Array;
use crate::metadata::schema::schema;
use crate::uuid::Uuid;

schema! {
    /// The registration of a controller.
    RegisterControllerRecord<'a> = 27, REGISTER_CONTROLLER_RECORD, versions 0..=0 {
        /// Node id of the controller.
        controller_id: i32,
        /// Id of the controller process. It is random and new for every start.
        incarnation_id: Uuid,
        /// Only used for a migration from ZooKeeper. Kafka 4.x writes false.
        zk_migration_ready: bool,
        /// Listeners, in their original order. Kafka does not refuse duplicate names.
        end_points: Array<'a, ControllerEndpoint<'a>>,
        /// Features that the controller supports.
        features: Array<'a, ControllerFeature<'a>>,
    }
}

schema! {
    /// A listener of a controller.
    ControllerEndpoint<'a> {
        /// Listener name.
        name: &'a str,
        /// Host name or address.
        host: &'a str,
        /// Port number.
        port: u16,
        /// As in RegisterBrokerRecord.
        security_protocol: i16,
    }
}

schema! {
    /// The levels of a feature that a controller supports.
    ControllerFeature<'a> {
        /// Name of the feature.
        name: &'a str,
        /// Lowest supported level.
        min_supported_version: i16,
        /// Highest supported level.
        max_supported_version: i16,
    }
}
