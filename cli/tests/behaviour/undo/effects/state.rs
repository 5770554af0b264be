//! The state of a cluster as a plain map, and the records that lead to such a state.

use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Acl, ConfigResource, Image};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Each partition is on both.
pub(super) const BROKERS: [i32; 2] = [11, 12];
/// The value of an ACL.
pub(super) const PRESENT: &str = "present";

/// The words of the JSON output, each at the place of its code.
const OPERATIONS: [&str; 9] = ["", "", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE"];
const PERMISSIONS: [&str; 4] = ["", "", "DENY", "ALLOW"];

pub(super) type State = BTreeMap<Key, String>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    /// Its value is the number of partitions.
    Topic(String),
    TopicConfig {
        topic: String,
        name: String,
    },
    /// An empty id stands for the default of all brokers.
    BrokerConfig {
        broker: String,
        name: String,
    },
    Acl(TopicAcl),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TopicAcl {
    pub(super) name: String,
    pub(super) is_prefix: bool,
    pub(super) principal: String,
    pub(super) host: String,
    pub(super) operation: String,
    pub(super) permission: String,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Change {
    pub(super) key: Key,
    pub(super) before: Option<String>,
    pub(super) after: Option<String>,
}

pub(super) fn of_image(image: &Image) -> State {
    let mut state = State::new();
    for topic in image.topics().iter() {
        state.insert(Key::Topic(topic.name().to_owned()), topic.partition_count().to_string());
    }

    for (resource, configs) in image.configs().iter() {
        for (name, value) in configs.iter() {
            let key = match resource.resource_type {
                ConfigResource::TOPIC => Key::topic_config(&resource.name, name),
                ConfigResource::BROKER => Key::broker_config(&resource.name, name),
                other => panic!("no round has configs of the type {other}"),
            };
            state.insert(key, value.as_str().to_owned());
        }
    }

    state.extend(image.acls().iter().map(|(_, acl)| (Key::Acl(TopicAcl::of(acl)), PRESENT.to_owned())));
    state
}

/// Topics come before their configs.
pub(super) fn changes(before: &State, after: &State) -> Vec<Change> {
    let keys = BTreeSet::from_iter(before.keys().chain(after.keys()));
    let change = |key: &Key| Change {
        key: key.clone(),
        before: before.get(key).cloned(),
        after: after.get(key).cloned(),
    };

    keys.into_iter().map(change).filter(|change| change.before != change.after).collect()
}

pub(super) fn broker_records() -> Vec<Vec<u8>> {
    let record =
        |broker_id| RegisterBrokerRecord { broker_id, broker_epoch: 1, fenced: false, ..Default::default() };
    BROKERS.into_iter().map(|id| encode(record(id))).collect()
}

/// The records that make `target` of `image`. A topic with other partitions is deleted and created again.
pub(super) fn records(image: &Image, target: &State) -> Vec<Vec<u8>> {
    let mut state = of_image(image);
    let mut records = Vec::new();

    for topic in image.topics().iter() {
        let key = Key::Topic(topic.name().to_owned());
        if state.get(&key) != target.get(&key) {
            records.push(encode(RemoveTopicRecord { topic_id: topic.id(), ..Default::default() }));
            remove_topic(&mut state, topic.name());
        }
    }

    for (number, Change { key, after, .. }) in (1..).zip(changes(&state, target)) {
        let id = Uuid::from_halves(image.provenance().end_offset.unsigned_abs(), number);
        let config = |resource_type, resource_name: &str, name: &str| {
            encode(ConfigRecord {
                resource_type,
                resource_name,
                name,
                value: after.as_deref(),
                ..Default::default()
            })
        };

        match &key {
            Key::Topic(name) => records.extend(topic_records(name, id, target[&key].parse().unwrap())),
            Key::TopicConfig { topic, name } => records.push(config(ConfigResource::TOPIC, topic, name)),
            Key::BrokerConfig { broker, name } => records.push(config(ConfigResource::BROKER, broker, name)),
            Key::Acl(acl) if after.is_some() => records.push(acl.record(id)),
            Key::Acl(acl) => {
                let (id, _) = image.acls().iter().find(|(_, other)| TopicAcl::of(other) == *acl).unwrap();
                records.push(encode(RemoveAccessControlEntryRecord { id: *id, ..Default::default() }));
            }
        }
    }
    records
}

/// Its configs go with it, and its ACLs stay.
pub(super) fn remove_topic(state: &mut State, name: &str) {
    state
        .retain(|key, _| !matches!(key, Key::Topic(topic) | Key::TopicConfig { topic, .. } if topic == name));
}

impl Key {
    pub(super) fn topic_config(topic: &str, name: &str) -> Key {
        Key::TopicConfig { topic: topic.to_owned(), name: name.to_owned() }
    }

    pub(super) fn broker_config(broker: &str, name: &str) -> Key {
        Key::BrokerConfig { broker: broker.to_owned(), name: name.to_owned() }
    }

    /// True if its value can matter for the topic with this name.
    pub(super) fn concerns(&self, name: &str) -> bool {
        match self {
            Key::Topic(topic) | Key::TopicConfig { topic, .. } => topic == name,
            Key::BrokerConfig { .. } => true,
            Key::Acl(acl) if acl.is_prefix => name.starts_with(&acl.name),
            Key::Acl(acl) => acl.name == name || acl.name == "*",
        }
    }
}

impl TopicAcl {
    fn of(acl: &Acl) -> TopicAcl {
        TopicAcl {
            name: acl.resource_name.clone(),
            is_prefix: acl.pattern_type == Acl::PREFIXED,
            principal: acl.principal.to_string(),
            host: acl.host.to_string(),
            operation: OPERATIONS[usize::try_from(acl.operation).unwrap()].to_owned(),
            permission: PERMISSIONS[usize::try_from(acl.permission_type).unwrap()].to_owned(),
        }
    }

    fn record(&self, id: Uuid) -> Vec<u8> {
        encode(AccessControlEntryRecord {
            id,
            resource_type: Acl::TOPIC,
            resource_name: &self.name,
            pattern_type: if self.is_prefix { Acl::PREFIXED } else { Acl::LITERAL },
            principal: &self.principal,
            host: &self.host,
            operation: operation_code(&self.operation),
            permission_type: code(&PERMISSIONS, &self.permission),
            ..Default::default()
        })
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Key::Topic(name) => write!(f, "partitions of {name}"),
            Key::TopicConfig { topic, name } => write!(f, "{name} of {topic}"),
            Key::BrokerConfig { broker, name } if broker.is_empty() => write!(f, "{name} of all brokers"),
            Key::BrokerConfig { broker, name } => write!(f, "{name} of broker {broker}"),
            Key::Acl(TopicAcl { name, is_prefix, principal, host, operation, permission }) => {
                let pattern = if *is_prefix { "prefix" } else { "topic" };
                write!(f, "{permission} {principal} from {host} {operation} on {pattern} {name}")
            }
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [before, after] = [&self.before, &self.after].map(|value| value.as_deref().unwrap_or("none"));
        write!(f, "{}: {before} -> {after}", self.key)
    }
}

pub(super) fn operation_code(word: &str) -> i8 {
    code(&OPERATIONS, word)
}

fn code(words: &[&str], word: &str) -> i8 {
    words.iter().position(|other| *other == word).unwrap().try_into().unwrap()
}

fn topic_records(name: &str, topic_id: Uuid, partitions: i32) -> Vec<Vec<u8>> {
    let brokers = ArrayBuf::of(BROKERS).unwrap();
    let mut records = vec![encode(TopicRecord { name, topic_id, ..Default::default() })];

    for partition_id in 0..partitions {
        records.push(encode(PartitionRecord {
            topic_id,
            partition_id,
            leader: BROKERS[0],
            replicas: brokers.array(),
            isr: brokers.array(),
            ..Default::default()
        }));
    }
    records
}

fn encode<'a>(record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.into().encode(0, &mut bytes).unwrap();
    bytes
}
