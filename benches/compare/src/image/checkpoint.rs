//! The checkpoints that the sides load. As in one of Kafka, neither the ids nor the names of their topics are sorted.

use kraftlog_benches::input::{self, Records};
use kraftlog_benches::subject::Subject;
use kraftlog_benches::{cluster, crowd};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{ArrayBuf, FeatureLevelRecord, PartitionRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::REPLICAS_MAX;
use kraftlog_io::BackendChoice;
use std::path::{Path, PathBuf};

const BROKERS: i32 = 100;
const VERSION: MetadataVersion = MetadataVersion::LATEST_PRODUCTION;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Shape {
    /// [`cluster::mixed`].
    Mixed,
    /// Three replicas in 100 different placements, 50 partitions in each topic, and nothing else.
    Uniform,
    /// As `Uniform`, but each replica has a directory of its own.
    OwnDirectories,
    /// One partition in each topic, with as many replicas as are allowed.
    MostReplicas,
}

pub(crate) fn write(base: &Path, shape: Shape, partitions: i32) -> PathBuf {
    if shape == Shape::Mixed {
        return write_records(base, cluster::mixed(partitions));
    }

    let mut random = fastrand::Rng::with_seed(1);
    let (count, factor) = if shape == Shape::MostReplicas { (1, REPLICAS_MAX as i32) } else { (50, 3) };
    let topics = (0..partitions / count).map(|_| topic(&mut random, shape, (count, factor)));
    write_records(base, std::iter::once(features()).chain(topics))
}

/// It has only entries of one kind.
pub(crate) fn write_kind(base: &Path, api_key: i16, entries: i32) -> PathBuf {
    write_records(base, [features(), crowd::entries(api_key, 0..entries)].into_iter())
}

fn write_records(base: &Path, records: impl Iterator<Item = Records>) -> PathBuf {
    let log = Subject::create(base, "checkpoint", BackendChoice::Auto);
    log.append_durably(input::batch_of(512));
    let checkpoint = log.write_checkpoint_of(records);
    log.close();
    checkpoint.path
}

fn features() -> Records {
    let version =
        FeatureLevelRecord { name: METADATA_VERSION, feature_level: VERSION.0, ..Default::default() };
    let mut features = Records::default();
    features.add(0, version.into());
    features
}

fn topic(random: &mut fastrand::Rng, shape: Shape, (partitions, factor): (i32, i32)) -> Records {
    let (topic_id, name) = (Uuid::random(|| random.u64(..)), format!("topic-{:016x}", random.u64(..)));
    let mut records = Records::default();
    records.add(0, TopicRecord { name: &name, topic_id, ..Default::default() }.into());
    for partition_id in 0..partitions {
        // The changes elect the brokers 0 to 2 in partition 0.
        let leader = if partition_id == 0 { 0 } else { random.i32(0..BROKERS) };
        let nodes = (0..factor).map(|index| (leader + index) % BROKERS.max(factor));
        let replicas = ArrayBuf::of(nodes.clone()).expect("a short list");
        let mut disk = || if shape == Shape::OwnDirectories { random.u64(..) } else { 1 };
        let directories =
            ArrayBuf::of(nodes.map(|node| Uuid::from_halves(disk(), node as u64))).expect("a short list");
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
