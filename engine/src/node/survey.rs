//! The other files in a log directory, besides `meta.properties`.
//!
//! Only names and sizes are read, in the log directory itself and in the metadata partition directory.
//! Directories that do not belong to Kafka are not opened. This file writes nothing.

use super::ensemble::{DirState, Ensemble};
use crate::log_state::state_record::STATE_RECORD_FILE;
use crate::recover::read::found_dir::RESTORE_STAGE_DIR;
use kraftlog_codecs::meta_properties::MetaVersion;
use kraftlog_codecs::names::{self, Name, PartitionDir};
use kraftlog_io::{Disk, EntryKind, IoError};
use std::path::PathBuf;

/// The content of a directory that has no valid identity.
#[derive(Debug, Clone, Default)]
pub(crate) struct DirSurvey {
    /// The log directory.
    pub(crate) path: PathBuf,
    /// A log, a topic, or a vote, with a description. A directory that has one of them is never new.
    pub(crate) data: Option<(PathBuf, &'static str)>,
    /// What a restore has left that stopped early.
    pub(crate) unfinished_restore: Option<PathBuf>,
    /// True if there is a `bootstrap.checkpoint`.
    pub(crate) legacy_bootstrap: bool,
    /// True if there is a metadata partition directory.
    pub(crate) partition_dir: bool,
    /// Unknown directories, without `lost+found` and hidden ones.
    pub(crate) foreign: Vec<String>,
}

/// Surveys all directories without a valid identity: those without `meta.properties`, and those with version
/// 0 and no cluster id, which belong to a cluster with ZooKeeper.
pub(crate) async fn survey(disk: &dyn Disk, ensemble: &Ensemble) -> Result<Vec<DirSurvey>, IoError> {
    let mut surveys = Vec::new();
    for dir in ensemble.dirs() {
        let has_no_cluster = match &dir.state {
            DirState::Blank | DirState::Interrupted(_) => true,
            DirState::Props(props) => props.version == MetaVersion::V0 && props.cluster_id.is_none(),
            DirState::Missing | DirState::Error(_) => false,
        };
        if has_no_cluster {
            surveys.push(survey_dir(disk, dir.path.clone()).await?);
        }
    }
    Ok(surveys)
}

async fn survey_dir(disk: &dyn Disk, path: PathBuf) -> Result<DirSurvey, IoError> {
    let mut survey = DirSurvey { path, ..DirSurvey::default() };
    let mut entries = disk.list(&survey.path).await?;
    entries.sort_by(|a, b| a.name.cmp(&b.name));
    let mut topic = None;
    for entry in entries {
        let kind = match entry.kind {
            // A link to another disk, for example.
            EntryKind::Other => {
                disk.stat(&survey.path.join(&entry.name)).await?.map_or(entry.kind, |at| at.kind)
            }
            kind => kind,
        };
        match kind {
            EntryKind::File if entry.name == names::BOOTSTRAP_CHECKPOINT => survey.legacy_bootstrap = true,
            EntryKind::Dir if entry.name == names::METADATA_PARTITION_DIR => survey.partition_dir = true,
            EntryKind::Dir if PartitionDir::parse(&entry.name).is_some() => {
                topic.get_or_insert(entry.name);
            }
            EntryKind::Dir if !entry.name.starts_with('.') && entry.name != "lost+found" => {
                survey.foreign.push(entry.name);
            }
            _ => {}
        }
    }
    if let Some(name) = topic {
        survey.data = Some((survey.path.join(name), "a partition of a topic"));
    }
    if survey.partition_dir {
        let dir = survey.path.join(names::METADATA_PARTITION_DIR);
        let mut entries = disk.list(&dir).await?;
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        let stage = entries.iter().find(|entry| entry.name == RESTORE_STAGE_DIR);
        survey.unfinished_restore = stage.map(|entry| dir.join(&entry.name));
        let metadata = entries.iter().find_map(|entry| {
            let what = match Name::parse(&entry.name) {
                Name::Segment(_) if entry.len > 0 || entry.kind == EntryKind::Other => "a metadata log",
                // An interrupted format leaves the zero checkpoint, so it does not count as data.
                Name::Checkpoint { end_offset, epoch } if (end_offset, epoch) != (0, 0) => "a checkpoint",
                Name::QuorumState => "a vote",
                Name::Foreign if entry.name == STATE_RECORD_FILE => "the state of a WAL or a Raft store",
                _ => return None,
            };
            Some((dir.join(&entry.name), what))
        });
        survey.data = metadata.or(survey.data);
    }
    Ok(survey)
}
