//! What a format is asked to do.

use super::voters::{InitialController, list_of};
use crate::node::NodeConfig;
use kraftlog_codecs::features::MetadataVersion;
use std::fmt;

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

impl QuorumArgument {
    /// [`InitialControllers`](QuorumArgument::InitialControllers) from values. Each of these controllers must be formatted with the same ones.
    pub fn initial_controllers(controllers: &[InitialController]) -> QuorumArgument {
        QuorumArgument::InitialControllers(list_of(controllers))
    }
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
    pub(super) fn of(version: MetadataVersion) -> Layout {
        /// 4.4-IV0.
        const FIRST_OF_4_4: MetadataVersion = MetadataVersion(31);
        if version < FIRST_OF_4_4 { Layout::V4_3 } else { Layout::V4_4 }
    }
}
