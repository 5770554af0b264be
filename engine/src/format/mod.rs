//! Formats the log directories of a node, like `kafka-storage format` of Kafka 4.4.
//!
//! [`format()`] does it in one call. It has two steps, so that everything that can be refused is refused before the
//! first write: [`FormatPlan::make`] reads the directories and decides, and [`FormatPlan::execute`] writes. The files
//! have Kafka's bytes, except for ids and times.
//!
//! Each step is done for all directories before the next one begins:
//!
//! 1. Create and lock the directory.
//! 2. Write its future `meta.properties` with the name `kraftlog.format`.
//! 3. Write the checkpoints.
//! 4. Rename `kraftlog.format` to `meta.properties`. Now the directory is formatted. The metadata directory is last.
//!
//! A failure before the fourth step removes all new files; an old `bootstrap.checkpoint` may be gone. A crash leaves directories with `kraftlog.format`, which no node
//! uses. The same format continues them, and one with other ids is refused. `docs/durability.md` has the details.
//!
//! This module refuses some cases that Kafka accepts: a cluster id with blanks at its ends or control
//! characters, a `meta.properties` without content, a metadata directory that cannot be used, and a directory
//! that contains a log but no cluster id. See `docs/differences.md`.

mod checkpoint;
mod error;
mod execute;
mod levels;
mod options;
mod plan;
mod voters;
mod warning;

pub use checkpoint::{CheckpointTimes, zero_checkpoint};
pub use error::FormatError;
pub use execute::{FormatEvent, FormatFailure};
pub use levels::ReleaseVersion;
pub use plan::{DirKind, FormatPlan, PlannedDir};
pub use voters::{
    EntryPart, InitialController, InitialControllersError, VoterProblem, parse_initial_controllers,
};
pub use warning::FormatWarning;

use crate::lane::once::on_lane;
use crate::node::NodeConfig;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_io::{BackendChoice, Rt, ThreadRt};
use std::fmt;
use std::path::Path;
use std::sync::Arc;

/// The options of a format. [`new`](FormatRequest::new) sets all that have a default.
#[derive(Clone)]
pub struct FormatRequest {
    /// The configuration of the node.
    pub config: NodeConfig,
    /// `--cluster-id`.
    pub cluster_id: String,
    /// `--release-version`.
    pub release_version: Option<String>,
    /// `--feature`, each as `name=level`. If a name is repeated, the last one counts.
    pub features: Vec<String>,
    /// `--add-scram`. These arguments contain passwords.
    pub scram: Vec<String>,
    /// The source of the first voters.
    pub quorum: QuorumArgument,
    /// `--ignore-formatted`: skip formatted directories instead of refusing the format. An interrupted format
    /// continues without this option.
    pub ignore_formatted: bool,
    /// The layout of the files. `None` is the one that every release with this metadata.version reads.
    pub layout: Option<Layout>,
    /// `--allow-kraftlog-only`: accept bootstrap records that no Kafka controller can write to its log. Then the
    /// first leader of the cluster must run on this crate.
    pub allow_kraftlog_only: bool,
    /// `--experimental-cluster-id-record`: start the cluster with
    /// [`MetadataVersion::WITH_CLUSTER_ID`](kraftlog_codecs::features::MetadataVersion::WITH_CLUSTER_ID), with the cluster id in
    /// the log (KIP-1262). No Kafka can use such a cluster.
    pub experimental_cluster_id_record: bool,
}

/// Without the SCRAM arguments, which contain passwords.
impl fmt::Debug for FormatRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FormatRequest")
            .field("config", &self.config)
            .field("cluster_id", &self.cluster_id)
            .field("release_version", &self.release_version)
            .field("features", &self.features)
            .field("quorum", &self.quorum)
            .field("ignore_formatted", &self.ignore_formatted)
            .field("layout", &self.layout)
            .field("allow_kraftlog_only", &self.allow_kraftlog_only)
            .field("experimental_cluster_id_record", &self.experimental_cluster_id_record)
            .finish_non_exhaustive()
    }
}

impl FormatRequest {
    /// Creates a request with default options.
    pub fn new(config: NodeConfig, cluster_id: impl Into<String>) -> FormatRequest {
        FormatRequest {
            config,
            cluster_id: cluster_id.into(),
            release_version: None,
            features: Vec::new(),
            scram: Vec::new(),
            quorum: QuorumArgument::None,
            ignore_formatted: false,
            layout: None,
            allow_kraftlog_only: false,
            experimental_cluster_id_record: false,
        }
    }
}

/// The source of the first voters of a quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QuorumArgument {
    /// `controller.quorum.voters`. Also for a node that is only a broker.
    None,
    /// `--standalone`: this node is the only voter.
    Standalone,
    /// `--no-initial-controllers`: other nodes have the voter set, and this node joins them later.
    NoInitialControllers,
    /// `--initial-controllers`, with this list.
    InitialControllers(String),
}

/// The layout of the files, which differ in the place of the bootstrap records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// The records are in the zero checkpoint. Only Kafka 4.4 and later reads them there.
    V4_4,
    /// The records are in the `bootstrap.checkpoint` of every directory, like those of Kafka 3.3 to 4.3.
    /// Kafka 4.4 reads them, too. The zero checkpoint has only the voters.
    V4_3,
}

impl Layout {
    /// Returns the layout that every release with this metadata.version reads completely.
    fn of(version: MetadataVersion) -> Layout {
        /// 4.4-IV0.
        const FIRST_OF_4_4: MetadataVersion = MetadataVersion(31);
        if version < FIRST_OF_4_4 { Layout::V4_3 } else { Layout::V4_4 }
    }
}

/// Formats the log directories of a node, and returns the plan that was executed.
///
/// On return, all directories are formatted and durable, except those in [`FormatPlan::skipped`].
///
/// ```
/// use kraftlog::codecs::properties::Properties;
/// use kraftlog::format::{FormatRequest, QuorumArgument, format_blocking};
/// use kraftlog::node::NodeConfig;
///
/// # let temporary = tempfile::tempdir()?;
/// # let path = temporary.path().join("data");
/// # let path = path.to_str().ok_or("not UTF-8")?;
/// // The content of server.properties.
/// let properties: Properties = [
///     ("process.roles", "controller"),
///     ("node.id", "1"),
///     ("listeners", "CONTROLLER://localhost:9093"),
///     ("controller.listener.names", "CONTROLLER"),
///     ("controller.quorum.bootstrap.servers", "localhost:9093"),
///     ("log.dirs", path),
/// ]
/// .into_iter()
/// .collect();
/// let mut request = FormatRequest::new(NodeConfig::from_properties(&properties)?, "Jk01gj4RQRegVl2GLqYuTg");
/// request.quorum = QuorumArgument::Standalone;
/// let plan = format_blocking(&request)?;
/// assert_eq!(plan.dirs().len(), 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Errors
/// [`FormatError`]. A refused format changes nothing. After an I/O error, call it again with the same request.
///
/// # Cancel safety
/// A format that has begun continues to its end.
pub async fn format(request: &FormatRequest) -> Result<FormatPlan, FormatError> {
    let request = request.clone();
    let (rt, _) = ThreadRt::from_env_or_portable(request.config.metadata_dir(), BackendChoice::Portable)?;
    let own_rt = Arc::clone(&rt);
    let formatted = on_lane(&*rt, Path::new("/"), move |disk| {
        Box::pin(async move {
            let plan = FormatPlan::make(&*disk, &request, &mut || own_rt.random()).await?;
            plan.execute(&*disk, &*own_rt, |_| {}).await.map_err(|failure| failure.error)?;
            Ok(plan)
        })
    });
    formatted.await?.ok_or(FormatError::LaneGone)?
}

/// Like [`format()`], but blocks this thread.
///
/// # Errors
/// See [`format()`].
pub fn format_blocking(request: &FormatRequest) -> Result<FormatPlan, FormatError> {
    kraftlog_io::rt::block_on(format(request))
}
