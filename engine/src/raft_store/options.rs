//! The options of a Raft store.

use crate::values::config::{LogConfig, Preallocation};
use crate::values::kind::LogKind;
use kraftlog_io::BackendChoice;

/// Options for opening a [`RaftStore`](crate::RaftStore). None of them is stored, so each open may use other values.
///
/// ```
/// # let folder = tempfile::tempdir()?;
/// # kraftlog::io::rt::block_on(async {
/// let mut options = kraftlog::raft_store::RaftStoreOptions::default();
/// options.segment_bytes_max = 128 << 20;
/// let store = options.open(folder.path()).await?;
/// # store.close().await
/// # })?;
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct RaftStoreOptions {
    /// The size of a segment file, 8 MiB by default. A purge returns space in whole segments. A larger append
    /// gets a segment of its own.
    pub segment_bytes_max: u64,
    /// Appends wait while this many bytes are queued for the disk. The default is 64 MiB.
    pub queue_bytes_max: usize,
    /// Memory for the newest entries, which are then read without I/O. The default is 4 MiB.
    pub tail_cache_bytes_max: usize,
    /// How space for the active segment is allocated.
    pub preallocation: Preallocation,
    /// Whether to use io_uring. The variable `KRAFTLOG_IO` overrides it.
    pub backend: BackendChoice,
}

impl Default for RaftStoreOptions {
    fn default() -> RaftStoreOptions {
        let LogConfig { segment_bytes_max, queue_bytes_max, tail_cache_bytes_max, preallocation, .. } =
            LogConfig::for_store(LogKind::RaftStore);
        let backend = BackendChoice::Auto;
        RaftStoreOptions { segment_bytes_max, queue_bytes_max, tail_cache_bytes_max, preallocation, backend }
    }
}

impl RaftStoreOptions {
    pub(super) fn config(&self) -> LogConfig {
        let RaftStoreOptions {
            segment_bytes_max, queue_bytes_max, tail_cache_bytes_max, preallocation, ..
        } = *self;
        let defaults = LogConfig::for_store(LogKind::RaftStore);
        LogConfig { segment_bytes_max, queue_bytes_max, tail_cache_bytes_max, preallocation, ..defaults }
    }
}
