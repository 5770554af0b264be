//! Random records, and which of them a leader must accept. The model has no index, and undoes nothing.

use super::records::*;
use crate::member::nodes::CLUSTER;
use crate::support::records::{abort, begin, end};
use fastrand::Rng;
use kraftlog::codecs::metadata::*;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::image::{Image, Replayer};

/// There are few names and ids, so that records often meet earlier ones.
const IDS: i32 = 4;
const DIRS: i32 = 8;
/// An image keeps 64 partitions in a page.
const PARTITIONS: [i32; 6] = [0, 0, 1, 63, 64, 200];

/// At least `count` valid records, and the state after them.
pub(super) fn valid_records(rng: &mut Rng, before: &Image, count: usize) -> (Vec<Record>, Image) {
    let (mut records, mut image) = (Vec::new(), before.clone());
    while records.len() < count {
        for record in any_records(rng, &image) {
            let Some(next) = apply(&image, &record) else { break };
            records.push(record);
            image = next;
        }
    }
    (records, image)
}

pub(super) fn bad_record(rng: &mut Rng, image: &Image) -> Record {
    let (id, topic_id) = (rng.i32(0..IDS), uuid(rng.i32(0..IDS)));
    match rng.u8(..12) {
        0 => rng.choice([begin(), end(), abort()]).unwrap(),
        // It fits the state, but no batch.
        1 => config(id, "a", Some(&"x".repeat(10_000))),
        // These two have a valid field beside the bad one.
        2 => {
            record!(PartitionChangeRecord { topic_id, partition_id: 0, leader: 9, leader_recovery_state: 7 })
        }
        3 => record!(BrokerRegistrationChangeRecord {
            broker_id: id,
            log_dirs: dirs([DIRS]).array(),
            fenced: 7
        }),
        _ => loop {
            let record = any_records(rng, image).swap_remove(0);
            if apply(image, &record).is_none() {
                break record;
            }
        },
    }
}

/// For each ACL and each log directory of the image, a record that has it under another id.
pub(super) fn duplicates(image: &Image) -> Vec<Record> {
    let records = (0..DIRS).flat_map(|number| [acl(IDS, number), broker(IDS, [number])]);
    records.filter(|record| !controller_accepts(image, record)).collect()
}

fn apply(image: &Image, record: &Record) -> Option<Image> {
    let mut replayer = Replayer::new(image.clone());
    replayer.apply_record(replayer.next_offset(), record).ok()?;
    controller_accepts(image, record).then(|| replayer.image().clone())
}

/// Only the rules that the random records can break.
fn controller_accepts(image: &Image, record: &Record) -> bool {
    let are_free = |id, dirs: Array<'_, Uuid>| {
        let mut others = image.brokers().values().filter(|other| other.id != id);
        others.all(|other| dirs.iter().all(|dir| !other.log_dirs.contains(&dir)))
    };

    use MetadataRecord as R;
    match decode(record) {
        R::RegisterBroker(new) => are_free(new.broker_id, new.log_dirs),
        R::BrokerRegistrationChange(new) => are_free(new.broker_id, new.log_dirs),
        R::UnregisterBroker(old) => image.brokers().get(&old.broker_id).is_some(),
        R::UnregisterController(old) => image.controllers().get(&old.controller_id).is_some(),
        R::AccessControlEntry(new) => {
            image.acls().iter().all(|(id, acl)| *id != new.id && *acl.resource_name != *new.resource_name)
        }
        R::RemoveUserScramCredential(old) => {
            image.scram_credentials().keys().any(|user| *user.name == *old.name)
        }
        R::ProducerIds(new) => Some(new.next_producer_id) > image.next_producer_id(),
        R::ClusterId(_) => image.cluster_id().is_some(),
        _ => true,
    }
}

fn any_records(rng: &mut Rng, image: &Image) -> Vec<Record> {
    let (id, partition_id) = (rng.i32(0..IDS), rng.choice(PARTITIONS).unwrap());
    match rng.u8(..10) {
        0 => {
            let partitions = (0..rng.choice([1, 2, 70]).unwrap()).map(|number| partition(id, number, 3));
            [topic(id), config(id, "a", Some("first"))].into_iter().chain(partitions).collect()
        }
        1..4 => (0..rng.u8(1..4)).map(|_| any_change(rng, id, partition_id)).collect(),
        _ => vec![any_other(rng, image, id)],
    }
}

fn any_change(rng: &mut Rng, topic: i32, partition_id: i32) -> Record {
    let (topic_id, count) = (uuid(topic), rng.i32(1..7));
    let brokers = ids(count);
    let list = Some(brokers.array());

    match rng.u8(..7) {
        0 => partition(topic, partition_id, count),
        1 => leader_change(topic, partition_id, count - 2),
        2 => elr_change(topic, partition_id, count - 1),
        3 => record!(PartitionChangeRecord {
            topic_id,
            partition_id,
            replicas: list,
            directories: Some(dirs(0..count).array()),
            adding_replicas: Some(ids(rng.i32(0..3)).array()),
            removing_replicas: Some(ids(rng.i32(0..3)).array())
        }),
        4 => record!(PartitionChangeRecord { topic_id, partition_id, last_known_elr: list }),
        _ => record!(PartitionChangeRecord { topic_id, partition_id, isr: list, leader: rng.i32(-2..2) }),
    }
}

fn any_other(rng: &mut Rng, image: &Image, id: i32) -> Record {
    let (name, number) = (&*name(id), rng.i32(0..IDS));
    let log_dirs = (rng.i32(0..DIRS)..DIRS).take(rng.usize(..3));

    match rng.u8(..30) {
        0 => record!(NoOpRecord {}),
        1 => record!(ZkMigrationStateRecord { zk_migration_state: rng.i8(0..4) }),
        2 => record!(FeatureLevelRecord { name: "group.version", feature_level: rng.i16(0..2) }),
        3 => record!(ClusterIdRecord { cluster_id: CLUSTER }),
        4 => record!(ProducerIdsRecord {
            next_producer_id: image.next_producer_id().unwrap_or(0) + rng.i64(0..3)
        }),
        5 | 6 => broker(id, log_dirs),
        7 => dirs_change(id, log_dirs),
        8 => record!(BrokerRegistrationChangeRecord { broker_id: id, fenced: -1, in_controlled_shutdown: 1 }),
        9 => record!(FenceBrokerRecord { id }),
        10 => record!(UnfenceBrokerRecord { id }),
        11 => record!(UnregisterBrokerRecord { broker_id: id }),
        12 => record!(RegisterControllerRecord { controller_id: id, incarnation_id: uuid(number) }),
        13 => record!(UnregisterControllerRecord { controller_id: id }),
        14 => record!(TopicRecord { name, topic_id: uuid(number) }),
        15 | 16 => record!(RemoveTopicRecord { topic_id: uuid(id) }),
        17 => record!(ClearElrRecord { topic_name: if rng.bool() { name } else { "" } }),
        18..21 => config(id, rng.choice(["a", "b"]).unwrap(), rng.bool().then_some(&number.to_string())),
        21 => quota(id, rng.bool().then_some(number.into())),
        22..25 => acl(id, number),
        25 => record!(RemoveAccessControlEntryRecord { id: uuid(id) }),
        26 => scram(id, number),
        27 => record!(RemoveUserScramCredentialRecord { name, mechanism: 1 }),
        28 => token(id, number.into()),
        _ => record!(RemoveDelegationTokenRecord { token_id: name }),
    }
}
