//! What the records say: the image that a node would load, and the parts of its history on which a start depends.

use crate::bootstrap::{HistoryError, ReplayedState};
use crate::files::snapshot::in_order::BatchPlace;
use crate::values::ids::Offset;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Conflict, Image, PackedBatch, ReplayError, Replayer, SnapshotLoader};
use std::collections::{BTreeMap, HashSet};

/// Why records with a correct checksum cannot be loaded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum RecordFault {
    #[error("it ends inside the transaction that ends at offset {end}")]
    InsideTransaction { end: Offset },
    #[error("a transaction begins exactly at its end, which a Kafka controller cannot replay")]
    BeforeTransaction,
    #[error("it has no metadata.version, so a controller takes the cluster for a new one")]
    NoMetadataVersion,
    #[error("a record has the unknown type {api_key} version {version}")]
    UnknownType { api_key: i16, version: i16 },
    #[error("the record at offset {at} is wrong, because {conflict}")]
    Conflict { at: Offset, conflict: Conflict },
    #[error(transparent)]
    History(#[from] HistoryError),
}

impl RecordFault {
    /// True if Kafka accepts the record, although no controller writes it.
    pub(crate) fn is_accepted_by_kafka(&self) -> bool {
        matches!(
            self,
            RecordFault::Conflict {
                conflict: Conflict::TooManyReplicas { .. } | Conflict::BadField { field: "partitionId", .. },
                ..
            }
        )
    }
}

#[derive(Default)]
pub(crate) struct Content {
    replayer: Replayer,
    /// It has the rules for the ClusterIdRecord, which the image does not check.
    state: ReplayedState,
    /// The highest level that each feature had. A node must support it to replay the records.
    pub(crate) features: BTreeMap<String, i16>,
    removed_topics: HashSet<Uuid>,
    /// Where the first transaction after the snapshot begins.
    pub(crate) first_transaction: Option<Offset>,
}

impl Content {
    pub(crate) fn image(&self) -> &Image {
        self.replayer.image()
    }

    pub(crate) fn open_transaction(&self) -> Option<Offset> {
        self.state.open_transaction()
    }

    /// Also true for a removed topic, whose directories may still exist.
    pub(crate) fn knows_topic(&self, id: Uuid) -> bool {
        self.image().topics().by_id(id).is_some() || self.removed_topics.contains(&id)
    }

    pub(crate) fn add_snapshot_batch(
        &mut self,
        loader: &mut SnapshotLoader,
        placed: &BatchPlace,
        batch: PackedBatch,
    ) -> Result<(), RecordFault> {
        let bad = |cause| HistoryError::BadRecord { at: Offset(placed.header.base_offset), cause };
        // The history needs none of the records that are packed.
        let history = batch.other_records().try_for_each(|(offset, value)| {
            self.add_record(Offset(offset), &MetadataRecord::decode(value).map_err(bad)?.record)
        });
        loader.apply_packed(batch).map_err(conflict).and(history)
    }

    pub(crate) fn end_snapshot(
        &mut self,
        loaded: Result<Image, ReplayError>,
        end: Offset,
    ) -> Result<(), RecordFault> {
        self.replayer = Replayer::new(loaded.map_err(conflict)?);
        self.image().metadata_version().ok_or(RecordFault::NoMetadataVersion)?;
        Ok(self.state.check(end)?)
    }

    /// Records that the snapshot contains are ignored.
    pub(crate) fn add_log_batch(&mut self, batch: &Batch<'_>) -> Result<(), RecordFault> {
        self.add_history(batch)?;
        self.state.check(Offset(batch.header().base_offset))?;
        self.replayer.apply_batch(batch).map_err(conflict)
    }

    fn add_history(&mut self, batch: &Batch<'_>) -> Result<(), RecordFault> {
        if batch.header().is_control() {
            return Ok(());
        }
        let bad = |cause| HistoryError::BadRecord { at: Offset(batch.header().base_offset), cause };
        for record in batch.records().map_err(bad)? {
            let record = record.map_err(bad)?;
            if record.offset >= self.replayer.next_offset() {
                self.add_record(
                    Offset(record.offset),
                    &MetadataRecord::decode(record.payload()).map_err(bad)?.record,
                )?;
            }
        }
        Ok(())
    }

    fn add_record(&mut self, at: Offset, record: &MetadataRecord<'_>) -> Result<(), RecordFault> {
        match record {
            MetadataRecord::Unknown(unknown) => {
                return Err(RecordFault::UnknownType { api_key: unknown.api_key, version: unknown.version });
            }
            MetadataRecord::FeatureLevel(feature) => {
                let level = self.features.entry(feature.name.to_owned()).or_default();
                *level = feature.feature_level.max(*level);
            }
            MetadataRecord::RemoveTopic(topic) => {
                self.removed_topics.insert(topic.topic_id);
            }
            MetadataRecord::BeginTransaction(_) => {
                self.first_transaction.get_or_insert(at);
            }
            _ => {}
        }
        Ok(self.state.apply_record(at, record)?)
    }
}

fn conflict(error: ReplayError) -> RecordFault {
    RecordFault::Conflict { at: Offset(error.offset), conflict: error.conflict }
}
