//! RegisterBrokerRecord, api key 0.

use crate::metadata::array::Array;
use crate::metadata::schema::schema;
use crate::uuid::Uuid;

schema! {
    /// The complete registration of a broker that joined the cluster.
    RegisterBrokerRecord<'a> = 0, REGISTER_BROKER_RECORD, versions 0..=4 {
        /// Node id.
        broker_id: i32,
        /// Only used for a migration from ZooKeeper. Kafka 4.x writes false.
        is_migrating_zk_broker: bool [since 2],
        /// Id of the broker process. It is random and new for every start.
        incarnation_id: Uuid,
        /// Epoch of the registration: the next offset of the log when the controller handled the request.
        broker_epoch: i64,
        /// Listeners, in their original order. Kafka does not refuse duplicate names.
        end_points: Array<'a, BrokerEndpoint<'a>>,
        /// Features that the broker supports.
        features: Array<'a, BrokerFeature<'a>>,
        /// Rack of the broker. Null means none.
        rack: Option<&'a str> = Some(""),
        /// True if the broker may not lead or follow partitions.
        fenced: bool = true,
        /// True if the broker is in a controlled shutdown.
        in_controlled_shutdown: bool [since 1],
        /// Ids of the online directories.
        log_dirs: Array<'a, Uuid> [since 3] => tag 0,
        /// Cordoned directories. Null means that the broker has not reported them yet.
        cordoned_log_dirs: Option<Array<'a, Uuid>> [since 4] => tag 1,
    }
}

schema! {
    /// A listener of a broker.
    BrokerEndpoint<'a> {
        /// Listener name.
        name: &'a str,
        /// Host name or address.
        host: &'a str,
        /// Port number.
        port: u16,
        /// 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
        security_protocol: i16,
    }
}

schema! {
    /// The levels of a feature that a broker supports.
    BrokerFeature<'a> {
        /// Name of the feature.
        name: &'a str,
        /// Lowest supported level.
        min_supported_version: i16,
        /// Highest supported level.
        max_supported_version: i16,
    }
}
