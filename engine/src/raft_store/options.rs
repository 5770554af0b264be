//! The options of a Raft store.

use crate::store::options::store_options;
use crate::values::kind::LogKind;

store_options! {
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
    pub struct RaftStoreOptions for LogKind::RaftStore {}
}
