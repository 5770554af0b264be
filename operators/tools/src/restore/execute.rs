//! Writes the new log beside the files of the node: a copy of the chosen log, and after it the records of a new
//! epoch. Until it is complete and durable, the old metadata log is not changed.
//!
//! 1. Lock the metadata directory. The plan has already checked everything, and replayed the copy.
//! 2. Copy the segments and the newest snapshot to `kraftlog.new/`, fsync each; sync the directory. `--at` and `--rebuild`
//!    write one snapshot instead.
//! 3. Open that folder as a log. Unless this is a controller join, append the voters of a dynamic quorum, the abort of an open
//!    metadata transaction, the records of a fit, and the next producer id.
//! 4. Write `quorum-state`; close the log. If the fit has records, write a snapshot with them. Read every byte again.
//! 5. With surveys, write the files `kraftlog.fit*`. Last, in each restore, write the new `meta.properties` into
//!    `kraftlog.new/`.
//! 6. Move the new log into place (`install.rs`).
//!
//! A crash before `kraftlog.new/` has its `meta.properties` leaves the old log in place, and the next restore begins again.
//!
//! In a restore with surveys, a node that is also a broker does its broker join before these steps. If it started with the new
//! log and the old names of its partition directories, it would lose records.

use super::copy::LogCopy;
use super::dirs::{RestoreDirs, is_interrupted};
use super::error::RestoreError;
use super::event::RestoreEvent;
use super::facts::NO_BROKER;
use super::install::install;
use super::plan::RestorePlan;
use super::quorum::QuorumKind;
use super::result::check_written;
use super::snapshot_state;
use super::state::RestoredState;
use super::transfer::copy_file;
use kraftlog_codecs::batch::{self, BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use kraftlog_codecs::metadata::{AbortTransactionRecord, MetadataRecord, ProducerIdsRecord};
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_core::bare_log::MetadataDir;
use kraftlog_core::internal::{
    RECORDS_MODE, SNAPSHOT_MODE, WRITE_RECORDS_MAX, now_ms, protect_records, write_meta_properties,
};
use kraftlog_core::{MetadataLog, Offset, SnapshotId, VoterSet};
use kraftlog_io::atomic::{create_dir_all_durably, remove_durably};
use kraftlog_io::disk::remove_tree;
use kraftlog_io::{BackendReport, Disk, IoError, OpenHow, Rt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// The records of a fit are appended in batches of about this size.
const FIT_BATCH_BYTES: usize = 512 << 10;
/// If a copy does not change for this long, nobody leads the cluster: a leader appends a record at least every 500 ms.
const LEADER_SILENCE_MIN: Duration = Duration::from_millis(1500);

impl RestorePlan {
    /// Restores. On return, the directory is complete and durable, and Kafka can start on it.
    ///
    /// The future is `Send` if the closure is.
    ///
    /// # Errors
    /// [`RestoreError`]. If [`is_interrupted`](super::is_interrupted) is true then, [`finish_interrupted`](super::finish_interrupted)
    /// continues. Otherwise the metadata of the node is unchanged. If it is a broker, too, that part comes first: see `BrokerJoin::execute`.
    ///
    /// # Cancel safety
    /// As after a crash: call [`finish_interrupted`](super::finish_interrupted), then [`RestorePlan::make`];
    /// [`RestoreError::NotNeeded`] means that the restore is complete.
    pub async fn execute(
        &self,
        disk: &dyn Disk,
        rt: &Arc<dyn Rt>,
        backend: BackendReport,
        mut on_event: &mut (impl FnMut(RestoreEvent<'_>) + ?Sized),
    ) -> Result<(), RestoreError> {
        if self.chosen.may_be_in_use {
            // A leader appends in this time.
            rt.sleep(LEADER_SILENCE_MIN).await;
        }

        // The join comes before the new log: with that log, and with its partitions under the wrong names, a node would lose records.
        if let Some(broker) = self.broker_join() {
            // The join changes the broker, so this is checked first. `stage` checks again after the copy.
            self.refuse_changed_copy(disk).await?;
            broker.execute(disk, &**rt, &mut on_event).await?;
        }
        let dirs = RestoreDirs::new(self.metadata_dir());
        let created = topmost_missing(disk, &dirs.part).await?.unwrap_or_else(|| dirs.stage.clone());
        create_dir_all_durably(disk, &dirs.home).await?;
        let lock_file = dirs.home.join(names::LOCK);
        let had_lock_file = disk.stat(&lock_file).await?.is_some();
        let _lock = rt.lock_dir(&dirs.home)?;
        if !had_lock_file {
            on_event(RestoreEvent::Created(&lock_file));
        }
        // Another restore may have run since the plan was made.
        if is_interrupted(disk, &dirs.home).await? {
            return Err(RestoreError::Interrupted { dir: dirs.home });
        }
        remove_stage(disk, &dirs).await?;
        let staged = dirs.stage.join(names::METADATA_PARTITION_DIR);
        create_dir_all_durably(disk, &staged).await?;
        protect_records(disk, &dirs.part).await;
        on_event(RestoreEvent::Created(&created));
        if let Err(error) = self.stage(disk, rt, backend, &dirs, &mut on_event).await {
            // Frees the space. What is left is removed by the next restore.
            let _ = remove_stage(disk, &dirs).await;
            return Err(error);
        }
        install(disk, &**rt, &self.config, &mut on_event).await
    }

    async fn stage(
        &self,
        disk: &dyn Disk,
        rt: &Arc<dyn Rt>,
        backend: BackendReport,
        dirs: &RestoreDirs,
        on_event: &mut impl FnMut(RestoreEvent<'_>),
    ) -> Result<(), RestoreError> {
        let staged = dirs.stage.join(names::METADATA_PARTITION_DIR);
        if let RestoredState::Made { image, .. } = &self.state {
            snapshot_state::write(disk, &self.chosen, image, &staged, now_ms(&**rt)).await?;
        } else {
            copy_files(disk, &self.chosen, &staged, on_event).await?;
        }
        self.refuse_changed_copy(disk).await?;
        let dir =
            MetadataDir::with_rt(&dirs.stage, Arc::clone(rt), backend).await.map_err(RestoreError::Dir)?;
        let mut config = self.config.log_config();
        // No vote names this node as leader yet, and the log would ask for one.
        config.node_id = None;
        // Records that are not understood stay as they are. A node that opens the log later checks them again.
        config.check_records &= self.chosen.report.not_understood().next().is_none();
        let (log, _) = MetadataLog::open(dir, config).await?;
        let appended = self.append(&log).await;
        // Also after a failure: the log would still write while the caller tries again.
        let closed = log.close().await;
        let fit_end = appended?;
        closed.map_err(RestoreError::Close)?;
        if let Some(fitted) = self.fitting.fitted() {
            let id = SnapshotId { end_offset: fit_end, epoch: self.epoch };
            let voters = (self.quorum == QuorumKind::Dynamic).then(|| self.voters());
            fitted.write_snapshot(disk, id, voters, &staged, now_ms(&**rt)).await?;
        }
        check_written(disk, &staged).await?;
        self.fitting.write_files(disk, &staged).await?;
        Ok(write_meta_properties(disk, &**rt, &dirs.stage, &self.identity).await?)
    }

    async fn refuse_changed_copy(&self, disk: &dyn Disk) -> Result<(), RestoreError> {
        if self.chosen.has_changed(disk).await? {
            return Err(RestoreError::LogChanged { dir: self.chosen.path.clone() });
        }
        Ok(())
    }

    /// Writes the records and the vote file of the new epoch. Returns the offset of the last record.
    async fn append(&self, log: &MetadataLog) -> Result<Offset, RestoreError> {
        if log.end_offset() != self.chosen.end {
            return Err(RestoreError::CopyDiffers { found: log.end_offset(), expected: self.chosen.end });
        }
        if !self.is_join {
            log.initialize_leader_epoch(self.epoch).await.map_err(RestoreError::Epoch)?;
            if self.quorum == QuorumKind::Dynamic {
                self.append_voter(log).await?;
            }
            self.append_records(log).await?;
        }
        let version_data = match self.quorum {
            QuorumKind::Dynamic => VersionData::V1,
            QuorumKind::Static => VersionData::V0 {
                cluster_id: String::new(),
                applied_offset: 0,
                current_voters: self.config.static_voters().iter().map(|voter| voter.id.0).collect(),
            },
        };
        let vote = QuorumState { leader_id: None, leader_epoch: self.epoch.0, voted: None, version_data };
        log.quorum_state().write(&vote).await.map_err(RestoreError::Vote)?;
        Ok(log.end_offset() - 1)
    }

    fn voters(&self) -> VoterSet {
        VoterSet { voters: vec![self.voter.clone()], ..VoterSet::default() }
    }

    /// Makes this node the only voter.
    async fn append_voter(&self, log: &MetadataLog) -> Result<(), RestoreError> {
        let (epoch, voters) = (self.epoch, self.voters());
        let mut batch = Vec::new();
        let options = BatchOptions::control(0, epoch.0, now_ms(&**log.rt()));
        let mut builder = BatchBuilder::new(&mut batch, options);
        let version = KRaftVersion { kraft_version: 1, ..KRaftVersion::default() };
        builder.append_control(&ControlRecord::KRaftVersion(version))?;
        builder.append_control(&ControlRecord::Voters(voters))?;
        builder.finish();
        log.append_as_leader(epoch, batch)?.durable().await?;
        Ok(())
    }

    /// Appends the records of the fit and the next producer id, outside of any transaction. That id is the last record of a restore.
    /// After a fit it has a batch of its own, because a snapshot ends before it.
    async fn append_records(&self, log: &MetadataLog) -> Result<(), RestoreError> {
        let encode = |record: MetadataRecord<'_>| {
            let mut bytes = Vec::new();
            record.encode(0, &mut bytes).map(|()| bytes).map_err(batch::AppendError::from)
        };
        let abort =
            AbortTransactionRecord { reason: Some("the controllers were lost"), ..Default::default() };
        let abort = self.chosen.open_transaction.map(|_| encode(abort.into())).transpose()?;
        let ids = ProducerIdsRecord {
            broker_id: NO_BROKER,
            broker_epoch: -1,
            next_producer_id: self.next_producer_id,
            ..Default::default()
        };
        let ids = encode(ids.into())?;
        let fitted: Vec<&[u8]> = self.fit().map_or_else(Vec::new, |fit| fit.records().collect());
        let (mut batch, mut bytes) = (Vec::from_iter(abort.as_deref()), 0);
        for (number, record) in (1..).zip(&fitted) {
            batch.push(record);
            bytes += record.len();
            if bytes >= FIT_BATCH_BYTES || batch.len() >= WRITE_RECORDS_MAX || number == fitted.len() {
                let ticket = log.append_records(self.epoch, std::mem::take(&mut batch))?;
                ticket.durable().await?;
                bytes = 0;
            }
        }
        batch.push(&ids);
        log.append_records(self.epoch, batch)?.durable().await?;
        Ok(())
    }
}

/// Removes an incomplete log. Its identity is first: with it, the rest would be taken for a complete log.
async fn remove_stage(disk: &dyn Disk, dirs: &RestoreDirs) -> Result<(), IoError> {
    if disk.stat(&dirs.stage).await?.is_some() {
        remove_durably(disk, &dirs.staged_identity()).await?;
    }
    remove_tree(disk, &dirs.stage).await
}

/// The first directory that does not exist on the way to `path`.
async fn topmost_missing(disk: &dyn Disk, path: &Path) -> Result<Option<PathBuf>, IoError> {
    let mut missing = None;
    for dir in path.ancestors().take_while(|dir| !dir.as_os_str().is_empty()) {
        if disk.stat(dir).await?.is_some() {
            break;
        }
        missing = Some(dir.to_path_buf());
    }
    Ok(missing)
}

/// Copies segments and the newest snapshot durably.
async fn copy_files(
    disk: &dyn Disk,
    copy: &LogCopy,
    to: &Path,
    on_event: &mut impl FnMut(RestoreEvent<'_>),
) -> Result<(), RestoreError> {
    let total = copy.bytes();
    let mut done = 0;
    let mut progress = |bytes| {
        done += bytes;
        on_event(RestoreEvent::Copied { bytes: done, total });
    };
    for run in &copy.chain.runs {
        let name = names::segment_name(run.segment.0);
        copy_file(disk, &run.path, run.bytes.clone(), &to.join(name), RECORDS_MODE, &mut progress).await?;
    }
    if let (Some((id, path)), Some(snapshot)) = (&copy.chain.snapshot, copy.snapshot()) {
        let name = names::checkpoint_name(id.end_offset.0, id.epoch.0);
        copy_file(disk, path, 0..snapshot.len, &to.join(name), SNAPSHOT_MODE, &mut progress).await?;
        if copy.chain.runs.is_empty() {
            // The log continues at the end of the snapshot.
            let name = names::segment_name(id.end_offset.0);
            disk.open(&to.join(name), OpenHow::CreateNew { mode: RECORDS_MODE }).await?;
        }
    }
    Ok(disk.sync_dir(to).await?)
}
