//! Errors of a start and of learning the cluster id.

use super::ensemble::{IdentityError, LogDirError};
use super::learned::ControllerAnswer;
use crate::values::error::{ErrorKind, io_kind};
use crate::values::ids::NodeId;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::IoError;
use kraftlog_io::lock::LockError;
use std::path::PathBuf;

/// Why a node did not start. Nothing was changed, except for `Io` during a write of a `meta.properties`: that
/// file has its old or its new content, and the next start completes the others.
///
/// Or why it has not learned its cluster id. After [`OtherCluster`](StartError::OtherCluster) and
/// [`SyncFailed`](StartError::SyncFailed), the node must stop.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum StartError {
    /// The node can take part in the first election of its cluster, and a directory has no `meta.properties`.
    #[error(
        "no meta.properties found in {}: format the node first (`kraftlog format` or kafka-storage.sh format)",
        list(dirs)
    )]
    NotFormatted {
        /// Every directory without this file, as absolute paths if possible.
        dirs: Vec<PathBuf>,
    },
    /// A format of the node was interrupted. It knows the cluster of this node.
    #[error(
        "the format of this node was interrupted ({}): run the same format again, with the same cluster id",
        list(dirs)
    )]
    FormatInterrupted {
        /// Every directory without `meta.properties`, as absolute paths if possible.
        dirs: Vec<PathBuf>,
    },
    /// Some directories have no `meta.properties`, although the node knows its cluster.
    #[error(
        "no meta.properties found in {}, but the other log directories have one: mount the disk if it is missing, or format \
         a new disk with `kraftlog format --ignore-formatted`",
        list(dirs)
    )]
    PartlyFormatted {
        /// Every directory without this file, as absolute paths if possible.
        dirs: Vec<PathBuf>,
    },
    /// A directory has data, but no `meta.properties`. It is not known to which node the data belongs.
    #[error(
        "{} has no meta.properties, but {} is {what}: restore meta.properties to use the data again, or move the data to \
         another place",
        dir.display(),
        path.display()
    )]
    DirectoryHasData {
        /// The log directory.
        dir: PathBuf,
        /// The data.
        path: PathBuf,
        /// What the data is.
        what: &'static str,
    },
    /// A restore of the directory stopped early.
    #[error(
        "{} is what an unfinished restore has left; run `kraftlog restore` again, or delete it if you do not want to restore",
        path.display()
    )]
    UnfinishedRestore {
        /// What the restore has left.
        path: PathBuf,
    },
    /// The newest voter set lists this node with a directory id, which its metadata directory has lost. With another id, the
    /// node would not be a voter any more.
    #[error(
        "{} has no directory.id, but node {node_id} is a voter with the directory id {recorded}: if this is still the same \
         disk, add the line directory.id={recorded}",
        dir.join("meta.properties").display()
    )]
    VoterLostItsDirectoryId {
        /// The metadata directory.
        dir: PathBuf,
        /// This node.
        node_id: NodeId,
        /// The directory id in the voter set.
        recorded: Uuid,
    },
    /// The metadata directory has lost its `directory.id`, and the voter set that may have it cannot be read.
    #[error(transparent)]
    Log(OpenError),
    /// The expected cluster id can only be a mistake.
    #[error("invalid cluster id \"{}\": {reason}", id.escape_debug())]
    InvalidClusterId {
        /// The id that the caller gave.
        id: String,
        /// What is wrong with it.
        reason: &'static str,
    },
    /// The directories do not belong to this node.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The metadata directory is not usable.
    #[error("the metadata directory {} cannot be used", dir.display())]
    MetadataDirUnavailable {
        dir: PathBuf,
        #[source]
        cause: LogDirError,
    },
    /// A data directory contains a metadata log. Usually, `metadata.log.dir` was changed.
    #[error(
        "{} is a metadata log, but the metadata directory is {}: set metadata.log.dir to the directory that has the log",
        found.display(),
        metadata_dir.display()
    )]
    UnexpectedMetadataLog {
        /// The partition directory of the log.
        found: PathBuf,
        /// The configured metadata directory.
        metadata_dir: PathBuf,
    },
    /// Another node or tool uses a directory.
    #[error(transparent)]
    Locked(#[from] LockError),
    /// The metadata directory is in use, its back end is not available, or a directory contains
    /// [another kind of log](OpenError::WrongKind).
    #[error(transparent)]
    Dir(#[from] OpenError),
    /// A file could not be read or written.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The thread that reads and writes the files panicked.
    #[error("the I/O thread of the start panicked; the log of this process has the reason")]
    LaneGone,

    // Learning the cluster id. The id in memory did not change.
    /// No controller has answered.
    #[error("no controller has answered with the cluster id; ask again")]
    NoAnswer,
    /// The controllers belong to several clusters. Nothing was written.
    #[error(
        "the controller at {} reports cluster id \"{}\", but the one at {} reports \"{}\": check \
         controller.quorum.bootstrap.servers",
        first.controller, first.cluster_id.escape_debug(), other.controller, other.cluster_id.escape_debug()
    )]
    Disagreement {
        /// The first answer.
        first: ControllerAnswer,
        /// The first answer with another id.
        other: ControllerAnswer,
    },
    /// The id cannot be stored. Nothing was written.
    #[error("{source_name} reports the invalid cluster id \"{}\": {reason}", id.escape_debug())]
    InvalidId {
        /// The id.
        id: String,
        /// What is wrong with it.
        reason: &'static str,
        /// Who reports it.
        source_name: String,
    },
    /// This node has another cluster id, or an earlier call began to write one. Nothing was written. Stop the node: it
    /// reached a second cluster.
    #[error(
        "{source_name} reports cluster id \"{given}\", but this node belongs to cluster \"{known}\"; stop the node and check \
         controller.quorum.bootstrap.servers"
    )]
    OtherCluster {
        /// The id of this call.
        given: String,
        /// The id of this node.
        known: String,
        /// Who reports the other id.
        source_name: String,
    },
    /// A sync in the metadata directory failed, in this call or an earlier one. No call writes after that.
    #[error("a sync of meta.properties failed; start the node again to store the cluster id")]
    SyncFailed {
        /// The first failed sync.
        #[source]
        cause: IoError,
    },
    /// The thread that writes the files panicked.
    #[error("the I/O thread panicked while it wrote the cluster id; start the node again")]
    LearningLaneGone,

    /// The node id for `MetadataDir::write_identity` is negative.
    #[error("invalid node id {id}: it must not be negative")]
    #[non_exhaustive]
    InvalidNodeId { id: NodeId },
}

pub(super) fn list(dirs: &[PathBuf]) -> String {
    dirs.iter().map(|dir| dir.display().to_string()).collect::<Vec<_>>().join(", ")
}

impl StartError {
    /// Returns what the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            StartError::NotFormatted { .. }
            | StartError::FormatInterrupted { .. }
            | StartError::PartlyFormatted { .. }
            | StartError::DirectoryHasData { .. }
            | StartError::UnfinishedRestore { .. }
            | StartError::VoterLostItsDirectoryId { .. }
            | StartError::Identity(_)
            | StartError::OtherCluster { .. }
            | StartError::Disagreement { .. }
            | StartError::UnexpectedMetadataLog { .. } => ErrorKind::Refused,
            StartError::InvalidClusterId { .. }
            | StartError::InvalidId { .. }
            | StartError::InvalidNodeId { .. } => ErrorKind::Invalid,
            StartError::NoAnswer => ErrorKind::Retry,
            StartError::Log(error) | StartError::Dir(error) => error.kind(),
            StartError::MetadataDirUnavailable { cause: LogDirError::Malformed { .. }, .. } => {
                ErrorKind::Corrupt
            }
            StartError::MetadataDirUnavailable { .. } => ErrorKind::Refused,
            StartError::Locked(LockError::Io(cause)) | StartError::Io(cause) => io_kind(cause),
            StartError::Locked(_) => ErrorKind::Locked,
            StartError::LaneGone | StartError::LearningLaneGone | StartError::SyncFailed { .. } => {
                ErrorKind::Fenced
            }
        }
    }

    /// Returns a short name of the error, for programs.
    pub fn name(&self) -> &'static str {
        match self {
            StartError::NotFormatted { .. }
            | StartError::FormatInterrupted { .. }
            | StartError::PartlyFormatted { .. } => "NotFormatted",
            StartError::VoterLostItsDirectoryId { .. } => "DirectoryIdMissing",
            StartError::InvalidClusterId { .. } => "InvalidClusterId",
            StartError::InvalidNodeId { .. } => "InvalidNodeId",
            StartError::Dir(OpenError::WrongKind { .. }) => "WrongKind",
            StartError::Identity(error) => error.name(),
            StartError::MetadataDirUnavailable { cause, .. } => cause.name(),
            StartError::UnexpectedMetadataLog { .. }
            | StartError::DirectoryHasData { .. }
            | StartError::UnfinishedRestore { .. } => "DirectoryHasData",
            _ if self.kind() == ErrorKind::Locked => "DirectoryLocked",
            _ => "IoError",
        }
    }
}
