//! Which changes of configs can make brokers delete records.
//!
//! If one change of the configs of a topic is held, for whatever reason, the planner also holds each change of that topic that may delete
//! records. No accepted risk lifts this. A topic with only some of its old configs could lose more records than in either state, for example
//! with a short `retention.ms` but without the `cleanup.policy=compact` that belonged to it.

use crate::wire::Alteration;
use kraftlog_core::image::{Change, ConfigResource, ConfigValue, Image, effects};

/// False if no topic can get its value from this config.
pub(super) fn reaches_topics(resource: &ConfigResource, name: &str, live: &Image) -> bool {
    match (resource.resource_type, resource.name.parse()) {
        (ConfigResource::BROKER, Ok(node_id)) => live.node_can_decide(node_id, name),
        (other, _) => matches!(other, ConfigResource::TOPIC | ConfigResource::BROKER),
    }
}

pub(super) fn may_delete_records(name: &str, change: &Change<ConfigValue>) -> bool {
    let [before, after] =
        [&change.before, &change.after].map(|value| value.as_ref().map(ConfigValue::as_str));
    effects::may_delete_records(name, before, after)
}

/// True if a topic may go from the broker's timestamps to those of its producers. Its present records keep theirs.
pub(super) fn trusts_timestamps(alteration: &Alteration) -> bool {
    let Alteration::Config { name, change, .. } = alteration else { return false };
    let is = |value: &Option<ConfigValue>, word: &str| {
        value.as_ref().is_some_and(|value| value.as_str().trim() == word)
    };

    matches!(&**name, "message.timestamp.type" | "log.message.timestamp.type")
        && !is(&change.before, "CreateTime")
        && !is(&change.after, "LogAppendTime")
}
