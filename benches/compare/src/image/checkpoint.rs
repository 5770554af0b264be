//! The checkpoint that both sides load. As in one of Kafka, neither the ids nor the names of its topics are sorted.

use kraftlog_benches::input::{self, Records};
use kraftlog_benches::subject::Subject;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{ArrayBuf, FeatureLevelRecord, PartitionRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::BackendChoice;
use std::path::{Path, PathBuf};

pub(crate) const TOPIC_PARTITIONS: i32 = 50;
const BROKERS: i32 = 100;
const VERSION: MetadataVersion = MetadataVersion::LATEST_PRODUCTION;

pub(crate) fn write(base: &Path, partitions: i32) -> PathBuf {
    let log = Subject::create(base, &partitions.to_string(), BackendChoice::Auto);
    log.append_durably(input::batch_of(512));
    let (mut features, mut random) = (Records::default(), fastrand::Rng::with_seed(1));
    let version =
        FeatureLevelRecord { name: METADATA_VERSION, feature_level: VERSION.0, ..Default::default() };
    features.add(0, version.into());
    let topics = (0..partitions / TOPIC_PARTITIONS).map(|_| topic(&mut random));
    let checkpoint = log.write_checkpoint_of(std::iter::once(features).chain(topics));
    log.close();
    checkpoint.path
}

fn topic(random: &mut fastrand::Rng) -> Records {
    let (topic_id, name) = (Uuid::random(|| random.u64(..)), format!("topic-{:016x}", random.u64(..)));
    let mut records = Records::default();
    records.add(0, TopicRecord { name: &name, topic_id, ..Default::default() }.into());
    for partition_id in 0..TOPIC_PARTITIONS {
        // The changes elect the brokers 0 to 2 in partition 0.
        let leader = if partition_id == 0 { 0 } else { random.i32(0..BROKERS) };
        let nodes = [0, 1, 2].map(|index| (leader + index) % BROKERS);
        let replicas = ArrayBuf::of(nodes).expect("three replicas");
        let directories =
            ArrayBuf::of(nodes.map(|node| Uuid::from_halves(1, node as u64))).expect("three ids");
        let record = PartitionRecord {
            partition_id,
            topic_id,
            leader,
            leader_epoch: random.i32(0..100),
            partition_epoch: random.i32(100..200),
            replicas: replicas.array(),
            isr: replicas.array(),
            directories: directories.array(),
            ..Default::default()
        };
        records.add(VERSION.partition_version(), record.into());
    }
    records
}
