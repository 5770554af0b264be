//! The loss that a plan or a refusal reports.

use kraftlog_core::{Epoch, Offset};
use std::path::PathBuf;

/// What is lost if an older copy is used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Missing {
    /// The newer copy.
    pub newer: PathBuf,
    /// From this offset on, the copies differ. The older one may have other records there.
    pub from: Offset,
    /// Where the newer one ends.
    pub to: Offset,
    /// The epoch of its last record.
    pub epoch: Epoch,
    /// Topics that only the newer copy has. Brokers rename their partitions to `*-stray`.
    pub topics: Vec<String>,
    /// Deleted topics that come back, without their data.
    pub deleted_topics: Vec<String>,
    /// Number of partitions whose replicas or leaders changed.
    pub changed_partitions: usize,
    /// Configs, users, ACLs, quotas, and other settings that were added, changed, or removed.
    pub settings: Vec<String>,
    /// True if `newer` does not continue the chosen copy, and need not be newer: one of them began again, or was restored. Then the lists have
    /// only what `newer` alone has.
    pub is_other_history: bool,
}
