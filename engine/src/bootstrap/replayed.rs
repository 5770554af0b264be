//! The state of a controller after it has replayed its log, as far as the bootstrap needs it.
//!
//! Records take effect in steps: a batch of the log, a transaction, or a complete snapshot. An Abort record discards a
//! transaction. So a log that ends inside the bootstrap transaction has no metadata.version yet. Kafka 4.4.0 uses the
//! metadata.version of such a transaction, and its controller then fails at every start.
//!
//! These rules hold after each step (KIP-1262):
//! - The cluster id is in the records exactly if the metadata.version supports the ClusterIdRecord.
//! - All ClusterIdRecords have the same value, also those of discarded transactions. An observer may know it already.

use crate::log::replay::Replayed;
use crate::values::ids::{Offset, SnapshotId};
use kraftlog_codecs::batch::Record;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::MetadataRecord;
use std::sync::Arc;

/// The state after the replay of a log or a snapshot.
///
/// ```
/// use kraftlog::bare_log::{MetadataLog, Replayed};
/// use kraftlog::bootstrap::ReplayedState;
///
/// fn replay(log: &MetadataLog) -> Result<ReplayedState, Box<dyn std::error::Error>> {
///     let (mut state, mut replay) = (ReplayedState::new(), log.replay(None));
///     loop {
///         let step = replay.next_blocking()?;
///         state.apply(&step)?;
///         if matches!(step, Replayed::CaughtUp(_)) {
///             return Ok(state);
///         }
///     }
/// }
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReplayedState {
    committed: Levels,
    /// The open transaction: the offset of its Begin record, and the levels inside it.
    open: Option<(Offset, Levels)>,
    /// The value of all ClusterIdRecords so far.
    cluster_id: Option<Arc<str>>,
    /// Everything below was applied.
    end: Offset,
    /// A broker has registered as before Kafka 3.3: in version 0, without a metadata.version, and outside of a transaction.
    has_old_registration: bool,
}

/// What a step can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct Levels {
    version: Option<MetadataVersion>,
    /// The offset of the first ClusterIdRecord.
    cluster_id_at: Option<Offset>,
}

/// The records contradict each other. The log or the snapshot was not written by a correct controller, and the node must
/// not continue with it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HistoryError {
    /// A Begin record inside a transaction.
    #[error("transaction begins at offset {at} inside the one that began at {open}")]
    BeginInside {
        /// The offset of the record.
        at: Offset,
        /// The offset of the open transaction's Begin record.
        open: Offset,
    },
    /// An End or Abort record outside a transaction.
    #[error("transaction ends at offset {at}, but none is open")]
    EndOutside {
        /// The offset of the record.
        at: Offset,
    },
    /// There is no ClusterIdRecord, although the metadata.version needs it.
    #[error(
        "metadata.version {version} needs a ClusterIdRecord in the same batch or transaction, but there is none up to \
         offset {at}"
    )]
    ClusterIdMissing {
        /// The last offset of the batch, the transaction, or the snapshot.
        at: Offset,
        /// The metadata.version.
        version: MetadataVersion,
    },
    /// There is a ClusterIdRecord, but the metadata.version does not support it.
    #[error(
        "there is a ClusterIdRecord at or before offset {at}, but {} does not support it",
        version.map_or("a log without a metadata.version".to_owned(), |version| format!("metadata.version {version}"))
    )]
    ClusterIdNotSupported {
        /// The last offset of the batch, the transaction, or the snapshot.
        at: Offset,
        /// The metadata.version.
        version: Option<MetadataVersion>,
    },
    /// A ClusterIdRecord has another value than an earlier one.
    #[error("the ClusterIdRecord at offset {at} has the id \"{}\", but the cluster has the id \"{}\"", found.escape_debug(), expected.escape_debug())]
    ClusterIdChanged {
        /// The offset of the record.
        at: Offset,
        /// The earlier value.
        expected: Arc<str>,
        /// The value of the record.
        found: Arc<str>,
    },
    /// A record cannot be decoded.
    #[error("a record at or after offset {at} cannot be decoded")]
    BadRecord {
        /// The offset of the record, or of the last one before it.
        at: Offset,
        /// What is wrong with it.
        #[source]
        cause: DecodeError,
    },
}

impl ReplayedState {
    /// Returns the state before any record.
    pub fn new() -> ReplayedState {
        ReplayedState::default()
    }

    /// Applies one step of a [`Replay`](crate::bare_log::Replay). Pass all steps, in their order.
    ///
    /// # Errors
    /// [`HistoryError`]. The state cannot be used any more.
    pub fn apply(&mut self, step: &Replayed) -> Result<(), HistoryError> {
        self.apply_selected(step, |_| true)
    }

    /// As [`apply`](ReplayedState::apply), but decodes only the selected records.
    pub(crate) fn apply_selected(
        &mut self,
        step: &Replayed,
        is_selected: impl Fn(&[u8]) -> bool,
    ) -> Result<(), HistoryError> {
        match step {
            Replayed::Snapshot { .. } | Replayed::Restart { .. } => *self = ReplayedState::new(),
            Replayed::Batch(batch) => {
                let base = Offset(batch.header().base_offset);
                let records = batch.records().map_err(|cause| HistoryError::BadRecord { at: base, cause })?;
                let records = records
                    .filter(|record| record.as_ref().map_or(true, |record| is_selected(record.payload())));
                match batch.snapshot() {
                    // Only the complete snapshot is one step.
                    Some(_) => drop(self.apply_records(base, records)?),
                    None => self.apply_batch(base, records)?,
                }
            }
            Replayed::SnapshotEnd { id } => {
                self.check(id.end_offset)?;
                self.end = id.end_offset;
            }
            Replayed::CaughtUp(SnapshotId { end_offset, .. }) => self.end = *end_offset,
            Replayed::Bootstrap(_) => {}
        }
        Ok(())
    }

    /// Applies the records of one batch of the log.
    pub(super) fn apply_batch<'a>(
        &mut self,
        base: Offset,
        records: impl Iterator<Item = Result<Record<'a>, DecodeError>>,
    ) -> Result<(), HistoryError> {
        let last = self.apply_records(base, records)?;
        self.check(last)
    }

    /// Returns the offset of the last record.
    fn apply_records<'a>(
        &mut self,
        base: Offset,
        records: impl Iterator<Item = Result<Record<'a>, DecodeError>>,
    ) -> Result<Offset, HistoryError> {
        let mut at = base;
        for record in records {
            let bad = |cause| HistoryError::BadRecord { at, cause };
            let record = record.map_err(bad)?;
            at = Offset(record.offset);
            let bad = |cause| HistoryError::BadRecord { at, cause };
            let framed = MetadataRecord::decode(record.payload()).map_err(bad)?;

            self.apply_record(at, &framed.record)?;
            let is_old = framed.version == 0 && matches!(framed.record, MetadataRecord::RegisterBroker(_));
            self.has_old_registration |= is_old && self.open.is_none();
            self.has_old_registration &= self.committed.version.is_none();
        }
        Ok(at)
    }

    /// Applies one record. [`check`](ReplayedState::check) must follow at the end of the step.
    #[doc(hidden)]
    pub fn apply_record(&mut self, at: Offset, record: &MetadataRecord<'_>) -> Result<(), HistoryError> {
        match (record, self.open) {
            (MetadataRecord::BeginTransaction(_), None) => self.open = Some((at, self.committed)),
            (MetadataRecord::BeginTransaction(_), Some((open, _))) => {
                return Err(HistoryError::BeginInside { at, open });
            }
            (MetadataRecord::EndTransaction(_), Some((_, levels))) => {
                self.committed = levels;
                self.open = None;
            }
            (MetadataRecord::AbortTransaction(_), Some(_)) => self.open = None,
            (MetadataRecord::EndTransaction(_) | MetadataRecord::AbortTransaction(_), None) => {
                return Err(HistoryError::EndOutside { at });
            }
            (MetadataRecord::FeatureLevel(feature), _) if feature.name == METADATA_VERSION => {
                self.levels().version = Some(MetadataVersion(feature.feature_level));
            }
            (MetadataRecord::ClusterId(record), _) => {
                let expected = self.cluster_id.get_or_insert_with(|| Arc::from(record.cluster_id));
                if **expected != *record.cluster_id {
                    let (expected, found) = (Arc::clone(expected), Arc::from(record.cluster_id));
                    return Err(HistoryError::ClusterIdChanged { at, expected, found });
                }
                self.levels().cluster_id_at.get_or_insert(at);
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns what the next record changes.
    fn levels(&mut self) -> &mut Levels {
        self.open.as_mut().map_or(&mut self.committed, |(_, levels)| levels)
    }

    /// Checks the rules at the end of a step. The records of an open transaction are checked after its end.
    #[doc(hidden)]
    pub fn check(&self, at: Offset) -> Result<(), HistoryError> {
        let Levels { version, cluster_id_at } = self.committed;
        match version {
            Some(version) if version.has_cluster_id_record() && cluster_id_at.is_none() => {
                Err(HistoryError::ClusterIdMissing { at, version })
            }
            _ if cluster_id_at.is_some() && !version.is_some_and(MetadataVersion::has_cluster_id_record) => {
                Err(HistoryError::ClusterIdNotSupported { at, version })
            }
            _ => Ok(()),
        }
    }

    /// Returns the offset up to which a replay has caught up.
    pub(crate) fn end(&self) -> Offset {
        self.end
    }

    /// Returns the metadata.version, without the records of an open transaction. A log without one needs the
    /// bootstrap records.
    pub fn metadata_version(&self) -> Option<MetadataVersion> {
        self.committed.version
    }

    /// Returns the cluster id of the ClusterIdRecord, without the records of an open transaction. If the replay
    /// returned the record, it is committed, and a node that does not know its cluster can learn it.
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref().filter(|_| self.committed.cluster_id_at.is_some())
    }

    /// Returns the offset of the record with the [cluster id](ReplayedState::cluster_id). If the record is in a snapshot, this is its
    /// offset there.
    pub fn cluster_id_offset(&self) -> Option<Offset> {
        self.committed.cluster_id_at
    }

    /// Returns the cluster id of any ClusterIdRecord, also of one in an open or a discarded transaction.
    pub(super) fn cluster_id_in_any_record(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// True for a cluster that was in use before Kafka 3.3, and has no metadata.version yet.
    pub(super) fn is_of_old_cluster(&self) -> bool {
        self.has_old_registration
    }

    /// Returns the offset at which the open transaction began.
    pub fn open_transaction(&self) -> Option<Offset> {
        self.open.map(|(offset, _)| offset)
    }

    /// Returns the metadata.version inside the open transaction, which Kafka uses.
    pub(super) fn version_in_force(&self) -> Option<MetadataVersion> {
        self.open.map_or(self.committed, |(_, levels)| levels).version
    }
}
