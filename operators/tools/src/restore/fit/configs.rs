//! The settings of topics after a fit. None that is old or guessed may delete a record.

use crate::offline::{BrokerSettings, InternalTopic};
use kraftlog_codecs::names;
use kraftlog_image::effects::{CLEANUP_POLICY, Origin};
use kraftlog_image::{ConfigValue, Image, Settings};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) const UNCLEAN_ELECTION: &str = "unclean.leader.election.enable";
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// What every topic of a user gets until the operator ends the suspension. Kafka's own topics get only the first.
pub const SUSPENDED_SETTINGS: [(&str, &str); 4] = [
    (UNCLEAN_ELECTION, "false"),
    (CLEANUP_POLICY, "delete"),
    ("retention.ms", "-1"),
    ("retention.bytes", "-1"),
];

/// The value that ends the suspension, for each key. With `None`, the topic had none of its own. A key that is missing stays suspended.
pub type EarlierSettings = BTreeMap<String, Option<String>>;

/// The configs that a topic has of its own.
pub(in super::super) type TopicConfigs = BTreeMap<Arc<str>, ConfigValue>;

/// Those of the topic with this name.
pub(in super::super) fn configs_in(image: &Image, name: &str) -> TopicConfigs {
    copy_of(image.configs().get(&Origin::Topic.resource(name)))
}

pub(in super::super) fn copy_of(configs: Option<&Settings<ConfigValue>>) -> TopicConfigs {
    let all = configs.into_iter().flat_map(|configs| configs.iter());
    all.map(|(key, value)| (key.clone(), value.clone())).collect()
}

/// One of the topics in which Kafka finds groups and transactions by a hash over the number of partitions.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Internal {
    Offsets,
    Transactions,
    ShareGroups,
}

impl Internal {
    pub(super) fn of(name: &str) -> Option<Internal> {
        match name {
            names::CONSUMER_OFFSETS_TOPIC => Some(Internal::Offsets),
            names::TRANSACTION_STATE_TOPIC => Some(Internal::Transactions),
            names::SHARE_GROUP_STATE_TOPIC => Some(Internal::ShareGroups),
            _ => None,
        }
    }

    pub(super) fn configured(self, settings: &BrokerSettings) -> InternalTopic {
        match self {
            Internal::Offsets => settings.offsets,
            Internal::Transactions => settings.transactions,
            Internal::ShareGroups => settings.share_groups,
        }
    }

    /// The settings with which a broker creates the topic.
    pub(super) fn at_creation(self, configured: InternalTopic) -> Vec<(&'static str, String)> {
        let fixed: &[(&str, &str)] = match self {
            Internal::Offsets => &[(CLEANUP_POLICY, "compact"), ("compression.type", "producer")],
            Internal::Transactions => &[(CLEANUP_POLICY, "compact"), ("compression.type", "uncompressed")],
            Internal::ShareGroups => {
                &[(CLEANUP_POLICY, "delete"), ("compression.type", "producer"), ("retention.ms", "-1")]
            }
        };
        let mut all = Vec::from_iter(fixed.iter().map(|(key, value)| (*key, (*value).to_owned())));
        all.push(("segment.bytes", configured.segment_bytes.to_string()));
        all.extend(configured.min_insync_replicas.map(|count| (MIN_INSYNC_REPLICAS, count.to_string())));
        all
    }
}

/// The part of [`SUSPENDED_SETTINGS`] that this topic gets.
pub(in super::super) fn suspended(name: &str) -> &'static [(&'static str, &'static str)] {
    if Internal::of(name).is_some() { &SUSPENDED_SETTINGS[..1] } else { &SUSPENDED_SETTINGS }
}

fn is_suspended(name: &str, configs: &TopicConfigs) -> bool {
    suspended(name)
        .iter()
        .all(|(key, suspended)| configs.get(*key).is_some_and(|value| value.as_str() == *suspended))
}

/// The configs that a topic has in one state.
pub(super) struct StateConfigs<'a> {
    pub(super) configs: TopicConfigs,
    /// What ends their suspension, if they are the result of an earlier fit.
    pub(super) pending: Option<&'a EarlierSettings>,
}

impl<'a> StateConfigs<'a> {
    /// `of_fit` is from an earlier fit. It counts while its suspension lasts.
    pub(super) fn new(
        name: &str,
        configs: TopicConfigs,
        of_fit: Option<&'a EarlierSettings>,
    ) -> StateConfigs<'a> {
        StateConfigs { pending: of_fit.filter(|_| is_suspended(name, &configs)), configs }
    }

    /// What ends the suspension of a topic that had these configs.
    pub(super) fn earlier(&self, name: &str) -> EarlierSettings {
        let value = |key: &str| self.configs.get(key).map(|value| value.as_str().to_owned());

        match self.pending {
            Some(pending) => pending.clone(),
            // The copy was made during a suspension.
            None if is_suspended(name, &self.configs) && Internal::of(name).is_none() => {
                EarlierSettings::new()
            }
            None => suspended(name).iter().map(|(key, _)| ((*key).to_owned(), value(key))).collect(),
        }
    }
}

/// What ends the suspension of a topic that only the disks know. The default retention of the brokers would be a guess, so it keeps all records.
pub(super) fn earlier_of_adopted(name: &str) -> EarlierSettings {
    let own = (Internal::of(name) == Some(Internal::Transactions)).then(|| "false".to_owned());
    EarlierSettings::from([(UNCLEAN_ELECTION.to_owned(), own)])
}

/// `min.insync.replicas` of a topic with these configs, or else of the cluster.
pub(super) fn min_insync_replicas(image: &Image, configs: Option<&TopicConfigs>) -> Option<i32> {
    let own = configs.and_then(|configs| configs.get(MIN_INSYNC_REPLICAS));
    let default =
        image.configs().get(&Origin::Cluster.resource("")).and_then(|all| all.get(MIN_INSYNC_REPLICAS));

    own.into_iter().chain(default).find_map(|value| value.as_str().trim().parse().ok())
}
