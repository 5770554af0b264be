//! Encoded records. A topic is named `t` and its number, which is also its id.

use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;

macro_rules! record {
    ($name:ident $(, $field:ident $(: $value:expr)?)*) => {{
        let mut out = Vec::<u8>::new();
        MetadataRecord::from($name { $($field $(: $value)?,)* ..Default::default() }).encode(0, &mut out).unwrap();
        out
    }};
}

pub(super) const DAYS_30: &str = "2592000000";
pub(super) const MINUTES_43: &str = "2592000";

pub(super) fn id(number: u64) -> Uuid {
    Uuid::from_halves(1, number)
}

pub(super) fn version(feature_level: i16) -> Vec<u8> {
    record!(FeatureLevelRecord, name: "metadata.version", feature_level)
}

pub(super) fn broker(broker_id: i32) -> Vec<u8> {
    record!(RegisterBrokerRecord, broker_id, broker_epoch: 1, fenced: false)
}

pub(super) fn fence(broker_id: i32) -> Vec<u8> {
    record!(BrokerRegistrationChangeRecord, broker_id, broker_epoch: 1, fenced: 1)
}

/// Each partition is on the brokers 12 and 11.
pub(super) fn topic(number: u64, partitions: i32, configs: &[(&str, &str)]) -> Vec<Vec<u8>> {
    named_topic(&format!("t{number}"), id(number), partitions, configs)
}

pub(super) fn named_topic(
    name: &str,
    topic_id: Uuid,
    partitions: i32,
    configs: &[(&str, &str)],
) -> Vec<Vec<u8>> {
    let configs = configs.iter().map(|(key, value)| config(2, name, key, Some(value)));
    let partitions = (0..partitions).map(|number| partition(topic_id, number));
    [record!(TopicRecord, name, topic_id)].into_iter().chain(configs).chain(partitions).collect()
}

pub(super) fn partition(topic_id: Uuid, partition_id: i32) -> Vec<u8> {
    let brokers = ArrayBuf::of([12, 11]).unwrap();
    record!(PartitionRecord, topic_id, partition_id, leader: 12, replicas: brokers.array(), isr: brokers.array())
}

pub(super) fn deletion(topic_id: Uuid) -> Vec<u8> {
    record!(RemoveTopicRecord, topic_id)
}

/// -2 leaves the leader as it is.
pub(super) fn lead(topic: u64, partition_id: i32, leader: i32, isr: &[i32]) -> Vec<u8> {
    let isr = ArrayBuf::of(isr.iter().copied()).unwrap();
    record!(PartitionChangeRecord, topic_id: id(topic), partition_id, leader, isr: Some(isr.array()))
}

/// Of partition 0.
pub(super) fn move_replicas(topic: u64, replicas: &[i32], adding: &[i32], removing: &[i32]) -> Vec<u8> {
    let [replicas, adding, removing] =
        [replicas, adding, removing].map(|ids| ArrayBuf::of(ids.iter().copied()).unwrap());
    record!(PartitionChangeRecord, topic_id: id(topic), partition_id: 0, leader: -2, replicas: Some(replicas.array()),
        adding_replicas: Some(adding.array()), removing_replicas: Some(removing.array()))
}

pub(super) fn config(resource_type: i8, resource_name: &str, name: &str, value: Option<&str>) -> Vec<u8> {
    record!(ConfigRecord, resource_type, resource_name, name, value)
}

pub(super) fn retention(topic: u64, value: &str) -> Vec<u8> {
    config(2, &format!("t{topic}"), "retention.ms", Some(value))
}

/// Allows to read a topic, or, with `*` at its end, the topics with a prefix.
pub(super) fn acl(number: u64, principal: &str, topic: &str) -> Vec<u8> {
    any_acl(number, principal, topic, 3)
}

pub(super) fn denial(number: u64, principal: &str, topic: &str) -> Vec<u8> {
    any_acl(number, principal, topic, 2)
}

fn any_acl(number: u64, principal: &str, topic: &str, permission_type: i8) -> Vec<u8> {
    let (resource_name, pattern_type) = topic.strip_suffix('*').map_or((topic, 3), |prefix| (prefix, 4));
    record!(AccessControlEntryRecord, id: id(number), resource_type: 2, resource_name, pattern_type, principal, host: "*", operation: 3, permission_type)
}

/// Allows everybody, or denies eve, to read the topic `t`.
#[cfg(feature = "observe")]
pub(super) fn from_host(number: u64, host: &str, allows: bool) -> Vec<u8> {
    let (principal, permission_type) = if allows { ("User:*", 3) } else { ("User:eve", 2) };
    record!(AccessControlEntryRecord, id: id(number), resource_type: 2, resource_name: "t", pattern_type: 3, principal, host, operation: 3, permission_type)
}

/// Registers a broker with two directories, of which the first `count` are cordoned.
#[cfg(feature = "observe")]
pub(super) fn cordon(broker_id: i32, count: u64) -> Vec<u8> {
    let [all, cordoned] = [2, count].map(|count| ArrayBuf::of((0..count).map(|dir| id(100 + dir))).unwrap());
    let record = RegisterBrokerRecord {
        broker_id,
        broker_epoch: 1,
        fenced: false,
        log_dirs: all.array(),
        cordoned_log_dirs: Some(cordoned.array()),
        ..Default::default()
    };

    let mut out = Vec::new();
    MetadataRecord::from(record).encode(4, &mut out).unwrap();
    out
}

pub(super) fn acl_removal(id: Uuid) -> Vec<u8> {
    record!(RemoveAccessControlEntryRecord, id)
}

pub(super) fn quota(user: &str, value: Option<f64>) -> Vec<u8> {
    let entity =
        ArrayBuf::of([EntityData { entity_type: "user", entity_name: Some(user), ..Default::default() }])
            .unwrap();
    record!(ClientQuotaRecord, entity: entity.array(), key: "producer_byte_rate", value: value.unwrap_or(0.0), remove: value.is_none())
}

pub(super) fn password(name: &str, salt: &[u8]) -> Vec<u8> {
    record!(UserScramCredentialRecord, name, mechanism: 1, salt, stored_key: salt, server_key: salt, iterations: 4096)
}
