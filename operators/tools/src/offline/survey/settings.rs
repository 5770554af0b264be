//! What a restore must know of the configuration of a broker.

use kraftlog_codecs::properties::split_list;
use kraftlog_core::internal::parse_listener;
use kraftlog_core::node::{NodeConfig, ProcessRole};
use serde::{Deserialize, Serialize};

const SEGMENT_BYTES_DEFAULT: i32 = 100 << 20;

/// The settings of a broker that are not in the metadata. None is a secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerSettings {
    /// True if the node is a controller, too.
    pub is_controller: bool,
    /// Its first listener for clients as `host:port`, if the configuration names the host.
    pub address: Option<String>,
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// `remote.log.storage.system.enable`.
    pub has_tiered_storage: bool,
    /// For `__consumer_offsets`.
    pub offsets: InternalTopic,
    /// For `__transaction_state`.
    pub transactions: InternalTopic,
    /// For `__share_group_state`.
    pub share_groups: InternalTopic,
    /// `None` in a survey of release 0.1.1, and if the values cannot be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authorization: Option<Authorization>,
}

/// What a node does with a request for a resource without any ACL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Authorization {
    /// It has no authorizer, and ACLs mean nothing.
    Off,
    /// It lets only `super.users` in.
    ClosedWithoutAcl,
    /// It lets everybody in: `allow.everyone.if.no.acl.found` is true.
    OpenWithoutAcl,
}

impl Authorization {
    /// `None` if a value cannot be read.
    pub(crate) fn of(config: &NodeConfig) -> Option<Authorization> {
        let value = |key| config.settings().get(key).ok().map(|text| text.unwrap_or_default().trim());

        Some(if value("authorizer.class.name")?.is_empty() {
            Authorization::Off
        } else if value("allow.everyone.if.no.acl.found")?.eq_ignore_ascii_case("true") {
            Authorization::OpenWithoutAcl
        } else {
            Authorization::ClosedWithoutAcl
        })
    }
}

/// How a broker creates one of Kafka's own topics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct InternalTopic {
    /// The number of partitions.
    pub partitions: i32,
    /// The number of replicas.
    pub replicas: i32,
    /// `min.insync.replicas`, if the topic has its own.
    pub min_insync_replicas: Option<i32>,
    /// `segment.bytes`.
    pub segment_bytes: i32,
}

impl Default for BrokerSettings {
    /// Kafka's defaults.
    fn default() -> BrokerSettings {
        let topic = |min_insync_replicas| InternalTopic {
            partitions: 50,
            replicas: 3,
            min_insync_replicas,
            segment_bytes: SEGMENT_BYTES_DEFAULT,
        };
        BrokerSettings {
            is_controller: false,
            address: None,
            min_insync_replicas: 1,
            has_tiered_storage: false,
            offsets: topic(None),
            transactions: topic(Some(2)),
            share_groups: topic(Some(2)),
            authorization: None,
        }
    }
}

impl BrokerSettings {
    /// A value that cannot be read adds a problem.
    pub(super) fn of(config: &NodeConfig, problems: &mut Vec<String>) -> BrokerSettings {
        let settings = config.settings();
        let mut number = |key: &str, default: i32| {
            let value = settings
                .get(key)
                .ok()
                .and_then(|text| text.map_or(Some(default), |text| text.trim().parse().ok()));
            value.filter(|value| *value > 0).unwrap_or_else(|| {
                problems
                    .push(format!("{}: {key} is not a positive number; correct it", settings.location(key)));
                default
            })
        };
        let mut topic = |prefix: &str, default: InternalTopic| InternalTopic {
            partitions: number(&format!("{prefix}.num.partitions"), default.partitions),
            replicas: number(&format!("{prefix}.replication.factor"), default.replicas),
            min_insync_replicas: default
                .min_insync_replicas
                .map(|count| number(&format!("{prefix}.min.isr"), count)),
            segment_bytes: number(&format!("{prefix}.segment.bytes"), default.segment_bytes),
        };
        let default = BrokerSettings::default();
        // A value that cannot be read may be true.
        let tiered = settings.get("remote.log.storage.system.enable");
        BrokerSettings {
            is_controller: config.has_role(ProcessRole::Controller),
            address: address(config),
            min_insync_replicas: config.min_insync_replicas().max(1),
            has_tiered_storage: !tiered
                .is_ok_and(|text| text.is_none_or(|text| text.trim().eq_ignore_ascii_case("false"))),
            offsets: topic("offsets.topic", default.offsets),
            transactions: topic("transaction.state.log", default.transactions),
            share_groups: topic("share.coordinator.state.topic", default.share_groups),
            authorization: Authorization::of(config),
        }
    }

    pub(super) fn is_valid(&self) -> bool {
        let numbers = |one: InternalTopic| {
            [one.partitions, one.replicas, one.min_insync_replicas.unwrap_or(1), one.segment_bytes]
        };
        let all = [self.offsets, self.transactions, self.share_groups].into_iter().flat_map(numbers);
        all.chain([self.min_insync_replicas]).all(|number| number > 0)
    }
}

fn address(config: &NodeConfig) -> Option<String> {
    let entries = ["advertised.listeners", "listeners"]
        .into_iter()
        .filter_map(|key| config.settings().get(key).ok()?.map(split_list));
    let mut listeners = entries.flatten().filter_map(|entry| parse_listener(&entry));
    let listener = listeners.find(|one| !config.controller_listener_names().contains(&one.name))?;
    let (host, port) = (listener.host?, listener.port);
    Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}
