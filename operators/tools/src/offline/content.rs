//! What the records say: the image that a node would load, and the parts of its history on which a start depends.

use super::unknown::Unknown;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::replaces_metadata_version;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_core::Offset;
use kraftlog_core::bootstrap::{HistoryError, ReplayedState};
use kraftlog_image::{Conflict, Image, PackedBatch, ReplayError, Replayer, SnapshotLoader};
use std::collections::BTreeMap;

/// Why records with a correct checksum cannot be loaded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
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
    /// The record at fault has an unknown frame, or comes after one that is not understood. `what` describes that one.
    #[error(
        "this build does not understand a record ({what}), and so cannot follow the records from there on"
    )]
    NotUnderstood {
        what: String,
        /// What does not fit after that record. It may also be damage.
        conflict: Option<String>,
    },
    /// The log belongs to another program than Kafka.
    #[error("it has no metadata records")]
    OtherRecords,
}

impl RecordFault {
    /// True if it is no damage: see [`Finding::is_not_understood`](super::Finding::is_not_understood).
    pub(crate) fn is_not_understood(&self) -> bool {
        matches!(self, RecordFault::UnknownType { .. } | RecordFault::NotUnderstood { .. })
    }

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
    /// Where the first transaction after the snapshot begins.
    pub(crate) first_transaction: Option<Offset>,
    /// The first thing that was not understood. After it, the rules for records are not known.
    unknown: Option<Unknown>,
    /// A broker has registered as before Kafka 3.3.
    has_old_registration: bool,
}

impl Content {
    pub(crate) fn image(&self) -> &Image {
        self.replayer.image()
    }

    /// False if the records may mean more than the image has.
    pub(crate) fn is_understood(&self) -> bool {
        self.unknown.is_none() && self.image().incomplete().is_none()
    }

    /// True if a feature of another distribution stands for metadata.version.
    pub(crate) fn is_of_other_distribution(&self) -> bool {
        self.features.iter().any(|(name, level)| *level > 0 && replaces_metadata_version(name))
    }

    /// True for a cluster from before Kafka 3.3 whose features were never upgraded.
    pub(crate) fn is_before_metadata_version(&self) -> bool {
        self.has_old_registration && self.features.is_empty()
    }

    pub(crate) fn open_transaction(&self) -> Option<Offset> {
        self.state.open_transaction()
    }

    pub(crate) fn add_snapshot_batch(
        &mut self,
        loader: &mut SnapshotLoader,
        header: &BatchHeader,
        batch: PackedBatch,
    ) -> Result<(), RecordFault> {
        let base = Offset(header.base_offset);
        // The history needs none of the records that are packed.
        let history =
            batch.other_records().try_for_each(|(offset, value)| self.add_value(base, Offset(offset), value));

        let applied = loader.apply_packed(batch).map_err(conflict);
        match history {
            Err(fault) if fault.is_not_understood() => Err(fault),
            history => applied.and(history).map_err(|fault| self.explained(fault)),
        }
    }

    pub(crate) fn end_snapshot(
        &mut self,
        loaded: Result<Image, ReplayError>,
        end: Offset,
    ) -> Result<(), RecordFault> {
        self.replayer = Replayer::new(loaded.map_err(|error| self.explained(conflict(error)))?);

        let needs_version = !self.is_of_other_distribution() && !self.is_before_metadata_version();
        if needs_version && self.image().metadata_version().is_none() {
            return Err(RecordFault::NoMetadataVersion);
        }
        self.state.check(end).map_err(|error| self.explained(error.into()))
    }

    /// Records that the snapshot contains are ignored.
    pub(crate) fn add_log_batch(&mut self, batch: &Batch<'_>) -> Result<(), RecordFault> {
        self.apply_log_batch(batch).map_err(|fault| self.explained(fault))
    }

    fn apply_log_batch(&mut self, batch: &Batch<'_>) -> Result<(), RecordFault> {
        self.add_history(batch)?;
        self.state.check(Offset(batch.header().base_offset))?;
        self.replayer.apply_batch(batch).map_err(conflict)
    }

    /// A conflict after a record that was not understood may be its result. A record that cannot be decoded is not.
    fn explained(&self, fault: RecordFault) -> RecordFault {
        let is_own = matches!(
            fault,
            RecordFault::History(HistoryError::BadRecord { .. })
                | RecordFault::Conflict { conflict: Conflict::BadRecord(_), .. }
        );

        match &self.unknown {
            Some(unknown) if !is_own && !fault.is_not_understood() => {
                RecordFault::NotUnderstood { what: unknown.to_string(), conflict: Some(fault.to_string()) }
            }
            _ => fault,
        }
    }

    fn add_history(&mut self, batch: &Batch<'_>) -> Result<(), RecordFault> {
        if batch.header().is_control() {
            return Ok(());
        }
        let base = Offset(batch.header().base_offset);
        for record in batch.records().map_err(|cause| undecodable(base, cause))? {
            let record = record.map_err(|cause| undecodable(base, cause))?;
            if record.offset >= self.replayer.next_offset() {
                self.add_value(base, Offset(record.offset), record.payload())?;
            }
        }
        Ok(())
    }

    /// `base` is the first offset of the batch with this record.
    fn add_value(&mut self, base: Offset, at: Offset, value: &[u8]) -> Result<(), RecordFault> {
        let framed = MetadataRecord::decode(value).map_err(|cause| {
            Unknown::of_value(value)
                .map_or_else(|| undecodable(base, cause), |unknown| not_understood(&unknown))
        })?;

        if self.unknown.is_none() {
            self.unknown = Unknown::of_record(&framed.record);
        }
        self.has_old_registration |=
            framed.version == 0 && matches!(framed.record, MetadataRecord::RegisterBroker(_));
        self.add_record(at, &framed.record)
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
            MetadataRecord::BeginTransaction(_) => {
                self.first_transaction.get_or_insert(at);
            }
            _ => {}
        }
        Ok(self.state.apply_record(at, record)?)
    }
}

fn undecodable(at: Offset, cause: DecodeError) -> RecordFault {
    HistoryError::BadRecord { at, cause }.into()
}

fn not_understood(unknown: &Unknown) -> RecordFault {
    RecordFault::NotUnderstood { what: unknown.to_string(), conflict: None }
}

fn conflict(error: ReplayError) -> RecordFault {
    RecordFault::Conflict { at: Offset(error.offset), conflict: error.conflict }
}
