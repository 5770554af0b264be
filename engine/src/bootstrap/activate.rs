//! Decides what a new leader appends first, and appends it.
//!
//! The decision uses only what was replayed from the log, and counts only completed transactions. So if the
//! log ends inside the bootstrap transaction, the leader aborts that transaction and writes it again. Kafka
//! 4.4.0 cannot start on such a log.

use super::cluster_id::{ClusterIdError, same_cluster};
use super::find::{Bootstrap, BootstrapError, feature_level};
use super::replayed::ReplayedState;
use super::writes::{BootstrapTooLarge, bootstrap_writes, value};
use crate::lane::shared::order::Order;
use crate::log::handle::MetadataLog;
use crate::sync::blocking::block_on;
use crate::values::error::ErrorKind;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::read::{Isolation, ReadError};
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{AbortTransactionRecord, ConfigRecord};
use kraftlog_codecs::uuid::Uuid;
use std::fmt;

const ELIGIBLE_LEADER_REPLICAS: &str = "eligible.leader.replicas.version";
/// `ConfigResource.Type.BROKER` in Kafka.
pub(crate) const BROKER_RESOURCE: i8 = 4;
/// The length of one read from the beginning of the log.
const READ_BYTES_MAX: usize = 64 << 10;

/// The first writes of a new leader.
#[derive(Clone, PartialEq, Eq)]
pub struct Activation {
    /// The batches to append, in order, each a list of encoded records. Empty if there is nothing to append.
    pub writes: Vec<Vec<Vec<u8>>>,
    /// The message that Kafka logs.
    pub message: String,
    /// True if the writes contain the bootstrap records.
    pub bootstraps: bool,
}

/// Without the records, which may contain the keys of SCRAM users.
impl fmt::Debug for Activation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Activation")
            .field("records", &self.writes.iter().map(Vec::len).sum::<usize>())
            .field("message", &self.message)
            .finish_non_exhaustive()
    }
}

/// Why a leader cannot become active. There is nothing to append.
///
/// The function [`activate`] returns it, which only decides and does no I/O. [`MetadataLog::activate`] also reads and appends, and
/// returns it inside an [`ActivateError`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ActivationError {
    /// This build does not know the metadata.version of the bootstrap records.
    #[error(
        "metadata.version {level} of the bootstrap records from '{source_name}' is not supported (supported: {lowest} \
         to {highest}); use a newer build"
    )]
    UnsupportedMetadataVersion {
        /// The feature level.
        level: i16,
        /// The source of the records.
        source_name: String,
        /// The lowest supported level.
        lowest: i16,
        /// The highest supported level.
        highest: i16,
    },
    /// The log has an open transaction, but its metadata.version has no transactions.
    #[error(
        "Detected in-progress transaction at offset {offset}, but the metadata.version {version} does not support \
         transactions. Cannot continue."
    )]
    TransactionWithoutSupport {
        /// The offset at which the transaction began.
        offset: Offset,
        /// The metadata.version.
        version: MetadataVersion,
    },
    /// The log ends inside a bootstrap transaction, but the metadata.version of the bootstrap records has
    /// none.
    #[error(
        "Detected partial bootstrap records transaction at {offset}, but the metadata.version {version} does not \
         support transactions. Cannot continue."
    )]
    PartialBootstrapWithoutSupport {
        /// The offset at which the transaction began.
        offset: Offset,
        /// The metadata.version of the bootstrap records.
        version: MetadataVersion,
    },
    /// The bootstrap records are too large.
    #[error(transparent)]
    TooLarge(#[from] BootstrapTooLarge),
    /// The metadata.version needs the cluster id in the log, but it cannot be written.
    #[error(transparent)]
    ClusterId(#[from] ClusterIdError),
}

/// Decides what a new leader must append first. `min_insync_replicas` is the configured default. It is
/// written to the log of a new cluster that has eligible leader replicas.
///
/// # Errors
/// [`ActivationError`]. The leader must resign.
pub fn activate(
    replayed: &ReplayedState,
    bootstrap: &Bootstrap,
    min_insync_replicas: i32,
) -> Result<Activation, ActivationError> {
    if replayed.metadata_version().is_some() {
        return abort_open_transaction(replayed);
    }
    let version = bootstrap.metadata_version();
    if !version.is_supported() {
        return Err(ActivationError::UnsupportedMetadataVersion {
            level: version.0,
            source_name: bootstrap.source().to_string(),
            lowest: MetadataVersion::MINIMUM.0,
            highest: MetadataVersion::LATEST_TESTING.0,
        });
    }
    let open = replayed.open_transaction();
    if let Some(offset) = open
        && !version.has_transactions()
    {
        return Err(ActivationError::PartialBootstrapWithoutSupport { offset, version });
    }
    match (bootstrap.cluster_id(), replayed.cluster_id_in_any_record()) {
        (None, _) if version.has_cluster_id_record() => {
            return Err(ClusterIdError::Missing { version }.into());
        }
        (Some(id), Some(in_log)) => same_cluster(id, in_log)?,
        _ => {}
    }
    let records = records_of_leader(bootstrap.records(), min_insync_replicas);
    let mut writes = bootstrap_writes(&records, version)?;
    if open.is_some() {
        // Kafka puts this record into the batch of the Begin record. So does this code, if the batch has
        // enough space.
        match writes.first_mut() {
            Some(first) if first.len() < super::writes::WRITE_RECORDS_MAX && is_small(first) => {
                first.insert(0, abort_record());
            }
            _ => writes.insert(0, vec![abort_record()]),
        }
    }
    let message = bootstrap_message(bootstrap, open);
    tracing::warn!("{message}");
    Ok(Activation { writes, message, bootstraps: true })
}

fn bootstrap_message(bootstrap: &Bootstrap, open: Option<Offset>) -> String {
    let (count, version) = (bootstrap.records().len(), bootstrap.metadata_version());
    let writes = match open {
        Some(offset) => format!(
            "Aborting partial bootstrap records transaction at offset {offset}. Re-appending {count} bootstrap \
             record(s) in new metadata transaction"
        ),
        None if version.has_transactions() => {
            format!("Appending {count} bootstrap record(s) in metadata transaction")
        }
        None => format!("Appending {count} bootstrap record(s)"),
    };
    format!(
        "Performing controller activation. The metadata log appears to be empty. {writes} at metadata.version \
         {version} from bootstrap source '{}'.",
        bootstrap.source()
    )
}

fn abort_open_transaction(replayed: &ReplayedState) -> Result<Activation, ActivationError> {
    let begin = "Performing controller activation.";
    let Some(offset) = replayed.open_transaction() else {
        return Ok(Activation { writes: Vec::new(), message: begin.to_owned(), bootstraps: false });
    };
    if let Some(version) = replayed.version_in_force()
        && !version.has_transactions()
    {
        return Err(ActivationError::TransactionWithoutSupport { offset, version });
    }
    let message = format!("{begin} Aborting in-progress metadata transaction at offset {offset}.");
    tracing::warn!("{message}");
    Ok(Activation { writes: vec![vec![abort_record()]], message, bootstraps: false })
}

/// Returns the bootstrap records with those that the first leader adds: the default of `min.insync.replicas`, if the
/// cluster has eligible leader replicas.
pub(crate) fn records_of_leader(bootstrap: &[Vec<u8>], min_insync_replicas: i32) -> Vec<Vec<u8>> {
    let mut records = bootstrap.to_vec();
    if feature_level(bootstrap, ELIGIBLE_LEADER_REPLICAS) > 0 {
        records.push(min_insync_replicas_record(min_insync_replicas));
    }
    records
}

fn min_insync_replicas_record(min_insync_replicas: i32) -> Vec<u8> {
    let text = min_insync_replicas.to_string();
    let record = ConfigRecord {
        resource_type: BROKER_RESOURCE,
        resource_name: "",
        name: "min.insync.replicas",
        value: Some(&text),
        ..ConfigRecord::default()
    };
    value(record.into())
}

fn abort_record() -> Vec<u8> {
    let record =
        AbortTransactionRecord { reason: Some("Controller failover"), ..AbortTransactionRecord::default() };
    value(record.into())
}

/// Returns true if one more small record certainly fits into the batch.
fn is_small(batch: &[Vec<u8>]) -> bool {
    batch.iter().map(Vec::len).sum::<usize>() < (1 << 20)
}

/// The result of [`MetadataLog::activate`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Activated {
    /// The message that Kafka logs.
    pub message: String,
    /// The offset after the last written record, or the log end offset if nothing was written.
    pub end_offset: Offset,
    /// True if the bootstrap records were written.
    pub bootstrapped: bool,
}

/// Why [`MetadataLog::activate`] failed. The leader must resign.
///
/// It covers all steps: read, decide, and append. [`ActivationError`] is only the refusal of the second one.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ActivateError {
    /// The log has records that are not in `replayed`, or another call has queued some. Nothing was appended.
    #[error(
        "the records at offset {offset} were not replayed; replay the log up to its end before the activation"
    )]
    NotReplayed {
        /// The offset of the first batch that is missing, or the log start offset if a snapshot has replaced it.
        offset: Offset,
    },
    /// The log could not be read. Nothing was appended.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The bootstrap records were not found. Nothing was appended.
    #[error(transparent)]
    Bootstrap(#[from] BootstrapError),
    /// The leader cannot become active. Nothing was appended.
    #[error(transparent)]
    Refused(#[from] ActivationError),
    /// An append failed. Earlier batches may be durable; the next leader aborts them and writes all again.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl ActivateError {
    /// Returns what the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            ActivateError::NotReplayed { .. } => ErrorKind::Invalid,
            ActivateError::Read(error) => error.kind(),
            ActivateError::Bootstrap(error) => error.kind(),
            ActivateError::Refused(ActivationError::TooLarge(_)) => ErrorKind::Invalid,
            ActivateError::Refused(ActivationError::UnsupportedMetadataVersion { .. }) => {
                ErrorKind::Unsupported
            }
            ActivateError::Refused(_) => ErrorKind::Refused,
            ActivateError::Append(error) => error.kind(),
        }
    }
}

impl MetadataLog {
    /// Makes this node the active controller: appends what a new leader of `epoch` must write first. In a new
    /// cluster, these are the bootstrap records, which this call finds in the metadata directory.
    ///
    /// Call it when the leader change record is committed and `replayed` has all records before it. On
    /// return, the writes are durable, but not yet committed.
    ///
    /// If the metadata.version of the bootstrap records needs the cluster id in the log, the leader writes
    /// [`LogConfig::cluster_id`](crate::LogConfig::cluster_id). A leader that does not know its cluster uses the id in the
    /// bootstrap records or in any ClusterIdRecord of the log. Only if there is none, it creates one. It must not store this id
    /// in `meta.properties` before the record is committed: if another leader replaces the record, this node would
    /// belong to a cluster that does not exist. So it learns the id from the committed record, like all other nodes.
    ///
    /// # Errors
    /// [`ActivateError`]. The leader must resign.
    ///
    /// # Cancel safety
    /// Batches that are queued already become durable, and the others are never queued. The next leader
    /// aborts an incomplete transaction and writes it again.
    pub async fn activate(
        &self,
        epoch: Epoch,
        replayed: &ReplayedState,
        min_insync_replicas: i32,
    ) -> Result<Activated, ActivateError> {
        // A log that has a metadata.version does not need the files, which may be damaged.
        let (activation, mut end) = if replayed.metadata_version().is_some() {
            let end = self.check_replayed(replayed.end()).await?;
            (abort_open_transaction(replayed)?, end)
        } else {
            // The log has little more than the records of interrupted activations.
            let (replayed, end) = self.replay_before_bootstrap().await?;
            let found = Bootstrap::find_in(self.rt(), self.path()).await?;
            let bootstrap = self.add_cluster_id(found, &replayed).map_err(ActivationError::from)?;
            (activate(&replayed, &bootstrap, min_insync_replicas)?, end)
        };
        let mut end_offset = self.end_offset();
        let mut tickets = Vec::with_capacity(activation.writes.len());
        let mut queued = Ok(());
        for records in &activation.writes {
            // Another call may have queued its records meanwhile, for example one that was dropped. A second Begin or Abort
            // record would make the log unreadable.
            let follows = |order: &Order| match order.next == end {
                true => Ok(()),
                false => Err(ActivateError::NotReplayed { offset: end }),
            };
            match self.append_records_if(epoch, records, follows).await {
                Ok(ticket) => {
                    end = ticket.appended.end();
                    tickets.push(ticket);
                }
                Err(error) => {
                    queued = Err(error);
                    break;
                }
            }
        }

        // A failed write, as on a full disk, takes its offsets back. Its error is then the cause of a later refusal.
        for ticket in tickets {
            end_offset = ticket.durable().await?.end();
        }
        queued?;
        Ok(Activated { message: activation.message, end_offset, bootstrapped: activation.bootstraps })
    }

    /// Refuses a log with metadata records at or after `offset`: if the loader has not seen them, it may miss an open
    /// transaction, to which the next appends would belong. Returns the end of what was checked.
    async fn check_replayed(&self, mut offset: Offset) -> Result<Offset, ActivateError> {
        offset = offset.max(self.start_offset());
        while offset < self.end_offset() {
            let fetched = self.read(offset, Isolation::Uncommitted, READ_BYTES_MAX).await?;
            for (_, batch) in Batches::new(&fetched.bytes) {
                let Ok(batch) = batch else { return Err(ActivateError::NotReplayed { offset }) };
                if !batch.header().is_control() && batch.header().next_offset() > offset.0 {
                    return Err(ActivateError::NotReplayed { offset: Offset(batch.header().base_offset) });
                }
            }
            if fetched.next <= offset {
                break;
            }
            offset = fetched.next;
        }
        Ok(offset)
    }

    /// Adds the cluster id to the bootstrap records, if they need it.
    fn add_cluster_id(
        &self,
        bootstrap: Bootstrap,
        replayed: &ReplayedState,
    ) -> Result<Bootstrap, ClusterIdError> {
        if !bootstrap.metadata_version().has_cluster_id_record() {
            return Ok(bootstrap);
        }
        let own = self.shared().config.cluster_id.as_deref();
        let known = own.or(bootstrap.cluster_id()).or(replayed.cluster_id_in_any_record());
        let id = known.map_or_else(|| Uuid::random(|| self.rt().random()).to_string(), str::to_owned);
        bootstrap.with_cluster_id(&id)
    }

    /// Replays the log, which must not have a metadata.version: a second bootstrap after it would reset the cluster's
    /// features.
    ///
    /// This reads little: a log without a metadata.version has almost no records, and any other log has it in one
    /// of its first batches. Also returns the end of what was replayed.
    async fn replay_before_bootstrap(&self) -> Result<(ReplayedState, Offset), ActivateError> {
        let mut offset = self.start_offset();
        if offset > Offset::ZERO {
            return Err(ActivateError::NotReplayed { offset });
        }
        let mut replayed = ReplayedState::new();
        while offset < self.end_offset() {
            let fetched = self.read(offset, Isolation::Uncommitted, READ_BYTES_MAX).await?;
            for (_, batch) in Batches::new(&fetched.bytes) {
                let Ok(batch) = batch else { return Err(ActivateError::NotReplayed { offset }) };
                if batch.header().is_control() {
                    continue;
                }
                let base = Offset(batch.header().base_offset);
                // An invalid record is not part of a bootstrap.
                let is_valid =
                    batch.records().is_ok_and(|records| replayed.apply_batch(base, records).is_ok());
                if !is_valid || replayed.metadata_version().is_some() {
                    return Err(ActivateError::NotReplayed { offset: base });
                }
            }
            if fetched.next <= offset {
                break;
            }
            offset = fetched.next;
        }
        Ok((replayed, offset))
    }

    /// Like [`activate`](MetadataLog::activate), but blocks this thread.
    ///
    /// # Errors
    /// See [`activate`](MetadataLog::activate).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn activate_blocking(
        &self,
        epoch: Epoch,
        replayed: &ReplayedState,
        min_insync_replicas: i32,
    ) -> Result<Activated, ActivateError> {
        let rt = std::sync::Arc::clone(self.rt());
        block_on(&*rt, self.activate(epoch, replayed, min_insync_replicas))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::features::METADATA_VERSION;
    use kraftlog_codecs::metadata::{
        BeginTransactionRecord, EndTransactionRecord, FeatureLevelRecord, MetadataRecord, NoOpRecord,
    };

    fn version_record(level: i16) -> MetadataRecord<'static> {
        FeatureLevelRecord { name: METADATA_VERSION, feature_level: level, ..FeatureLevelRecord::default() }
            .into()
    }

    fn replay(records: &[MetadataRecord<'_>]) -> ReplayedState {
        let mut replayed = ReplayedState::new();
        for (offset, record) in (3..).zip(records) {
            replayed.apply_record(Offset(offset), record).unwrap();
        }
        replayed
    }

    fn kinds(activation: &Activation) -> Vec<Vec<&'static str>> {
        let kind = |r: &Vec<u8>| MetadataRecord::decode(r).unwrap().record.type_name().unwrap();
        activation.writes.iter().map(|batch| batch.iter().map(kind).collect()).collect()
    }

    #[test]
    fn an_empty_log_gets_the_bootstrap_transaction_and_the_message_of_kafka() {
        let bootstrap = Bootstrap::default_records();
        // A log that has only leader changes and no-ops counts as empty.
        let activation = activate(&replay(&[NoOpRecord::default().into()]), &bootstrap, 1).unwrap();
        assert_eq!(
            kinds(&activation),
            [["BEGIN_TRANSACTION_RECORD", "FEATURE_LEVEL_RECORD", "END_TRANSACTION_RECORD"]]
        );
        assert_eq!(
            activation.message,
            "Performing controller activation. The metadata log appears to be empty. Appending 1 bootstrap \
             record(s) in metadata transaction at metadata.version 4.4-IV2 from bootstrap source 'the default \
             bootstrap'."
        );
    }

    #[test]
    fn an_incomplete_bootstrap_transaction_is_aborted_and_written_again() {
        let begin = || BeginTransactionRecord::default().into();
        let bootstrap = Bootstrap::default_records();
        // The log ends after the Begin record, or after the metadata.version, from which Kafka never
        // recovers.
        for records in [vec![begin()], vec![begin(), version_record(33)]] {
            let activation = activate(&replay(&records), &bootstrap, 1).unwrap();
            assert_eq!(
                kinds(&activation),
                [[
                    "ABORT_TRANSACTION_RECORD",
                    "BEGIN_TRANSACTION_RECORD",
                    "FEATURE_LEVEL_RECORD",
                    "END_TRANSACTION_RECORD"
                ]]
            );
            assert!(activation.message.contains("at offset 3. Re-appending 1 bootstrap record(s)"));
        }
    }

    #[test]
    fn a_log_with_a_metadata_version_gets_at_most_an_abort_record() {
        let bootstrap = Bootstrap::default_records();
        let done = replay(&[
            BeginTransactionRecord::default().into(),
            version_record(33),
            EndTransactionRecord::default().into(),
        ]);
        let activation = activate(&done, &bootstrap, 1).unwrap();
        assert_eq!(activation.message, "Performing controller activation.");
        assert!(activation.writes.is_empty() && !activation.bootstraps);

        let open = replay(&[version_record(33), BeginTransactionRecord::default().into()]);
        let activation = activate(&open, &bootstrap, 1).unwrap();
        assert_eq!(kinds(&activation), [["ABORT_TRANSACTION_RECORD"]]);
        assert_eq!(
            activation.message,
            "Performing controller activation. Aborting in-progress metadata transaction at offset 4."
        );
        let old = replay(&[version_record(10), BeginTransactionRecord::default().into()]);
        assert_eq!(
            activate(&old, &bootstrap, 1).map_err(|e| e.to_string()),
            Err("Detected in-progress transaction at offset 4, but the metadata.version 3.5-IV1 does not support \
                 transactions. Cannot continue."
                .to_owned())
        );
    }
}
