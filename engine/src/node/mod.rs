//! Start of a node: identity, log directories, and cluster id.
//!
//! [`Node::start`] locks the log directories, reads every `meta.properties`, verifies that all of them belong
//! to one node, and writes what is missing. [`Node::open_log`] then opens the metadata log. An identity is
//! never guessed: if the files disagree, the start is refused.
//!
//! A broker or an observer controller need not be formatted (KIP-1262): it starts with empty directories, and
//! [`Node::learn_cluster_id`] stores the id that its cluster reports. Until then, `meta.properties` has version 2, which no
//! released Kafka can read. A bootstrap controller must be formatted. So must a new disk beside a formatted one. A program that knows
//! the cluster id can set [`StartOptions::cluster_id`] instead of learning it. One that has no `Node` calls
//! [`MetadataDir::write_identity`].
//!
//! ```no_run
//! use kraftlog::node::{ControllerAnswer, LearnedClusterId, Node, NodeConfig};
//!
//! # fn describe_cluster(controller: &str) -> Result<String, std::io::Error> { unimplemented!("{controller}") }
//! # fn start(properties: &kraftlog::codecs::properties::Properties) -> Result<Node, Box<dyn std::error::Error>> {
//! let node = Node::start_blocking(NodeConfig::from_properties(properties)?)?;
//! // Released versions of Kafka have no id in the log, so the node asks its controllers: `describe_cluster` is a function of your
//! // program that sends a DescribeCluster request with endpoint type 2. With static voters, ask `static_voters()` instead.
//! let mut answers = Vec::new();
//! for controller in node.config().bootstrap_servers() {
//!     if let Ok(cluster_id) = describe_cluster(controller) {
//!         answers.push(ControllerAnswer { controller: controller.clone(), cluster_id });
//!     }
//! }
//! node.learn_cluster_id_blocking(&LearnedClusterId::Answers(answers))?;
//! # Ok(node)
//! # }
//! ```
//!
//! The caller's thread decides, and a short lane, `kraftlog-files`, reads and writes. Their locks guard the identity files and
//! the cluster id; they take no lock of a log.

mod bare_identity;
mod bootstrap_servers;
pub(crate) mod cluster_id;
mod config;
mod config_builder;
mod config_refusal;
pub(crate) mod ensemble;
mod error;
mod fetch_limits;
pub(crate) mod findings;
mod identity_files;
mod learned;
pub(crate) mod link;
pub(crate) mod listeners;
mod log_properties;
pub(crate) mod loopback;
pub(crate) mod mismatch;
pub(crate) mod other_kind;
mod own_endpoints;
pub(crate) mod partitions;
pub(crate) mod plan;
mod start;
mod survey;
pub(crate) mod timers;
pub(crate) mod unknown_partitions;

pub use cluster_id::ClusterId;
pub use config::{NodeConfig, ProcessRole, StaticVoter};
pub use config_builder::NodeConfigBuilder;
pub use ensemble::{IdentityError, LogDirError};
pub use error::StartError;
pub use learned::{ControllerAnswer, LearnedClusterId};
pub use listeners::Listener;
pub use plan::OfflineDir;
pub use timers::Timers;

pub(crate) use cluster_id::fault as cluster_id_fault;
pub(crate) use ensemble::{FORMAT_MARKER, check_distinct};
pub(crate) use fetch_limits::FetchLimits;
pub(crate) use identity_files::IdentityFiles;
pub(crate) use survey::{DirSurvey, survey};

use crate::files::dir::{IdentityWriter, MetadataDir, open_rt, real_path};
use crate::log::handle::MetadataLog;
use crate::values::config::LogConfig;
use crate::values::ids::NodeId;
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::OpenReport;
use crate::values::target::target;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::task::unblock;
use kraftlog_io::{BackendChoice, BackendReport, LocalExecutor, Rt};
use start::Starting;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Options of a start.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct StartOptions {
    /// Back end of the metadata log and of `meta.properties`. `KRAFTLOG_IO` overrides it.
    pub backend: BackendChoice,
    /// The executor on which the metadata log runs its log lane, as with [`MetadataDir::open_on`]. Without one, the lane has a thread.
    pub executor: Option<LocalExecutor>,
    /// The expected cluster id. Directories of another cluster are refused. A node that does not know its cluster stores this id
    /// and need not learn it.
    pub cluster_id: Option<String>,
    /// A runtime of your own, such as a simulated one, and its description. `backend` and `executor` then have no effect.
    pub runtime: Option<(Arc<dyn Rt>, BackendReport)>,
}

impl fmt::Debug for StartOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StartOptions")
            .field("backend", &self.backend)
            .field("executor", &self.executor)
            .field("cluster_id", &self.cluster_id)
            .finish_non_exhaustive()
    }
}

/// The identity of a running node. It does not change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    node_id: NodeId,
    dirs: Vec<(PathBuf, Uuid)>,
}

impl Identity {
    /// Returns `node.id`.
    pub fn node_id(&self) -> NodeId {
        self.node_id
    }

    /// Returns the `directory.id` of a log directory, or `None` if the directory was offline at the start or is not in
    /// the configuration.
    pub fn directory_id(&self, dir: &Path) -> Option<Uuid> {
        self.dirs.iter().find(|(path, _)| path == dir).map(|(_, id)| *id)
    }

    /// Returns all directories that were online at the start, with their ids.
    pub fn directories(&self) -> impl Iterator<Item = (&Path, Uuid)> {
        self.dirs.iter().map(|(path, id)| (path.as_path(), *id))
    }
}

/// A started node.
///
/// It holds the locks of its log directories until it is dropped. The metadata directory stays locked until
/// its log is closed, too. A drop on the thread of a [`LocalExecutor`] leaves the release to another thread: a new start in this
/// process waits for it, but a tool may find the locks for a moment. To wait, drop the node inside [`unblock`].
pub struct Node {
    config: NodeConfig,
    identity: Identity,
    // Before `metadata_dir`, because it holds the other locks, see `DirLocks`.
    files: Arc<IdentityFiles>,
    metadata_dir: MetadataDir,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node")
            .field("identity", &self.identity)
            .field("cluster_id", self.cluster_id())
            .finish_non_exhaustive()
    }
}

impl Node {
    /// Starts a node with default options, see [`start_with`](Node::start_with).
    ///
    /// # Errors
    /// See [`start_with`](Node::start_with).
    pub async fn start(config: NodeConfig) -> Result<Node, StartError> {
        Node::start_with(config, StartOptions::default()).await
    }

    /// Locks the log directories, reads and verifies their `meta.properties`, and writes what is missing.
    ///
    /// On return, every `meta.properties` is complete and durable. Only the cluster id of a node that need not be formatted may be
    /// missing. Data directories that fail are [offline](Node::offline_dirs).
    ///
    /// # Errors
    /// [`StartError`]. Nothing was changed, except after an I/O error during a write.
    ///
    /// # Cancel safety
    /// A write that has begun continues, and the next start in this process waits for it.
    pub async fn start_with(config: NodeConfig, options: StartOptions) -> Result<Node, StartError> {
        let has_own_runtime = options.runtime.is_some();
        let (rt, backend) = match options.runtime {
            Some(runtime) => runtime,
            None => {
                // The start may have to create the directory.
                let dir = config.metadata_dir().to_path_buf();
                let existing =
                    move || dir.ancestors().find(|dir| dir.exists()).unwrap_or(Path::new(".")).to_path_buf();
                open_rt(options.executor.as_ref(), unblock(existing).await, options.backend).await?
            }
        };

        for error in fetch_limits::ignored(config.settings()) {
            tracing::warn!(target: target!(), "{error}; the node ignores this setting");
        }
        for error in bootstrap_servers::refused_by_kafka(config.bootstrap_servers(), config.settings()) {
            tracing::warn!(target: target!(), "{error}; the node uses the entry as it is, and may not reach that controller");
        }

        let start = Starting { config, cluster_id: options.cluster_id, rt };
        let plan = start.prepare().await?;

        let dir = start.config.metadata_dir().to_path_buf();
        let dir = if has_own_runtime { dir } else { unblock(move || real_path(&dir)).await? };
        let metadata_dir = MetadataDir::with_rt(&dir, Arc::clone(&start.rt), backend).await?;
        *metadata_dir.inner().identity_writer.lock().await = IdentityWriter::Node;
        let (locking, metadata_lock) = (start.clone(), Arc::clone(metadata_dir.inner()));
        let (locks, offline) = unblock(move || locking.lock_data_dirs(&plan, metadata_lock)).await?;

        let started = start.complete(offline, Arc::clone(&locks)).await?;
        let Starting { config, rt, .. } = start;
        let dirs = started.files.iter().filter_map(|(path, props)| Some((path.clone(), props.directory_id?)));
        let identity = Identity { node_id: config.node_id(), dirs: dirs.collect() };

        let dir = config.metadata_dir().to_path_buf();
        let id_for_log = Arc::clone(&metadata_dir.inner().learned_cluster_id);
        let files = unblock(move || IdentityFiles::new(started, &dir, id_for_log, rt, locks)).await;
        Ok(Node { config, identity, files, metadata_dir })
    }

    /// Like [`start`](Node::start), but blocks this thread.
    ///
    /// # Errors
    /// See [`start_with`](Node::start_with).
    pub fn start_blocking(config: NodeConfig) -> Result<Node, StartError> {
        kraftlog_io::rt::block_on(Node::start(config))
    }

    /// Returns the identity of this node.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns the configuration.
    pub fn config(&self) -> &NodeConfig {
        &self.config
    }

    /// Returns the log directories that this node does not use before its next start, with the reasons. A call of
    /// [`learn_cluster_id`](Node::learn_cluster_id) may add some.
    pub fn offline_dirs(&self) -> Vec<OfflineDir> {
        self.files.offline()
    }

    /// Returns the cluster id, which may be known later only.
    pub fn cluster_id(&self) -> &ClusterId {
        self.files.cluster_id()
    }

    pub(crate) fn identity_files(&self) -> Arc<IdentityFiles> {
        Arc::clone(&self.files)
    }

    /// Returns the locked metadata directory, for [`MetadataLog::open`].
    pub fn metadata_dir(&self) -> MetadataDir {
        self.metadata_dir.clone()
    }

    /// Returns the options of the metadata log that follow from the configuration: role, node id, cluster id,
    /// static voters, and those of [`LogConfig::from_properties`]. The others have their default values.
    pub fn log_config(&self) -> LogConfig {
        let mut log_config = self.config.log_config();
        log_config.cluster_id = self.cluster_id().get().map(|id| id.to_string());
        log_config
    }

    /// Opens the metadata log of this node with [`log_config`](Node::log_config).
    ///
    /// # Errors
    /// See [`MetadataLog::open`].
    ///
    /// # Cancel safety
    /// See [`MetadataLog::open`].
    pub async fn open_log(&self) -> Result<(MetadataLog, OpenReport), OpenError> {
        MetadataLog::open(self.metadata_dir(), self.log_config()).await
    }

    /// Like [`open_log`](Node::open_log), but blocks this thread.
    ///
    /// # Errors
    /// See [`MetadataLog::open`].
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`], and in code that the log calls.
    pub fn open_log_blocking(&self) -> Result<(MetadataLog, OpenReport), OpenError> {
        MetadataLog::open_blocking(self.metadata_dir(), self.log_config())
    }

    /// Stores the cluster id that the cluster reports. It is written to every online directory, the metadata directory
    /// last. Then [`cluster_id`](Node::cluster_id) has it.
    ///
    /// On return, the id is durable in the metadata directory. A data directory that fails is
    /// [offline](Node::offline_dirs), and the next start completes it. If another call writes the same id now, this one waits for
    /// it. If the id is known already, nothing is written, but another id is an error. So call it after every start: only this
    /// finds out that the node has the address of another cluster.
    ///
    /// An open log of this node uses the id at once, so a controller needs no restart before it leads.
    ///
    /// # Errors
    /// [`StartError`]. The id in memory did not change.
    ///
    /// # Cancel safety
    /// A write that has begun continues. Call again to wait for it.
    pub async fn learn_cluster_id(&self, learned: &LearnedClusterId) -> Result<(), StartError> {
        self.files.learn(learned).await
    }

    /// Like [`learn_cluster_id`](Node::learn_cluster_id), but blocks this thread.
    ///
    /// # Errors
    /// See [`learn_cluster_id`](Node::learn_cluster_id).
    pub fn learn_cluster_id_blocking(&self, learned: &LearnedClusterId) -> Result<(), StartError> {
        kraftlog_io::rt::block_on(self.learn_cluster_id(learned))
    }
}
