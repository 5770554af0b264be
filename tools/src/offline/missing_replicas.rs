//! The replicas that the metadata assigns to a broker, and that its log directories lack.
//!
//! A disk may be missing, or the broker may have stopped before it created them. On an only voter, the log may also be an older copy that
//! lacks their move to other brokers. These brokers would then set the partitions aside.

use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::NodeId;
use kraftlog_core::node::Ensemble;
use kraftlog_image::Image;

/// The names of their partitions.
#[derive(Default)]
pub(crate) struct MissingReplicas {
    /// Those without another replica.
    pub(crate) only_here: Vec<String>,
    /// Those that other brokers may have got. One of several replicas does not count if its disk was replaced.
    pub(crate) maybe_moved: Vec<String>,
}

impl MissingReplicas {
    /// `exists` gets the name of a partition.
    pub(crate) fn find(
        image: &Image,
        node: NodeId,
        ensemble: &Ensemble,
        exists: impl Fn(&str) -> bool,
    ) -> MissingReplicas {
        let has_other_brokers = image.brokers().keys().any(|id| *id != node.0);
        let directory_ids: Vec<Uuid> =
            ensemble.dirs().iter().filter_map(|dir| dir.props()?.directory_id).collect();
        let mut missing = MissingReplicas::default();

        for topic in image.topics().iter() {
            for partition in topic.partitions().filter(|one| one.replicas.contains(node.0)) {
                let name = format!("{}-{}", topic.name(), partition.id);
                if exists(&name) {
                    continue;
                }

                let is_only_here = partition.replicas.len() == 1;
                let has_its_disk = partition.directories.iter().any(|id| directory_ids.contains(&id));
                if has_other_brokers && (is_only_here || has_its_disk) {
                    missing.maybe_moved.push(name.clone());
                }
                missing.only_here.extend(is_only_here.then_some(name));
            }
        }
        missing
    }
}
