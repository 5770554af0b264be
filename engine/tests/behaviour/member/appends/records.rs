//! Records whose names and ids follow from numbers. They are encoded, so that they own their fields.

use kraftlog::codecs::features::MetadataVersion;
use kraftlog::codecs::metadata::*;
use kraftlog::codecs::uuid::Uuid;

pub(super) type Record = Vec<u8>;

macro_rules! record {
    ($name:ident { $($field:ident $(: $value:expr)?),* }) => {
        super::records::encode($name { $($field $(: $value)?,)* ..Default::default() }.into())
    };
}
pub(super) use record;

pub(super) fn encode(record: MetadataRecord<'_>) -> Record {
    let mut value = Vec::with_capacity(128);
    record.encode(record.version_at(MetadataVersion::LATEST_PRODUCTION).unwrap_or(0), &mut value).unwrap();
    value
}

pub(super) fn decode(record: &Record) -> MetadataRecord<'_> {
    MetadataRecord::decode(record).unwrap().record
}

pub(super) fn uuid(number: i32) -> Uuid {
    Uuid::from_halves(1, number as u64)
}

pub(super) fn name(number: i32) -> String {
    format!("name-{number}")
}

pub(super) fn ids(count: i32) -> ArrayBuf<i32> {
    ArrayBuf::of(0..count).unwrap()
}

pub(super) fn dirs(numbers: impl IntoIterator<Item = i32>) -> ArrayBuf<Uuid> {
    ArrayBuf::of(numbers.into_iter().map(uuid)).unwrap()
}

pub(super) fn topic(number: i32) -> Record {
    record!(TopicRecord { name: &name(number), topic_id: uuid(number) })
}

pub(super) fn partition(topic: i32, partition_id: i32, replicas: i32) -> Record {
    let brokers = ids(replicas);
    record!(PartitionRecord {
        topic_id: uuid(topic),
        partition_id,
        replicas: brokers.array(),
        isr: brokers.array(),
        directories: dirs(0..replicas).array()
    })
}

pub(super) fn leader_change(topic: i32, partition_id: i32, leader: i32) -> Record {
    record!(PartitionChangeRecord { topic_id: uuid(topic), partition_id, leader })
}

pub(super) fn elr_change(topic: i32, partition_id: i32, count: i32) -> Record {
    record!(PartitionChangeRecord {
        topic_id: uuid(topic),
        partition_id,
        eligible_leader_replicas: Some(ids(count).array())
    })
}

pub(super) fn config(topic: i32, key: &str, value: Option<&str>) -> Record {
    record!(ConfigRecord {
        resource_type: ConfigRecord::TOPIC,
        resource_name: &name(topic),
        name: key,
        value
    })
}

/// Without a value, it removes the quota.
pub(super) fn quota(user: i32, value: Option<f64>) -> Record {
    let entity = EntityData { entity_type: "user", entity_name: Some(&name(user)), ..Default::default() };
    record!(ClientQuotaRecord {
        entity: ArrayBuf::<EntityData>::of([entity]).unwrap().array(),
        key: "producer_byte_rate",
        value: value.unwrap_or_default(),
        remove: value.is_none()
    })
}

pub(super) fn acl(id: i32, topic: i32) -> Record {
    record!(AccessControlEntryRecord {
        id: uuid(id),
        resource_type: 2,
        resource_name: &name(topic),
        pattern_type: 3,
        principal: "User:a",
        operation: 2,
        permission_type: 3
    })
}

pub(super) fn scram(user: i32, iterations: i32) -> Record {
    record!(UserScramCredentialRecord { name: &name(user), mechanism: 1, iterations })
}

pub(super) fn token(id: i32, max_timestamp: i64) -> Record {
    record!(DelegationTokenRecord {
        token_id: &name(id),
        owner: "User:a",
        requester: "User:a",
        max_timestamp
    })
}

pub(super) fn broker(broker_id: i32, log_dirs: impl IntoIterator<Item = i32>) -> Record {
    record!(RegisterBrokerRecord { broker_id, log_dirs: dirs(log_dirs).array() })
}

pub(super) fn dirs_change(broker_id: i32, log_dirs: impl IntoIterator<Item = i32>) -> Record {
    record!(BrokerRegistrationChangeRecord { broker_id, log_dirs: dirs(log_dirs).array() })
}
