//! Replays the newest snapshot and the log, as far as a start depends on it: features, transactions, and topics.
//!
//! Every batch of every segment is checked, because Kafka does that at each start. Memory grows with the number of topics.

use super::cause::{Cause, RecordFault};
use super::finding::{Effect, Finding};
use super::snapshots::{effect_on_kafka, is_redundant};
use crate::bootstrap::{HistoryError, ReplayedState};
use crate::contents::catalog::checkpoint_path;
use crate::files::snapshot::inspect::verify;
use crate::recover::batch_reader::BatchReader;
use crate::recover::survey::Survey;
use crate::values::ids::{NodeId, Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::{Array, MetadataRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{Disk, IoError, OpenHow};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;

const CHUNK_BYTES: u64 = 1 << 20;

/// What the records say.
#[derive(Default)]
pub(super) struct Content {
    pub(super) state: ReplayedState,
    /// The highest level that each feature had. A node must support it to replay the records.
    pub(super) features: BTreeMap<String, i16>,
    /// Also the removed ones, whose directories may still exist.
    pub(super) topics: HashMap<Uuid, Topic>,
    /// Where the first transaction after the snapshot begins.
    first_transaction: Option<Offset>,
}

pub(super) struct Topic {
    pub(super) name: String,
    /// The partitions whose only replica is this node.
    pub(super) only_here: BTreeSet<i32>,
}

/// The files to read.
pub(super) struct Reading<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) part_dir: &'a Path,
    pub(super) survey: &'a Survey,
    pub(super) node_id: NodeId,
    pub(super) is_controller: bool,
    pub(super) progress: &'a (dyn Fn(u64) + Sync),
}

/// The first fault, which ends the reading.
type Read<T> = Result<T, Box<Finding>>;

impl Reading<'_> {
    pub(super) async fn read(&self) -> Read<Content> {
        let mut content = Content::default();
        let Survey { plan, segments, .. } = self.survey;
        if let Some(id) = plan.latest {
            self.read_snapshot(id, &mut content).await?;
        }
        let snapshot = plan.latest.filter(|id| id.end_offset > Offset::ZERO);
        let from = snapshot.map_or(Offset::ZERO, |id| id.end_offset);
        for segment in segments.iter().filter(|_| plan.truncate_fully_to.is_none()) {
            let visit = |position, expected, batch: &Batch<'_>| {
                let found = Offset(batch.header().base_offset);
                if found != expected {
                    return Err(corrupt(OpenError::MisplacedBatch {
                        path: segment.path.clone(),
                        position,
                        expected,
                        found,
                    }));
                }
                match (content.add_batch(batch, Some(from), self.node_id), snapshot) {
                    (Ok(()), _) => Ok(()),
                    (Err(RecordFault::History(HistoryError::EndOutside { at })), Some(id))
                        if content.first_transaction.is_none() =>
                    {
                        Err(self.bad_snapshot(id, RecordFault::InsideTransaction { end: at }))
                    }
                    (Err(fault), _) => {
                        let cause = Cause::LogContent { path: segment.path.clone(), position, fault };
                        Err(Box::new(Finding { cause, kafka: self.on_fault(), kraftlog: Effect::Unsafe }))
                    }
                }
            };
            self.batches(&segment.path, segment.valid, segment.base, visit).await?;
        }
        match snapshot {
            Some(id) if self.is_controller && content.first_transaction == Some(from) => {
                Err(self.bad_snapshot(id, RecordFault::BeforeTransaction))
            }
            _ => Ok(content),
        }
    }

    async fn read_snapshot(&self, id: SnapshotId, content: &mut Content) -> Read<()> {
        let path = checkpoint_path(self.part_dir, id);
        let file = self.disk.open(&path, OpenHow::Read).await.map_err(unreadable)?;
        let len = file.len().await.map_err(unreadable)?;
        if let Err(fault) = verify(&*file, len).await.map_err(unreadable)? {
            let kafka = effect_on_kafka(&fault);
            let cause = Cause::SnapshotDamaged { path, fault, is_redundant: is_redundant(self.survey, id) };
            return Err(Box::new(Finding { cause, kafka, kraftlog: Effect::Unsafe }));
        }
        // The records of the zero checkpoint count only when a leader has written them to the log.
        if id.end_offset == Offset::ZERO {
            return Ok(());
        }
        let bad = |fault| self.bad_snapshot(id, fault);
        self.batches(&path, len, Offset::ZERO, |_, _, batch| {
            content.add_batch(batch, None, self.node_id).map_err(bad)
        })
        .await?;
        if content.state.metadata_version().is_none() {
            return Err(bad(RecordFault::NoMetadataVersion));
        }
        content.state.check(id.end_offset).map_err(|error| bad(error.into()))
    }

    /// What Kafka does with a record that it cannot replay. A node that is only a broker logs it, and continues without it.
    fn on_fault(&self) -> Effect {
        if self.is_controller { Effect::Stops } else { Effect::Unsafe }
    }

    fn bad_snapshot(&self, id: SnapshotId, fault: RecordFault) -> Box<Finding> {
        let (kafka, kraftlog) = match fault {
            RecordFault::TransactionMarker => (self.on_fault(), Effect::Warning),
            RecordFault::BeforeTransaction => (Effect::Stops, Effect::None),
            RecordFault::NoMetadataVersion => (Effect::Unsafe, Effect::Unsafe),
            _ => (self.on_fault(), Effect::Unsafe),
        };
        let (path, is_redundant) = (checkpoint_path(self.part_dir, id), is_redundant(self.survey, id));
        Box::new(Finding { cause: Cause::SnapshotContent { path, fault, is_redundant }, kafka, kraftlog })
    }

    /// Visits the batches in the first `len` bytes, each with its position and the offset after the batch before it.
    async fn batches(
        &self,
        path: &Path,
        len: u64,
        mut offset: Offset,
        mut visit: impl FnMut(u64, Offset, &Batch<'_>) -> Read<()>,
    ) -> Read<()> {
        let file = self.disk.open(path, OpenHow::Read).await.map_err(unreadable)?;
        let mut reader = BatchReader::new(&*file, len, 0, CHUNK_BYTES);
        while let Some(header) = reader.next().await.map_err(unreadable)? {
            let position = reader.position;
            let damaged = |cause| {
                let (path, stored_crc, computed_crc, valid_after) = (path.to_path_buf(), None, None, None);
                corrupt(OpenError::CorruptBatch {
                    path,
                    position,
                    offset,
                    cause,
                    stored_crc,
                    computed_crc,
                    valid_after,
                })
            };
            let header = header.map_err(damaged)?;
            visit(position, offset, &Batch::check(reader.bytes(&header)).map_err(damaged)?)?;
            offset = Offset(header.next_offset());
            (self.progress)(header.size() as u64);
            reader.advance(&header);
        }
        Ok(())
    }
}

fn unreadable(error: IoError) -> Box<Finding> {
    Box::new(Finding::both(Effect::Stops, error))
}

/// Damage in a part that recovery does not read again. A read of kraftlog fails there, and Kafka truncates the log.
fn corrupt(error: OpenError) -> Box<Finding> {
    Box::new(Finding::both(Effect::Unsafe, error))
}

impl Content {
    /// `log_from` is the first offset that counts, or `None` for a batch of a snapshot.
    fn add_batch(
        &mut self,
        batch: &Batch<'_>,
        log_from: Option<Offset>,
        node_id: NodeId,
    ) -> Result<(), RecordFault> {
        if batch.header().is_control() {
            return Ok(());
        }
        let base = Offset(batch.header().base_offset);
        let bad = |cause| HistoryError::BadRecord { at: base, cause };
        for record in batch.records().map_err(bad)? {
            let record = record.map_err(bad)?;
            let at = Offset(record.offset);
            if log_from.is_none_or(|from| at >= from) {
                let record = MetadataRecord::decode(record.payload()).map_err(bad)?.record;
                self.add(&record, log_from.is_none(), node_id)?;
                self.state.apply_record(at, &record)?;
                self.first_transaction = self.first_transaction.or(self.state.open_transaction());
            }
        }
        if log_from.is_some() {
            self.state.check(base)?;
        }
        Ok(())
    }

    fn add(
        &mut self,
        record: &MetadataRecord<'_>,
        in_snapshot: bool,
        node_id: NodeId,
    ) -> Result<(), RecordFault> {
        match record {
            MetadataRecord::BeginTransaction(_)
            | MetadataRecord::EndTransaction(_)
            | MetadataRecord::AbortTransaction(_)
                if in_snapshot =>
            {
                return Err(RecordFault::TransactionMarker);
            }
            MetadataRecord::Unknown(unknown) => {
                return Err(RecordFault::UnknownType { api_key: unknown.api_key, version: unknown.version });
            }
            MetadataRecord::FeatureLevel(feature) => {
                let level = self.features.entry(feature.name.to_owned()).or_default();
                *level = feature.feature_level.max(*level);
            }
            MetadataRecord::Topic(topic) => {
                self.topics.insert(
                    topic.topic_id,
                    Topic { name: topic.name.to_owned(), only_here: BTreeSet::new() },
                );
            }
            MetadataRecord::RemoveTopic(topic) => self.topic(topic.topic_id)?.only_here.clear(),
            MetadataRecord::Partition(new) => {
                self.topic(new.topic_id)?.assign(new.partition_id, new.replicas, node_id)
            }
            MetadataRecord::PartitionChange(change) => {
                let topic = self.topic(change.topic_id)?;
                if let Some(replicas) = change.replicas {
                    topic.assign(change.partition_id, replicas, node_id);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn topic(&mut self, id: Uuid) -> Result<&mut Topic, RecordFault> {
        self.topics.get_mut(&id).ok_or(RecordFault::UnknownTopic { id })
    }
}

impl Topic {
    fn assign(&mut self, partition: i32, replicas: Array<'_, i32>, node_id: NodeId) {
        if replicas.iter().eq([node_id.0]) {
            self.only_here.insert(partition);
        } else {
            self.only_here.remove(&partition);
        }
    }
}
