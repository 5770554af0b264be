//! The handle of a Raft store.

use crate::files::dir::MetadataDir;
use crate::lane::shared::ops::PurgeTo;
use crate::metrics::Metrics;
use crate::raft_store::entry::{Entry, EntryId};
use crate::raft_store::options::RaftStoreOptions;
use crate::raft_store::{append, read};
use crate::store::handle::{Store, bound, translate_append_error, translate_log_error};
use crate::store::open::lock_dir;
use crate::store::snapshot::{METADATA_PREFIX, SnapshotReader, SnapshotWriter};
use crate::store::ticket::Ticket;
use crate::sync::blocking::block_on;
use crate::values::engine_error::EngineError;
use crate::values::ids::Epoch;
use crate::values::outcome::open_report::OpenReport;
use bytes::Bytes;
use std::ops::{Range, RangeBounds};
use std::path::Path;

/// The storage of one node of a Raft library such as openraft or raft-rs: its log, hard state, commit index, and
/// snapshot. Your Raft decides who leads and what is committed; the store makes it durable.
///
/// ```
/// use kraftlog::{RaftStore, raft_store::EntryId};
///
/// # let folder = tempfile::tempdir()?;
/// # let dir = folder.path().join("raft");
/// # kraftlog::io::rt::block_on(async {
/// let store = RaftStore::open(dir).await?; // creates the directory, or recovers from any crash
/// store.save_hard_state(b"term 1, voted for 2").await?;
/// store.append_entries(1, [(1, "x = 1"), (1, "x = 2")]).await?.durable().await?;
///
/// store.truncate_to(2).await?; // a new leader replaces entry 2
/// store.append_entries(2, [(2, "x = 3")]).await?.durable().await?;
/// store.set_commit_index(2);
/// assert_eq!(store.entries(1.., usize::MAX).await?[1].bytes, "x = 3");
///
/// let mut snapshot = store.create_snapshot(EntryId { index: 2, term: 2 }, b"voters 1, 2, 3").await?;
/// snapshot.write_all(b"x = 3").await?;
/// snapshot.freeze().await?;
/// store.purge_to_snapshot().await?;
/// assert_eq!(store.indexes(), 3..3);
/// store.close().await
/// # })?;
/// # Ok::<(), std::io::Error>(())
/// ```
///
/// After a restart, read the [`hard_state`](Self::hard_state), load the state machine from
/// [`open_snapshot`](Self::open_snapshot), and apply the [`entries`](Self::entries) after that snapshot, up to the
/// [`commit_index`](Self::commit_index).
///
/// Writes take effect in the order in which they are queued. Clones share the store, and any task or thread may use
/// them at the same time. The store has its own threads, so its futures run on any executor. A synchronous library
/// gives them to [`block_on`](crate::io::rt::block_on), also inside a task, and appends with
/// [`append_entries_blocking`](Self::append_entries_blocking).
///
/// Each error converts to an [`io::Error`](std::io::Error). After a failed fsync, all writes fail with the kind
/// [`Fenced`](crate::ErrorKind::Fenced) until you close the store and open it again. On a full disk, appends fail
/// with the kind [`Retry`](crate::ErrorKind::Retry); votes, truncations, purges, and a snapshot of almost 1 MiB
/// still work.
///
/// # Limits
///
/// The format stores a term in 31 bits and an index in 63. One append can be 2 GiB long, counting about 70 bytes
/// for each entry, and the hard state 1 MiB. A store holds one Raft group.
#[derive(Debug, Clone)]
pub struct RaftStore {
    pub(crate) store: Store,
}

/// The snapshot of a [`RaftStore`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Snapshot {
    /// The last entry that it includes.
    pub id: EntryId,
    /// What was given to [`RaftStore::create_snapshot`]. It is empty in a snapshot that kraftlog 0.2.0 wrote.
    pub metadata: Bytes,
    /// Its bytes.
    pub reader: SnapshotReader,
}

impl RaftStoreOptions {
    /// As [`RaftStore::open`], with these options.
    ///
    /// # Errors
    /// The same as for [`RaftStore::open`].
    pub async fn open(&self, path: impl AsRef<Path>) -> Result<RaftStore, EngineError> {
        let dir = lock_dir(path.as_ref().to_path_buf(), self.backend).await?;
        Ok(self.open_in(dir).await?.0)
    }

    /// Opens a directory that you have locked already: to give it an [identity](MetadataDir::write_identity), or to
    /// run on a [`LocalExecutor`](crate::io::LocalExecutor) or a simulated machine. `dir` determines the back end.
    /// Also returns what the recovery found.
    ///
    /// # Errors
    /// The same as for [`RaftStore::open`].
    pub async fn open_in(&self, dir: MetadataDir) -> Result<(RaftStore, OpenReport), EngineError> {
        let (store, report) = Store::open(dir, self.config()).await?;
        Ok((RaftStore { store }, report))
    }
}

impl RaftStore {
    /// Opens the store in the directory `path`, and recovers it from any crash. Creates the directory and its
    /// parents if they are missing. [`RaftStoreOptions`] has the settings.
    ///
    /// # Errors
    /// The kind [`Locked`](crate::ErrorKind::Locked) if the directory is in use, [`Refused`](crate::ErrorKind::Refused)
    /// if it contains another kind of log, and [`Corrupt`](crate::ErrorKind::Corrupt) if the hard state or
    /// acknowledged entries are damaged or missing. These change nothing.
    pub async fn open(path: impl AsRef<Path>) -> Result<RaftStore, EngineError> {
        RaftStoreOptions::default().open(path).await
    }

    /// Replaces the hard state, with one fsync: your encoding of the term, the vote, and whatever else is small and
    /// must not be lost. The commit index becomes durable with it. It is written after all earlier appends, but also
    /// if one of them has failed. A crash leaves the old state or the new one.
    ///
    /// # Errors
    /// [`StateTooLarge`](crate::store::StoreError::StateTooLarge) above 1 MiB. After an error of the disk, the next
    /// open finds either state.
    ///
    /// # Cancel safety
    /// The state may be saved anyway.
    #[doc(alias("save_vote", "vote"))]
    pub async fn save_hard_state(&self, state: impl AsRef<[u8]>) -> Result<(), EngineError> {
        self.store.save_hard_state(state.as_ref()).await
    }

    /// The bytes of the last [`save_hard_state`](Self::save_hard_state), also from before a restart. `None` if
    /// there was none.
    pub fn hard_state(&self) -> Option<Bytes> {
        self.store.hard_state()
    }

    /// Queues entries, each a term and any bytes. The first one gets `first_index`, which must be
    /// [`indexes().end`](Self::indexes); to replace entries, [truncate](Self::truncate_to) first. Tasks that append must
    /// take turns, as the one task of a Raft does.
    ///
    /// A new store begins at the index of its first append: 0 with openraft, 1 with raft-rs. The indexes before that
    /// count as purged in term 0, and therefore as committed.
    ///
    /// On return, all reads include the entries, but they are durable only after [`Ticket::durable`]. A crash can
    /// keep the first entries of a call and lose the others. The call waits only while the
    /// [queue](RaftStoreOptions::queue_bytes_max) is full. Without entries, it does nothing.
    ///
    /// # Errors
    /// A [`StoreError`](crate::store::StoreError) for a wrong index, a decreasing term, or a [limit](Self#limits).
    /// If an earlier append was lost, and nobody has received that error yet, this call returns it. Nothing is
    /// queued after an error.
    ///
    /// # Cancel safety
    /// Dropping the future appends nothing. A new store may begin at `first_index` anyway.
    pub async fn append_entries<R: AsRef<[u8]>>(
        &self,
        first_index: u64,
        entries: impl IntoIterator<Item = (u64, R)>,
    ) -> Result<Ticket, EngineError> {
        match append::prepare(&self.store, first_index, entries.into_iter()).await? {
            Some((entries, permit)) => {
                self.store.log.queue_entries(entries, permit).map(Ticket::new).map_err(translate_append_error)
            }
            None => Ok(Ticket::empty(first_index)),
        }
    }

    /// As [`append_entries`](Self::append_entries), but blocks this thread until the entries are durable. That is
    /// faster than `block_on`: if the store is idle, this thread writes them itself.
    ///
    /// # Errors
    /// The same as for [`append_entries`](Self::append_entries) and [`Ticket::durable`].
    ///
    /// # Panics
    /// On the thread of the store's [`LocalExecutor`](crate::io::LocalExecutor), if it has one.
    pub fn append_entries_blocking<R: AsRef<[u8]>>(
        &self,
        first_index: u64,
        entries: impl IntoIterator<Item = (u64, R)>,
    ) -> Result<(), EngineError> {
        let log = &self.store.log;
        block_on(&**log.rt(), async {
            if let Some((entries, permit)) =
                append::prepare(&self.store, first_index, entries.into_iter()).await?
            {
                log.write_entries_inline(entries, permit)
                    .await
                    .map_err(translate_append_error)?
                    .durable()
                    .await?;
            }
            Ok(())
        })
    }

    /// The entries in `range`, committed or not. A range without a lower bound begins at the first entry, and the
    /// result ends with the log at the latest. It also ends before the entries exceed `bytes_max` bytes together,
    /// but the first one is returned in any case.
    ///
    /// # Errors
    /// The kind [`Purged`](crate::ErrorKind::Purged) if the range begins before the first entry.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    #[doc(alias("read", "get"))]
    pub fn entries<B: RangeBounds<u64>>(
        &self,
        range: B,
        bytes_max: usize,
    ) -> impl Future<Output = Result<Vec<Entry>, EngineError>> + Send + use<'_, B> {
        read::entries(&self.store, read::bounds(range), bytes_max)
    }

    /// The term of an entry, from memory. The store also knows the term of the last purged entry. `None` for older
    /// entries, and beyond the end of the log.
    pub fn term(&self, index: u64) -> Option<u64> {
        read::term(&self.store, bound(index)).map(Epoch::term)
    }

    /// The indexes of the entries: `start` is the first one that is not purged, and `end` is the index of the next
    /// append. It is `0..0` in a new store.
    #[doc(alias("first_index", "last_index"))]
    pub fn indexes(&self) -> Range<u64> {
        let queued = self.store.queued_range();
        queued.start.position()..queued.end.position()
    }

    /// Removes the entry at `index` and all later ones, after the appends that are queued. It is durable on return.
    /// A crash during the call can leave some of these entries, but no gap.
    ///
    /// # Errors
    /// [`ReplacesCommitted`](crate::store::StoreError::ReplacesCommitted) if one of them is committed.
    ///
    /// # Cancel safety
    /// The log may be truncated anyway. The next append waits for that.
    #[doc(alias("truncate", "delete_conflict_logs_since"))]
    pub async fn truncate_to(&self, index: u64) -> Result<(), EngineError> {
        let log = &self.store.log;
        log.truncate_to(bound(index).max(log.start_offset())).await.map(drop).map_err(translate_log_error)
    }

    /// Marks the entries up to and including `index` as committed, so that no truncation can remove them. The
    /// commit index never decreases, and stops at the last entry. It changes at once, so wait for a truncation
    /// before you commit any index that it removes.
    ///
    /// It costs no fsync. It becomes durable with the next [`save_hard_state`](Self::save_hard_state), purge, or
    /// close, or else about a second later. So a crash can leave an earlier commit index, which Raft allows.
    #[doc(alias("save_committed"))]
    pub fn set_commit_index(&self, index: u64) {
        self.store.log.advance_commit_index(bound(index.saturating_add(1)));
    }

    /// The last index that is known to be committed. A snapshot and a purge raise it, too. `None` if there is none.
    pub fn commit_index(&self) -> Option<u64> {
        self.store.log.shared().log_state.with(|log| log.commit_end()).position().checked_sub(1)
    }

    /// Begins a snapshot of the state machine after the entry `id`, either this node's or the leader's. `metadata`
    /// is stored with it, for example the members of the cluster. The store keeps only its newest snapshot.
    ///
    /// When the writer is [frozen](SnapshotWriter::freeze), the entries up to `id` count as committed. If the log
    /// has that entry, all entries stay until you purge them. Otherwise, as Raft requires, the whole log is
    /// discarded, and continues at `id.index + 1`.
    ///
    /// # Errors
    /// A [limit](Self#limits), and errors of the disk. `freeze` fails with
    /// [`ReplacesCommitted`](crate::store::StoreError::ReplacesCommitted) if `id` contradicts committed entries.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no file.
    #[doc(alias("install_snapshot", "apply_snapshot"))]
    pub async fn create_snapshot(
        &self,
        id: EntryId,
        metadata: impl AsRef<[u8]>,
    ) -> Result<SnapshotWriter, EngineError> {
        let record = [METADATA_PREFIX, metadata.as_ref()].concat();
        let mut writer = self.store.create_snapshot(id.to_snapshot_id()?).await?;
        writer.append(&[record]).await?;
        Ok(writer)
    }

    /// The id of the newest snapshot, from memory.
    pub fn snapshot_id(&self) -> Option<EntryId> {
        self.store.snapshot_id().map(EntryId::of_snapshot)
    }

    /// Opens the newest snapshot. `None` if there is none, or if it is lost but no entry was ever purged.
    ///
    /// # Errors
    /// The kind [`Corrupt`](crate::ErrorKind::Corrupt) if it is damaged or missing.
    pub async fn open_snapshot(&self) -> Result<Option<Snapshot>, EngineError> {
        let Some(mut reader) = self.store.open_snapshot().await? else { return Ok(None) };
        let metadata = reader.take_metadata().await?;
        Ok(Some(Snapshot { id: EntryId::of_snapshot(reader.id()), metadata, reader }))
    }

    /// Purges exactly the entries up to and including `last`, and returns the new first index. They count as
    /// committed. It is durable on return, after one fsync; the files are deleted in the background. An entry that
    /// is purged already changes nothing.
    ///
    /// If the store has a snapshot, the purge stops at its last entry. While you write the first snapshot, it stops
    /// at the last entry of that one.
    ///
    /// If you keep your snapshots elsewhere, make the one that includes `last` durable first. When the log lacks
    /// `last`, as after a snapshot from the leader, and no snapshot in the store stops the purge, the whole log is
    /// discarded, and continues at `last.index + 1`.
    ///
    /// Two cases take longer. The first purge after an open reads the snapshot, to check that it is intact. With
    /// less than 64 MiB of free space, a purge waits until its files are deleted.
    ///
    /// # Errors
    /// [`ReplacesCommitted`](crate::store::StoreError::ReplacesCommitted) if `last` contradicts committed entries.
    /// The kind [`Corrupt`](crate::ErrorKind::Corrupt) if the snapshot is damaged.
    ///
    /// # Cancel safety
    /// The entries may be purged anyway.
    #[doc(alias("compact", "start_at"))]
    pub async fn purge(&self, last: EntryId) -> Result<u64, EngineError> {
        self.store.purge(PurgeTo::Entry(last.to_snapshot_id()?)).await
    }

    /// [Purges](Self::purge) the entries that the newest snapshot includes, and returns the new first index.
    /// Without a snapshot, it purges nothing.
    ///
    /// # Errors
    /// The kind [`Corrupt`](crate::ErrorKind::Corrupt) if the snapshot is damaged.
    pub async fn purge_to_snapshot(&self) -> Result<u64, EngineError> {
        self.store.purge_to_snapshot().await
    }

    /// Waits until all earlier appends are durable.
    ///
    /// # Errors
    /// [`AppendLost`](crate::bare_log::LogError::AppendLost) if an append has failed, and no caller had received
    /// that error yet.
    #[doc(alias("sync", "fsync"))]
    pub async fn flush(&self) -> Result<(), EngineError> {
        Ok(self.store.log.flush().await?)
    }

    /// Makes the queued appends and the commit index durable, closes the store for all clones, and unlocks the
    /// directory. Later calls fail with the kind [`Fenced`](crate::ErrorKind::Fenced), except that a second `close`
    /// repeats the result of the first. Dropping the last clone closes it too, but in the background.
    ///
    /// # Errors
    /// The same as for [`flush`](Self::flush). The store is closed anyway.
    pub async fn close(&self) -> Result<(), EngineError> {
        self.store.close().await
    }

    /// Counters and latencies since the open.
    pub fn metrics(&self) -> &Metrics {
        self.store.log.metrics()
    }

    /// Gives the [`metrics`](Self::metrics) to the recorder of the `metrics` crate, with these labels on each
    /// series. Call it before each scrape.
    #[cfg(feature = "metrics")]
    pub fn publish_metrics(&self, labels: &[(&str, &str)]) {
        self.store.log.publish_metrics_with(labels);
    }
}
