//! The encoded records of a fit, in one buffer.

use crate::restore::facts::GUARD_BROKER;
use kraftlog_codecs::features::{Feature, MetadataVersion};
use kraftlog_codecs::metadata::{
    ArrayBuf, BrokerFeature, ConfigRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord,
    RemoveTopicRecord, TopicRecord, UnregisterBrokerRecord,
};
use kraftlog_codecs::secrets::Length;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Broker, ConfigResource, Image};
use std::collections::BTreeSet;
use std::fmt;

/// The state of a partition after the restore.
pub(super) struct NewPartition {
    pub(super) topic_id: Uuid,
    pub(super) id: i32,
    /// Each with its directory.
    pub(super) replicas: Vec<(i32, Uuid)>,
    /// The one member of the ISR.
    pub(super) in_sync: i32,
    /// False if the controller elects it when it has registered.
    pub(super) leads_at_once: bool,
    pub(super) epoch: i32,
}

#[derive(Clone)]
pub(super) struct Records {
    version: MetadataVersion,
    bytes: Vec<u8>,
    lengths: Vec<u32>,
}

impl fmt::Debug for Records {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Records")
            .field("version", &self.version)
            .field("bytes", &Length::of(&self.bytes))
            .finish_non_exhaustive()
    }
}

impl Records {
    pub(super) fn new(version: MetadataVersion) -> Records {
        Records { version, bytes: Vec::new(), lengths: Vec::new() }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let mut rest = &self.bytes[..];
        self.lengths
            .iter()
            .map(move |len| rest.split_off(..*len as usize).expect("`push` has counted the bytes"))
    }

    pub(super) fn unregister(&mut self, broker: &Broker) {
        self.push(
            0,
            UnregisterBrokerRecord { broker_id: broker.id, broker_epoch: broker.epoch, ..Default::default() },
        );
    }

    /// It supports every level of each feature, so that it blocks no upgrade.
    pub(super) fn register_guard(&mut self, image: &Image, rack: Option<&str>, directories: &BTreeSet<Uuid>) {
        let known = Feature::ALL.map(Feature::name).into_iter().chain(["metadata.version"]);
        let names: BTreeSet<&str> = known.chain(image.features().keys().map(|name| &**name)).collect();
        let features = names.into_iter().map(|name| BrokerFeature {
            name,
            min_supported_version: 0,
            max_supported_version: i16::MAX,
            ..Default::default()
        });

        let features = ArrayBuf::of(features).expect("each name has been in a record");
        let directories = ArrayBuf::of(directories.iter().copied()).expect("ids have a fixed size");
        let record = RegisterBrokerRecord {
            broker_id: GUARD_BROKER,
            incarnation_id: Uuid::ONE,
            broker_epoch: image.provenance().end_offset,
            features: features.array(),
            rack,
            fenced: true,
            log_dirs: directories.array(),
            ..Default::default()
        };
        self.push(self.version.register_broker_version(), record);
    }

    /// Kafka's removal leaves the settings that were made in the same delta, and the next topic of this name would get them.
    pub(super) fn remove_topic(&mut self, image: &Image, name: &str, topic_id: Uuid) {
        for (key, _) in
            image.configs().get(&ConfigResource::topic(name)).into_iter().flat_map(|all| all.iter())
        {
            self.change_config(name, key, None);
        }
        self.push(0, RemoveTopicRecord { topic_id, ..Default::default() });
    }

    pub(super) fn topic(&mut self, name: &str, topic_id: Uuid) {
        self.push(0, TopicRecord { name, topic_id, ..Default::default() });
    }

    pub(super) fn config(&mut self, topic: &str, name: &str, value: &str) {
        self.change_config(topic, name, Some(value));
    }

    fn change_config(&mut self, topic: &str, name: &str, value: Option<&str>) {
        let resource_type = ConfigResource::topic("").resource_type;
        self.push(0, ConfigRecord { resource_type, resource_name: topic, name, value, ..Default::default() });
    }

    pub(super) fn partition(&mut self, partition: &NewPartition) {
        const FITS: &str = "the lists are short";
        let has_directories = self.version.has_directory_assignment();
        let replicas = ArrayBuf::of(partition.replicas.iter().map(|(broker, _)| *broker)).expect(FITS);
        let directories =
            ArrayBuf::of(partition.replicas.iter().filter(|_| has_directories).map(|(_, id)| *id))
                .expect(FITS);
        let isr = ArrayBuf::of([partition.in_sync]).expect(FITS);
        let record = PartitionRecord {
            partition_id: partition.id,
            topic_id: partition.topic_id,
            replicas: replicas.array(),
            isr: isr.array(),
            leader: if partition.leads_at_once { partition.in_sync } else { -1 },
            leader_epoch: partition.epoch,
            partition_epoch: partition.epoch,
            directories: directories.array(),
            ..Default::default()
        };
        self.push(self.version.partition_version(), record);
    }

    fn push<'a>(&mut self, version: i16, record: impl Into<MetadataRecord<'a>>) {
        let before = self.bytes.len();
        record.into().encode(version, &mut self.bytes).expect("the version has all fields that are set");
        self.lengths.push(u32::try_from(self.bytes.len() - before).expect("names and lists are short"));
    }
}
