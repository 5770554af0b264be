//! One copy of the metadata log: where it is, what it contains, and whether it can be used.
//!
//! The directory may belong to a running broker, so nothing is locked and nothing is written. The rules for torn writes and
//! damage are those of recovery, for a voter; hints of an earlier run are not trusted, and every byte is read.

use super::error::CopyError;
use super::evidence::survey_copy;
use super::facts::{CopyRole, Facts};
use super::records;
use super::records::CopiedSnapshot;
use super::records::{CopiedSegment, CopyFiles, FilesFingerprint};
use crate::contents::catalog::checkpoint_path;
use crate::files::steps::list_through_links;
use crate::recover::found;
use crate::recover::survey::Survey;
use crate::recover::voters::control_history;
use crate::values::config::LogConfig;
use crate::values::ids::{Endpoint, Epoch, NodeId, Offset, SnapshotId, VoterSet};
use bytes::BytesMut;
use kraftlog_codecs::batch::{Batch, BatchHeader, HEADER_BYTES};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names;
use kraftlog_codecs::names::Name;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_io::disk::read_file;
use kraftlog_io::{DirLock, Disk, EntryKind, File, IoError, LockHolder, OpenHow};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// An empty file beside `meta.properties`. It marks the directory of a node that only keeps a copy, such as `kraftlog observe`.
pub const OBSERVER_MARKER: &str = "kraftlog.observer";

/// A torn write at the end of a copy. It is not copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornEnd {
    /// The segment.
    pub path: PathBuf,
    /// Where the last complete batch ends.
    pub position: u64,
    /// Why the bytes there are not a batch.
    pub reason: String,
}

/// A copy of the metadata log that can be used.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct LogCopy {
    /// The directory as the caller named it.
    pub path: PathBuf,
    /// The `meta.properties` beside the log.
    pub identity: Option<MetaProperties>,
    /// What its owner does.
    pub role: CopyRole,
    /// True if its owner only keeps a copy: the directory has the [`OBSERVER_MARKER`], and the records name no `role`.
    pub is_observer: bool,
    /// The process that uses the directory now.
    pub running: Option<LockHolder>,
    /// First offset.
    pub start: Offset,
    /// The offset after the last record.
    pub end: Offset,
    /// Epoch of the last record.
    pub last_epoch: Epoch,
    /// Time of the last record, in milliseconds.
    pub newest_record_ms: Option<i64>,
    /// `quorum-state`.
    pub vote: Option<QuorumState>,
    /// The newest voter set. `None` for a static quorum.
    pub voters: Option<VoterSet>,
    /// kraft.version.
    pub kraft_version: i16,
    /// Level of metadata.version; `None` if no record sets it. Open and aborted transactions do not count.
    pub metadata_version: Option<i16>,
    /// The registered brokers, with their listeners.
    pub brokers: BTreeMap<NodeId, Vec<Endpoint>>,
    /// The registered controllers, with their listeners. Before metadata.version 3.7-IV0 there are none.
    pub controllers: BTreeMap<NodeId, Vec<Endpoint>>,
    /// First producer id that was not given to a broker.
    pub next_producer_id: i64,
    /// Where an unfinished metadata transaction begins. Controllers abort it.
    pub open_transaction: Option<Offset>,
    /// A torn write at the end.
    pub torn: Option<TornEnd>,
    /// Other files say that the log reached this offset. What is missing was lost by the disk, or on the way of the copy.
    pub lost_end: Option<Offset>,
    /// The nodes whose registration does not offer a dynamic quorum, as that of a Kafka before 3.9.
    pub static_only_nodes: BTreeSet<NodeId>,
    /// True if a restore of a static quorum wrote the last record: no controller has led this log since.
    pub(super) ends_with_static_restore: bool,
    /// The leader epochs that the log and the snapshot have.
    pub(super) epochs: Vec<EpochEntry>,
    /// False if it is certain that no process has locked the directory.
    pub(super) may_be_in_use: bool,
    pub(super) files: CopyFiles,
    /// What the files looked like before they were read.
    pub(super) fingerprint: FilesFingerprint,
}

impl LogCopy {
    /// Reads and checks a copy: a log directory with `__cluster_metadata-0` in it, or that directory itself.
    ///
    /// # Errors
    /// [`CopyError`], with the place of the first damage.
    pub async fn read(disk: &dyn Disk, path: &Path) -> Result<LogCopy, CopyError> {
        let (home, part_dir) = locate(disk, path).await?;
        let identity =
            match read_file(disk, &home.join(names::META_PROPERTIES), 1 << 20).await? {
                Some(bytes) => Some(MetaProperties::parse(&bytes).map_err(|cause| CopyError::Identity {
                    path: home.join(names::META_PROPERTIES),
                    cause,
                })?),
                None => None,
            };
        let config = LogConfig::default();
        let before = content_files(disk, &part_dir).await?;
        let mut found = found::look(disk, &part_dir, &config).await?;
        let (survey, lost_end) = survey_copy(disk, &part_dir, &config, &mut found).await?;
        let control = control_history(&config, &survey)?;
        let files = files(&part_dir, &survey);
        if files.segments.iter().all(|segment| segment.len == 0) && files.snapshot.is_none() {
            return Err(CopyError::Empty { path: part_dir });
        }
        let snapshot_end = files.snapshot.as_ref().map(|snapshot| snapshot.id);
        let log_end = SnapshotId { end_offset: survey.gathered.end, epoch: survey.gathered.last_epoch };
        let replaced = survey.plan.truncate_fully_to.is_some() || survey.gathered.last.is_none();
        let newest = snapshot_end.filter(|_| replaced).unwrap_or(log_end);
        let log_epochs = if replaced { &[][..] } else { &survey.gathered.epochs };
        let node_id = identity.as_ref().and_then(|props| props.node_id).map(NodeId);
        let mut facts = Facts::new(node_id);
        records::for_each(disk, &files, &mut |place, record| facts.add(place, record)).await?;
        let voters = control.last_voters().map(|(_, voters)| voters.clone());
        let role = facts.role(voters.as_ref(), found.quorum.as_ref());
        let is_observer =
            role == CopyRole::Unknown && disk.stat(&home.join(OBSERVER_MARKER)).await?.is_some();
        // The time in the snapshot of format is not that of a record.
        let snapshot = files.snapshot.as_ref().filter(|snapshot| snapshot.id.end_offset > Offset::ZERO);
        let snapshot_ms = snapshot.map(|snapshot| snapshot.last_contained_log_timestamp);
        let holder = DirLock::probe(&home);
        Ok(LogCopy {
            path: path.to_path_buf(),
            identity,
            role,
            is_observer,
            // If the lock cannot be checked, a node may use the directory.
            may_be_in_use: !matches!(holder, Ok(None)),
            running: holder.ok().flatten(),
            start: survey.plan.start,
            end: newest.end_offset,
            last_epoch: newest.epoch,
            newest_record_ms: facts.newest_ms.or(snapshot_ms),
            static_only_nodes: facts.static_only_nodes(),
            ends_with_static_restore: control.last_kraft_version() == 0
                && facts.restore_end == Some(newest.end_offset),
            vote: found.quorum,
            voters,
            kraft_version: control.last_kraft_version(),
            metadata_version: facts.state.metadata_version().map(|version| version.0),
            brokers: facts.brokers,
            controllers: facts.controllers,
            next_producer_id: facts.next_producer_id,
            open_transaction: facts.open_transaction,
            // A log that prepares space for its next appends ends with zeros. They are no torn write.
            torn: survey.truncate_at.filter(|at| at.data_end > at.position).map(|at| TornEnd {
                path: survey.segments[at.segment].path.clone(),
                position: at.position,
                reason: at.reason,
            }),
            lost_end: lost_end.filter(|end| *end > newest.end_offset),
            epochs: epochs_of(log_epochs, snapshot_end),
            files,
            fingerprint: FilesFingerprint { files: before, is_rest_empty: true },
        })
    }

    /// The newest epoch that its owner knows, from the log and from `quorum-state`.
    pub fn known_epoch(&self) -> Epoch {
        let voted = self.vote.as_ref().map_or(0, |vote| vote.leader_epoch);
        self.last_epoch.max(Epoch(voted))
    }

    /// The newest snapshot.
    pub fn snapshot(&self) -> Option<&CopiedSnapshot> {
        self.files.snapshot.as_ref()
    }

    /// Bytes that a restore copies.
    pub fn bytes(&self) -> u64 {
        let segments: u64 = self.files.segments.iter().map(|segment| segment.len).sum();
        segments + self.snapshot().map_or(0, |snapshot| snapshot.len)
    }

    /// True if a node has appended to the log or removed a part of it since the copy was read.
    pub(super) async fn has_changed(&self, disk: &dyn Disk) -> Result<bool, CopyError> {
        let is_rest_empty = match self.files.segments.last() {
            Some(last) => {
                let file = disk.open(&last.path, OpenHow::Read).await?;
                let rest = file.read_at(last.len, HEADER_BYTES, BytesMut::new()).await?;
                // After a torn write there were bytes before, but no batch.
                rest.iter().all(|byte| *byte == 0)
                    || (self.torn.is_some() && !is_batch(&*file, last.len, rest).await?)
            }
            None => true,
        };
        let now = FilesFingerprint { files: content_files(disk, &self.files.part_dir).await?, is_rest_empty };
        Ok(now != self.fingerprint)
    }
}

/// True if a complete batch begins at `position`. `head` are its first bytes.
async fn is_batch(file: &dyn File, position: u64, head: BytesMut) -> Result<bool, IoError> {
    let Ok(header) = BatchHeader::parse(&head) else { return Ok(false) };
    let (at, missing) = (position + head.len() as u64, header.size().saturating_sub(head.len()));
    let left = file.len().await?.saturating_sub(at);
    if missing as u64 > left {
        return Ok(false);
    }
    Ok(Batch::check(&file.read_at(at, missing, head).await?).is_ok())
}

/// Names and lengths of segments and snapshots.
async fn content_files(disk: &dyn Disk, part_dir: &Path) -> Result<Vec<(String, u64)>, CopyError> {
    let is_content = |name: &str| matches!(Name::parse(name), Name::Segment(_) | Name::Checkpoint { .. });
    let entries =
        list_through_links(disk, part_dir).await?.into_iter().filter(|entry| is_content(&entry.name));
    let mut files: Vec<(String, u64)> = entries.map(|entry| (entry.name, entry.len)).collect();
    files.sort();
    Ok(files)
}

/// The newest epoch in the vote file of a directory whose log cannot be used, or zero.
pub(super) async fn voted_epoch(disk: &dyn Disk, path: &Path) -> Result<Epoch, IoError> {
    let mut newest = Epoch::ZERO;
    for dir in [path.join(names::METADATA_PARTITION_DIR), path.to_path_buf()] {
        if let Some(bytes) = read_file(disk, &dir.join(names::QUORUM_STATE), 1 << 20).await?
            && let Ok(vote) = QuorumState::parse(&bytes)
        {
            newest = newest.max(Epoch(vote.leader_epoch));
        }
    }
    Ok(newest)
}

/// The log directory and the partition directory that `path` means.
async fn locate(disk: &dyn Disk, path: &Path) -> Result<(PathBuf, PathBuf), CopyError> {
    let is_dir = |entry: Option<kraftlog_io::Entry>| entry.is_some_and(|entry| entry.kind == EntryKind::Dir);
    let inside = path.join(names::METADATA_PARTITION_DIR);
    if is_dir(disk.stat(&inside).await?) {
        return Ok((path.to_path_buf(), inside));
    }
    if !is_dir(disk.stat(path).await?) {
        return Err(CopyError::NoLog { path: path.to_path_buf() });
    }
    let entries = disk.list(path).await?;
    let has_log =
        entries.iter().any(|e| matches!(Name::parse(&e.name), Name::Segment(_) | Name::Checkpoint { .. }));
    if !has_log {
        return Err(CopyError::NoLog { path: path.to_path_buf() });
    }
    let is_part_dir = path.ends_with(names::METADATA_PARTITION_DIR);
    let home = if is_part_dir { kraftlog_io::disk::parent(path) } else { path.to_path_buf() };
    Ok((home, path.to_path_buf()))
}

fn files(part_dir: &Path, survey: &Survey) -> CopyFiles {
    let snapshot = survey.plan.latest.and_then(|id| {
        let found = survey.inspected.iter().find(|one| one.id == id)?;
        let head = found.content.as_ref().ok()?;
        Some(CopiedSnapshot {
            id,
            last_contained_log_timestamp: head.last_contained_log_timestamp,
            path: checkpoint_path(part_dir, id),
            len: found.len,
        })
    });
    let mut segments: Vec<CopiedSegment> = match survey.plan.truncate_fully_to {
        Some(_) => Vec::new(),
        None => survey
            .segments
            .iter()
            .map(|known| CopiedSegment { base: known.base, path: known.path.clone(), len: known.valid })
            .collect(),
    };
    if let Some(snapshot) = &snapshot {
        // The snapshot contains all records before its end.
        let covered = segments.iter().rposition(|segment| segment.base <= snapshot.id.end_offset);
        segments.drain(..covered.unwrap_or(0));
    }
    CopyFiles { part_dir: part_dir.to_path_buf(), snapshot, segments }
}

/// The epochs of a copy: those of its log, or that of its snapshot where the log has no records.
fn epochs_of(log: &[EpochEntry], snapshot: Option<SnapshotId>) -> Vec<EpochEntry> {
    let mut epochs = log.to_vec();
    if let Some(id) = snapshot.filter(|id| id.end_offset > Offset::ZERO) {
        let last = id.end_offset.0 - 1;
        if epochs.first().is_none_or(|first| first.start_offset > last) {
            epochs.insert(0, EpochEntry { epoch: id.epoch.0, start_offset: last });
        }
    }
    epochs
}
