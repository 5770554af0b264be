//! Which kind of quorum the nodes of a cluster can read.
//!
//! Unless the caller names a kind, the first row that fits decides:
//!
//! | the log shows | restored quorum |
//! | --- | --- |
//! | the restore of a static quorum at its end | static |
//! | kraft.version 1, or metadata.version 3.9 or later | dynamic |
//! | a registered node that does not support kraft.version 1 | static, with the voters of `controller.quorum.voters` |
//! | other registered nodes | dynamic |
//! | no registered node | static if the configuration has `controller.quorum.voters`, and otherwise dynamic |
//!
//! A copy of a dynamic quorum cannot be restored as static.

use super::copy::LogCopy;
use super::error::RestoreError;
use super::facts::recorded_voters;
use kraftlog_core::NodeId;
use kraftlog_core::node::NodeConfig;
use std::collections::BTreeSet;

/// The first metadata.version of Kafka 3.9, which introduced dynamic quorums. No older node can be in such a cluster.
const ALL_READ_VOTERS: i16 = 21;

/// Where the voters of a restored quorum come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumKind {
    /// From the log (kraft.version 1), which needs Kafka 3.9 or later. The restored node is the only voter, and leads alone.
    Dynamic,
    /// From `controller.quorum.voters` (kraft.version 0). The voters stay the same. Before the others start, they need the
    /// restored log, too: see [`RestoreRequest::join`](super::RestoreRequest::join).
    Static,
}

impl QuorumKind {
    /// The name in reports: `dynamic` or `static`.
    pub fn name(self) -> &'static str {
        match self {
            QuorumKind::Dynamic => "dynamic",
            QuorumKind::Static => "static",
        }
    }
}

impl LogCopy {
    /// Whether all nodes of the cluster can read a dynamic quorum. `None` if the log does not show it.
    pub fn supports_dynamic_quorum(&self) -> Option<bool> {
        if self.kraft_version > 0 || self.metadata_version >= Some(ALL_READ_VOTERS) {
            return Some(true);
        }
        let has_nodes = !self.brokers.is_empty() || !self.controllers.is_empty();
        has_nodes.then_some(self.static_only_nodes.is_empty())
    }
}

/// The kind that the caller wants, or else the one that fits the cluster.
pub(super) fn kind(
    config: &NodeConfig,
    copy: &LogCopy,
    wanted: Option<QuorumKind>,
) -> Result<QuorumKind, RestoreError> {
    // In doubt the configuration decides: a release that knows only static quorums needs static voters.
    let is_dynamic = copy.supports_dynamic_quorum().unwrap_or(config.static_voters().is_empty());
    let fitting =
        if is_dynamic && !copy.ends_with_static_restore { QuorumKind::Dynamic } else { QuorumKind::Static };
    let kind = wanted.unwrap_or(fitting);
    if kind == QuorumKind::Static {
        check_static(config, copy)?;
    }
    Ok(kind)
}

/// A static quorum keeps its voters. Another set may have no common majority with the one that other nodes know.
fn check_static(config: &NodeConfig, copy: &LogCopy) -> Result<(), RestoreError> {
    let dir = copy.path.clone();
    if copy.kraft_version > 0 {
        return Err(RestoreError::AlreadyDynamic { dir });
    }
    let configured: BTreeSet<NodeId> = config.static_voters().iter().map(|voter| voter.id).collect();
    if configured.is_empty() {
        return Err(RestoreError::NoStaticVoters { dir });
    }
    let recorded: BTreeSet<NodeId> =
        recorded_voters(copy.vote.as_ref()).iter().copied().map(NodeId).collect();
    if !recorded.is_empty() && recorded != configured {
        return Err(RestoreError::OtherVoters { dir, recorded, configured });
    }
    Ok(())
}
