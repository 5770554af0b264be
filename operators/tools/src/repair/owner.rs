//! Which node a folder of old bytes belongs to, if nodes share a directory for them.
//!
//! The name of the folder has the ids of its node after the repair. If `meta.properties` cannot be read, or the name is of a
//! release that wrote no ids, the journal must prove the owner. A folder without proof belongs to another node.

use super::journal::{Journal, NodeFiles};
use super::transfer::Fingerprint;
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::NodeId;
use std::fmt;
use std::path::Path;

/// The ids as they are in a name. One that is not known is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Owner {
    node: String,
    /// A checksum, because a cluster id can be any text.
    cluster: String,
    directory: String,
}

impl Owner {
    pub(super) fn new(node: Option<NodeId>, cluster: Option<&str>, directory: Option<Uuid>) -> Owner {
        Owner {
            node: node.map(|id| id.to_string()).unwrap_or_default(),
            cluster: cluster.map(|id| format!("{:08x}", crc32c(id.as_bytes()))).unwrap_or_default(),
            directory: directory.map(|id| id.to_string()).unwrap_or_default(),
        }
    }

    pub(super) fn parse(text: &str) -> Option<Owner> {
        let [node, cluster, directory] =
            Vec::from_iter(text.split('.').map(str::to_owned)).try_into().ok()?;
        Some(Owner { node, cluster, directory })
    }

    pub(super) fn contradicts(&self, other: &Owner) -> bool {
        self.agreement(other).contains(&Some(false))
    }

    /// True if the ids alone prove it.
    pub(super) fn is(&self, other: &Owner) -> bool {
        let [node, cluster, directory] = self.agreement(other);
        node.and(cluster.or(directory)).is_some() && !self.contradicts(other)
    }

    /// Before its identity was rebuilt, the node may have had another directory id.
    pub(super) fn forget_directory(&mut self) {
        self.directory.clear();
    }

    /// For each id that both have, whether it is equal.
    fn agreement(&self, other: &Owner) -> [Option<bool>; 3] {
        [(&self.node, &other.node), (&self.cluster, &other.cluster), (&self.directory, &other.directory)]
            .map(|(one, other)| (!one.is_empty() && !other.is_empty()).then(|| one == other))
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.node, self.cluster, self.directory)
    }
}

/// True if `meta.properties`, which is at `meta`, had this content before or after the repair.
pub(super) fn had_identity(journal: &Journal, meta: &Path, content: Option<Fingerprint>) -> bool {
    journal.files.get(meta).copied() == content
        || journal.steps.iter().any(|step| step.path == meta && step.after == content)
}

/// True if no other file than `meta.properties` has changed beside those of the repair.
pub(super) fn has_files(journal: &Journal, meta: &Path, now: &NodeFiles) -> bool {
    journal.other_changes(now).all(|path| path == meta)
}
