//! Keys and values of dynamic configs and client quotas.

use crate::map::{Map, compare_shared, sort_and_keep_last};
use crate::tree::Counted;
use kraftlog_codecs::metadata::{ClientQuotaRecord, ConfigRecord};
use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// The type of a resource that is a topic.
pub(crate) const TOPIC: i8 = ConfigRecord::TOPIC;

/// The configs of one resource or the quotas of one entity, by their names.
pub type Settings<V> = Map<Arc<str>, V>;

/// What a config belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ConfigResource {
    /// 2 topic, 4 broker, 8 broker logger, 16 client metrics, 32 group.
    pub resource_type: i8,
    /// The name. Empty means the default of all brokers.
    pub name: Arc<str>,
}

/// The value of a config. It can be a password, so `Debug` does not show it.
#[derive(Clone, PartialEq, Eq)]
pub struct ConfigValue(pub(crate) Box<str>);

/// The clients that a quota is for.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct QuotaEntity(Arc<[EntityPart]>);

/// A type and a name. The types that Kafka knows need no memory.
type EntityPart = (Cow<'static, str>, Option<Box<str>>);

/// The value of a quota. Two values are equal if they have the same bits.
#[derive(Debug, Clone, Copy)]
pub struct Quota(pub f64);

impl ConfigResource {
    /// The type of a topic.
    pub const TOPIC: i8 = TOPIC;
    /// The type of a broker.
    pub const BROKER: i8 = ConfigRecord::BROKER;
    /// The type of a subscription to the metrics of clients.
    pub const CLIENT_METRICS: i8 = ConfigRecord::CLIENT_METRICS;
    /// The type of a group.
    pub const GROUP: i8 = ConfigRecord::GROUP;

    /// True if Kafka 3.9 has this config for such a resource, and 4.0 does not.
    pub fn is_only_in_kafka_3(&self, name: &str) -> bool {
        let removed = [
            "message.downconversion.enable",
            "message.format.version",
            "message.timestamp.difference.max.ms",
        ];
        self.resource_type == TOPIC && removed.contains(&name)
    }

    /// The topic with this name.
    pub fn topic(name: &str) -> ConfigResource {
        ConfigResource { resource_type: TOPIC, name: name.into() }
    }

    #[inline]
    pub(crate) fn of(record: &ConfigRecord<'_>) -> ConfigResource {
        ConfigResource { resource_type: record.resource_type, name: record.resource_name.into() }
    }

    /// True if the record is about this resource.
    pub(crate) fn is_of(&self, record: &ConfigRecord<'_>) -> bool {
        (self.resource_type, &*self.name) == (record.resource_type, record.resource_name)
    }
}

impl Ord for ConfigResource {
    fn cmp(&self, other: &ConfigResource) -> Ordering {
        self.resource_type.cmp(&other.resource_type).then_with(|| compare_shared(&self.name, &other.name))
    }
}

impl PartialOrd for ConfigResource {
    fn partial_cmp(&self, other: &ConfigResource) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Counted for ConfigResource {
    fn touch_count(&self) -> usize {
        self.name.touch_count()
    }
}

impl ConfigValue {
    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// `None` if the record removes the config.
    #[inline]
    pub(crate) fn of(record: &ConfigRecord<'_>) -> Option<ConfigValue> {
        record.value.map(|value| ConfigValue(value.into()))
    }
}

impl fmt::Debug for ConfigValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ConfigValue").finish_non_exhaustive()
    }
}

impl QuotaEntity {
    /// The entity with these [parts](QuotaEntity::parts), in any order. Of two with one type, the last counts.
    pub fn new<'a>(parts: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> QuotaEntity {
        let mut parts = Vec::from_iter(parts);
        sort_and_keep_last(&mut parts);

        let own = |kind: &str| {
            let known = ["user", "client-id", "ip"].into_iter().find(|known| *known == kind);
            known.map_or_else(|| kind.to_owned().into(), Cow::Borrowed)
        };
        QuotaEntity(parts.into_iter().map(|(kind, name)| (own(kind), name.map(Box::from))).collect())
    }

    /// Type (`user`, `client-id`, `ip`) and name of each part, sorted by type. No name means the default of the type.
    pub fn parts(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        self.0.iter().map(|(kind, name)| (&**kind, name.as_deref()))
    }

    pub(crate) fn of(record: &ClientQuotaRecord<'_>) -> QuotaEntity {
        QuotaEntity::new(record.entity.iter().map(|part| (part.entity_type, part.entity_name)))
    }
}

impl Ord for QuotaEntity {
    fn cmp(&self, other: &QuotaEntity) -> Ordering {
        compare_shared(&self.0, &other.0)
    }
}

impl PartialOrd for QuotaEntity {
    fn partial_cmp(&self, other: &QuotaEntity) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Counted for QuotaEntity {
    fn touch_count(&self) -> usize {
        self.0.touch_count()
    }
}

impl Quota {
    /// `None` if the record removes the quota.
    pub(crate) fn of(record: &ClientQuotaRecord<'_>) -> Option<Quota> {
        (!record.remove).then_some(Quota(record.value))
    }
}

impl PartialEq for Quota {
    fn eq(&self, other: &Quota) -> bool {
        self.0.to_bits() == other.0.to_bits()
    }
}

impl Eq for Quota {}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::secrets::is_secret_config;

    #[test]
    fn of_kafkas_dynamic_broker_configs_only_the_passwords_are_secrets() {
        let is_secret = |name: &str| is_secret_config(ConfigResource::BROKER, name, "");
        let lines = include_str!("dynamic-broker-configs.txt").lines().filter(|line| !line.starts_with('#'));

        for (name, kind) in lines.map(|line| line.split_once(' ').unwrap_or((line, ""))) {
            for name in [name, &format!("listener.name.internal.{name}")] {
                assert_eq!(is_secret(name), kind == "password", "{name}");
            }
        }
        assert!(is_secret("config.providers.vault.param.pin"));
        assert!(is_secret_config(ConfigResource::TOPIC, "Mirror.PASSWORD", ""));
    }
}
