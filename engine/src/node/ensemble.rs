//! The `meta.properties` of all log directories of a node.
//!
//! [`Ensemble::load`] puts every directory into one of five states and never fails. [`Ensemble::verify`]
//! checks that all files belong to the same node. This file writes nothing.

use crate::values::ids::NodeId;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaPropertiesError};
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::disk::read_file;
use kraftlog_io::{Disk, EntryKind, IoError, Op};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Larger files are not read. A real one has less than 1 KiB.
pub const META_PROPERTIES_BYTES_MAX: usize = 1 << 20;

/// The `meta.properties` of a directory that is being formatted. Format renames it when everything else is complete.
pub(crate) const FORMAT_MARKER: &str = "kraftlog.format";
/// The name of `meta.properties` while a broker joins a restored cluster.
pub const JOINING_IDENTITY: &str = "kraftlog.joining";
/// The journal of its last join.
pub const JOIN_JOURNAL: &str = "kraftlog.join";
/// What to do after [`LogDirError::JoinInterrupted`].
pub const JOIN_INTERRUPTED: &str = "a `kraftlog restore --join` has not ended; run the same command again, and do not give this directory another meta.properties";
/// What to do after [`IdentityError::SameDirectory`].
pub const USE_ONE_NAME: &str = "use only one of these names in log.dirs and metadata.log.dir";

/// All log directories of a node, sorted by path. The name is that of Kafka's `MetaPropertiesEnsemble`.
#[derive(Debug, Clone)]
pub struct Ensemble {
    metadata_dir: PathBuf,
    dirs: Vec<LogDir>,
    /// See [`check_distinct`].
    distinct: Result<(), IdentityError>,
}

/// One log directory and its state.
#[derive(Debug, Clone)]
pub struct LogDir {
    /// The path as configured.
    pub path: PathBuf,
    /// The state of the directory.
    pub state: DirState,
}

impl LogDir {
    /// Returns the path of its `meta.properties`.
    pub fn meta_path(&self) -> PathBuf {
        self.path.join(names::META_PROPERTIES)
    }

    /// Returns the identity that this directory has, or will have after an interrupted format, and the file with it.
    fn identity(&self) -> Option<(PathBuf, &MetaProperties)> {
        match &self.state {
            DirState::Props(props) => Some((self.meta_path(), props)),
            DirState::Interrupted(props) => Some((self.path.join(FORMAT_MARKER), props)),
            DirState::Blank | DirState::Missing | DirState::Error(_) => None,
        }
    }

    /// Returns the identity that this directory will have after an interrupted format.
    pub(crate) fn interrupted(&self) -> Option<&MetaProperties> {
        match &self.state {
            DirState::Interrupted(props) => Some(props),
            _ => None,
        }
    }

    /// Returns the content of its `meta.properties`, if the file exists and is valid.
    pub fn props(&self) -> Option<&MetaProperties> {
        match &self.state {
            DirState::Props(props) => Some(props),
            _ => None,
        }
    }

    /// Returns true if its `meta.properties` has version 0 and lacks the id of the broker or of the cluster. No KRaft node starts on
    /// it. With both ids, version 0 is as good as version 1: Kafka keeps it on a broker that was migrated from ZooKeeper.
    pub fn is_legacy(&self) -> bool {
        self.props().is_some_and(MetaProperties::is_legacy)
    }
}

/// The state of a log directory.
#[derive(Debug, Clone)]
pub enum DirState {
    /// The directory has a valid `meta.properties`.
    Props(MetaProperties),
    /// The directory exists, but has no `meta.properties`.
    Blank,
    /// A format of the directory was interrupted. It is not complete, and no node may use it. If the same format runs
    /// again, the directory gets this identity.
    Interrupted(MetaProperties),
    /// The directory does not exist.
    Missing,
    /// The directory is not usable.
    Error(LogDirError),
}

/// Why a log directory is not usable.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LogDirError {
    /// The path is not a directory.
    #[error("{} is not a directory", path.display())]
    NotADirectory {
        /// The path.
        path: PathBuf,
    },
    /// Its `meta.properties` is invalid.
    #[error("{}: {cause}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The reason.
        #[source]
        cause: MetaPropertiesError,
    },
    /// The directory or its `meta.properties` could not be read.
    #[error("{error}: {}", error.cause)]
    Io {
        /// The failed operation.
        error: IoError,
    },
    /// A broker stopped while it moved files to join a restored cluster. A start could lose records.
    #[error("{}: {JOIN_INTERRUPTED}", path.display())]
    JoinInterrupted {
        /// The file that has the identity meanwhile.
        path: PathBuf,
    },
}

impl LogDirError {
    /// Returns a short name of the error, for programs.
    pub fn name(&self) -> &'static str {
        match self {
            LogDirError::NotADirectory { .. } | LogDirError::Io { .. } => "LogDirUnavailable",
            LogDirError::JoinInterrupted { .. } => "JoinInterrupted",
            LogDirError::Malformed { cause, .. } => match cause {
                MetaPropertiesError::EmptyMetaProperties => "EmptyMetaProperties",
                MetaPropertiesError::UnsupportedMetaVersion { .. } => "UnsupportedMetaVersion",
                MetaPropertiesError::ClusterIdMissing => "ClusterIdMissing",
                _ => "MetaPropertiesInvalid",
            },
        }
    }
}

/// Why the log directories do not belong to one node. `Display` is Kafka's message, if Kafka has one.
#[derive(Debug, Clone, thiserror::Error)]
pub enum IdentityError {
    /// The directory belongs to another cluster.
    #[error(
        "Invalid cluster.id in: {}. Expected \"{}\", but read \"{}\"",
        path.display(), expected.escape_debug(), found.escape_debug()
    )]
    ClusterIdMismatch {
        /// The file.
        path: PathBuf,
        /// The requested id, or that of the first directory.
        expected: String,
        /// The id in the file.
        found: String,
    },
    /// The file has no cluster id, but needs one.
    #[error("cluster ID not found in {}", path.display())]
    ClusterIdMissing {
        /// The file.
        path: PathBuf,
    },
    /// The directory belongs to another node.
    #[error(
        "Stored node id {found} doesn't match previous node id {expected} in {}. If you moved your data, \
         make sure your configured node id matches. If you intend to create a new node, you should remove \
         all data in your data directories.",
        path.display()
    )]
    NodeIdMismatch {
        /// The file.
        path: PathBuf,
        /// The configured id.
        expected: NodeId,
        /// The id in the file.
        found: NodeId,
    },
    /// The file has no node id.
    #[error("node ID not found in {}", path.display())]
    NodeIdMissing {
        /// The file.
        path: PathBuf,
    },
    /// The directory has one of the reserved ids.
    #[error("Invalid reserved directory ID {id} found in {}", dir.display())]
    ReservedDirectoryId {
        /// The directory.
        dir: PathBuf,
        /// Its id.
        id: Uuid,
    },
    /// Two directories have the same id. Usually, one is a copy of the other.
    #[error(
        "Duplicate directory ID {id} found. It was the ID of {}, but also of {}",
        first.display(), second.display()
    )]
    DuplicateDirectoryId {
        /// The id.
        id: Uuid,
        /// The first directory.
        first: PathBuf,
        /// The second directory.
        second: PathBuf,
    },
    /// Two paths lead to one directory, for example through a link or a second mount.
    #[error("{} and {} are the same directory", first.display(), second.display())]
    #[non_exhaustive]
    SameDirectory {
        /// One path.
        first: PathBuf,
        /// The other path.
        second: PathBuf,
    },
}

impl IdentityError {
    /// Returns a short name of the error, for programs.
    pub fn name(&self) -> &'static str {
        match self {
            IdentityError::ClusterIdMismatch { .. } => "ClusterIdMismatch",
            IdentityError::ClusterIdMissing { .. } => "ClusterIdMissing",
            IdentityError::NodeIdMismatch { .. } => "NodeIdMismatch",
            IdentityError::NodeIdMissing { .. } => "MetaPropertiesInvalid",
            IdentityError::ReservedDirectoryId { .. } => "MetaPropertiesInvalid",
            IdentityError::DuplicateDirectoryId { .. } | IdentityError::SameDirectory { .. } => {
                "DuplicateDirectoryId"
            }
        }
    }

    /// Returns hints and the next step, one line each.
    pub fn details(&self) -> Vec<String> {
        match self {
            IdentityError::ClusterIdMismatch { path, .. } | IdentityError::NodeIdMismatch { path, .. }
                if path.ends_with(FORMAT_MARKER) =>
            {
                vec![format!(
                    "a format with other ids was interrupted; run it again, or delete {} to begin a new one; nothing \
                     was changed",
                    path.display()
                )]
            }
            IdentityError::ClusterIdMismatch { path, expected, found } => {
                let mut lines = Vec::new();
                let same = match (expected.parse::<Uuid>(), found.parse::<Uuid>()) {
                    (Ok(a), Ok(b)) => a == b,
                    _ => false,
                };
                if same {
                    lines.push("hint: same 16 bytes, different last character".to_owned());
                } else if expected.trim() == found.trim() {
                    lines.push("hint: only the blanks around the id differ".to_owned());
                }
                lines.push(format!(
                    "use the id \"{}\", or empty {} if you do not need its data; nothing was changed",
                    found.escape_debug(),
                    kraftlog_io::disk::parent(path).display()
                ));
                lines.push(
                    "if another directory has the other id, the disk of another cluster may be mounted"
                        .to_owned(),
                );
                lines
            }
            IdentityError::NodeIdMismatch { expected, found, .. } => vec![format!(
                "configured node.id {expected}, stored {found}: set node.id={found} to use this data; empty the \
                 directory only for a new node"
            )],
            IdentityError::DuplicateDirectoryId { .. } => vec![
                "if one is a copy of the other, remove the copy from log.dirs; if --initial-controllers has this id, \
                 use another one there; nothing was changed"
                    .to_owned(),
            ],
            IdentityError::SameDirectory { .. } => vec![USE_ONE_NAME.to_owned()],
            IdentityError::ReservedDirectoryId { .. } => {
                vec!["the first 100 ids have a special meaning in Kafka; nothing was changed".to_owned()]
            }
            IdentityError::ClusterIdMissing { path } | IdentityError::NodeIdMissing { path } => {
                vec![format!("add the missing line to {}; nothing was changed", path.display())]
            }
        }
    }
}

impl Ensemble {
    /// Reads the `meta.properties` of every directory. `dirs` must be sorted and without duplicates, see
    /// [`NodeConfig::all_dirs`](super::NodeConfig::all_dirs).
    pub async fn load(disk: &dyn Disk, dirs: &[PathBuf], metadata_dir: &Path) -> Ensemble {
        let mut loaded = Vec::with_capacity(dirs.len());
        for path in dirs {
            let state = load_dir(disk, path).await.unwrap_or_else(DirState::Error);
            loaded.push(LogDir { path: path.clone(), state });
        }
        let distinct = check_distinct(disk, dirs).await;
        Ensemble { metadata_dir: metadata_dir.to_path_buf(), dirs: loaded, distinct }
    }

    /// Fails if two of the paths lead to one directory.
    pub(crate) fn check_distinct(&self) -> Result<(), IdentityError> {
        self.distinct.clone()
    }

    /// Returns all directories, sorted by path.
    pub fn dirs(&self) -> &[LogDir] {
        &self.dirs
    }

    /// Returns the metadata directory.
    pub fn metadata_dir(&self) -> &Path {
        &self.metadata_dir
    }

    /// Fails if a directory was not read because file handles or memory were short. Such a directory must not count as broken.
    pub(crate) fn check_no_shortage(&self) -> Result<(), IoError> {
        for dir in &self.dirs {
            if let DirState::Error(LogDirError::Io { error }) = &dir.state
                && error.is_shortage()
            {
                return Err(error.clone());
            }
        }
        Ok(())
    }

    /// Returns the directory at `path`.
    pub fn dir(&self, path: &Path) -> Option<&LogDir> {
        self.dirs.iter().find(|dir| dir.path == path)
    }

    /// Returns the directories that have a valid `meta.properties`, with its content.
    pub fn formatted(&self) -> impl Iterator<Item = (&LogDir, &MetaProperties)> {
        self.dirs.iter().filter_map(|dir| Some((dir, dir.props()?)))
    }

    /// Checks that all valid files have the same cluster id, the same node id, and different directory ids.
    /// Without an expected id, the files are compared with the first one that has it. This includes the ids of an
    /// interrupted format.
    ///
    /// # Errors
    /// Two paths of one directory, or else the first difference, in the order of the paths.
    pub fn verify(&self, cluster_id: Option<&str>, node_id: Option<NodeId>) -> Result<(), IdentityError> {
        self.check_distinct()?;

        let mut cluster_id = cluster_id;
        let mut node_id = node_id;
        let mut ids: Vec<(Uuid, &Path)> = Vec::new();
        for (dir, (path, props)) in self.dirs.iter().filter_map(|dir| Some((dir, dir.identity()?))) {
            if let Some(found) = props.cluster_id.as_deref() {
                let expected = *cluster_id.get_or_insert(found);
                if expected != found {
                    return Err(IdentityError::ClusterIdMismatch {
                        path,
                        expected: expected.to_owned(),
                        found: found.to_owned(),
                    });
                }
            }
            if let Some(found) = props.node_id.map(NodeId) {
                let expected = *node_id.get_or_insert(found);
                if expected != found {
                    return Err(IdentityError::NodeIdMismatch { path, expected, found });
                }
            }
            if let Some(id) = props.directory_id {
                if id.is_reserved_directory() {
                    return Err(IdentityError::ReservedDirectoryId { dir: dir.path.clone(), id });
                }
                if let Some((_, first)) = ids.iter().find(|(other, _)| *other == id) {
                    return Err(IdentityError::DuplicateDirectoryId {
                        id,
                        first: first.to_path_buf(),
                        second: dir.path.clone(),
                    });
                }
                ids.push((id, &dir.path));
            }
        }
        Ok(())
    }

    /// Checks that no other directory has the id that the directory at `path` will get.
    pub(crate) fn check_new_directory_id(&self, path: &Path, id: Uuid) -> Result<(), IdentityError> {
        match self.with_directory_id(id).find(|dir| dir.path != path) {
            Some(other) => Err(IdentityError::DuplicateDirectoryId {
                id,
                first: other.path.clone(),
                second: path.to_path_buf(),
            }),
            None => Ok(()),
        }
    }

    /// Returns a random directory id that is not in `used` and that no directory has.
    pub fn new_directory_id(&self, used: &[Uuid], random: &mut dyn FnMut() -> u64) -> Uuid {
        loop {
            let id = Uuid::random(&mut *random);
            if !used.contains(&id) && self.with_directory_id(id).next().is_none() {
                return id;
            }
        }
    }

    fn with_directory_id(&self, id: Uuid) -> impl Iterator<Item = &LogDir> {
        let has_id =
            move |dir: &&LogDir| dir.identity().is_some_and(|(_, props)| props.directory_id == Some(id));
        self.dirs.iter().filter(has_id)
    }
}

/// Fails if two of the paths lead to one directory. Those that do not exist, or cannot be read, are left out.
pub(crate) async fn check_distinct(disk: &dyn Disk, dirs: &[PathBuf]) -> Result<(), IdentityError> {
    if dirs.len() < 2 {
        return Ok(());
    }

    let mut paths = BTreeMap::new();
    for path in dirs {
        if let Ok(Some(id)) = disk.dir_id(path).await
            && let Some(first) = paths.insert(id, path)
        {
            return Err(IdentityError::SameDirectory { first: first.clone(), second: path.clone() });
        }
    }
    Ok(())
}

async fn load_dir(disk: &dyn Disk, dir: &Path) -> Result<DirState, LogDirError> {
    match disk.stat(dir).await {
        Ok(None) => return Ok(DirState::Missing),
        Ok(Some(entry)) if entry.kind == EntryKind::Dir => {}
        Ok(Some(_)) => return Err(LogDirError::NotADirectory { path: dir.to_path_buf() }),
        Err(error) if is_not_a_directory(&error) => {
            return Err(LogDirError::NotADirectory { path: kraftlog_io::disk::parent(&error.path) });
        }
        Err(error) => return Err(LogDirError::Io { error }),
    }
    let path = dir.join(JOINING_IDENTITY);
    if matches!(disk.stat(&path).await, Ok(Some(_))) {
        return Err(LogDirError::JoinInterrupted { path });
    }
    if let Some(props) = load_identity(disk, dir.join(names::META_PROPERTIES)).await? {
        return Ok(DirState::Props(props));
    }
    let interrupted = load_identity(disk, dir.join(FORMAT_MARKER)).await?;
    Ok(interrupted.map_or(DirState::Blank, DirState::Interrupted))
}

async fn load_identity(disk: &dyn Disk, path: PathBuf) -> Result<Option<MetaProperties>, LogDirError> {
    match read_file(disk, &path, META_PROPERTIES_BYTES_MAX).await {
        Ok(None) => Ok(None),
        Ok(Some(bytes)) => match MetaProperties::parse(&bytes) {
            Ok(props) => Ok(Some(props)),
            Err(cause) => Err(LogDirError::Malformed { path, cause }),
        },
        Err(error) => Err(LogDirError::Io { error }),
    }
}

fn is_not_a_directory(error: &IoError) -> bool {
    error.op == Op::Stat && error.kind() == kraftlog_io::IoErrorKind::NotADirectory
}
