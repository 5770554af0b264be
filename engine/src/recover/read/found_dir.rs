//! The files in the partition directory: one listing, and the content of the small files. Nothing is written.

use crate::log_state::catalog::Catalog;
use crate::log_state::state::{STATE_BYTES_MAX, STATE_FILE, State};
use crate::log_state::state_record::{DecodedFile, STATE_RECORD_FILE, STATE_RECORD_FILE_BYTES_MAX};
use crate::log_state::vote::{Forgotten, NEW_VOTER_FILE, OwnId};
use crate::recover::read::kafka_signs;
use crate::recover::read::kafka_signs::KafkaSign;
use crate::recover::read::small_file::small_file;
use crate::values::config::LogConfig;
use crate::values::error::not_a_file;
use crate::values::ids::{NodeId, Offset, SnapshotId};
use crate::values::kind::LogKind;
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::StateFault;
use kraftlog_codecs::epochs::{EpochEntry, EpochsError};
use kraftlog_codecs::index::INDEX_BYTES_MAX;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names::Name;
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::quorum::{QuorumState, QuorumStateError, VersionData};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_codecs::{epochs, names};
use kraftlog_io::{Disk, Entry, EntryKind, IoError, Op};
use std::path::{Path, PathBuf};

/// A restore writes the new log here until it is complete.
pub const RESTORE_STAGE_DIR: &str = "kraftlog.new";
/// The first file exists while a restore moves the old files away, and the second while it moves the new files in.
pub const RESTORE_MARKS: [&str; 2] = ["kraftlog.restore-old", "kraftlog.restore-new"];

const SMALL_BYTES_MAX: usize = 16 << 20;

/// One segment file of a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FoundSegment {
    /// The offset in its name.
    pub base: Offset,
    /// The file.
    pub path: PathBuf,
    /// Its length in bytes, when it was listed.
    pub len: u64,
}

impl FoundSegment {
    /// A file of `len` bytes whose first batch must have the offset `base`.
    pub fn new(base: Offset, path: PathBuf, len: u64) -> FoundSegment {
        FoundSegment { base, path, len }
    }

    /// True if it is empty and begins inside of the log that ends at `end`: a roll failed, and the log continued.
    pub fn is_failed_roll(&self, end: Offset) -> bool {
        self.len == 0 && self.base < end
    }
}

/// The directory as it was found.
#[derive(Debug)]
pub(crate) struct FoundDir {
    pub(crate) entries: Vec<Entry>,
    pub(crate) segments: Vec<FoundSegment>,
    pub(crate) catalog: Catalog,
    /// The stored kind, or the one as which the directory is being opened.
    pub(crate) kind: Option<LogKind>,
    /// The content of `kraftlog.state`. In a store, it is combined with the state record.
    pub(crate) state: Option<State>,
    /// The state record is newer than `kraftlog.state`. A scan can then resume only at the `resume_point`.
    pub(crate) is_state_file_outdated: bool,
    pub(crate) resume_point: Option<State>,
    /// A store was discarding its whole log, so it has no segment.
    pub(crate) is_resetting: bool,
    pub(crate) state_fault: Option<StateFault>,
    pub(crate) quorum: Option<QuorumState>,
    /// The file with the state record of a store, or with the hard state of 0.2.0.
    pub(crate) record: Option<DecodedFile>,
    pub(crate) epochs: Result<Vec<EpochEntry>, EpochsError>,
    pub(crate) epochs_exist: bool,
    pub(crate) partition_metadata_exists: bool,
    /// The files with Kafka's producer state, including links that cannot be followed. This log removes such
    /// files, so each one shows that Kafka has used the directory since then.
    pub(crate) producer_snapshots: Vec<String>,
    pub(crate) kafka_sign: Option<KafkaSign>,
    /// Index files, sorted. Their segment may be missing.
    pub(crate) indexes: Vec<(Offset, String)>,
    /// The base offsets of the offset indexes that have the length to which a running Kafka preallocates
    /// them. No segment has enough entries to fill such a file.
    pub(crate) preallocated_indexes: Vec<Offset>,
    /// Temporary files, and files marked as deleted. Open removes them.
    pub(crate) temporary: Vec<String>,
    /// Names with a suffix of Kafka's that Kafka does not write. Open ignores them.
    pub(crate) malformed: Vec<String>,
    /// From `meta.properties` in the directory above. [`read_small_files`] does not read it.
    pub(crate) node_id: OwnId,
}

impl FoundDir {
    pub(crate) fn new_voter_mark(&self) -> Option<Forgotten> {
        let file = self.entries.iter().find(|entry| entry.name == NEW_VOTER_FILE)?;
        Some(Forgotten::of_file(file.len))
    }

    pub(crate) fn has_file(&self, name: &str) -> bool {
        self.entries.iter().any(|entry| entry.name == name)
    }

    pub(crate) fn is_store(&self) -> bool {
        self.kind.is_some_and(LogKind::is_store)
    }

    pub(super) fn set_kind(&mut self, kind: LogKind) {
        self.kind = Some(kind);
        // A store lacks Kafka's files by design, so their absence does not mean that Kafka wrote here.
        self.kafka_sign
            .take_if(|sign| kind.is_store() && (self.record.is_some() || *sign == KafkaSign::NewLog));
    }

    /// The base offset of the first segment, also if that must still be created.
    pub(crate) fn first_base(&self) -> Offset {
        self.segments
            .first()
            .map(|first| first.base)
            .or(self.store_state().map(|state| state.start))
            .unwrap_or(Offset::ZERO)
    }

    /// The state from whose last batch a scan can resume.
    pub(crate) fn resumable_state(&self) -> Option<&State> {
        if self.is_state_file_outdated { self.resume_point.as_ref() } else { self.current_state() }
    }

    /// A directory without files.
    pub(crate) fn empty() -> FoundDir {
        FoundDir {
            entries: Vec::new(),
            segments: Vec::new(),
            catalog: Catalog::default(),
            kind: None,
            state: None,
            is_state_file_outdated: false,
            resume_point: None,
            is_resetting: false,
            state_fault: None,
            quorum: None,
            record: None,
            epochs: Ok(Vec::new()),
            epochs_exist: false,
            partition_metadata_exists: false,
            producer_snapshots: Vec::new(),
            kafka_sign: None,
            indexes: Vec::new(),
            preallocated_indexes: Vec::new(),
            temporary: Vec::new(),
            malformed: Vec::new(),
            node_id: OwnId::None,
        }
    }

    /// The state file, unless Kafka has used the directory since it was written.
    pub(crate) fn current_state(&self) -> Option<&State> {
        self.state.as_ref().filter(|_| !self.kafka_was_here())
    }

    /// The snapshot that was replacing the log when the node stopped, as `kraftlog.state` records it. `None`
    /// also if the file of that snapshot is missing: the replacement has not removed anything then.
    pub(crate) fn intent(&self) -> Option<SnapshotId> {
        self.state.as_ref()?.intent.filter(|id| self.catalog.len_of(*id).is_some())
    }

    pub(crate) fn kafka_was_here(&self) -> bool {
        self.kafka_sign.is_some()
    }

    /// The offsets in the names of the producer snapshots.
    pub(crate) fn producer_ends(&self) -> impl Iterator<Item = Offset> {
        self.producer_snapshots.iter().filter_map(|name| match Name::parse(name) {
            Name::ProducerSnapshot(end) => Some(Offset(end)),
            _ => None,
        })
    }

    /// True if the epoch checkpoint has an epoch that begins after `end`.
    pub(crate) fn has_epoch_after(&self, end: Offset) -> bool {
        self.epochs.iter().flatten().any(|entry| entry.start_offset > end.0)
    }
}

/// Reads the small files of this listing. It continues after one that cannot be used, and returns the errors of such files.
pub(super) async fn read_small_files(
    disk: &dyn Disk,
    part_dir: &Path,
    entries: Vec<Entry>,
    config: &LogConfig,
) -> Result<(FoundDir, Vec<OpenError>), OpenError> {
    let mut found = FoundDir { catalog: Catalog::from_listing(part_dir, &entries)?, ..FoundDir::empty() };
    for entry in entries.iter().cloned() {
        let is_file = entry.kind == EntryKind::File;
        match Name::parse(&entry.name) {
            Name::Segment(base) => {
                let path = part_dir.join(&entry.name);
                if !is_file {
                    let cause = match entry.kind {
                        EntryKind::Dir => std::io::ErrorKind::IsADirectory.into(),
                        _ => not_a_file(),
                    };
                    return Err(IoError::new(Op::Open, path, cause).into());
                }
                found.segments.push(FoundSegment { base: Offset(base), path, len: entry.len });
            }
            Name::OffsetIndex(base) | Name::TimeIndex(base) | Name::TxnIndex(base) if is_file => {
                let is_preallocated =
                    entry.len == INDEX_BYTES_MAX as u64 && entry.name == names::offset_index_name(base);
                found.preallocated_indexes.extend(is_preallocated.then_some(Offset(base)));
                found.indexes.push((Offset(base), entry.name));
            }
            Name::ProducerSnapshot(_) if entry.kind != EntryKind::Dir => {
                found.producer_snapshots.push(entry.name);
            }
            Name::Deleted(..) | Name::Cleaned(..) | Name::Temporary if is_file => {
                found.temporary.push(entry.name);
            }
            Name::Foreign if RESTORE_MARKS.contains(&entry.name.as_str()) => {
                return Err(OpenError::RestoreInterrupted { path: part_dir.join(&entry.name) });
            }
            Name::Malformed | Name::Swap(..) => found.malformed.push(entry.name),
            Name::Foreign
                if is_file
                    && matches!(
                        entry.name.strip_suffix(".tmp"),
                        Some(STATE_FILE | NEW_VOTER_FILE | STATE_RECORD_FILE)
                    ) =>
            {
                found.temporary.push(entry.name);
            }
            _ => {}
        }
    }
    found.segments.sort_by_key(|segment| segment.base);
    found.indexes.sort();
    found.temporary.sort();
    read_state(disk, part_dir, &mut found).await?;
    found.kafka_sign =
        kafka_signs::find(&entries, &found.catalog, found.state.as_ref(), &found.preallocated_indexes);
    let results = [
        read_quorum(disk, part_dir, config, &mut found).await,
        read_state_record(disk, part_dir, &entries, &mut found).await,
        read_epochs(disk, part_dir, &mut found).await,
        check_partition_metadata(disk, part_dir).await.map(|exists| found.partition_metadata_exists = exists),
    ];
    Ok((FoundDir { entries, ..found }, results.into_iter().filter_map(Result::err).collect()))
}

/// The node id in `meta.properties`. A missing or damaged file is no error here: the start of a node checks
/// it, and a bare log needs none.
pub(super) async fn read_node_id(disk: &dyn Disk, log_dir: &Path) -> Result<OwnId, IoError> {
    let bytes = small_file(disk, &log_dir.join(names::META_PROPERTIES), SMALL_BYTES_MAX).await?;
    let Some(bytes) = bytes else { return Ok(OwnId::None) };

    let id = MetaProperties::parse(&bytes).ok().and_then(|properties| properties.node_id);
    Ok(id.filter(|id| *id >= 0).map_or(OwnId::Damaged, |id| OwnId::Known(NodeId(id))))
}

async fn read_state(disk: &dyn Disk, part_dir: &Path, found: &mut FoundDir) -> Result<(), OpenError> {
    if let Some(bytes) = small_file(disk, &part_dir.join(STATE_FILE), STATE_BYTES_MAX).await? {
        match State::decode(&bytes) {
            Ok(state) => found.state = Some(state),
            Err(fault) => found.state_fault = Some(fault),
        }
    }
    Ok(())
}

async fn read_quorum(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    found: &mut FoundDir,
) -> Result<(), OpenError> {
    let path = part_dir.join(names::QUORUM_STATE);
    let Some(bytes) = small_file(disk, &path, SMALL_BYTES_MAX).await? else { return Ok(()) };
    let state = match QuorumState::parse(&bytes) {
        Ok(state) => state,
        Err(QuorumStateError::UnsupportedVersion { version }) => {
            return Err(OpenError::UnsupportedQuorumStateVersion { path, version });
        }
        Err(cause) => return Err(OpenError::QuorumStateInvalid { path, cause }),
    };
    if let (VersionData::V0 { cluster_id, .. }, Some(expected)) = (&state.version_data, &config.cluster_id)
        && !cluster_id.is_empty()
        && cluster_id != expected
    {
        let (expected, found) = (expected.clone(), cluster_id.clone());
        return Err(OpenError::ClusterIdMismatch { path, expected, found });
    }
    found.quorum = Some(state);
    Ok(())
}

async fn read_state_record(
    disk: &dyn Disk,
    part_dir: &Path,
    entries: &[Entry],
    found: &mut FoundDir,
) -> Result<(), OpenError> {
    let (kind, named) = found.state.as_ref().map_or((None, 0), |state| (state.kind, state.record_number));
    let exists = entries.iter().any(|entry| entry.name == STATE_RECORD_FILE);
    // A KRaft log of 0.2.0 can have this file, and ignores it.
    if (named == 0 && !exists) || kind == Some(LogKind::Kraft) {
        return Ok(());
    }

    let path = part_dir.join(STATE_RECORD_FILE);
    let file = small_file(disk, &path, STATE_RECORD_FILE_BYTES_MAX).await?;
    let record = file.as_deref().and_then(DecodedFile::decode).filter(|record| record.number() >= named);
    found.record = Some(record.ok_or(OpenError::StateRecordLost { path, exists: file.is_some() })?);
    Ok(())
}

async fn read_epochs(disk: &dyn Disk, part_dir: &Path, found: &mut FoundDir) -> Result<(), OpenError> {
    let path = part_dir.join(names::LEADER_EPOCH_CHECKPOINT);
    let Some(bytes) = small_file(disk, &path, SMALL_BYTES_MAX).await? else { return Ok(()) };
    found.epochs_exist = true;
    found.epochs = epochs::parse(&bytes);
    match &found.epochs {
        Err(cause @ EpochsError::UnknownVersion { .. }) => {
            Err(OpenError::EpochCacheInvalid { path, cause: cause.clone() })
        }
        _ => Ok(()),
    }
}

async fn check_partition_metadata(disk: &dyn Disk, part_dir: &Path) -> Result<bool, OpenError> {
    let path = part_dir.join(names::PARTITION_METADATA);
    let Some(bytes) = small_file(disk, &path, SMALL_BYTES_MAX).await? else { return Ok(false) };
    match PartitionMetadata::parse(&bytes) {
        Ok(found) if found.topic_id == Uuid::METADATA_TOPIC => Ok(true),
        Ok(found) => Err(OpenError::OtherTopic { path, found: found.topic_id }),
        Err(cause) => Err(OpenError::PartitionMetadataInvalid { path, cause }),
    }
}
