//! The replicas that the metadata assigns to a broker, and that its log directories lack.
//!
//! A disk may be missing, or the broker may have stopped before it created them. The log may also be an older copy that lacks their move to
//! other brokers, and even the registration of these brokers. If that log leads, they set the partitions aside.

use kraftlog_codecs::offsets_file::RECOVERY_POINTS;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::NodeId;
use kraftlog_core::node::{Ensemble, NodeConfig, OfflineDir};
use kraftlog_image::Image;
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, EntryKind, IoErrorKind};
use std::collections::HashSet;

/// What the readable ones of `log.dirs` have.
pub(crate) struct BrokerDisks {
    node: NodeId,
    ids: Vec<Uuid>,
    dir_names: HashSet<String>,
    are_all_readable: bool,
    /// No broker has run on one of them, so it may replace a lost disk.
    has_new_disk: bool,
}

/// The names of their partitions.
#[derive(Default)]
pub(crate) struct MissingReplicas {
    /// Those without another replica, unless they may be on a disk that cannot be read.
    pub(crate) only_here: Vec<String>,
    /// Those that other brokers may have got.
    pub(crate) maybe_moved: Vec<String>,
}

impl BrokerDisks {
    pub(crate) async fn read(
        disk: &dyn Disk,
        config: &NodeConfig,
        ensemble: &Ensemble,
        offline: &[OfflineDir],
    ) -> BrokerDisks {
        let mut disks = BrokerDisks {
            node: config.node_id(),
            ids: Vec::new(),
            dir_names: HashSet::new(),
            are_all_readable: offline.is_empty(),
            has_new_disk: false,
        };

        for dir in config.log_dirs().iter().filter(|dir| offline.iter().all(|other| other.path != **dir)) {
            match list_through_links(disk, dir).await {
                Ok(entries) => {
                    disks.ids.extend(ensemble.dir(dir).and_then(|dir| dir.props()?.directory_id));
                    disks.has_new_disk |= entries.iter().all(|entry| entry.name != RECOVERY_POINTS);

                    let dirs = entries.into_iter().filter(|entry| entry.kind == EntryKind::Dir);
                    disks.dir_names.extend(dirs.map(|entry| entry.name));
                }
                Err(error) if error.kind() == IoErrorKind::NotFound => disks.has_new_disk = true,
                Err(_) => disks.are_all_readable = false,
            }
        }
        disks
    }

    /// A lost disk explains a missing replica, and says nothing about the age of a log. But if the node `has_log_of_only_voter`, a new disk
    /// does not explain an only replica: somebody may have put a backup of the log on a new machine.
    pub(crate) fn missing(&self, image: &Image, has_log_of_only_voter: bool) -> MissingReplicas {
        let mut missing = MissingReplicas::default();

        for topic in image.topics().iter() {
            for partition in topic.partitions() {
                let Some(index) = partition.replicas.iter().position(|id| id == self.node.0) else {
                    continue;
                };
                let name = format!("{}-{}", topic.name(), partition.id);
                if self.dir_names.contains(&name) {
                    continue;
                }

                let has_its_disk = match partition.directories.iter().nth(index) {
                    Some(id) if !id.is_reserved_directory() => self.ids.contains(&id),
                    // Before metadata.version 3.7, no record names the disk.
                    _ => self.are_all_readable && !self.has_new_disk,
                };
                let is_only_here = partition.replicas.len() == 1 && (has_its_disk || self.are_all_readable);

                if has_its_disk || (is_only_here && (has_log_of_only_voter || !self.has_new_disk)) {
                    missing.maybe_moved.push(name.clone());
                }
                missing.only_here.extend(is_only_here.then_some(name));
            }
        }
        missing
    }
}
