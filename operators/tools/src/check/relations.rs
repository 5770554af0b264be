//! The rules of Kafka 4.4 for values that its `ConfigDef` allows, most of them between two settings. The rules for listeners and the
//! quorum are in `settings.rs`.
//!
//! Kafka has these as code, so no table can be made from them. `operators/tests/config-rules` compares them with its verdicts.

use super::addresses::map_entries;
use kraftlog_codecs::properties::split_list;
use kraftlog_core::internal::is_host;
use std::collections::BTreeSet;

/// A rule for some settings.
#[derive(Debug)]
pub struct Relation {
    /// The settings that it reads.
    pub keys: &'static [&'static str],
    /// The rest of a sentence that begins with the first key.
    pub rule: &'static str,
    /// Whether it holds for the values of the keys. `None` if that depends on a value that is not known.
    pub holds: fn(&[Value<'_>]) -> Option<bool>,
}

/// The trimmed value of a setting, if it is known. It is empty if the setting has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Value<'a>(pub Option<&'a str>);

impl Value<'_> {
    /// `None` if it is not known, or is no integer.
    pub fn number(self) -> Option<i64> {
        self.0?.parse().ok()
    }

    fn is_set(self) -> Option<bool> {
        Some(!self.0?.is_empty())
    }

    fn entries(self) -> Option<Vec<String>> {
        self.0.map(split_list)
    }
}

macro_rules! at_most {
    ($low:expr, $high:expr) => {
        Relation {
            keys: &[$low, $high],
            rule: concat!("must not be above ", $high),
            holds: |values| Some(values[0].number()? <= values[1].number()?),
        }
    };
}

/// A setting of groups is not below its minimum, and not above its maximum.
macro_rules! in_limits {
    ($group:literal, $name:literal) => {
        [
            at_most!(concat!($group, "min.", $name), concat!($group, $name)),
            at_most!(concat!($group, $name), concat!($group, "max.", $name)),
        ]
    };
}

macro_rules! heartbeat_in_session {
    ($group:literal) => {
        Relation {
            keys: &[concat!($group, "heartbeat.interval.ms"), concat!($group, "session.timeout.ms")],
            rule: concat!("must be below ", $group, "session.timeout.ms"),
            holds: |values| Some(values[0].number()? < values[1].number()?),
        }
    };
}

/// These also hold for dynamic configs.
pub const OF_DYNAMIC_KEYS: &[Relation] = &[
    Relation {
        keys: &["log.roll.ms"],
        rule: "must be at least 1",
        holds: |values| Some(values[0].number()? >= 1),
    },
    Relation {
        keys: &["log.roll.jitter.ms"],
        rule: "must be at least 0",
        holds: |values| Some(values[0].number()? >= 0),
    },
    Relation { keys: &["log.retention.ms"], rule: NOT_ZERO, holds: |values| Some(values[0].number()? != 0) },
    Relation {
        keys: &["log.cleaner.threads"],
        rule: "must be at least 1",
        holds: |values| Some(values[0].number()? >= 1),
    },
    Relation {
        keys: &["log.cleaner.dedupe.buffer.size", "log.cleaner.threads"],
        rule: "must be above 1 MiB for each of log.cleaner.threads",
        holds: |values| Some(values[0].number()?.checked_div(values[1].number()?)? > 1 << 20),
    },
    Relation {
        keys: &["max.connections.per.ip", "max.connections.per.ip.overrides"],
        rule: "must not be 0 without max.connections.per.ip.overrides",
        holds: |values| Some(values[0].number()? != 0 || values[1].is_set()?),
    },
    Relation {
        keys: &["max.connections.per.ip.overrides"],
        rule: "must have entries HOST:NUMBER",
        holds: |values| {
            let is_valid = |(host, count): (&str, &str)| is_host(host) && count.parse::<i32>().is_ok();
            Some(map_entries(values[0].0?).is_some_and(|map| map.into_iter().all(is_valid)))
        },
    },
];

const CODEC: &str = "must be the id of a compression type, from 0 to 4";
const NOT_ZERO: &str = "must not be 0; -1 means no limit";

const OF_THE_SERVER: &[Relation] = &[
    Relation {
        keys: &["log.retention.minutes", "log.retention.ms"],
        rule: NOT_ZERO,
        holds: |values| Some(values[0].number()? != 0 || values[1].is_set()?),
    },
    Relation {
        keys: &["log.retention.hours", "log.retention.minutes", "log.retention.ms"],
        rule: NOT_ZERO,
        holds: |values| Some(values[0].number()? != 0 || values[1].is_set()? || values[2].is_set()?),
    },
    at_most!("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
    at_most!("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
    Relation {
        keys: &["queued.max.request.bytes", "socket.request.max.bytes"],
        rule: "must not be below socket.request.max.bytes; -1 means no limit",
        holds: |values| Some(values[0].number()? <= 0 || values[0].number()? >= values[1].number()?),
    },
    Relation {
        keys: &["connection.failed.authentication.delay.ms", "connections.max.idle.ms"],
        rule: "must be below connections.max.idle.ms",
        holds: |values| Some(values[1].number()? < 0 || values[0].number()? < values[1].number()?),
    },
];

const OF_GROUPS: &[Relation] = &[
    Relation { keys: &["offsets.topic.compression.codec"], rule: CODEC, holds: is_codec },
    Relation { keys: &["share.coordinator.state.topic.compression.codec"], rule: CODEC, holds: is_codec },
    heartbeat_in_session!("group.consumer."),
    heartbeat_in_session!("group.share."),
    heartbeat_in_session!("group.streams."),
    at_most!("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
    at_most!("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"),
    at_most!("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"),
    at_most!("group.share.max.size", "group.share.max.share.sessions"),
    Relation {
        keys: &["group.coordinator.rebalance.protocols"],
        rule: "must contain classic",
        holds: |values| Some(!values[0].is_set()? || values[0].entries()?.iter().any(|one| one == "classic")),
    },
    Relation {
        keys: &["group.share.assignors"],
        rule: "must have only one entry",
        holds: |values| Some(BTreeSet::from_iter(values[0].entries()?).len() <= 1),
    },
    Relation {
        keys: &["group.streams.rack.aware.assignment.tags"],
        rule: "must not have an entry twice",
        holds: |values| values[0].entries().map(|tags| BTreeSet::from_iter(&tags).len() == tags.len()),
    },
];

const LIMITS_OF_GROUPS: &[[Relation; 2]] = &[
    in_limits!("group.consumer.", "assignment.interval.ms"),
    in_limits!("group.consumer.", "heartbeat.interval.ms"),
    in_limits!("group.consumer.", "session.timeout.ms"),
    in_limits!("group.share.", "assignment.interval.ms"),
    in_limits!("group.share.", "delivery.count.limit"),
    in_limits!("group.share.", "heartbeat.interval.ms"),
    in_limits!("group.share.", "partition.max.record.locks"),
    in_limits!("group.share.", "record.lock.duration.ms"),
    in_limits!("group.share.", "session.timeout.ms"),
    in_limits!("group.streams.", "assignment.interval.ms"),
    in_limits!("group.streams.", "heartbeat.interval.ms"),
    in_limits!("group.streams.", "session.timeout.ms"),
];

/// All rules for the settings in a file.
pub(super) fn all() -> impl Iterator<Item = &'static Relation> {
    [OF_DYNAMIC_KEYS, OF_THE_SERVER, OF_GROUPS, LIMITS_OF_GROUPS.as_flattened()].into_iter().flatten()
}

fn is_codec(values: &[Value<'_>]) -> Option<bool> {
    Some((0..=4).contains(&values[0].number()?))
}
