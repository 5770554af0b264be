//! The options of a WAL.

use crate::values::config::{LogConfig, Preallocation, Role};
use crate::values::kind::LogKind;
use kraftlog_io::BackendChoice;

/// Options for opening a [`Wal`](crate::Wal). None of them is stored, so each open may use other values.
///
/// ```
/// # let folder = tempfile::tempdir()?;
/// # kraftlog::io::rt::block_on(async {
/// let mut options = kraftlog::wal::WalOptions::default();
/// options.segment_bytes_max = 64 << 20;
/// let wal = options.open(folder.path()).await?;
/// # wal.close().await
/// # })?;
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct WalOptions {
    /// The size of a segment file, 8 MiB by default. A purge returns space in whole segments. A larger append
    /// gets a segment of its own.
    pub segment_bytes_max: u64,
    /// Appends wait while this many bytes are queued for the disk. The default is 64 MiB.
    pub queue_bytes_max: usize,
    /// Memory for the newest records, which are then read without I/O. The default is 4 MiB.
    pub tail_cache_bytes_max: usize,
    /// How space for the active segment is allocated.
    pub preallocation: Preallocation,
    /// Whether to use io_uring. The variable `KRAFTLOG_IO` overrides it.
    pub backend: BackendChoice,
    /// Opens a damaged WAL instead of refusing it, and **gives up acknowledged data**: all records from the first
    /// damaged one on, and a damaged snapshot or saved state. New records reuse the lost offsets, so a state that
    /// was saved after a lost record is given up, too. [`open_in`](Self::open_in) reports what is left.
    ///
    /// Copy the directory first, and set this for one open only. That open reads the whole log.
    pub salvage: bool,
}

impl Default for WalOptions {
    fn default() -> WalOptions {
        let LogConfig { segment_bytes_max, queue_bytes_max, tail_cache_bytes_max, preallocation, .. } =
            LogConfig::for_store(LogKind::Wal);
        let backend = BackendChoice::Auto;
        WalOptions {
            segment_bytes_max,
            queue_bytes_max,
            tail_cache_bytes_max,
            preallocation,
            backend,
            salvage: false,
        }
    }
}

impl WalOptions {
    pub(super) fn config(&self) -> LogConfig {
        let WalOptions { segment_bytes_max, queue_bytes_max, tail_cache_bytes_max, preallocation, .. } =
            *self;
        let role = if self.salvage { Role::Observer } else { Role::Voter };
        let defaults = LogConfig::for_store(LogKind::Wal);
        LogConfig {
            segment_bytes_max,
            queue_bytes_max,
            tail_cache_bytes_max,
            preallocation,
            role,
            ..defaults
        }
    }
}
