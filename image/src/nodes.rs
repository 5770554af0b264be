//! The registrations of brokers and controllers.
//!
//! Listeners and features are maps, as in Kafka: their order in a record has no meaning, and of two with one name the last counts.

use crate::error::Conflict;
use kraftlog_codecs::metadata::{
    Array, BrokerRegistrationChangeRecord, RegisterBrokerRecord, RegisterControllerRecord,
};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The registration of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Broker {
    /// The node id.
    pub id: i32,
    /// The epoch of the registration.
    pub epoch: i64,
    /// The id of the process.
    pub incarnation_id: Uuid,
    /// The listeners by their names.
    pub listeners: BTreeMap<String, Listener>,
    /// The supported levels of each feature.
    pub features: BTreeMap<String, RangeInclusive<i16>>,
    /// The rack.
    pub rack: Option<String>,
    /// True if the broker may not lead or follow partitions.
    pub fenced: bool,
    /// True if the broker is in a controlled shutdown.
    pub in_controlled_shutdown: bool,
    /// True for a broker in ZooKeeper mode during a migration.
    pub is_migrating_zk_broker: bool,
    /// The online directories, sorted as Kafka sorts them.
    pub log_dirs: Vec<Uuid>,
    /// The cordoned directories. `None` if the broker has not reported them yet.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

/// The registration of a controller.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Controller {
    /// The node id.
    pub id: i32,
    /// The id of the process.
    pub incarnation_id: Uuid,
    /// True if the controller is configured for a migration from ZooKeeper.
    pub zk_migration_ready: bool,
    /// The listeners by their names.
    pub listeners: BTreeMap<String, Listener>,
    /// The supported levels of each feature.
    pub features: BTreeMap<String, RangeInclusive<i16>>,
}

/// Where a node accepts connections.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listener {
    /// Host name or address.
    pub host: String,
    /// Port number.
    pub port: u16,
    /// 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
    pub security_protocol: i16,
}

/// The records of brokers and controllers have different types with the same fields.
macro_rules! listeners_and_features {
    ($record:ident) => {{
        let listeners = $record.end_points.iter().map(|point| {
            let (host, port) = (point.host.into(), point.port);
            (point.name.into(), Listener { host, port, security_protocol: point.security_protocol })
        });
        let features = $record.features.iter().map(|feature| {
            (feature.name.into(), feature.min_supported_version..=feature.max_supported_version)
        });
        (listeners.collect(), features.collect())
    }};
}

impl Broker {
    pub(crate) fn of(record: &RegisterBrokerRecord<'_>) -> Broker {
        let (listeners, features) = listeners_and_features!(record);
        Broker {
            id: record.broker_id,
            epoch: record.broker_epoch,
            incarnation_id: record.incarnation_id,
            listeners,
            features,
            rack: record.rack.map(String::from),
            fenced: record.fenced,
            in_controlled_shutdown: record.in_controlled_shutdown,
            is_migrating_zk_broker: record.is_migrating_zk_broker,
            log_dirs: sorted(record.log_dirs),
            cordoned_log_dirs: record.cordoned_log_dirs.map(Vec::from_iter),
        }
    }

    pub(crate) fn change(&mut self, record: &BrokerRegistrationChangeRecord<'_>) -> Result<(), Conflict> {
        let fenced = match record.fenced {
            -1 => false,
            0 => self.fenced,
            1 => true,
            value => return Err(Conflict::BadField { field: "fenced", value: value.into() }),
        };
        self.in_controlled_shutdown |= match record.in_controlled_shutdown {
            0 => false,
            1 => true,
            value => return Err(Conflict::BadField { field: "inControlledShutdown", value: value.into() }),
        };
        self.fenced = fenced;
        if !record.log_dirs.is_empty() {
            self.log_dirs = sorted(record.log_dirs);
        }
        if let Some(cordoned) = record.cordoned_log_dirs {
            self.cordoned_log_dirs = Some(Vec::from_iter(cordoned));
        }
        Ok(())
    }
}

impl Controller {
    pub(crate) fn of(record: &RegisterControllerRecord<'_>) -> Controller {
        let (listeners, features) = listeners_and_features!(record);
        Controller {
            id: record.controller_id,
            incarnation_id: record.incarnation_id,
            zk_migration_ready: record.zk_migration_ready,
            listeners,
            features,
        }
    }
}

/// Kafka compares the halves of an id as signed numbers.
fn sorted(ids: Array<'_, Uuid>) -> Vec<Uuid> {
    let mut ids = Vec::from_iter(ids);
    ids.sort_unstable_by_key(|id| (id.msb().cast_signed(), id.lsb().cast_signed()));
    ids
}
