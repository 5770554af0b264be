//! The id by which the log checks a leadership against `quorum-state`. As in Kafka, `meta.properties` decides.
//!
//! Without it, a program that leads without an election could do so on the directory of a stopped voter. The real quorum would later
//! elect a leader of the same epoch, and two voters would commit different records at one offset.

use crate::lane::shared::state::LogLane;
use crate::recover::found::small_file;
use crate::values::ids::NodeId;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::VersionData;
use kraftlog_io::Disk;
use std::path::Path;

const META_PROPERTIES_BYTES_MAX: usize = 1 << 20;

/// The configured id, or else that of the directory. A file on which no node can start has none.
pub(super) async fn node_id(
    disk: &dyn Disk,
    dir: &Path,
    configured: Option<NodeId>,
) -> Result<Option<NodeId>, OpenError> {
    let path = dir.join(names::META_PROPERTIES);
    let bytes = small_file(disk, &path, META_PROPERTIES_BYTES_MAX).await?;
    let stored = bytes.and_then(|bytes| MetaProperties::parse(&bytes).ok()?.node_id).map(NodeId);

    Ok(configured.or(stored))
}

impl LogLane {
    /// True if the program has named no node, and the node of the directory is the only voter. No other one can lead then.
    pub(super) fn may_lead_without_vote(&self, node: NodeId) -> bool {
        let in_log = self.shared.contents.with(|contents| {
            contents.control().last_voters().map(|(_, set)| set.voters.iter().map(|voter| voter.id).collect())
        });
        let voters: Option<Vec<i32>> = in_log.or_else(|| match &self.vote.state()?.version_data {
            VersionData::V0 { current_voters, .. } => Some(current_voters.clone()),
            VersionData::V1 => None,
        });

        !self.is_node_id_configured && voters.is_some_and(|voters| voters == [node.0])
    }
}
