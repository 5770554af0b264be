//! The public view of what recovery finds in a partition directory.

use crate::inspect::store_state::StoreState;
use crate::log_state::catalog::Catalog;
use crate::log_state::state::State;
use crate::log_state::vote::{Forgotten, NEW_VOTER_FILE};
use crate::recover::decide::scan_result::scan_result;
use crate::recover::read::dir_kind::{DirKind, dir_kind};
use crate::recover::read::directory::{check_has_state_record, read_all_entries, read_dir};
use crate::recover::read::found_dir::{FoundDir, FoundSegment};
use crate::values::config::LogConfig;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::StateFault;
use bytes::Bytes;
use kraftlog_codecs::epochs::{EpochEntry, EpochsError};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, Entry, IoError, Op};
use std::io;
use std::path::{Path, PathBuf};

/// One listing of `__cluster_metadata-0`, and the content of its small files.
#[derive(Debug)]
pub struct LogFiles {
    pub(crate) part_dir: PathBuf,
    pub(crate) found: FoundDir,
}

/// What `kraftlog.state` says about the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordedState<'a> {
    /// The log was closed.
    pub is_clean: bool,
    /// Everything below was on stable storage.
    pub durable_end: Offset,
    /// Everything below was committed.
    pub committed: Offset,
    /// The leader epochs below the durable end, ascending.
    pub epochs: &'a [EpochEntry],
}

impl LogFiles {
    /// Lists `part_dir`, which is `__cluster_metadata-0` or a copy of it, and reads its small files.
    ///
    /// Also returns why an open would refuse these files. A refused vote counts as missing.
    ///
    /// # Errors
    /// [`OpenError::RestoreInterrupted`], or [`OpenError::Io`], also if `part_dir` is the log directory one level above.
    pub async fn read(
        disk: &dyn Disk,
        part_dir: &Path,
        config: &LogConfig,
    ) -> Result<(LogFiles, Vec<OpenError>), OpenError> {
        let entries = list_through_links(disk, part_dir).await?;
        let (found, refusals) = read_all_entries(disk, part_dir, entries, config).await?;

        let has_part_dir = found.entries.iter().any(|entry| entry.name == METADATA_PARTITION_DIR);
        let has_own_log = !found.segments.is_empty() || found.catalog.latest().is_some();
        if has_part_dir && !has_own_log && !part_dir.ends_with(METADATA_PARTITION_DIR) {
            return Err(wrong_dir(
                part_dir,
                &format!("the log is in its folder {METADATA_PARTITION_DIR}; name that one"),
            ));
        }
        Ok((LogFiles { part_dir: part_dir.to_path_buf(), found }, refusals))
    }

    /// A log that consists only of these segments, which may have any names. Their indexes are expected in `dir`.
    pub fn of_segments(dir: &Path, mut segments: Vec<FoundSegment>) -> LogFiles {
        segments.sort_by_key(|segment| segment.base);
        LogFiles { part_dir: dir.to_path_buf(), found: FoundDir { segments, ..FoundDir::empty() } }
    }

    /// The listing. A link has the type and the length of its target.
    pub fn entries(&self) -> &[Entry] {
        &self.found.entries
    }

    /// The segments, oldest first.
    pub fn segments(&self) -> &[FoundSegment] {
        &self.found.segments
    }

    /// The snapshots.
    pub fn snapshots(&self) -> &Catalog {
        &self.found.catalog
    }

    /// The base offsets and names of the index files, sorted. Their segments may be missing.
    pub fn indexes(&self) -> &[(Offset, String)] {
        &self.found.indexes
    }

    /// The names of Kafka's producer snapshots.
    pub fn producer_snapshots(&self) -> &[String] {
        &self.found.producer_snapshots
    }

    /// The names of temporary files, and of files that are marked as deleted. An open removes them.
    pub fn left_overs(&self) -> impl Iterator<Item = &String> {
        self.found.temporary.iter().chain(self.found.catalog.left_overs())
    }

    /// The content of `quorum-state`.
    pub fn vote(&self) -> Option<&QuorumState> {
        self.found.quorum.as_ref()
    }

    /// The kind of the directory, as an open with `config` would read or infer it.
    ///
    /// # Errors
    /// Those of the disk.
    pub async fn kind(&self, disk: &dyn Disk, config: &LogConfig) -> Result<DirKind, IoError> {
        dir_kind(disk, &self.part_dir, &self.found, config).await
    }

    /// Why the open of a store would refuse it, if its state record is lost together with `kraftlog.state`.
    pub fn missing_state_record(&self, kind: &DirKind) -> Option<OpenError> {
        check_has_state_record(&self.part_dir, &self.found, kind.is_stored).err()
    }

    /// What the state record of a store says. `None` for a KRaft log, and for a store of 0.2.0 or an earlier release.
    pub fn store(&self) -> Option<StoreState> {
        let state = self.found.store_state()?;
        Some(StoreState {
            kind: state.kind?,
            start: state.start,
            start_epoch: state.start_epoch,
            first_index: state.first_index,
            log_id: state.log_id,
            committed: state.committed,
            snapshot: state.snapshot,
            hard_state: self.hard_state(),
        })
    }

    /// As [`store`](LogFiles::store), but for a store of an earlier release it returns what the first open would record.
    /// `kind` is that of a store. If both stores fit, the result is for a WAL.
    ///
    /// # Errors
    /// Those of that open.
    pub async fn store_of_any_release(
        &self,
        disk: &dyn Disk,
        kind: &DirKind,
    ) -> Result<StoreState, OpenError> {
        if let Some(state) = self.store() {
            return Ok(state);
        }

        let config = LogConfig::for_store(kind.fits[0]);
        let found = read_dir(disk, &self.part_dir, self.found.entries.clone(), &config).await?;
        let scanned = scan_result(disk, &self.part_dir, &config, &found).await?;
        let (plan, store_start) = (&scanned.plan, scanned.store_start(&found));

        let recorded = found.state.as_ref().map_or(Offset::ZERO, |state| state.committed);
        Ok(StoreState {
            kind: config.kind,
            start: plan.start,
            start_epoch: store_start.epoch,
            first_index: store_start.first_index,
            log_id: None,
            committed: recorded.max(plan.latest.map_or(plan.start, |id| id.end_offset)).max(plan.start),
            snapshot: plan.latest,
            hard_state: self.hard_state(),
        })
    }

    /// True if a store was discarding its whole log when it stopped, so that it needs no segment.
    pub fn is_resetting(&self) -> bool {
        self.found.is_resetting
    }

    /// The hard state of a Raft store or the state of a WAL, from any release.
    pub fn hard_state(&self) -> Option<Bytes> {
        self.found.record.as_ref()?.hard_state().cloned()
    }

    /// The path of the file that marks a voter which must catch up before it votes, if there is one.
    pub fn new_voter_mark(&self) -> Option<PathBuf> {
        self.found.new_voter_mark().map(|_| self.part_dir.join(NEW_VOTER_FILE))
    }

    /// The same path, if that file says that a replica has proven this only voter to be an older copy.
    pub fn older_copy_mark(&self) -> Option<PathBuf> {
        self.new_voter_mark().filter(|_| self.found.new_voter_mark() == Some(Forgotten::OlderCopy))
    }

    /// The entries of `leader-epoch-checkpoint`. A missing file has none.
    ///
    /// # Errors
    /// The file is damaged, or has an unknown version.
    pub fn epoch_checkpoint(&self) -> Result<&[EpochEntry], &EpochsError> {
        self.found.epochs.as_deref()
    }

    /// True if `leader-epoch-checkpoint` exists.
    pub fn has_epoch_checkpoint(&self) -> bool {
        self.found.epochs_exist
    }

    /// The content of `kraftlog.state`, if that exists and can be used.
    pub fn state(&self) -> Option<RecordedState<'_>> {
        self.found.state.as_ref().map(RecordedState::of)
    }

    /// As [`state`](LogFiles::state), but `None` if Kafka has used the directory since the file was written.
    pub fn current_state(&self) -> Option<RecordedState<'_>> {
        self.found.current_state().map(RecordedState::of)
    }

    /// Why `kraftlog.state` cannot be used. An open then reads the complete log.
    pub fn state_fault(&self) -> Option<&StateFault> {
        self.found.state_fault.as_ref()
    }

    /// The snapshot that was replacing the log when the node stopped. Any segment may be missing then, and an open removes the others.
    pub fn unfinished_replacement(&self) -> Option<SnapshotId> {
        self.found.intent()
    }
}

impl RecordedState<'_> {
    fn of(state: &State) -> RecordedState<'_> {
        RecordedState {
            is_clean: state.clean,
            durable_end: state.durable_end,
            committed: state.committed,
            epochs: &state.epochs,
        }
    }
}

/// The error for a path that is one level too high or too low. It would look like an empty log.
pub(super) fn wrong_dir(path: &Path, advice: &str) -> OpenError {
    IoError::new(Op::Open, path, io::Error::new(io::ErrorKind::NotFound, advice)).into()
}
