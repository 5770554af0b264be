//! What a survey sees of the disks of the model.

use super::broker::{Broker, DIRECTORIES, Stop, directory_id};
use super::cluster::Cluster;
use super::log::{Entry, Log, Record};
use super::metadata::OFFSETS_PARTITIONS;
use fastrand::Rng;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_tools::offline::{Replica, ReplicaEpoch, ReplicaSum, Survey, SurveyedDir};
use std::collections::BTreeSet;

/// A survey reads the first batch of this many epochs.
const MARKED_EPOCHS: usize = 4;
const BATCH_BYTES: u64 = 100;
const TORN_BYTES: u64 = 30;

/// One for each broker that is not lost.
pub(super) fn all(cluster: &Cluster, version: MetadataVersion) -> Vec<Survey> {
    let left = cluster.brokers.iter().filter(|(_, broker)| !broker.is_lost);
    left.map(|(id, broker)| survey(*id, broker, version)).collect()
}

/// Adds what `--compare-with` reads.
pub(super) fn compare(cluster: &Cluster, surveys: &mut [Survey]) {
    for (broker, log) in cluster.logs() {
        let others = cluster.logs().map(|(_, other)| other);
        let others = others.filter(|other| other.key == log.key && other.number != log.number);
        let bounds =
            others.filter(|other| other.start < other.end).flat_map(|other| [other.start, other.end]);
        let offsets = bounds.map(|offset| offset.clamp(log.start, log.end)).chain([log.start]);
        let sum = |offset: i64| {
            let before = log.records.iter().filter(|record| record.offset < offset);
            let hashes = before
                .map(|one| Rng::with_seed(u64::from(one.id) << 1 | u64::from(one.is_rewritten)).u32(..));
            let mut sum = ReplicaSum::default();
            (sum.offset, sum.sum) = (offset, Some(hashes.fold(0, u32::wrapping_add)));
            sum
        };
        let survey = surveys.iter_mut().find(|survey| survey.node_id == broker).expect("a survey");
        let mut replicas = survey.directories[log.directory].replicas.iter_mut();
        let replica = replicas.find(|replica| *replica.name == log.name()).expect("its replica");
        replica.sums = BTreeSet::from_iter(offsets).into_iter().map(sum).collect();
    }
}

pub(super) fn path(directory: usize) -> String {
    format!("/data/{directory}")
}

fn survey(id: i32, broker: &Broker, version: MetadataVersion) -> Survey {
    let mut survey = Survey::default();
    (survey.version, survey.node_id) = (Survey::VERSION, id);
    survey.settings.offsets.partitions = OFFSETS_PARTITIONS;
    for directory in 0..DIRECTORIES {
        let mut dir = SurveyedDir { path: path(directory), ..SurveyedDir::default() };
        dir.directory_id =
            if version.has_directory_assignment() { directory_id(id, directory) } else { Uuid::ZERO };
        dir.clean_stop = broker.stop == Some(Stop::Clean);
        dir.replicas.extend(
            broker.logs.iter().filter(|log| log.directory == directory).map(|log| replica(broker, log)),
        );
        dir.replicas.sort_by(|a, b| a.name.cmp(&b.name));
        survey.directories.push(dir);
    }
    survey
}

pub(super) fn replica(broker: &Broker, log: &Log) -> Replica {
    let (mut replica, last) = (Replica::default(), log.records.last());
    (replica.name, replica.topic_id) = (log.name().into(), log.key.topic);
    replica.epochs = epochs(broker, log);
    let marked = replica.epochs.iter().filter(|one| one.offset < log.end).rev().take(MARKED_EPOCHS);
    let mut read = marked.filter_map(|one| log.at(one.offset - 1)).chain(last);
    replica.has_lost_epochs = read.any(|record| {
        let entry = log.epochs.iter().rfind(|entry| entry.offset <= record.offset);
        entry.or(log.epochs.first()).is_none_or(|entry| entry.epoch < record.epoch)
    });
    (replica.log_start, replica.end, replica.gap) = (log.start, log.end, log.gap.unwrap_or(-1));
    replica.high_watermark = broker.checkpointed(log).unwrap_or(-1);
    replica.invalid_bytes = if log.is_torn { TORN_BYTES } else { 0 };
    replica.bytes = log.records.len() as u64 * BATCH_BYTES + replica.invalid_bytes;
    replica.last_batch_ms = last.map_or(-1, |last| last.id.into());
    replica.last_batch_crc = log.at(log.end - 1).and_then(crc);
    replica.producer_id_max = log.records.iter().map(|record| record.producer).max().unwrap_or(-1);
    replica.coordinator_epoch_max = -1;
    replica
}

fn epochs(broker: &Broker, log: &Log) -> std::sync::Arc<[ReplicaEpoch]> {
    // The batches that are read add epochs above those in the file. That happens only after a plain restore.
    let checked_from = if log.is_in_use() { log.synced } else { 0 };
    let read_from =
        if broker.stop == Some(Stop::Clean) { log.end - 1 } else { checked_from.min(log.end - 1) };
    let mut entries = log.epochs.clone();
    for record in log.records.iter().filter(|record| record.offset >= read_from) {
        if entries.last().is_none_or(|last| last.epoch < record.epoch) {
            entries.retain(|entry| entry.offset < record.offset);
            entries.push(Entry { epoch: record.epoch, offset: record.offset });
        }
    }
    let written = entries.partition_point(|entry| entry.offset < log.end);
    let epoch = |(at, entry): (usize, &Entry)| {
        let mut epoch = ReplicaEpoch::default();
        (epoch.epoch, epoch.offset) = (entry.epoch, entry.offset);
        if (written.saturating_sub(MARKED_EPOCHS)..written).contains(&at) {
            epoch.crc = log.at(entry.offset).filter(|first| first.epoch == entry.epoch).and_then(crc);
            epoch.crc_before = log.at(entry.offset - 1).and_then(crc);
            epoch.is_first = log.at(entry.offset - 1).is_some_and(|before| before.epoch != entry.epoch);
        }
        epoch
    };
    entries.iter().enumerate().map(epoch).collect()
}

fn crc(record: &Record) -> Option<u32> {
    (!record.is_rewritten).then_some(record.id)
}
