//! The settings of topics after a fit. None that is old or guessed may delete a record.

use crate::bootstrap::BROKER_RESOURCE;
use crate::offline::{BrokerSettings, InternalTopic};
use kraftlog_codecs::names;
use kraftlog_image::{ConfigResource, Image};
use std::collections::BTreeMap;

const UNCLEAN_ELECTION: &str = "unclean.leader.election.enable";
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// What every topic of a user gets until the operator ends the suspension. Kafka's own topics get only the first.
pub const SUSPENDED_SETTINGS: [(&str, &str); 4] = [
    (UNCLEAN_ELECTION, "false"),
    ("cleanup.policy", "delete"),
    ("retention.ms", "-1"),
    ("retention.bytes", "-1"),
];

/// The value that ends the suspension, for each key. With `None`, the topic had none of its own. A key that is missing stays suspended.
pub type EarlierSettings = BTreeMap<String, Option<String>>;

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
            Internal::Offsets => &[("cleanup.policy", "compact"), ("compression.type", "producer")],
            Internal::Transactions => &[("cleanup.policy", "compact"), ("compression.type", "uncompressed")],
            Internal::ShareGroups => {
                &[("cleanup.policy", "delete"), ("compression.type", "producer"), ("retention.ms", "-1")]
            }
        };
        let mut all = Vec::from_iter(fixed.iter().map(|(key, value)| (*key, (*value).to_owned())));
        all.push(("segment.bytes", configured.segment_bytes.to_string()));
        all.extend(configured.min_insync_replicas.map(|count| (MIN_INSYNC_REPLICAS, count.to_string())));
        all
    }
}

/// The part of [`SUSPENDED_SETTINGS`] that this topic gets.
pub(super) fn suspended(name: &str) -> &'static [(&'static str, &'static str)] {
    if Internal::of(name).is_some() { &SUSPENDED_SETTINGS[..1] } else { &SUSPENDED_SETTINGS }
}

/// What ends the suspension of a topic of the copy. `before` is that of an earlier fit, which counts while its suspension lasts.
pub(super) fn earlier(image: &Image, name: &str, before: Option<&EarlierSettings>) -> EarlierSettings {
    let resource = ConfigResource::topic(name);
    let is_suspended =
        suspended(name).iter().all(|(key, suspended)| value(image, &resource, key) == Some(suspended));
    let of_image = || {
        suspended(name)
            .iter()
            .map(|(key, _)| ((*key).to_owned(), value(image, &resource, key).map(str::to_owned)))
            .collect()
    };
    match before {
        Some(before) if is_suspended => before.clone(),
        // The copy was made during a suspension.
        None if is_suspended && Internal::of(name).is_none() => EarlierSettings::new(),
        _ => of_image(),
    }
}

/// The same for a topic that only the disks know. The default retention of the brokers would be a guess, so it keeps all records.
pub(super) fn earlier_of_adopted(name: &str) -> EarlierSettings {
    let own = (Internal::of(name) == Some(Internal::Transactions)).then(|| "false".to_owned());
    EarlierSettings::from([(UNCLEAN_ELECTION.to_owned(), own)])
}

/// `min.insync.replicas` of a topic of the copy, or else of the cluster.
pub(super) fn min_insync_replicas(image: &Image, known: Option<&str>) -> Option<i32> {
    let cluster = ConfigResource { resource_type: BROKER_RESOURCE, name: "".into() };
    let mut resources = known.map(ConfigResource::topic).into_iter().chain([cluster]);
    resources.find_map(|resource| value(image, &resource, MIN_INSYNC_REPLICAS)?.trim().parse().ok())
}

fn value<'a>(image: &'a Image, resource: &ConfigResource, key: &str) -> Option<&'a str> {
    Some(image.configs().get(resource)?.get(key)?.as_str())
}
