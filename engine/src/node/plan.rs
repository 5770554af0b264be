//! The plan of a start: all decisions, without I/O.
//!
//! | `meta.properties` | broker, observer controller | bootstrap controller |
//! | --- | --- | --- |
//! | in no directory | written, with a new `directory.id` | refused: must be formatted |
//! | version 2 without `cluster.id` | the node learns the id later | refused, unless the caller gives the id |
//! | in some directories, and none has a `cluster.id` | an interrupted first start: the others are written | refused |
//! | in some directories, with a `cluster.id` | refused: a disk is lost, or new | refused |
//! | in all directories, some of them without a `cluster.id` | completed from the others | completed from the others |
//! | complete | not changed | not changed |
//! | version 0 without `cluster.id` | refused | refused |
//! | two cluster ids, another node id, an id of two directories | refused | refused |
//! | a format was interrupted | refused: format again | refused: format again |
//! | not readable, in the metadata directory | refused | refused |
//! | not readable, in a data directory | the directory is offline | the directory is offline |
//!
//! A directory that has data, but no `meta.properties`, is never new: the start is refused. So is the start of a voter
//! whose metadata directory has lost its `directory.id`.

use super::cluster_id;
use super::ensemble::{DirState, IdentityError, LogDir, LogDirError};
use super::error::{StartError, list};
use super::findings::{StartFindings, StartRole};
use crate::values::ids::NodeId;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::uuid::Uuid;
use std::fmt;
use std::path::{Path, PathBuf};

/// What a start does with the log directories.
#[derive(Debug, Clone)]
pub struct StartPlan {
    cluster_id: Option<String>,
    files: Vec<PlannedFile>,
    offline: Vec<OfflineDir>,
    warnings: Vec<StartWarning>,
}

/// The `meta.properties` of one log directory.
#[derive(Debug, Clone)]
pub struct PlannedFile {
    /// The log directory.
    pub dir: PathBuf,
    /// The content that was found. `None` if there is no file.
    pub found: Option<MetaProperties>,
    /// The content after the start.
    pub props: MetaProperties,
}

impl PlannedFile {
    /// Returns true if the start writes the file.
    pub fn needs_write(&self) -> bool {
        self.found.as_ref() != Some(&self.props)
    }
}

/// A log directory that the node does not use before its next start.
#[derive(Debug, Clone)]
pub struct OfflineDir {
    /// The log directory.
    pub path: PathBuf,
    /// The reason.
    pub cause: LogDirError,
}

/// A message for the operator that does not stop the start.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum StartWarning {
    /// No directory has a `meta.properties`.
    NoIdentity {
        /// All log directories that are usable.
        dirs: Vec<PathBuf>,
        /// The node.
        node_id: NodeId,
        /// What it is to the metadata quorum.
        role: StartRole,
    },
}

impl StartWarning {
    /// Returns a short name of the warning, for programs.
    pub fn name(&self) -> &'static str {
        match self {
            StartWarning::NoIdentity { .. } => "NoIdentity",
        }
    }
}

impl fmt::Display for StartWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartWarning::NoIdentity { dirs, node_id, role } => {
                write!(
                    f,
                    "no log directory of node {node_id} has a meta.properties ({}): this is its first start, or a disk is \
                     lost or not mounted",
                    list(dirs)
                )?;
                if *role == StartRole::ObserverController {
                    f.write_str("; a first controller of a new cluster must be formatted")?;
                }
                Ok(())
            }
        }
    }
}

impl StartPlan {
    /// Returns the cluster id, if the files or the caller know it.
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// Returns the `meta.properties` of all usable directories, in the order in which they are written. The metadata
    /// directory is last.
    pub fn files(&self) -> &[PlannedFile] {
        &self.files
    }

    /// Returns the data directories that are not usable.
    pub fn offline(&self) -> &[OfflineDir] {
        &self.offline
    }

    /// Returns the warnings for the operator.
    pub fn warnings(&self) -> &[StartWarning] {
        &self.warnings
    }
}

impl StartFindings {
    /// Decides what a start does. `cluster_id` is the id that the caller expects, and `random` is for new directory ids.
    ///
    /// # Errors
    /// [`StartError`], if the start would be refused.
    pub fn plan(
        &self,
        cluster_id: Option<&str>,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<StartPlan, StartError> {
        // Kafka runs with any id, and a copy must take that of its cluster. Only ASCII is read back as it was written.
        if let Some(id) = cluster_id.filter(|id| !(self.is_copy && id.is_ascii()))
            && let Some(reason) = cluster_id::fault(id)
        {
            return Err(StartError::InvalidClusterId { id: id.to_owned(), reason });
        }
        self.check_dirs()?;
        self.ensemble.verify(cluster_id, Some(self.node_id))?;
        self.check_blank()?;
        let stored = self.ensemble.formatted().find_map(|(_, props)| props.cluster_id.as_deref());
        let cluster_id = stored.or(cluster_id);
        self.check_identities(cluster_id)?;
        Ok(StartPlan {
            cluster_id: cluster_id.map(str::to_owned),
            files: self.completed(cluster_id, random),
            offline: self.offline(),
            warnings: self.warnings(),
        })
    }

    /// Refuses directories that are not usable, or that belong to something else than a new node.
    fn check_dirs(&self) -> Result<(), StartError> {
        if let Some(error) = &self.wrong_kind {
            return Err(StartError::Dir(error.clone()));
        }

        let metadata_dir = self.ensemble.metadata_dir();
        if let Some(LogDir { path, state: DirState::Error(cause) }) = self.ensemble.dir(metadata_dir) {
            return Err(StartError::MetadataDirUnavailable { dir: path.clone(), cause: cause.clone() });
        }
        for blank in &self.blank {
            if let Some(path) = &blank.unfinished_restore {
                return Err(StartError::UnfinishedRestore { path: path.clone() });
            }
            if let Some((path, what)) = &blank.data {
                let (dir, path) = (blank.path.clone(), path.clone());
                return Err(StartError::DirectoryHasData { dir, path, what });
            }
        }
        match &self.misplaced_log {
            Some(found) => Err(StartError::UnexpectedMetadataLog {
                found: found.clone(),
                metadata_dir: metadata_dir.to_path_buf(),
            }),
            None => Ok(()),
        }
    }

    /// Refuses directories without `meta.properties`, unless this is the first start of a node that may learn its
    /// cluster.
    fn check_blank(&self) -> Result<(), StartError> {
        let dirs: Vec<PathBuf> = self.unformatted_dirs().map(absolute).collect();
        if dirs.is_empty() {
            return Ok(());
        }
        // The format knows the cluster of this node, and the node must not forget it.
        let is_interrupted = |dir: &LogDir| matches!(dir.state, DirState::Interrupted(_));
        if self.ensemble.dirs().iter().any(is_interrupted) {
            return Err(StartError::FormatInterrupted { dirs });
        }
        // An interrupted first start leaves only files of version 2 without a cluster id, see `start::execute`.
        let knows_a_cluster =
            |props: &MetaProperties| props.version != MetaVersion::V2 || props.cluster_id.is_some();
        if self.ensemble.formatted().any(|(_, props)| knows_a_cluster(props)) {
            return Err(StartError::PartlyFormatted { dirs });
        }
        if self.role == StartRole::BootstrapController {
            return Err(StartError::NotFormatted { dirs });
        }
        Ok(())
    }

    fn check_identities(&self, cluster_id: Option<&str>) -> Result<(), StartError> {
        for (dir, props) in self.ensemble.formatted() {
            let path = dir.meta_path();
            if props.node_id.is_none() {
                return Err(IdentityError::NodeIdMissing { path }.into());
            }
            let may_lack_its_cluster = props.version == MetaVersion::V2
                && (cluster_id.is_some() || self.role != StartRole::BootstrapController);
            if props.cluster_id.is_none() && !may_lack_its_cluster {
                return Err(IdentityError::ClusterIdMissing { path }.into());
            }
        }
        match &self.recorded_id {
            Ok(None) => Ok(()),
            Ok(Some(id)) => {
                let dir = self.ensemble.metadata_dir().to_path_buf();
                Err(StartError::VoterLostItsDirectoryId { dir, node_id: self.node_id, recorded: *id })
            }
            Err(cause) => Err(StartError::Log(cause.clone())),
        }
    }

    fn unformatted_dirs(&self) -> impl Iterator<Item = &Path> {
        let is_blank = |dir: &&LogDir| match dir.state {
            DirState::Blank | DirState::Missing | DirState::Interrupted(_) => true,
            DirState::Props(_) | DirState::Error(_) => false,
        };
        self.ensemble.dirs().iter().filter(is_blank).map(|dir| dir.path.as_path())
    }

    /// Adds what is missing: the file itself, a new `directory.id`, and the cluster id.
    fn completed(&self, cluster_id: Option<&str>, random: &mut dyn FnMut() -> u64) -> Vec<PlannedFile> {
        let mut new_ids: Vec<Uuid> = Vec::new();
        let mut files = Vec::new();
        for dir in self.ensemble.dirs().iter().filter(|dir| !matches!(dir.state, DirState::Error(_))) {
            let found = dir.props().cloned();
            let mut props = found.clone().unwrap_or(MetaProperties {
                version: MetaVersion::V2,
                cluster_id: None,
                node_id: Some(self.node_id.0),
                directory_id: None,
            });
            if props.directory_id.is_none() {
                let id = self.ensemble.new_directory_id(&new_ids, random);
                new_ids.push(id);
                props.directory_id = Some(id);
            }
            if let Some(id) = cluster_id {
                props.set_cluster_id(id);
            }
            files.push(PlannedFile { dir: dir.path.clone(), found, props });
        }
        files.sort_by_key(|file| file.dir == self.ensemble.metadata_dir());
        files
    }

    fn offline(&self) -> Vec<OfflineDir> {
        let offline = |dir: &LogDir| match &dir.state {
            DirState::Error(cause) => Some(OfflineDir { path: dir.path.clone(), cause: cause.clone() }),
            _ => None,
        };
        self.ensemble.dirs().iter().filter_map(offline).collect()
    }

    fn warnings(&self) -> Vec<StartWarning> {
        let mut warnings = Vec::new();
        if self.ensemble.formatted().next().is_none() {
            let dirs = self.unformatted_dirs().map(absolute).collect();
            warnings.push(StartWarning::NoIdentity { dirs, node_id: self.node_id, role: self.role });
        }
        warnings
    }
}

fn absolute(dir: &Path) -> PathBuf {
    std::path::absolute(dir).unwrap_or_else(|_| dir.to_path_buf())
}
