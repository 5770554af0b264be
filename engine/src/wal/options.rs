//! The options of a WAL.

use crate::store::options::store_options;
use crate::values::kind::LogKind;

store_options! {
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
    pub struct WalOptions for LogKind::Wal {
        /// Opens a damaged WAL instead of refusing it, and **gives up acknowledged data**: all records from the first
        /// damaged one on, and a damaged snapshot or saved state. New records reuse the lost offsets, so a state that
        /// was saved after a lost record is given up, too. [`open_in`](Self::open_in) reports what is left.
        ///
        /// Copy the directory first, and set this for one open only. That open reads the whole log.
        pub salvage: bool,
    }
}
