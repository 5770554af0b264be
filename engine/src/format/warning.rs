//! Findings that do not stop a format.

use crate::node::loopback::LoopbackVoter;
use crate::values::ids::NodeId;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;
use std::fmt;
use std::path::PathBuf;

/// A message for the operator that does not stop the format.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum FormatWarning {
    /// The cluster id is not a UUID.
    NonUuidClusterId {
        /// The id.
        id: String,
    },
    /// The cluster id is a UUID, but not in its canonical form.
    NonCanonicalClusterId {
        /// The id.
        id: String,
        /// The canonical text of the same 16 bytes.
        canonical: String,
    },
    /// The release version has a patch level, which has no effect.
    PatchLevelIgnored {
        /// The argument.
        typed: String,
        /// The metadata.version of this release.
        version: MetadataVersion,
    },
    /// This node is not in the list of initial controllers.
    NotAnInitialController {
        /// This node.
        node_id: NodeId,
    },
    /// These options had no effect, because no directory is formatted.
    ArgumentsIgnored {
        /// The options.
        options: Vec<&'static str>,
    },
    /// A directory is not usable and is skipped.
    DirSkipped {
        /// The directory.
        dir: PathBuf,
        /// The reason.
        reason: String,
    },
    /// The node is formatted already, but its metadata directory is new. The voter set still has the old
    /// directory id.
    VoterSetHasOldDirectory {
        /// The metadata directory.
        dir: PathBuf,
        /// Its new id.
        directory_id: Uuid,
    },
    /// The node is formatted already, but its metadata directory is new, and it is a voter of a static quorum. With an
    /// empty log, it can vote for a leader that lacks committed records.
    VoterWithoutLog {
        /// The metadata directory.
        dir: PathBuf,
    },
    /// The node is formatted already, but its metadata directory is new, and it becomes a first voter. If its quorum has run
    /// before, it can begin a second cluster, or vote twice in one epoch.
    FirstVoterAgain {
        /// The metadata directory.
        dir: PathBuf,
    },
    /// An interrupted format is continued. Nothing keeps its options.
    Continued,
    /// An earlier format left this file. It will be removed.
    LegacyLeftOver {
        /// The file.
        path: PathBuf,
    },
    /// The log directory contains directories that do not belong to Kafka. They are not changed.
    ForeignDirectories {
        /// The log directory.
        dir: PathBuf,
        /// The names of the directories.
        names: Vec<String>,
    },
    /// Other machines cannot reach one of the first voters.
    LoopbackVoter(LoopbackVoter),
}

impl FormatWarning {
    /// Returns a short name of the warning, for programs.
    pub fn name(&self) -> &'static str {
        match self {
            FormatWarning::NonUuidClusterId { .. } => "NonUuidClusterId",
            FormatWarning::NonCanonicalClusterId { .. } => "NonCanonicalClusterId",
            FormatWarning::PatchLevelIgnored { .. } => "PatchLevelIgnored",
            FormatWarning::NotAnInitialController { .. } => "NotAnInitialController",
            FormatWarning::ArgumentsIgnored { .. } => "ArgumentsIgnored",
            FormatWarning::DirSkipped { .. } => "LogDirUnavailable",
            FormatWarning::VoterSetHasOldDirectory { .. } => "VoterSetHasOldDirectory",
            FormatWarning::VoterWithoutLog { .. } => "VoterWithoutLog",
            FormatWarning::FirstVoterAgain { .. } => "FirstVoterAgain",
            FormatWarning::Continued => "Continued",
            FormatWarning::LegacyLeftOver { .. } => "LegacyLeftOver",
            FormatWarning::ForeignDirectories { .. } => "ForeignDirectories",
            FormatWarning::LoopbackVoter(_) => "LoopbackVoter",
        }
    }

    /// Returns true if the operator has nothing to do.
    pub fn is_info(&self) -> bool {
        matches!(
            self,
            FormatWarning::Continued
                | FormatWarning::LegacyLeftOver { .. }
                | FormatWarning::ForeignDirectories { .. }
                | FormatWarning::PatchLevelIgnored { .. }
        )
    }
}

impl fmt::Display for FormatWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FormatWarning::NonUuidClusterId { id } => write!(
                f,
                "cluster id \"{}\" is no UUID; it is stored unchanged, use random-uuid to create one",
                id.escape_debug()
            ),
            FormatWarning::NonCanonicalClusterId { id, canonical } => write!(
                f,
                "cluster id \"{id}\" is not in canonical form, which is \"{canonical}\"; it is stored unchanged, \
                 and for every node the two are different ids"
            ),
            FormatWarning::PatchLevelIgnored { typed, version } => {
                write!(f, "release version {typed} uses metadata.version {version}")
            }
            FormatWarning::NotAnInitialController { node_id } => write!(
                f,
                "node {node_id} is not in the list of initial controllers: it is not a voter and gets a new \
                 directory id"
            ),
            FormatWarning::ArgumentsIgnored { options } => {
                write!(f, "not applied, because no directory was formatted: {}", options.join(", "))
            }
            FormatWarning::DirSkipped { dir, reason } => {
                write!(f, "{} is skipped: {reason}", dir.display())
            }
            FormatWarning::VoterSetHasOldDirectory { dir, directory_id } => write!(
                f,
                "metadata directory {} gets the new directory.id {directory_id}; if this node was a voter, the \
                 voter set still lists the old one: remove that voter and add this one",
                dir.display()
            ),
            FormatWarning::VoterWithoutLog { dir } => write!(
                f,
                "metadata directory {} is new, and this node is a voter; if it has run before, start it only while all \
                 other controllers run: with an empty log, it can elect a leader that lacks committed metadata",
                dir.display()
            ),
            FormatWarning::FirstVoterAgain { dir } => write!(
                f,
                "metadata directory {} is new, and this node becomes a first voter; if the cluster has run before, do not \
                 start this node: it could begin a second cluster. Empty the directory, format it with \
                 --no-initial-controllers, and let the node join as a new voter",
                dir.display()
            ),
            FormatWarning::Continued => f.write_str(
                "this continues an interrupted format; only the options of this command count, so repeat those of the first one, \
                 such as --add-scram",
            ),
            FormatWarning::LegacyLeftOver { path } => {
                write!(f, "{} is left over from an earlier format and will be removed", path.display())
            }
            FormatWarning::ForeignDirectories { dir, names } => {
                write!(f, "{} also holds {}, which is left alone", dir.display(), names.join(", "))
            }
            FormatWarning::LoopbackVoter(voter) => voter.fmt(f),
        }
    }
}
