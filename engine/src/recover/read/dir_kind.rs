//! Which kind of log a directory contains.
//!
//! The state record, `kraftlog.state`, and the marker of a store each name the kind. Kafka and releases up to
//! 0.2.0 stored none, so it is inferred. The first row that applies decides:
//!
//! | sign | kind |
//! | --- | --- |
//! | a vote, a bootstrap checkpoint, a file that only Kafka writes, or a control batch | KRaft log |
//! | the hard state of 0.2.0 | Raft store; or a WAL, if a batch has several records |
//! | a spare file | a store |
//! | `kraftlog.state` says that the records were checked as Kafka's | KRaft log |
//! | `meta.properties` | KRaft log; or a Raft store, if the application has just written that identity |
//! | `kraftlog.state` says that there are unchecked records | a store; or a KRaft log, if it is opened without the check |
//! | none | any |
//!
//! A store is a WAL if a batch has several records. It is a Raft store if it has an identity, was closed with
//! uncommitted entries, or began above index 0. Otherwise the first open decides.

use crate::files::spare::SPARE_FILE;
use crate::log_state::state::STATE_FILE;
use crate::log_state::state_record::STATE_RECORD_FILE;
use crate::log_state::vote::NEW_VOTER_FILE;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::read::kafka_signs::KafkaSign;
use crate::recover::read::marker::{LOG_MARKER, kind_in_marker};
use crate::values::config::LogConfig;
use crate::values::ids::{Epoch, Offset};
use crate::values::kind::LogKind;
use crate::values::outcome::open_error::OpenError;
use bytes::BytesMut;
use kraftlog_codecs::batch::{Batch, BatchHeader, Batches};
use kraftlog_codecs::names;
use kraftlog_io::{Disk, IoError, OpenHow, disk::parent};
use std::path::{Path, PathBuf};

/// So many bytes of the first segment are searched for batches that show the kind.
const SAMPLE_BYTES: u64 = 1 << 20;

/// What the files of a directory say about its kind.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DirKind {
    /// The kinds that fit: one, both stores, or, if nothing shows whether it is a store, also a KRaft log.
    pub fits: Vec<LogKind>,
    /// The file that shows it.
    pub evidence: PathBuf,
    /// True if the kind is stored, and not inferred.
    pub is_stored: bool,
}

impl DirKind {
    fn stored(kind: LogKind, evidence: PathBuf) -> DirKind {
        DirKind { fits: vec![kind], evidence, is_stored: true }
    }

    fn inferred(fits: impl Into<Vec<LogKind>>, evidence: PathBuf) -> DirKind {
        DirKind { fits: fits.into(), evidence, is_stored: false }
    }

    /// True if the directory is certainly a WAL or a Raft store.
    pub fn is_store(&self) -> bool {
        !self.fits.contains(&LogKind::Kraft)
    }

    /// Refuses a directory of another kind.
    ///
    /// # Errors
    /// [`OpenError::WrongKind`].
    pub fn check(&self, dir: &Path, wanted: LogKind) -> Result<(), OpenError> {
        if self.fits.contains(&wanted) {
            return Ok(());
        }
        let (path, found, evidence) = (dir.to_path_buf(), self.fits.clone(), self.evidence.clone());
        Err(OpenError::WrongKind { path, found, wanted, evidence })
    }
}

/// Reads the kind, or infers it. `part_dir` need not exist.
pub(crate) async fn dir_kind(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &FoundDir,
    config: &LogConfig,
) -> Result<DirKind, IoError> {
    if let Some(kind) = found.state.as_ref().and_then(|state| state.kind) {
        let file = if found.record.is_some() && kind.is_store() { STATE_RECORD_FILE } else { STATE_FILE };
        return Ok(DirKind::stored(kind, part_dir.join(file)));
    }

    let dir = parent(part_dir);
    match kind_in_marker(disk, &dir).await? {
        Some(kind) => Ok(DirKind::stored(kind, dir.join(LOG_MARKER))),
        None => infer(disk, part_dir, found, config).await,
    }
}

async fn infer(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &FoundDir,
    config: &LogConfig,
) -> Result<DirKind, IoError> {
    let dir = parent(part_dir);
    let (bootstrap, identity) = (dir.join(names::BOOTSTRAP_CHECKPOINT), dir.join(names::META_PROPERTIES));
    if let Some(name) = file_of_kraft(found) {
        return Ok(DirKind::inferred([LogKind::Kraft], part_dir.join(name)));
    }
    if disk.stat(&bootstrap).await?.is_some() {
        return Ok(DirKind::inferred([LogKind::Kraft], bootstrap));
    }

    let (segment, batches) = first_batches(disk, part_dir, found).await?;
    if batches.iter().any(BatchHeader::is_control) {
        return Ok(DirKind::inferred([LogKind::Kraft], segment));
    }
    let state = found.state.as_ref();
    if found.has_file(STATE_RECORD_FILE) || state.is_some_and(|state| state.record_number > 0) {
        // A damaged file does not show its version, and a WAL has this file only in format version 2.
        let is_of_0_2_0 = found.record.is_some() || found.partition_metadata_exists;
        let is_raft_store = is_of_0_2_0 && !has_several_records(&batches);
        let fits =
            if is_raft_store { &[LogKind::RaftStore][..] } else { &[LogKind::Wal, LogKind::RaftStore] };
        return Ok(DirKind::inferred(fits, part_dir.join(STATE_RECORD_FILE)));
    }

    let has_identity = disk.stat(&identity).await?.is_some();
    let mut fits = stores_that_fit(found, &batches, has_identity);
    if found.has_file(SPARE_FILE) {
        return Ok(DirKind::inferred(fits, part_dir.join(SPARE_FILE)));
    }
    if state.is_some_and(|state| state.checked_level > 0) {
        return Ok(DirKind::inferred([LogKind::Kraft], part_dir.join(STATE_FILE)));
    }
    if has_identity {
        fits.retain(|_| config.has_written_identity);
        fits.push(LogKind::Kraft);
        return Ok(DirKind::inferred(fits, identity));
    }

    let has_unchecked_records = state.is_some_and(|state| {
        state.durable_end > Offset::ZERO || state.next_epochs.as_ref().is_some_and(|next| !next.is_empty())
    });
    let is_opened_unchecked = config.kind == LogKind::Kraft && !config.check_records;
    if !has_unchecked_records || is_opened_unchecked {
        fits.push(LogKind::Kraft);
    }
    Ok(DirKind::inferred(fits, segment))
}

/// The name of a file that no store has.
fn file_of_kraft(found: &FoundDir) -> Option<String> {
    let vote = [names::QUORUM_STATE, NEW_VOTER_FILE].into_iter().find(|name| found.has_file(name));
    let zero = found.catalog.known().find(|(id, _)| id.end_offset == Offset::ZERO);
    let index =
        found.preallocated_indexes.first().filter(|_| found.kafka_sign == Some(KafkaSign::PreallocatedIndex));

    vote.map(str::to_owned)
        .or(zero.map(|(id, _)| names::checkpoint_name(id.end_offset.0, id.epoch.0)))
        .or(found.producer_snapshots.first().cloned())
        .or(index.map(|base| names::offset_index_name(base.0)))
}

fn stores_that_fit(found: &FoundDir, batches: &[BatchHeader], has_identity: bool) -> Vec<LogKind> {
    let has_uncommitted =
        found.state.as_ref().is_some_and(|state| state.clean && state.committed < state.durable_end);
    // The epochs of a WAL begin with 1.
    let began_above_zero = found.catalog.known().any(|(id, _)| id.epoch == Epoch::ZERO);

    if has_identity {
        vec![LogKind::RaftStore]
    } else if has_several_records(batches) {
        vec![LogKind::Wal]
    } else if has_uncommitted || began_above_zero {
        vec![LogKind::RaftStore]
    } else {
        vec![LogKind::Wal, LogKind::RaftStore]
    }
}

/// A Raft store has one entry in each batch.
fn has_several_records(batches: &[BatchHeader]) -> bool {
    batches.iter().any(|header| header.records_count > 1)
}

/// The first segment, and the valid batches at its beginning.
async fn first_batches(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &FoundDir,
) -> Result<(PathBuf, Vec<BatchHeader>), IoError> {
    let Some(segment) = found.segments.first() else { return Ok((part_dir.to_path_buf(), Vec::new())) };
    let file = disk.open(&segment.path, OpenHow::Read).await?;
    let sample = file.read_at(0, segment.len.min(SAMPLE_BYTES) as usize, BytesMut::new()).await?;

    let valid = Batches::new(&sample)
        .map_while(|(_, batch)| batch.ok().filter(|batch| Batch::check_crc(batch).is_ok()));
    Ok((segment.path.clone(), valid.map(|batch| *batch.header()).collect()))
}
