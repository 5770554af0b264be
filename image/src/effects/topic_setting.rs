//! The value of a config that applies to a topic: its own, or a dynamic default of the brokers.

use crate::image::Image;
use crate::settings::{ConfigResource, ConfigValue};
use std::collections::BTreeSet;

/// Each config of a topic that has a default, and the dynamic config of the brokers that sets it.
const DEFAULTS: [(&str, &str); 30] = [
    ("cleanup.policy", "log.cleanup.policy"),
    ("compression.gzip.level", "compression.gzip.level"),
    ("compression.lz4.level", "compression.lz4.level"),
    ("compression.type", "compression.type"),
    ("compression.zstd.level", "compression.zstd.level"),
    ("delete.retention.ms", "log.cleaner.delete.retention.ms"),
    ("file.delete.delay.ms", "log.segment.delete.delay.ms"),
    ("flush.messages", "log.flush.interval.messages"),
    ("flush.ms", "log.flush.interval.ms"),
    ("index.interval.bytes", "log.index.interval.bytes"),
    ("local.retention.bytes", "log.local.retention.bytes"),
    ("local.retention.ms", "log.local.retention.ms"),
    ("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"),
    ("max.decompressed.message.bytes", "max.decompressed.message.bytes"),
    ("max.message.bytes", "message.max.bytes"),
    ("message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms"),
    ("message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms"),
    ("message.timestamp.type", "log.message.timestamp.type"),
    ("min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio"),
    ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"),
    ("min.insync.replicas", "min.insync.replicas"),
    ("preallocate", "log.preallocate"),
    ("remote.copy.lag.bytes", "log.remote.copy.lag.bytes"),
    ("remote.copy.lag.ms", "log.remote.copy.lag.ms"),
    ("retention.bytes", "log.retention.bytes"),
    ("retention.ms", "log.retention.ms"),
    ("segment.bytes", "log.segment.bytes"),
    ("segment.index.bytes", "log.index.size.max.bytes"),
    ("segment.jitter.ms", "log.roll.jitter.ms"),
    ("segment.ms", "log.roll.ms"),
];
/// It has one name for both. The active controller reads it, and no broker does.
const UNCLEAN_ELECTION: &str = "unclean.leader.election.enable";

/// A value that applies to a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicSetting<'a> {
    /// The value.
    pub value: &'a ConfigValue,
    /// Where it is set.
    pub origin: Origin,
}

/// Where a value is set. The first one is the strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Origin {
    /// On the topic.
    Topic,
    /// On the node with this id.
    Broker(i32),
    /// As the default of all brokers.
    Cluster,
}

/// The name of the config of brokers that is the default of this config of topics.
pub fn broker_config_of(topic_config: &str) -> Option<&'static str> {
    pairs().find(|(name, _)| *name == topic_config).map(|(_, name)| name)
}

/// The name of the config of topics whose default this config of brokers is.
pub fn topic_config_of(broker_config: &str) -> Option<&'static str> {
    pairs().find(|(_, name)| *name == broker_config).map(|(name, _)| name)
}

fn pairs() -> impl Iterator<Item = (&'static str, &'static str)> {
    DEFAULTS.into_iter().chain([(UNCLEAN_ELECTION, UNCLEAN_ELECTION)])
}

impl Image {
    /// The value of the config `name` for the replicas of a topic on `broker`. With `None`, that is a broker without configs of its own.
    ///
    /// Returns `None` if the file of the broker decides, or Kafka's default. No log shows these.
    ///
    /// `unclean.leader.election.enable` comes from the topic, the active controller, the cluster, or the file of that controller.
    /// For it, give the id of the active controller. The value of a node that is known to be no controller does not count.
    pub fn topic_setting(&self, topic: &str, broker: Option<i32>, name: &str) -> Option<TopicSetting<'_>> {
        let node = broker.filter(|id| self.node_can_decide(*id, name));
        let mut origins =
            [Origin::Topic].into_iter().chain(node.map(Origin::Broker)).chain([Origin::Cluster]);

        origins.find_map(|origin| {
            let name = if origin == Origin::Topic { name } else { broker_config_of(name)? };
            let value = self.configs().get(&origin.resource(topic))?.get(name)?;
            Some(TopicSetting { value, origin })
        })
    }

    /// The value of a config that is set on the topic itself. [`topic_setting`](Image::topic_setting) also finds the dynamic
    /// defaults of the brokers.
    pub fn topic_config(&self, topic: &str, name: &str) -> Option<&str> {
        let setting = self.topic_setting(topic, None, name)?;
        (setting.origin == Origin::Topic).then(|| setting.value.as_str())
    }

    /// False if a value that is set on this node is never the default of the config `name` of topics.
    pub fn node_can_decide(&self, node_id: i32, name: &str) -> bool {
        // Before metadata.version 3.7, controllers do not register.
        name != UNCLEAN_ELECTION
            || self.controllers().is_empty()
            || self.controllers().get(&node_id).is_some()
    }
}

impl Origin {
    /// The owner of the configs that are set there.
    pub fn resource(self, topic: &str) -> ConfigResource {
        let of_brokers =
            |name: &str| ConfigResource { resource_type: ConfigResource::BROKER, name: name.into() };

        match self {
            Origin::Topic => ConfigResource::topic(topic),
            Origin::Broker(id) => of_brokers(&id.to_string()),
            Origin::Cluster => of_brokers(""),
        }
    }
}

/// The brokers that have configs of their own in one of these states.
pub fn brokers_with_configs(states: &[&Image]) -> BTreeSet<i32> {
    let owners = states.iter().flat_map(|state| state.configs().keys());
    let brokers = owners.filter(|owner| owner.resource_type == ConfigResource::BROKER);
    brokers.filter_map(|broker| broker.name.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::{Origin, UNCLEAN_ELECTION, broker_config_of, pairs, topic_config_of};
    use crate::replay::Replayer;
    use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord, RegisterControllerRecord};

    /// The node 1 is a controller, and the topic is named `own`.
    fn with_configs(configs: &[(Origin, &str, &str)]) -> Replayer {
        let mut replayer = Replayer::default();
        let mut apply = |offset, record: MetadataRecord<'_>| {
            let mut bytes = Vec::new();
            record.encode(0, &mut bytes).unwrap();
            replayer.apply_record(offset, &bytes).unwrap();
        };

        apply(0, RegisterControllerRecord { controller_id: 1, ..Default::default() }.into());
        for (offset, (origin, name, value)) in (1..).zip(configs) {
            let resource = origin.resource("own");
            let record = ConfigRecord {
                resource_type: resource.resource_type,
                resource_name: &resource.name,
                name,
                value: Some(value),
                ..ConfigRecord::default()
            };
            apply(offset, record.into());
        }
        replayer
    }

    #[test]
    fn the_unclean_election_comes_from_a_controller_and_never_from_a_broker() {
        let replayer = with_configs(&[
            (Origin::Cluster, UNCLEAN_ELECTION, "true"),
            (Origin::Broker(1), UNCLEAN_ELECTION, "false"),
            (Origin::Broker(7), UNCLEAN_ELECTION, "false"),
        ]);
        let origin = |node| replayer.image().topic_setting("own", node, UNCLEAN_ELECTION).unwrap().origin;

        assert_eq!(origin(Some(7)), Origin::Cluster);
        assert_eq!(origin(Some(1)), Origin::Broker(1));
        assert_eq!(origin(None), Origin::Cluster);
    }

    #[test]
    fn a_topic_overrides_its_broker_and_a_broker_the_cluster() {
        let replayer = with_configs(&[
            (Origin::Cluster, "log.roll.ms", "1"),
            (Origin::Broker(7), "log.roll.ms", "2"),
            (Origin::Topic, "segment.ms", "3"),
            // A broker does not know the name that a topic uses.
            (Origin::Cluster, "retention.ms", "4"),
        ]);

        let setting = |topic, broker, name| {
            let setting = replayer.image().topic_setting(topic, broker, name)?;
            Some((setting.value.as_str(), setting.origin))
        };
        assert_eq!(setting("own", Some(7), "segment.ms"), Some(("3", Origin::Topic)));
        assert_eq!(setting("other", Some(7), "segment.ms"), Some(("2", Origin::Broker(7))));
        assert_eq!(setting("other", Some(8), "segment.ms"), Some(("1", Origin::Cluster)));
        assert_eq!(setting("other", None, "segment.ms"), Some(("1", Origin::Cluster)));
        assert_eq!(setting("own", Some(7), "retention.ms"), None);
    }

    #[test]
    fn each_default_is_a_dynamic_config_of_kafka_and_belongs_to_one_config_of_topics() {
        let dynamic = include_str!("../dynamic-broker-configs.txt");

        for (of_topic, of_broker) in pairs() {
            assert!(dynamic.lines().any(|line| line == of_broker), "{of_broker}");
            assert_eq!(
                (broker_config_of(of_topic), topic_config_of(of_broker)),
                (Some(of_broker), Some(of_topic))
            );
        }
    }
}
