//! The snapshots of an open log, shared by all handles and lanes, and the queues of the lanes that write and
//! serve them.

use crate::lane::shared::begun::Begun;
use crate::lane::shared::snapshot_ops::{BulkOp, ServeOp, WriterId};
use crate::log_state::log::LogState;
use crate::log_state::marks::Essentials;
use crate::sync::observed::Observed;
use crate::sync::queue::Queue;
use crate::sync::running::start_once;
use crate::sync::{AtomicU64, Mutex, Ordering};
use crate::values::error::{ErrorKind, reason};
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::{FETCHED_WITHIN, LogError};
use crate::values::snapshot::error::SnapshotError;
use crate::values::target::target;
use kraftlog_io::IoError;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The snapshots that the log lists, and the queues of the two lanes. Each lane starts when it is first
/// needed and ends when its queue is closed.
pub(crate) struct Snapshots {
    log_state: Arc<Observed<LogState>>,
    bulk_queue: Queue<BulkOp>,
    serve_queue: Queue<ServeOp>,
    bulk_started: Mutex<bool>,
    serve_started: Mutex<bool>,
    next_writer: AtomicU64,
    begun: Begun,
    /// The last snapshot that this log has written, and what it has.
    essentials: Mutex<Option<(SnapshotId, Essentials)>>,
    /// Snapshots of which this process has checked every checksum.
    verified: Mutex<BTreeSet<SnapshotId>>,
    fetched: Mutex<BTreeMap<SnapshotId, FetchedAt>>,
    /// How often the file of a snapshot was damaged or missing.
    losses: Mutex<BTreeMap<SnapshotId, u64>>,
    /// What readers have found in the snapshots that are not listed because of it.
    damage: Mutex<BTreeMap<SnapshotId, SnapshotError>>,
    /// In a store: the end offsets of the snapshots that are being written.
    unfinished: Mutex<Vec<Offset>>,
    /// The offset after the last committed record that a follower has needed, and that could not be read.
    unreadable_end: Mutex<Offset>,
}

/// The identity of a snapshot's file. A lost snapshot can be written or fetched again, and is another file then.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileId {
    id: SnapshotId,
    losses_before: u64,
}

/// When followers fetched parts of a snapshot.
struct FetchedAt {
    last: Duration,
    /// The first fetch at which there was a newer snapshot.
    outdated: Option<Duration>,
}

impl Snapshots {
    pub(crate) fn new(log_state: Arc<Observed<LogState>>, now: Duration) -> Snapshots {
        Snapshots {
            log_state,
            unfinished: Mutex::new(Vec::new()),
            bulk_queue: Queue::new(()),
            serve_queue: Queue::new(()),
            bulk_started: Mutex::new(false),
            serve_started: Mutex::new(false),
            next_writer: AtomicU64::new(0),
            begun: Begun::new(now),
            essentials: Mutex::new(None),
            verified: Mutex::new(BTreeSet::new()),
            fetched: Mutex::new(BTreeMap::new()),
            losses: Mutex::new(BTreeMap::new()),
            damage: Mutex::new(BTreeMap::new()),
            unreadable_end: Mutex::new(Offset::ZERO),
        }
    }

    pub(crate) fn bulk_queue(&self) -> &Queue<BulkOp> {
        &self.bulk_queue
    }

    pub(crate) fn serve_queue(&self) -> &Queue<ServeOp> {
        &self.serve_queue
    }

    /// Starts the bulk lane with `spawn`, unless it was started.
    pub(crate) fn start_bulk(&self, spawn: impl FnOnce() -> Result<(), IoError>) -> Result<(), IoError> {
        start_once(&self.bulk_started, spawn)
    }

    /// Starts the lane that serves followers with `spawn`, unless it was started.
    pub(crate) fn start_serving(&self, spawn: impl FnOnce() -> Result<(), IoError>) -> Result<(), IoError> {
        start_once(&self.serve_started, spawn)
    }

    /// Lets the lane that serves followers close a removed file.
    pub(crate) fn nudge_serving(&self) {
        self.serve_queue.nudge();
    }

    pub(crate) fn next_writer(&self) -> WriterId {
        WriterId(self.next_writer.fetch_add(1, Ordering::Relaxed))
    }

    pub(crate) fn essentials(&self) -> &Mutex<Option<(SnapshotId, Essentials)>> {
        &self.essentials
    }

    pub(crate) fn begun(&self) -> &Begun {
        &self.begun
    }

    /// Every checksum of the snapshot was checked.
    pub(crate) fn verified(&self, id: SnapshotId) {
        self.verified.lock().insert(id);
    }

    /// The file of a snapshot that the log lists. To be called before the file is opened.
    pub(crate) fn file_of(&self, id: SnapshotId) -> Option<FileId> {
        self.log_state.with(|log_state| self.listed_file(log_state, id))
    }

    fn listed_file(&self, log_state: &LogState, id: SnapshotId) -> Option<FileId> {
        log_state.snapshots().len_of(id)?;
        Some(FileId { id, losses_before: self.losses.lock().get(&id).copied().unwrap_or(0) })
    }

    pub(crate) fn is_listed(&self, file: FileId) -> bool {
        self.file_of(file.id) == Some(file)
    }

    /// A reader has failed. The snapshot cannot replace records before it was checked again, and nobody gets a damaged one.
    pub(crate) fn read_failed(&self, file: FileId, error: &SnapshotError) {
        self.verified.lock().remove(&file.id);
        // No follower gets the zero checkpoint, and without it a replay would begin without the bootstrap records.
        if let SnapshotError::Invalid { path, fault } = error
            && fault.kind() == ErrorKind::Corrupt
            && file.id != SnapshotId::ZERO
        {
            tracing::warn!(target: target!(), path = %path.display(), %fault, "a damaged snapshot is not used any more");
            self.forget(file);
            self.damage.lock().insert(file.id, error.clone());
        }
    }

    /// A follower needs the batch at this offset, and the log cannot read it. A snapshot can take its place
    /// once it is committed.
    pub(crate) fn note_unreadable(&self, offset: Offset, error: &LogError) {
        if offset >= self.log_state.view().high_watermark {
            return;
        }
        {
            let mut end = self.unreadable_end.lock();
            if offset < *end {
                return;
            }
            *end = offset + 1;
        }

        tracing::warn!(target: target!(), %error, reason = reason(error), "a batch cannot be read, so followers get a snapshot in its place");
        self.log_state.wake_all();
    }

    /// A snapshot that ends before this offset does not help each follower.
    pub(crate) fn unreadable_end(&self) -> Offset {
        *self.unreadable_end.lock()
    }

    /// The newest snapshot, if it is damaged and has not been replaced.
    pub(crate) fn damaged_newest(&self) -> Option<SnapshotId> {
        self.highest_ever().filter(|id| self.len_of(*id).is_none() && self.damage_of(*id).is_some())
    }

    /// Why a snapshot is not listed, if a reader has found it damaged.
    pub(crate) fn damage_of(&self, id: SnapshotId) -> Option<SnapshotError> {
        self.damage.lock().get(&id).cloned()
    }

    pub(crate) fn is_verified(&self, id: SnapshotId) -> bool {
        self.verified.lock().contains(&id)
    }

    /// Keeps a snapshot for some time, because a follower fetches a part of it `now`. Returns its size.
    pub(crate) fn keep_for_follower(&self, id: SnapshotId, now: Duration) -> Option<u64> {
        // In one step, so that the snapshot is not removed in between.
        self.log_state.with(|log_state| {
            let len = log_state.snapshots().len_of(id)?;
            let is_outdated = log_state.snapshots().latest() != Some(id);
            let mut all = self.fetched.lock();
            let fetched = all.entry(id).or_insert(FetchedAt { last: now, outdated: None });
            fetched.last = now;
            fetched.outdated = fetched.outdated.or(is_outdated.then_some(now));
            Some(len)
        })
    }

    /// True if the snapshot must stay `now`, because a follower fetches it.
    pub(crate) fn is_fetched(&self, id: SnapshotId, now: Duration) -> bool {
        self.fetched.lock().get(&id).is_some_and(|fetched| {
            let outdated_for = fetched.outdated.map_or(Duration::ZERO, |since| now.saturating_sub(since));
            now.saturating_sub(fetched.last) <= FETCHED_WITHIN && outdated_for <= FETCHED_OUTDATED_MAX
        })
    }

    /// Adds a snapshot that is durable under its name. The complete file was verified before.
    pub(crate) fn published(&self, id: SnapshotId, len: u64) {
        self.verified(id);
        self.log_state.change(|log_state| log_state.add_snapshot(id, len));
    }

    /// In a store: a verified file has got this name, and all other snapshots are gone. To be called under the lock of
    /// the log's state, so that a reader of an earlier file with this name cannot blame the new one.
    pub(crate) fn keep_only(&self, id: SnapshotId) {
        let mut losses = self.losses.lock();
        *losses = BTreeMap::from([(id, losses.get(&id).map_or(1, |count| count + 1))]);
        *self.verified.lock() = BTreeSet::from([id]);
        self.damage.lock().clear();
    }

    pub(crate) fn add_unfinished(&self, end: Offset) {
        self.unfinished.lock().push(end);
    }

    pub(crate) fn remove_unfinished(&self, end: Offset) {
        let mut ends = self.unfinished.lock();
        let at = ends.iter().position(|other| *other == end).expect("it was added");
        ends.swap_remove(at);
    }

    pub(crate) fn lowest_unfinished(&self) -> Option<Offset> {
        self.unfinished.lock().iter().copied().min()
    }

    /// Removes a snapshot whose file is damaged or missing, unless it has a new file.
    pub(crate) fn forget(&self, file: FileId) {
        self.log_state.change(|log_state| {
            if self.listed_file(log_state, file.id) == Some(file) {
                log_state.remove_snapshot(file.id);
                self.losses.lock().insert(file.id, file.losses_before + 1);
                self.forgotten(file.id);
            }
        });
        self.nudge_serving();
    }

    /// Another program has removed the file of a snapshot, so the log does not list it any more.
    pub(crate) fn file_is_gone(&self, id: SnapshotId, path: &Path) -> SnapshotError {
        tracing::warn!(target: target!(), path = %path.display(), "the file of a snapshot does not exist any more");
        if let Some(file) = self.file_of(id) {
            self.forget(file);
        }
        SnapshotError::Unknown { id }
    }

    /// The log does not list the snapshot any more.
    pub(crate) fn forgotten(&self, id: SnapshotId) {
        self.verified.lock().remove(&id);
        self.fetched.lock().remove(&id);
        self.damage.lock().remove(&id);
    }

    pub(crate) fn len_of(&self, id: SnapshotId) -> Option<u64> {
        self.log_state.with(|log_state| log_state.snapshots().len_of(id))
    }

    pub(crate) fn latest(&self) -> Option<SnapshotId> {
        self.log_state.with(|log_state| log_state.snapshots().latest())
    }

    /// See [`Catalog::highest_ever`](crate::log_state::catalog::Catalog::highest_ever).
    pub(crate) fn highest_ever(&self) -> Option<SnapshotId> {
        self.log_state.with(|log_state| log_state.snapshots().highest_ever())
    }

    pub(crate) fn earliest(&self) -> Option<SnapshotId> {
        self.log_state.with(|log_state| log_state.snapshots().earliest())
    }

    /// All snapshots with their sizes, oldest first.
    pub(crate) fn all(&self) -> Vec<(SnapshotId, u64)> {
        self.log_state.with(|log_state| log_state.snapshots().known().collect())
    }
}

/// For how long followers can keep a snapshot that is not the newest. One that never finishes must not fill the disk.
pub(crate) const FETCHED_OUTDATED_MAX: Duration = Duration::from_secs(60 * 60);

/// Refuses an id that exists, and one that ends below a snapshot that this log has had.
///
/// So no listed snapshot is replaced, and no snapshot ends where the log has forgotten the voters. Epochs are
/// not compared: a directory may contain a snapshot of a newer epoch that ends inside the log.
pub(crate) fn check_is_newer(snapshots: &Snapshots, id: SnapshotId) -> Result<(), SnapshotError> {
    match snapshots.highest_ever() {
        Some(newest) if newest.end_offset > id.end_offset => Err(SnapshotError::Outdated { id, newest }),
        Some(_) if snapshots.len_of(id).is_some() => Err(SnapshotError::AlreadyKnown { id }),
        _ => Ok(()),
    }
}
