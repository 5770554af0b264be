//! Decides what a new leader appends first, and appends it.
//!
//! The decision uses only what was replayed from the log, and counts only completed transactions. So if the
//! log ends inside the bootstrap transaction, the leader aborts that transaction and writes it again. Kafka
//! 4.4.0 cannot start on such a log.

use super::cluster_id::{ClusterIdFault, same_cluster};
use super::error::BootstrapError;
use super::find::{BootstrapSource, Found, feature_level};
use super::replayed::ReplayedState;
use super::stream::Stream;
use super::summary::{ELIGIBLE_LEADER_REPLICAS, Summary};
use super::writes::{Limits, Packer, abort_record, value};
use crate::lane::shared::order::Order;
use crate::log::append::AsLeader;
use crate::log::handle::MetadataLog;
use crate::log::ticket::Ticket;
use crate::sync::blocking::block_on;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::read::Isolation;
use crate::values::target::target;
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::ConfigRecord;
use kraftlog_codecs::uuid::Uuid;
use std::collections::VecDeque;
/// The length of one read from the beginning of the log.
const READ_BYTES_MAX: usize = 64 << 10;
/// A bootstrap waits for the disk while more bytes than this are not durable. It is what one sync takes by default.
const PENDING_BYTES_MAX: usize = 8 << 20;

/// How the bootstrap records are written.
struct Plan {
    packer: Packer,
    /// The record that the leader adds after them.
    added: Option<Vec<u8>>,
    message: String,
}

fn plan(
    replayed: &ReplayedState,
    source: &BootstrapSource,
    summary: &Summary,
    min_insync_replicas: i32,
    limits: Limits,
) -> Result<Plan, BootstrapError> {
    if replayed.is_of_old_cluster() {
        return Err(BootstrapError::NoMetadataVersion);
    }

    let version = summary.metadata_version;
    if !version.is_supported() {
        return Err(BootstrapError::UnsupportedMetadataVersion {
            level: version.0,
            source_name: source.to_string(),
            lowest: MetadataVersion::MINIMUM.0,
            highest: MetadataVersion::LATEST_TESTING.0,
        });
    }
    let open = replayed.open_transaction();
    if let Some(offset) = open
        && !version.has_transactions()
    {
        return Err(BootstrapError::PartialBootstrapWithoutSupport { offset, version });
    }
    match (summary.cluster_id.as_deref(), replayed.cluster_id_in_any_record()) {
        (None, _) if version.has_cluster_id_record() => {
            return Err(ClusterIdFault::Missing { version }.into());
        }
        (Some(id), Some(in_log)) => same_cluster(id, in_log)?,
        _ => {}
    }

    let added = summary.has_eligible_leaders.then(|| min_insync_replicas_record(min_insync_replicas));
    let mut sizes = summary.sizes.clone();
    if let Some(record) = &added {
        sizes.add(record);
    }

    let mut packer = Packer::new(sizes, version, Some(summary.version_record), limits)?;
    if open.is_some() {
        packer.abort_first();
    }

    let message = bootstrap_message(source, summary, open);
    tracing::warn!(target: target!(), "{message}");
    Ok(Plan { packer, added, message })
}

fn bootstrap_message(source: &BootstrapSource, summary: &Summary, open: Option<Offset>) -> String {
    let (count, version) = (summary.sizes.records(), summary.metadata_version);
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
         {version} from bootstrap source '{source}'."
    )
}

/// The record that aborts the open transaction, if there is one, and the message that Kafka logs.
fn plan_abort(replayed: &ReplayedState) -> Result<(Option<Vec<u8>>, String), BootstrapError> {
    let begin = "Performing controller activation.";
    let Some(offset) = replayed.open_transaction() else {
        return Ok((None, begin.to_owned()));
    };
    if let Some(version) = replayed.version_in_force()
        && !version.has_transactions()
    {
        return Err(BootstrapError::TransactionWithoutSupport { offset, version });
    }
    let message = format!("{begin} Aborting in-progress metadata transaction at offset {offset}.");
    tracing::warn!(target: target!(), "{message}");
    Ok((Some(abort_record()), message))
}

/// Returns the bootstrap records with those that the first leader adds: the default of `min.insync.replicas`, if the
/// cluster has eligible leader replicas.
pub fn records_of_leader(bootstrap: &[Vec<u8>], min_insync_replicas: i32) -> Vec<Vec<u8>> {
    let mut records = bootstrap.to_vec();
    if feature_level(bootstrap, ELIGIBLE_LEADER_REPLICAS) > 0 {
        records.push(min_insync_replicas_record(min_insync_replicas));
    }
    records
}

fn min_insync_replicas_record(min_insync_replicas: i32) -> Vec<u8> {
    let text = min_insync_replicas.to_string();
    let record = ConfigRecord {
        resource_type: ConfigRecord::BROKER,
        resource_name: "",
        name: "min.insync.replicas",
        value: Some(&text),
        ..ConfigRecord::default()
    };
    value(record.into())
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

impl MetadataLog {
    /// Makes this node the active controller: appends what a new leader of `epoch` must write first. In a new
    /// cluster, these are the bootstrap records, which this call finds in the metadata directory.
    ///
    /// Call it when the leader change record is committed and `replayed` has all records before it. On
    /// return, the writes are durable, but not yet committed. Append no metadata records until then. Control batches, such as a
    /// change of the voters, may come in between.
    ///
    /// The file is read twice: first to check every record, then to append. Only a few batches are in memory at a time. They keep the
    /// limits of the [`LogConfig`](crate::LogConfig).
    ///
    /// If the metadata.version of the bootstrap records needs the cluster id in the log, the leader writes
    /// [`LogConfig::cluster_id`](crate::LogConfig::cluster_id). A leader that does not know its cluster uses the id in the
    /// bootstrap records or in any ClusterIdRecord of the log. Only if there is none, it creates one. It must not store this id
    /// in `meta.properties` before the record is committed: if another leader replaces the record, this node would
    /// belong to a cluster that does not exist. So it learns the id from the committed record, like all other nodes.
    ///
    /// # Errors
    /// [`BootstrapError`]. The leader must resign. A log that does not lead `epoch` is refused, also if there is nothing to append.
    ///
    /// # Cancel safety
    /// Batches that are queued already become durable, and the others are never queued. The next leader
    /// aborts an incomplete transaction and writes it again.
    pub async fn activate(
        &self,
        epoch: Epoch,
        replayed: &ReplayedState,
        min_insync_replicas: i32,
    ) -> Result<Activated, BootstrapError> {
        let leader = self.as_leader(epoch);
        self.check_may_append(leader, |_| Ok::<_, AppendError>(()))?;

        // A log that has a metadata.version does not need the files, which may be damaged.
        if replayed.metadata_version().is_some() {
            let end = self.check_replayed(replayed.end()).await?;
            let (abort, message) = plan_abort(replayed)?;

            let end_offset = match abort {
                None => self.check_may_append(leader, only_after(end)).map(|()| self.end_offset())?,
                Some(abort) => {
                    self.append_records_if(leader, [abort], only_after(end)).await?.durable().await?.end()
                }
            };
            return Ok(Activated { message, end_offset, bootstrapped: false });
        }

        // A snapshot without a metadata.version has replaced the first records.
        if self.start_offset() > Offset::ZERO && replayed.end() >= self.end_offset() {
            return Err(BootstrapError::NoMetadataVersion);
        }

        // The log has little more than the records of interrupted activations.
        let (replayed, end) = self.replay_before_bootstrap().await?;
        let mut found = Found::in_dir(&**self.rt(), self.path()).await?;
        self.add_cluster_id(&mut found, &replayed)?;
        self.check_known(&found.summary)?;

        let limits = Limits::of(&self.shared().config);
        let Plan { packer, added, message } =
            plan(&replayed, &found.source, &found.summary, min_insync_replicas, limits)?;
        found.added.extend(added);
        let batches = Stream::start(&**self.rt(), self.path(), found.file, found.added, packer)?;

        let end_offset = self.append_bootstrap(leader, end, batches).await?;
        Ok(Activated { message, end_offset, bootstrapped: true })
    }

    /// Appends the batches from the offset `end` on. Returns their end when all are durable.
    async fn append_bootstrap(
        &self,
        leader: AsLeader,
        mut end: Offset,
        mut batches: Stream,
    ) -> Result<Offset, BootstrapError> {
        let mut pending: VecDeque<(Ticket, usize)> = VecDeque::new();

        let queued = loop {
            let batch = match batches.next().await {
                Ok(Some(batch)) => batch,
                Ok(None) => break Ok(end),
                Err(error) => break Err(error),
            };
            let ticket = match self.append_records_if(leader, batch.iter(), only_after(end)).await {
                Ok(ticket) => ticket,
                Err(error) => break Err(error),
            };
            end = ticket.appended.end();
            pending.push_back((ticket, batch.bytes()));

            while pending.iter().map(|(_, bytes)| bytes).sum::<usize>() > PENDING_BYTES_MAX
                && let Some((oldest, _)) = pending.pop_front()
            {
                oldest.durable().await?;
            }
        };

        // A failed write, as on a full disk, takes its offsets back. Its error is then the cause of a later refusal.
        for (ticket, _) in pending {
            ticket.durable().await?;
        }
        queued
    }

    /// Refuses a log with metadata records at or after `offset`: if the loader has not seen them, it may miss an open
    /// transaction, to which the next appends would belong. Returns the end of what was checked.
    async fn check_replayed(&self, mut offset: Offset) -> Result<Offset, BootstrapError> {
        // A snapshot has replaced records that the state lacks. They may have ended its transaction.
        let start = self.start_offset();
        if offset < start {
            return Err(BootstrapError::NotReplayed { offset: start });
        }

        while offset < self.end_offset() {
            let fetched = self.read(offset, Isolation::Uncommitted, READ_BYTES_MAX).await?;
            for (_, batch) in Batches::new(&fetched.bytes) {
                let Ok(batch) = batch else { return Err(BootstrapError::NotReplayed { offset }) };
                if !batch.header().is_control() && batch.header().next_offset() > offset.0 {
                    return Err(BootstrapError::NotReplayed { offset: Offset(batch.header().base_offset) });
                }
            }
            if fetched.next <= offset {
                break;
            }
            offset = fetched.next;
        }
        Ok(offset)
    }

    /// Refuses an unknown record before any batch is appended. An unsupported metadata.version is the better explanation.
    fn check_known(&self, summary: &Summary) -> Result<(), AppendError> {
        let is_checked = self.shared().config.check_records && summary.metadata_version.is_supported();
        match summary.not_known {
            Some((index, cause)) if is_checked => Err(AppendError::BadRecord { index, cause }),
            _ => Ok(()),
        }
    }

    /// Adds the cluster id to the bootstrap records, if they need it.
    fn add_cluster_id(&self, found: &mut Found, replayed: &ReplayedState) -> Result<(), ClusterIdFault> {
        if !found.summary.metadata_version.has_cluster_id_record() {
            return Ok(());
        }

        let own = self.shared().cluster_id();
        let known = own.or(found.summary.cluster_id.as_deref()).or(replayed.cluster_id_in_any_record());
        let id = known.map_or_else(|| Uuid::random(|| self.rt().random()).to_string(), str::to_owned);
        found.added.extend(found.summary.add_cluster_id(&id)?);
        Ok(())
    }

    /// Replays the log, which must not have a metadata.version: a second bootstrap after it would reset the cluster's
    /// features.
    ///
    /// This reads little: a log without a metadata.version has almost no records, and any other log has it in one
    /// of its first batches. Also returns the end of what was replayed.
    async fn replay_before_bootstrap(&self) -> Result<(ReplayedState, Offset), BootstrapError> {
        let mut offset = self.start_offset();
        if offset > Offset::ZERO {
            return Err(BootstrapError::NotReplayed { offset });
        }
        let mut replayed = ReplayedState::new();
        while offset < self.end_offset() {
            let fetched = self.read(offset, Isolation::Uncommitted, READ_BYTES_MAX).await?;
            for (_, batch) in Batches::new(&fetched.bytes) {
                let Ok(batch) = batch else { return Err(BootstrapError::NotReplayed { offset }) };
                if batch.header().is_control() {
                    continue;
                }
                let base = Offset(batch.header().base_offset);
                // An invalid record is not part of a bootstrap.
                let is_valid =
                    batch.records().is_ok_and(|records| replayed.apply_batch(base, records).is_ok());
                if !is_valid || replayed.metadata_version().is_some() {
                    return Err(BootstrapError::NotReplayed { offset: base });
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
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn activate_blocking(
        &self,
        epoch: Epoch,
        replayed: &ReplayedState,
        min_insync_replicas: i32,
    ) -> Result<Activated, BootstrapError> {
        let rt = std::sync::Arc::clone(self.rt());
        block_on(&*rt, self.activate(epoch, replayed, min_insync_replicas))
    }
}

/// Allows an append only after the metadata records below `end`. Another call may have queued its records meanwhile, for example one that was dropped. A
/// second Begin or Abort record would make the log unreadable.
fn only_after(end: Offset) -> impl FnOnce(&Order) -> Result<(), BootstrapError> {
    move |order| order.check_ends_at(end).map_err(|_| BootstrapError::NotReplayed { offset: end })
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

    /// The types of the records in each batch of a bootstrap, and the message.
    fn bootstrap(replayed: &ReplayedState) -> (Vec<Vec<&'static str>>, String) {
        let found = Found::default_records();
        let Plan { packer, message, .. } =
            plan(replayed, &found.source, &found.summary, 1, Limits::KAFKA).unwrap();

        let kind = |record: &Vec<u8>| MetadataRecord::decode(record).unwrap().record.type_name().unwrap();
        let batches = packer.pack_all(&found.added);
        (batches.iter().map(|batch| batch.iter().map(kind).collect()).collect(), message)
    }

    #[test]
    fn an_empty_log_gets_the_bootstrap_transaction_and_the_message_of_kafka() {
        // A log that has only leader changes and no-ops counts as empty.
        let (kinds, message) = bootstrap(&replay(&[NoOpRecord::default().into()]));
        assert_eq!(kinds, [["BEGIN_TRANSACTION_RECORD", "FEATURE_LEVEL_RECORD", "END_TRANSACTION_RECORD"]]);
        assert_eq!(
            message,
            "Performing controller activation. The metadata log appears to be empty. Appending 1 bootstrap \
             record(s) in metadata transaction at metadata.version 4.4-IV2 from bootstrap source 'the default \
             bootstrap'."
        );
    }

    #[test]
    fn an_incomplete_bootstrap_transaction_is_aborted_and_written_again() {
        let begin = || BeginTransactionRecord::default().into();
        // The log ends after the Begin record, or after the metadata.version, from which Kafka never
        // recovers.
        for records in [vec![begin()], vec![begin(), version_record(33)]] {
            let (kinds, message) = bootstrap(&replay(&records));
            assert_eq!(
                kinds,
                [[
                    "ABORT_TRANSACTION_RECORD",
                    "BEGIN_TRANSACTION_RECORD",
                    "FEATURE_LEVEL_RECORD",
                    "END_TRANSACTION_RECORD"
                ]]
            );
            assert!(message.contains("at offset 3. Re-appending 1 bootstrap record(s)"));
        }
    }

    #[test]
    fn a_log_with_a_metadata_version_gets_at_most_an_abort_record() {
        let done = replay(&[
            BeginTransactionRecord::default().into(),
            version_record(33),
            EndTransactionRecord::default().into(),
        ]);
        assert_eq!(plan_abort(&done).unwrap(), (None, "Performing controller activation.".to_owned()));

        let open = replay(&[version_record(33), BeginTransactionRecord::default().into()]);
        let (abort, message) = plan_abort(&open).unwrap();
        assert_eq!(
            MetadataRecord::decode(&abort.unwrap()).unwrap().record.type_name(),
            Some("ABORT_TRANSACTION_RECORD")
        );
        assert_eq!(
            message,
            "Performing controller activation. Aborting in-progress metadata transaction at offset 4."
        );
        let old = replay(&[version_record(10), BeginTransactionRecord::default().into()]);
        assert_eq!(
            plan_abort(&old).map_err(|e| e.to_string()),
            Err("Detected in-progress transaction at offset 4, but the metadata.version 3.5-IV1 does not support \
                 transactions. Cannot continue."
                .to_owned())
        );
    }
}
