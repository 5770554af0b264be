//! A new `meta.properties` from the ids that are left in the old one, and those that other files have.

use super::error::RepairError;
use super::view::{Pieces, View};
use crate::offline::judge::identity::Ids;
use crate::offline::{Kind, NodeReport, Remedy};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::properties::java_date_utc;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{cluster_id_fault, now_ms};
use kraftlog_io::Rt;

/// Refuses a cluster id from the operator that no node should have, or that contradicts the files.
pub(super) fn check_cluster_id(
    given: &str,
    node: &NodeReport,
    copies: &[NodeReport],
) -> Result<(), RepairError> {
    let mut known = [node].into_iter().chain(copies).filter_map(|one| Some((one, one.cluster_id.as_ref()?)));
    let reason = match (known.find(|(_, id)| *id != given), cluster_id_fault(given)) {
        (Some((one, id)), _) => format!("{} has the cluster id {id:?}", one.path.display()),
        (None, Some(fault)) => fault.to_owned(),
        (None, None) => return Ok(()),
    };
    Err(RepairError::WrongClusterId { id: given.to_owned(), reason })
}

/// `cluster_id` is from the operator. Returns true if it has changed the view.
pub(super) async fn rebuild(
    view: &mut View<'_>,
    rt: &dyn Rt,
    node: &NodeReport,
    copies: &[NodeReport],
    cluster_id: Option<&str>,
) -> Result<bool, RepairError> {
    let Some(path) =
        node.findings.iter().find(|finding| finding.remedy == Remedy::Identity).map(|finding| &finding.path)
    else {
        return Ok(false);
    };
    // A new file would remove the sign that this is the disk of another node.
    if node.findings.iter().any(|one| matches!(one.kind, Kind::NodeIdMismatch | Kind::ClusterIdMismatch)) {
        return Ok(false);
    }
    let unknown = |missing| RepairError::IdentityUnknown { path: path.clone(), missing };
    let node_id = node.node_id.ok_or_else(|| unknown("node id"))?;
    let cluster_id = [node]
        .into_iter()
        .chain(copies)
        .find_map(|one| one.cluster_id.clone())
        .or(cluster_id.map(str::to_owned))
        .ok_or_else(|| unknown("cluster id"))?;
    let old = Ids::read(view, path).await?;
    let of_voter = node.voters.get(&node_id).copied().flatten().filter(|_| path.parent() == Some(&node.path));
    // A voter with a new disk has another id than the voter set. With that one it would be a voter again, without its votes.
    let of_voter = of_voter.filter(|id| old.may_be_directory(*id));
    // A broker does not serve the partitions of a directory that comes back with another id.
    let registered =
        Vec::from_iter(node.lost_directory_ids.iter().copied().filter(|id| old.may_be_directory(*id)));
    let (directory_id, directory) = match (old.directory, of_voter, &registered[..]) {
        (Some(id), ..) => (id, format!("directory.id {id} from the old file")),
        (None, Some(id), _) => (id, format!("directory.id {id} from the voter set")),
        (None, None, [id]) => (*id, format!("directory.id {id} from the registration of the broker")),
        (None, None, []) => (Uuid::random(|| rt.random()), "a new directory.id".to_owned()),
        (None, None, _) => return Err(unknown("directory id")),
    };
    let reason = format!("cluster.id {cluster_id:?}, node.id {node_id}, and {directory}");
    let props = MetaProperties {
        // A broker whose migration is not final can return to ZooKeeper only with version 0.
        version: if old.has_broker_id { MetaVersion::V0 } else { MetaVersion::V1 },
        cluster_id: Some(cluster_id),
        node_id: Some(node_id.0),
        directory_id: Some(directory_id),
    };
    view.set(path, Some(Pieces::of_bytes(props.encode(&java_date_utc(now_ms(rt))))), reason);
    Ok(true)
}
