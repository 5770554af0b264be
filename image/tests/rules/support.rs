//! Encoded records, and batches of them.

use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::ArrayBuf;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Image, ReplayError, Replayer, SnapshotLoader};

pub(crate) const EPOCH: i32 = 3;
pub(crate) const TIME: i64 = 1_700_000_000_000;

/// A record in its highest version. Other fields have their defaults.
macro_rules! record {
    ($name:ident $(, $field:ident $(: $value:expr)?)*) => {{
        use kraftlog_codecs::metadata::{MetadataRecord, $name};
        let mut out = Vec::<u8>::new();
        MetadataRecord::from($name { $($field $(: $value)?,)* ..Default::default() })
            .encode($name::HIGHEST_VERSION, &mut out)
            .unwrap();
        out
    }};
}
pub(crate) use record;

pub(crate) fn id(number: u64) -> Uuid {
    Uuid::from_halves(1, number)
}

pub(crate) fn version(feature_level: i16) -> Vec<u8> {
    record!(FeatureLevelRecord, name: "metadata.version", feature_level)
}

pub(crate) fn topic(number: u64) -> Vec<u8> {
    record!(TopicRecord, name: &format!("t{number}"), topic_id: id(number))
}

/// Has three replicas with directories, and the leader 1.
pub(crate) fn partition(topic: u64, partition_id: i32) -> Vec<u8> {
    placed(topic, partition_id, &[1, 2, 3], &[1, 2, 3])
}

pub(crate) fn placed(topic: u64, partition_id: i32, nodes: &[i32], directories: &[u64]) -> Vec<u8> {
    let nodes = ArrayBuf::of(nodes.iter().copied()).unwrap();
    let directories = ArrayBuf::of(directories.iter().copied().map(id)).unwrap();
    let (topic_id, replicas, directories) = (id(topic), nodes.array(), directories.array());
    record!(PartitionRecord, topic_id, partition_id, replicas, isr: replicas, directories, leader: 1)
}

pub(crate) fn new_leader(topic: u64, partition_id: i32, leader: i32) -> Vec<u8> {
    record!(PartitionChangeRecord, topic_id: id(topic), partition_id, leader)
}

pub(crate) fn batch(base_offset: i64, records: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base_offset, EPOCH, TIME));
    records.iter().for_each(|record| builder.append(None, record).unwrap());
    builder.finish();
    bytes
}

/// Applies the records as the next batch.
pub(crate) fn apply(replayer: &mut Replayer, records: &[Vec<u8>]) -> Result<(), ReplayError> {
    replayer.apply_batch(&Batch::check(&batch(replayer.next_offset(), records)).unwrap())
}

pub(crate) fn replayed(records: &[Vec<u8>]) -> Replayer {
    let mut replayer = Replayer::default();
    apply(&mut replayer, records).unwrap();
    replayer
}

pub(crate) fn loaded(records: impl IntoIterator<Item = Vec<u8>>) -> Image {
    let mut loader = SnapshotLoader::new(100, EPOCH);
    records.into_iter().for_each(|record| loader.apply_record(&record).unwrap());
    loader.finish().unwrap()
}

pub(crate) fn names(replayer: &Replayer) -> Vec<&str> {
    replayer.image().topics().iter_by_name().map(|topic| topic.name()).collect()
}
