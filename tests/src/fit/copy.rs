//! The metadata of the model as the records of a copy.

use super::broker::directory_id;
use super::log::Key;
use super::metadata::{Metadata, Partition};
use crate::image::dice::record;
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{
    ArrayBuf, ConfigRecord, FeatureLevelRecord, PartitionRecord, ProducerIdsRecord, RegisterBrokerRecord,
    TopicRecord,
};
use kraftlog_codecs::uuid::Uuid;

const TOPIC_RESOURCE: i8 = 2;
const UNASSIGNED: Uuid = Uuid::ONE;

pub(super) fn records(metadata: &Metadata, version: MetadataVersion) -> Vec<Vec<u8>> {
    let mut records =
        vec![record!(0, FeatureLevelRecord { name: METADATA_VERSION, feature_level: version.0 })];
    if version.has_elr() {
        let name = Feature::EligibleLeaderReplicasVersion.name();
        records.push(record!(0, FeatureLevelRecord { name, feature_level: 1 }));
    }
    for broker_id in metadata.brokers.iter().copied() {
        let rack = Some(if broker_id % 2 == 0 { "east" } else { "west" });
        records.push(record!(1, RegisterBrokerRecord { broker_id, broker_epoch: 5, rack, fenced: false }));
    }
    for (resource_name, topic) in &metadata.topics {
        records.push(record!(0, TopicRecord { name: resource_name, topic_id: topic.id }));
        // The number in the id shows whether a setting of a replaced topic has stayed.
        let (min_isr, number) = (topic.min_insync_replicas.to_string(), topic.id.lsb().to_string());
        let cleaning =
            if topic.is_compacted { ("cleanup.policy", "compact") } else { ("retention.ms", "1000") };
        for (name, value) in [cleaning, ("min.insync.replicas", &min_isr), ("segment.ms", &number)] {
            let resource_type = TOPIC_RESOURCE;
            records.push(record!(0, ConfigRecord { resource_type, resource_name, name, value: Some(value) }));
        }
    }
    records.extend(metadata.partitions.iter().map(|(key, one)| partition(*key, one, version)));
    if metadata.next_producer_id > 0 {
        records.push(producer_ids(metadata.next_producer_id));
    }
    records
}

pub(super) fn producer_ids(next_producer_id: i64) -> Vec<u8> {
    record!(0, ProducerIdsRecord { broker_id: 1, next_producer_id })
}

fn partition(key: Key, partition: &Partition, version: MetadataVersion) -> Vec<u8> {
    let brokers = |ids: Vec<i32>| ArrayBuf::of(ids).expect("a short list");
    let (replicas, isr) = (brokers(partition.replicas.clone()), brokers(partition.isr.clone()));
    let removing = brokers(partition.moving.iter().map(|moving| moving.from).collect());
    let adding = brokers(partition.moving.iter().map(|moving| moving.to).collect());
    let directory = |id: &i32| partition.directories.get(id).map_or(UNASSIGNED, |at| directory_id(*id, *at));
    let assigned = partition.replicas.iter().filter(|_| version.has_directory_assignment());
    let directories = ArrayBuf::of(assigned.map(directory)).expect("a short list");
    let eligible =
        brokers(partition.replicas.iter().copied().filter(|id| !partition.isr.contains(id)).collect());
    record!(
        version.partition_version(),
        PartitionRecord {
            topic_id: key.topic,
            partition_id: key.partition,
            replicas: replicas.array(),
            isr: isr.array(),
            removing_replicas: removing.array(),
            adding_replicas: adding.array(),
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            directories: directories.array(),
            eligible_leader_replicas: (version.has_elr() && partition.isr.len() == 1)
                .then(|| eligible.array()),
        }
    )
}
