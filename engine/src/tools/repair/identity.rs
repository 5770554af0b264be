//! A new `meta.properties` from ids that other files have.

use super::error::RepairError;
use super::view::{Pieces, View};
use crate::files::steps::now_ms;
use crate::offline::{NodeReport, Remedy};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::properties::java_date_utc;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Rt;

/// Returns true if it has changed the view.
pub(super) fn rebuild(
    view: &mut View<'_>,
    rt: &dyn Rt,
    node: &NodeReport,
    copies: &[NodeReport],
) -> Result<bool, RepairError> {
    let Some(path) =
        node.findings.iter().find(|finding| finding.remedy == Remedy::Identity).map(|finding| &finding.path)
    else {
        return Ok(false);
    };
    let unknown = |missing| RepairError::IdentityUnknown { path: path.clone(), missing };
    let node_id = node.node_id.ok_or_else(|| unknown("node id"))?;
    let cluster_id = [node]
        .into_iter()
        .chain(copies)
        .find_map(|one| one.cluster_id.clone())
        .ok_or_else(|| unknown("cluster id"))?;
    let of_voter = node.voters.get(&node_id).copied().flatten().filter(|_| path.parent() == Some(&node.path));
    // A broker does not serve the partitions of a directory that comes back with another id.
    let (directory_id, directory) = match (of_voter, &node.lost_directory_ids[..]) {
        (Some(id), _) => (id, format!("directory.id {id} from the voter set")),
        (None, [id]) => (*id, format!("directory.id {id} from the registration of the broker")),
        (None, []) => (Uuid::random(|| rt.random()), "a new directory.id".to_owned()),
        (None, _) => return Err(unknown("directory id")),
    };
    let reason = format!("cluster.id {cluster_id:?}, node.id {node_id}, and {directory}");
    let props = MetaProperties {
        version: MetaVersion::V1,
        cluster_id: Some(cluster_id),
        node_id: Some(node_id.0),
        directory_id: Some(directory_id),
    };
    view.set(path, Some(Pieces::of_bytes(props.encode(&java_date_utc(now_ms(rt))))), reason);
    Ok(true)
}
