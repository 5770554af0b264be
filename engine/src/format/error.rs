//! Errors of a format.

use crate::bootstrap::{BootstrapTooLarge, KafkaLimit};
use crate::node::{IdentityError, LogDirError};
use crate::scram::ScramProblem;
use crate::settings::ConfigError;
use crate::values::error::{ErrorKind, backend_kind, io_kind, lock_kind};
use crate::values::ids::NodeId;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::lock::LockError;
use kraftlog_io::{BackendError, IoError};
use std::path::PathBuf;

/// Why a format was refused or failed. `Display` is the message of `kafka-storage`, if it has one.
/// [`details`](FormatError::details) returns more information for the operator.
///
/// All errors except [`Locked`](FormatError::Locked), [`Changed`](FormatError::Changed),
/// [`Io`](FormatError::Io), and [`LaneGone`](FormatError::LaneGone) are detected before the first write.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum FormatError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("Unknown metadata.version '{version}'. Supported metadata.version are: {supported}")]
    UnknownReleaseVersion { version: String, supported: String },
    #[error("Can't parse feature=level string {argument}: equals sign not found.")]
    FeatureWithoutEquals { argument: String },
    #[error("Can't parse feature=level string {argument}: unable to parse {level} as a short.")]
    FeatureLevelNotAShort { argument: String, level: String },
    #[error(
        "You cannot specify controller.quorum.voters and format the node with --initial-controllers or \
         --standalone. If you want to use dynamic quorum, please remove controller.quorum.voters and specify \
         controller.quorum.bootstrap.servers instead."
    )]
    StaticVotersWithDynamicFlag,
    #[error("{problem}")]
    InitialControllers { problem: VoterProblem, location: String },
    #[error("You can only use --standalone on a controller.")]
    StandaloneOnBroker,
    #[error("Invalid port {port} in dynamic voter string.")]
    StandalonePort { port: i32 },
    #[error(
        "Because controller.quorum.voters is not set on this controller, you must specify one of the \
         following: --standalone, --initial-controllers, or --no-initial-controllers."
    )]
    NoQuorumFlag,
    #[error("Use --release-version instead of --feature metadata.version=X to avoid ambiguity.")]
    MetadataVersionTwice,
    #[error("metadata.version {version} is not yet stable.")]
    UnstableMetadataVersion { version: MetadataVersion },
    #[error(
        "No MetadataVersion with feature level {level}. Valid feature levels are from {lowest} to {highest}."
    )]
    UnknownMetadataVersion { level: i16, lowest: i16, highest: i16 },
    #[error("Unsupported feature: {name}. Supported features are: {supported}")]
    UnknownFeature { name: String, supported: String },
    #[error("No feature:{name} with feature level {level}")]
    UnknownFeatureLevel { name: &'static str, level: i16 },
    #[error("{name} could not be set to {level} because it depends on {needs} level {needs_level}")]
    FeatureDependency { name: &'static str, level: i16, needs: &'static str, needs_level: i16 },
    #[error(
        "Cannot set kraft.version to 0 if controller.quorum.voters is empty and one of the flags \
         --standalone, --initial-controllers, or --no-initial-controllers is used. For dynamic controllers \
         support, try removing the --feature flag for kraft.version."
    )]
    KraftVersionTooLow,
    #[error(
        "Cannot set kraft.version to {level} unless controller.quorum.voters is empty and one of the flags \
         --standalone, --initial-controllers, or --no-initial-controllers is used. For dynamic controllers \
         support, try using one of --standalone, --initial-controllers, or --no-initial-controllers and \
         removing controller.quorum.voters."
    )]
    KraftVersionTooHigh { level: i16 },
    #[error("SCRAM is only supported in metadata.version 3.5-IV2 or later.")]
    ScramTooEarly,
    #[error("{problem}")]
    Scram {
        problem: ScramProblem,
        /// The number of the argument, from 1.
        argument: usize,
        location: String,
    },
    #[error("Invalid cluster.id \"{}\": {reason}", id.escape_debug())]
    InvalidClusterId { id: String, reason: &'static str },
    #[error("The total record(s) size of {size} exceeds the maximum allowed batch size of {limit}")]
    BatchTooLarge { size: usize, limit: usize },
    #[error("no controller could write the bootstrap records to its log")]
    BootstrapTooLarge(#[from] BootstrapTooLarge),
    #[error("no Kafka controller could write the bootstrap records to its log")]
    KraftlogOnly(#[from] KafkaLimit),
    #[error("the bootstrap records need a file of {size} bytes, but it may have at most {limit}")]
    FileTooLarge { size: usize, limit: usize },
    #[error(
        "--experimental-cluster-id-record determines the metadata.version; remove --release-version and \
         --feature metadata.version"
    )]
    ExperimentalWithVersion,
    #[error("a bootstrap record cannot be encoded")]
    Record(#[from] kraftlog_codecs::error::EncodeError),

    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(
        "Log directory {} is already formatted. Use --ignore-formatted to ignore this directory and format \
         the others.",
        dir.display()
    )]
    AlreadyFormatted { dir: PathBuf, formatted: Vec<PathBuf>, blank: Vec<PathBuf> },
    #[error("{} is {what}, and it is not known to which cluster it belongs", path.display())]
    DirectoryHasData { dir: PathBuf, path: PathBuf, what: &'static str },
    #[error("{} is what an unfinished restore has left", path.display())]
    UnfinishedRestore { path: PathBuf },
    #[error("this node was started without a format and does not know its cluster yet: {}", path.display())]
    StartedWithoutFormat { path: PathBuf },
    #[error("{} is empty: it is damaged, probably by a power failure", path.display())]
    EmptyMetaProperties { path: PathBuf },
    #[error("the metadata directory {} cannot be used", dir.display())]
    MetadataDirUnavailable {
        dir: PathBuf,
        #[source]
        cause: LogDirError,
    },
    #[error("No available log directories to format.")]
    NoDirAvailable { skipped: Vec<(PathBuf, LogDirError)> },

    #[error(transparent)]
    Locked(#[from] LockError),
    #[error("{} changed while it was being formatted", path.display())]
    Changed { path: PathBuf },
    #[error(transparent)]
    Io(#[from] IoError),
    #[error(transparent)]
    Backend(#[from] BackendError),
    #[error("the I/O thread of the format panicked; run the format again")]
    LaneGone,

    /// A directory contains a WAL or a Raft store.
    #[error(transparent)]
    WrongKind(Box<OpenError>),
}

/// The problem of an invalid list of initial controllers.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum VoterProblem {
    #[error("No voters given.")]
    Empty,
    #[error("No @ found in dynamic voter string.")]
    NoAt,
    #[error("Failed to parse node id in dynamic voter string.")]
    NodeId,
    #[error("Invalid negative node id {id} in dynamic voter string.")]
    NegativeNodeId { id: NodeId },
    #[error("Node id {id} was specified more than once.")]
    RepeatedNodeId { id: NodeId },
    #[error("Hostname began with left bracket, but no right bracket was found.")]
    OpenBracket,
    #[error("Port section must start with a colon.")]
    NoColonAfterBracket,
    #[error("No colon following hostname could be found.")]
    NoColonAfterHost,
    #[error("No colon following port could be found.")]
    NoColonAfterPort,
    #[error("Empty hostname in dynamic voter string.")]
    EmptyHost,
    #[error("Invalid hostname in dynamic voter string.")]
    BadHost,
    #[error("Failed to parse port in dynamic voter string.")]
    Port,
    #[error("Invalid port {port} in dynamic voter string.")]
    PortRange { port: i32 },
    #[error("Failed to parse directory ID in dynamic voter string.")]
    DirectoryId,
    #[error("Reserved directory ID {id} in dynamic voter string.")]
    ReservedDirectoryId { id: Uuid },
    #[error("Directory ID {id} was specified for node {first} and node {second}.")]
    RepeatedDirectoryId { id: Uuid, first: NodeId, second: NodeId },
}

impl FormatError {
    /// Returns what the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use FormatError as E;
        match self {
            E::Identity(_)
            | E::AlreadyFormatted { .. }
            | E::DirectoryHasData { .. }
            | E::WrongKind(_)
            | E::UnfinishedRestore { .. }
            | E::StartedWithoutFormat { .. }
            | E::EmptyMetaProperties { .. }
            | E::MetadataDirUnavailable { .. }
            | E::NoDirAvailable { .. } => ErrorKind::Refused,
            E::Io(cause) => io_kind(cause),
            E::Locked(error) => lock_kind(error),
            E::Changed { .. } => ErrorKind::Locked,
            E::Backend(error) => backend_kind(error),
            E::LaneGone => ErrorKind::Fenced,
            _ => ErrorKind::Invalid,
        }
    }

    /// Returns a short name of the error, for programs.
    pub fn name(&self) -> &'static str {
        use FormatError as E;
        match self {
            E::UnknownReleaseVersion { .. } => "UnknownReleaseVersion",
            E::InitialControllers { .. } | E::StandalonePort { .. } => "InvalidInitialControllers",
            E::Scram { .. } | E::ScramTooEarly => "InvalidScram",
            E::InvalidClusterId { .. } => "InvalidClusterId",
            E::BatchTooLarge { .. }
            | E::BootstrapTooLarge(_)
            | E::FileTooLarge { .. }
            | E::KraftlogOnly(_) => "BatchTooLarge",
            E::Identity(error) => error.name(),
            E::AlreadyFormatted { .. } => "AlreadyFormatted",
            E::DirectoryHasData { .. } | E::UnfinishedRestore { .. } => "DirectoryHasData",
            E::WrongKind(_) => "WrongKind",
            E::StartedWithoutFormat { .. } => "StartedWithoutFormat",
            E::EmptyMetaProperties { .. } => "EmptyMetaProperties",
            E::MetadataDirUnavailable { .. } | E::NoDirAvailable { .. } => "LogDirUnavailable",
            E::Locked(LockError::Io(error)) | E::Io(error) => io_name(error),
            E::Locked(_) => "DirectoryLocked",
            E::Changed { .. } => "DirectoryLocked",
            E::Backend(_) | E::LaneGone => "IoError",
            _ => "UsageError",
        }
    }

    /// Returns more information, one line each: the place of the error, expected and found values, and the
    /// next step.
    pub fn details(&self) -> Vec<String> {
        use FormatError as E;
        let dirs = |list: &[PathBuf]| {
            list.iter().map(|dir| dir.display().to_string()).collect::<Vec<_>>().join(", ")
        };
        match self {
            E::InitialControllers { location, .. } | E::Scram { location, .. } => vec![location.clone()],
            E::InvalidClusterId { .. } => {
                vec!["use the id of the other nodes, or create one with random-uuid".to_owned()]
            }
            E::AlreadyFormatted { formatted, blank, .. } => {
                let mut lines = vec![format!("formatted: {}", dirs(formatted))];
                if !blank.is_empty() {
                    lines.push(format!("not formatted: {}", dirs(blank)));
                }
                lines
            }
            E::DirectoryHasData { dir, .. } => vec![format!(
                "nothing was changed; move the data to another place, or restore {} to use it again",
                dir.join("meta.properties").display()
            )],
            E::UnfinishedRestore { .. } => vec![
                "nothing was changed; run `kraftlog restore` again, or delete this directory if you do not want to restore"
                    .to_owned(),
            ],
            E::StartedWithoutFormat { .. } => vec![
                "nothing was changed; it learns its cluster when it runs. For a first controller of a new cluster: stop the node, \
                 delete this file in all log directories, and format again"
                    .to_owned(),
            ],
            E::EmptyMetaProperties { .. } => vec![
                "nothing was changed; restore the file (with the cluster.id and node.id of this node's other \
                 directories), or empty the directory if you do not need its data"
                    .to_owned(),
            ],
            E::MetadataDirUnavailable { cause, .. } => {
                vec![cause.to_string(), "nothing was written".to_owned()]
            }
            E::NoDirAvailable { skipped } => {
                skipped.iter().map(|(dir, cause)| format!("{}: {cause}", dir.display())).collect()
            }
            E::BatchTooLarge { .. } | E::BootstrapTooLarge(_) | E::FileTooLarge { .. } => {
                vec![
                    "use fewer --add-scram options and add the other users to the running cluster".to_owned(),
                ]
            }
            E::KraftlogOnly(KafkaLimit::PieceTooLarge { .. }) => vec![
                "use fewer --add-scram options and add the other users to the running cluster".to_owned(),
                KRAFTLOG_ONLY.to_owned(),
            ],
            E::KraftlogOnly(_) => vec![
                "add one --add-scram option, or remove one".to_owned(),
                KRAFTLOG_ONLY.to_owned(),
            ],
            E::Identity(error) => error.details(),
            E::Changed { .. } => {
                vec!["another format or a node uses this directory; run the command again".to_owned()]
            }
            _ => Vec::new(),
        }
    }
}

const KRAFTLOG_ONLY: &str =
    "or, if the first leader of the cluster will run on kraftlog, use --allow-kraftlog-only";

fn io_name(error: &IoError) -> &'static str {
    use kraftlog_io::IoErrorKind as K;
    match error.kind() {
        K::PermissionDenied | K::ReadOnly => "PermissionDenied",
        K::NoSpace => "NoSpace",
        K::TooManyOpenFiles => "TooManyOpenFiles",
        K::NotADirectory => "LogDirUnavailable",
        _ => "IoError",
    }
}
