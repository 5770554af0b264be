//! ConfigRecord, api key 4.

use crate::metadata::schema::schema;
use crate::secrets::{self, redact_config};

schema! {
    /// Sets or deletes one dynamic configuration value. `Debug` does not show a secret value.
    ConfigRecord<'a> = 4, CONFIG_RECORD, versions 0..=0 {
        /// 2 topic, 4 broker, 8 broker logger, 16 client metrics, 32 group.
        resource_type: i8,
        /// Name of the resource. Empty means the default of all brokers.
        resource_name: &'a str,
        /// Key of the configuration.
        name: &'a str,
        /// The value. Null means that the key is deleted.
        value: Option<&'a str> [debug |config| config.redacted_value()] = Some(""),
    }
}

impl<'a> ConfigRecord<'a> {
    /// The resource type of a topic.
    pub const TOPIC: i8 = 2;
    /// The resource type of a broker.
    pub const BROKER: i8 = secrets::BROKER;
    /// The resource type of a subscription to the metrics of clients.
    pub const CLIENT_METRICS: i8 = 16;
    /// The resource type of a group.
    pub const GROUP: i8 = 32;

    /// The record that sets a config of a topic. Without a value, it deletes the config.
    pub fn topic(topic: &'a str, name: &'a str, value: Option<&'a str>) -> ConfigRecord<'a> {
        ConfigRecord { resource_type: Self::TOPIC, resource_name: topic, name, value, ..Default::default() }
    }

    /// The value, or [`REDACTED`](secrets::REDACTED) in place of a secret.
    pub fn redacted_value(&self) -> Option<&'a str> {
        self.value.map(|value| redact_config(self.resource_type, self.name, value))
    }
}
