//! The options of an observer.

use crate::security::ConnectionConfig;
use kraftlog_core::{LogConfig, NodeId};
use std::path::PathBuf;

/// Options of [`Observer::new`](crate::Observer::new).
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ObserverConfig {
    /// The directory of the copy. If it does not exist, it is created with mode 0700.
    pub dir: PathBuf,
    /// How to reach the controllers.
    pub connection: ConnectionConfig,
    /// The expected cluster id. Without it, a new copy asks a controller.
    pub cluster_id: Option<String>,
    /// The node id. Without it, a new copy chooses a free one.
    pub node_id: Option<NodeId>,
    /// End as soon as the copy has everything that is committed.
    pub once: bool,
    /// Sizes and times of segments, snapshots, and retention. The observer sets role, ids, and `check_records` itself.
    pub log: LogConfig,
    /// [`Notice::Changed`](crate::Notice::Changed) has the batches, too.
    pub reports_batches: bool,
}

impl ObserverConfig {
    /// Follows until it is stopped, with Kafka's retention.
    pub fn new(dir: impl Into<PathBuf>, connection: ConnectionConfig) -> ObserverConfig {
        let mut log = LogConfig::default();
        // Only complete segments are removed. With Kafka's 1 GiB, the copy would be ten times as large as the retention.
        log.segment_bytes_max = 16 << 20;
        // The only reader is one answer behind.
        log.tail_cache_bytes_max = 1 << 20;
        ObserverConfig {
            dir: dir.into(),
            connection,
            cluster_id: None,
            node_id: None,
            once: false,
            log,
            reports_batches: false,
        }
    }
}
