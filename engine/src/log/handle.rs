//! The handle of an open log: its offsets, epochs, and voters. The operations are in the other files of `log/`.

use crate::files::dir::DirInUse;
use crate::lane::shared::state::Shared;
use crate::log_state::catalog::checkpoint_path;
use crate::log_state::log::{Ends, LogState};
use crate::log_state::watch::Watch;
use crate::metrics::Metrics;
use crate::sync::OnceLock;
use crate::sync::oneshot::Receiver;
use crate::values::error::QueueClosed;
use crate::values::ids::{Epoch, Offset, SnapshotId, VoterSet};
use crate::values::outcome::close::CloseReport;
use crate::values::outcome::control::ControlFault;
use crate::values::outcome::log_error::LogError;
use crate::values::position::{EpochEnd, Validity};
use kraftlog_io::Rt;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The metadata log of one open directory. Clones share it. Dropping the last one finishes what is queued and frees the
/// directory.
///
/// This guide is for a KRaft node with a consensus of its own, such as a port of Kafka's Raft. Other nodes use a
/// [`Member`](crate::Member), which keeps these rules for them. Without Kafka, use a [`Wal`](crate::Wal) or a
/// [`RaftStore`](crate::RaftStore).
///
/// # The usual call of each job
///
/// | job | call |
/// | --- | --- |
/// | open | [`Node::open_log`](crate::node::Node::open_log) |
/// | take a role | [`vote`](Self::vote), then [`become_leader`](Self::become_leader) or [`follow`](Self::follow) |
/// | append | [`append_records`](Self::append_records); a follower calls [`apply_fetch`](Self::apply_fetch) |
/// | wait until it is durable | [`Ticket::durable`](crate::bare_log::Ticket::durable) |
/// | commit | [`update_high_watermark`](Self::update_high_watermark); [`committed`](Self::committed) waits for it |
/// | rebuild your state | for Kafka's records, a [`Loader`](crate::loader::Loader), which also writes snapshots; else [`replay`](Self::replay) |
/// | read from an offset | [`read`](Self::read); for a follower, [`answer_fetch`](Self::answer_fetch) |
/// | store your state | [`create_snapshot`](Self::create_snapshot), if you have no `Loader` |
/// | free space | the log [cleans](Self::clean) itself behind its snapshots |
///
/// Most other methods are steps of these, with the names of Kafka's interface `RaftLog`. They are for a port of Kafka's Raft.
///
/// # Which append?
///
/// | method | use it when | it takes | if the queue is full |
/// | --- | --- | --- | --- |
/// | [`append_records`](Self::append_records) | **begin with this one** | encoded records | it fails |
/// | [`append_records_when_possible`](Self::append_records_when_possible) | tasks may write faster than the disk | encoded records | the task waits |
/// | [`append_records_after`](Self::append_records_after) | no other task's records may come before yours | these, and the end that you expect | the task waits |
/// | [`append_records_and_wait`](Self::append_records_and_wait) | your thread may block until they are durable | encoded records | the thread waits |
/// | [`append_as_leader`](Self::append_as_leader) | you build your own batches | one batch | it fails |
/// | [`append_and_wait`](Self::append_and_wait) | you build them, and your thread may block | one batch | the thread waits |
/// | [`append_at`](Self::append_at) | your consensus assigns the offsets, and builds the batches | one batch | it fails |
/// | [`append_as_follower`](Self::append_as_follower) | you follow, and do the other steps of `apply_fetch` yourself | the leader's batches | it fails |
///
/// Each call appends after all earlier ones. A [`Ticket`](crate::bare_log::Ticket) has the offsets at once, and tells when the batch is durable.
/// If an append fails, the log refuses those of the leader until a caller has received that failure, from a ticket or from such a refusal.
///
/// A thread that may block is fastest with `append_records_and_wait`. It may then write to the log itself,
/// also the batches of other clients. So it must have the same permissions and file descriptors as the rest
/// of the process. A thread with a sandbox of its own should use tickets.
///
/// # With a consensus of your own
///
/// This is for a Raft with Kafka's votes and fetches. Start a [`Node`](crate::node::Node), which locks the directories and checks their identity, and call its
/// [`open_log`](crate::node::Node::open_log). That log refuses an append before `become_leader` or `follow`, and an epoch that begins before
/// its vote is recorded. It cannot check a majority, and does not wait for `activate`.
/// In the repository, `engine/examples/leader.rs` is a complete program, from the format to a restart.
///
/// Without a runtime, give each future to [`block_on`](crate::io::rt::block_on), or call its twin that ends with `_blocking`, if it
/// has one. Both also work inside a task, whose thread then waits.
///
/// ## What must be durable before which answer
///
/// | before you send | wait for | otherwise, after a power cut |
/// | --- | --- | --- |
/// | a granted vote, or a request for votes | `vote` | the node can vote twice in one epoch |
/// | the answer to BeginQuorumEpoch, or the first fetch of an epoch | `follow` | the node can return to an older leader |
/// | BeginQuorumEpoch | `become_leader` | the node can lead one epoch twice, with different records |
/// | a fetch from an offset | the tickets below that offset, the truncation, or the `finish` of a received snapshot | the leader has counted records that are lost |
/// | a high watermark that counts the leader | `durable_end()` to reach that offset | only a minority has a committed record |
/// | the answer to a client | the high watermark to pass the client's records, in the epoch of the append | the change can be lost |
///
/// ## Vote
///
/// Continue in the epoch of [`election`](Self::election), and campaign only in a higher one. A leader does not stay leader across a restart.
/// [`vote`](Self::vote) compares the logs and stores its decision in one step. It does not check that the candidate is a voter. If your code decides on votes
/// itself, as Kafka's does, keep this order:
///
/// 1. Write the new epoch without a vote, with [`quorum_state`](Self::quorum_state). From then on, the old leader cannot add records that the comparison would miss.
/// 2. Compare the candidate's position with [`position`](Self::position).
/// 3. Write the vote.
///
/// ## Lead
///
/// 1. Call [`become_leader`](Self::become_leader), when you have counted a majority.
/// 2. In other tasks, call [`answer_fetch`](Self::answer_fetch) and [`snapshot_bytes`](Self::snapshot_bytes) for the followers. To delay an empty answer, wait
///    with a [`watch`](Self::watch). Followers can get a batch during its sync.
/// 3. Call [`update_high_watermark`](Self::update_high_watermark) when a majority of the voters has all records below an offset, and the first batch of your epoch
///    is among them. Count a follower at its last fetch in your epoch that got the answer `Records`. **Count the leader at [`durable_end`](Self::durable_end).**
///    The log checks none of this.
/// 4. When the first batch is committed and replayed, call [`activate`](Self::activate). **Append no metadata records before it has returned.**
/// 5. Append. The log does not compare records with the state of the cluster. A committed record that does not fit, such as a second topic with one name, stops
///    each loader for ever. So apply each record to an `image::Replayer` first.
///
/// After a restart, the high watermark is the end of the newest snapshot. To replay what the log knew to be committed before the node leads or
/// follows, give [`committed_end`](Self::committed_end) to `update_high_watermark`.
///
/// Kafka's leader counts itself directly before its `flush`. So as the only voter, it can commit records that are not durable yet, with Kafka's own log as well as
/// with this one.
///
/// ## Follow
///
/// Call [`follow`](Self::follow). Then send [`durable_position`](Self::durable_position) in each fetch, and
/// give the answer to [`apply_fetch`](Self::apply_fetch), which also learns what is committed. This follower
/// is complete. It removes what the leader does not have, takes a snapshot if the leader has removed the
/// records, and can be stopped at any moment:
///
/// ```
/// use kraftlog::bare_log::{FetchOutcome, Leader, MetadataLog};
///
/// async fn follow(log: &MetadataLog, from: Leader, leader: &MetadataLog) -> Result<(), Box<dyn std::error::Error>> {
///     log.follow(from.epoch, from.node).await?;
///     loop {
///         let asked = log.durable_position();
///         let answer = leader.answer_fetch(asked, 1 << 20).await?; // in a real node, a Fetch request
///         match log.apply_fetch(from, asked, answer).await? {
///             // The next request tells the leader that this node has the records, so they must be durable.
///             FetchOutcome::Queued(ticket) => drop(ticket.durable().await?),
///             FetchOutcome::Truncated(_) => {}
///             FetchOutcome::Snapshot(mut receiver) => {
///                 while !receiver.is_complete() {
///                     // In a real node, a FetchSnapshot request.
///                     let part = leader.snapshot_bytes(receiver.id(), receiver.position(), 1 << 20).await?;
///                     receiver.write(from, part).await?;
///                 }
///                 receiver.finish().await?; // checked, durable, and the log continues after it
///             }
///             FetchOutcome::Nothing => return Ok(()), // a real node asks again
///         }
///     }
/// }
/// ```
///
/// After `Gap`, `Overlap`, and `BadBatch`, fetch again. A correct node can also be refused because another
/// task has just stored a newer epoch; ignore the late answer then.
///
/// [`truncate_to`](Self::truncate_to) and [`truncate_to_end_offset`](Self::truncate_to_end_offset) do not know which leader has asked. Never give them the answer of
/// an older one.
///
/// ## Snapshots without a loader
///
/// A [`Loader`](crate::loader::Loader) does these steps for an `Image`. With a state of your own:
///
/// 1. Apply each step of a [`replay`](Self::replay) to your state, and to a [`ReplayedState`](crate::bootstrap::ReplayedState), which `activate` needs.
/// 2. At `Replayed::CaughtUp(id)`, ask [`snapshot_due`](Self::snapshot_due), and call [`create_snapshot`](Self::create_snapshot) with that id.
/// 3. Append your state to the writer, and freeze it. The writer adds header, footer, and voters.
///
/// After `AlreadyKnown` or `Outdated`, drop your snapshot: the log has received one from the leader meanwhile.
///
/// ## Without a `Node`
///
/// If your program manages `meta.properties` itself, open the log with [`MetadataDir::open`](crate::bare_log::MetadataDir::open) and [`open`](Self::open). **Set
/// [`LogConfig::node_id`](crate::LogConfig::node_id)**: a voter of a static quorum looks like a node that is alone until its first election. Also set `role` for a broker,
/// and `static_voters` for a static quorum.
///
/// If your program also locks the file `.lock` itself, give [`DirLock::assume_held`](kraftlog_io::DirLock::assume_held) to [`MetadataDir::with_lock`](crate::bare_log::MetadataDir::with_lock), and keep your lock
/// until `close` has returned. It must be an `fcntl` lock, as Java takes it: **`flock` and Rust's `File::lock` keep out neither Kafka nor kraftlog**. To have the lock
/// before you open the log, take it with [`DirLock::acquire_new`](kraftlog_io::DirLock::acquire_new).
#[derive(Clone)]
pub struct MetadataLog {
    handle: Arc<Handle>,
}

struct Handle {
    shared: Arc<Shared>,
    /// `None` in the handle of a lane.
    _open: Option<KeepsOpen>,
    dir: DirInUse,
    closing: OnceLock<Closing>,
}

/// The answer to the first close, or why the lane has not accepted it.
pub(super) type Closing = Result<Receiver<Result<CloseReport, LogError>>, QueueClosed>;

/// Its drop closes the log.
pub(super) struct KeepsOpen(pub(super) Arc<Shared>);

impl Drop for KeepsOpen {
    fn drop(&mut self) {
        if let Some(lease) = self.0.lease.upgrade() {
            lease.drains();
        }
        self.0.close_log();
    }
}

impl fmt::Debug for MetadataLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MetadataLog").field("path", &self.path()).field("ends", &self.ends()).finish()
    }
}

impl MetadataLog {
    pub(super) fn new(open: KeepsOpen, dir: DirInUse) -> MetadataLog {
        MetadataLog::with(Arc::clone(&open.0), Some(open), dir)
    }

    /// A handle that does not keep the log open. So the next open waits for its lane, and is not refused.
    pub(crate) fn for_lane(&self) -> MetadataLog {
        MetadataLog::with(Arc::clone(self.shared()), None, DirInUse::default())
    }

    fn with(shared: Arc<Shared>, open: Option<KeepsOpen>, dir: DirInUse) -> MetadataLog {
        MetadataLog { handle: Arc::new(Handle { shared, _open: open, dir, closing: OnceLock::new() }) }
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.handle.shared
    }

    pub(crate) fn dir_in_use(&self) -> &DirInUse {
        &self.handle.dir
    }

    pub(super) fn closing(&self) -> &OnceLock<Closing> {
        &self.handle.closing
    }

    /// The metadata directory.
    pub(crate) fn path(&self) -> &Path {
        &self.shared().dir
    }

    /// The file of a snapshot, for [`read_batches`](crate::snapshot::read_batches) and other readers. Cleaning may remove it.
    #[doc(hidden)]
    pub fn snapshot_path(&self, id: SnapshotId) -> PathBuf {
        checkpoint_path(&self.shared().part_dir, id)
    }

    /// Clock, randomness, and lanes of the directory.
    pub fn rt(&self) -> &Arc<dyn Rt> {
        &self.shared().rt
    }

    /// First offset that the log offers.
    pub fn start_offset(&self) -> Offset {
        self.ends().start
    }

    /// The next offset to be written. Everything below can be read uncommitted, and the last records may not be durable yet.
    /// In a [fenced](crate::bare_log::Fenced) log, it is the durable end.
    pub fn end_offset(&self) -> Offset {
        self.ends().readable_end()
    }

    /// Everything below is on stable storage. A leader counts itself in the majority at this offset, not at the log end:
    /// what is not durable can be lost.
    #[doc(alias("flushed offset", "synced offset"))]
    pub fn durable_end(&self) -> Offset {
        self.ends().durable_end
    }

    /// Everything below is committed, as far as [`update_high_watermark`](MetadataLog::update_high_watermark) was told.
    /// Reads and replays go by it. After open it is the end of the newest snapshot, or else the log start.
    #[doc(alias("commit index"))]
    pub fn high_watermark(&self) -> Offset {
        self.ends().high_watermark
    }

    /// All offsets of the log at one moment.
    pub fn ends(&self) -> Ends {
        self.shared().log_state.view()
    }

    /// Waits for changes of the offsets.
    pub fn watch(&self) -> Watch {
        Watch::new(Arc::clone(&self.shared().log_state))
    }

    /// Counters since open.
    pub fn metrics(&self) -> &Metrics {
        &self.shared().metrics
    }

    /// Raises the high watermark, and returns it. It never goes down.
    ///
    /// A value above the log end is limited to the log end and not remembered: a follower may learn of committed records
    /// before it has them, and calls this again after the append. A leader counts itself with its durable end.
    ///
    /// What is committed is never truncated, also not after a restart. So use the leader's value only if its log is equal up to
    /// the end of this one. [`apply_fetch`](MetadataLog::apply_fetch) takes care of it.
    pub fn update_high_watermark(&self, offset: Offset) -> Offset {
        self.shared().log_state.change(|state| {
            let end = state.ends().end;
            state.quorum_committed(offset.min(end), end);
            state.ends().high_watermark
        })
    }

    /// Waits until everything below `offset` is committed. That may be records of a newer leader, which have replaced those of the
    /// caller. So a leader answers its client only if it still leads the epoch of the append.
    ///
    /// # Errors
    /// [`LogError::Closed`] or [`LogError::Fenced`].
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn committed(&self, offset: Offset) -> Result<(), LogError> {
        self.shared().check_open()?;
        self.wait_unless_fenced(offset, |ends| ends.high_watermark >= offset).await
    }

    /// Newest leader epoch of the log, or of the snapshot that it starts with; 0 if there is neither.
    pub fn last_epoch(&self) -> Epoch {
        self.position().epoch
    }

    /// The last epoch and the end of the log. Appends that are still queued are not included, but records whose sync runs or
    /// has failed may be. For a Fetch request, use [`durable_position`](MetadataLog::durable_position).
    pub fn position(&self) -> EpochEnd {
        self.shared().log_state.with(LogState::position)
    }

    /// The durable end and the last epoch before it, which a Fetch request contains: the leader counts everything below as stored
    /// here. It equals [`position`](MetadataLog::position) when all appends are durable.
    pub fn durable_position(&self) -> EpochEnd {
        self.shared().log_state.with(LogState::durable_position)
    }

    /// The leader epoch in which the record at `offset` was written. The log also knows that of the last record before its start. `None` for
    /// older records, and from the log end on.
    pub fn epoch_at(&self, offset: Offset) -> Option<Epoch> {
        self.shared().log_state.with(|state| state.epoch_at(offset))
    }

    /// Where `epoch` ends in this log.
    pub fn end_offset_for_epoch(&self, epoch: Epoch) -> EpochEnd {
        self.shared().log_state.with(|state| state.epochs().end_offset_for(epoch, state.extent()))
    }

    /// Whether another log that ends at `offset` in `epoch` is a prefix of this one.
    pub fn validate(&self, offset: Offset, epoch: Epoch) -> Validity {
        self.shared().log_state.with(|state| state.epochs().validate(offset, epoch, state.extent()))
    }

    /// The voter set in force now, including uncommitted records. The configured static voters, if neither log nor
    /// snapshot has one.
    pub fn voters(&self) -> Option<VoterSet> {
        self.shared().log_state.with(|state| state.control().last_voters().map(|(_, voters)| voters.clone()))
    }

    /// The kraft.version in force now, including uncommitted records.
    pub fn kraft_version(&self) -> i16 {
        self.shared().log_state.with(|state| state.control().last_kraft_version())
    }

    /// The voter set in force after the record at `offset`, including uncommitted records; `None` if neither log nor
    /// snapshot has one. Never the configured static voters. Offset -1 asks for the set in the zero checkpoint. Below the
    /// newest snapshot, older sets may be forgotten.
    ///
    /// # Errors
    /// [`ControlFault::NotReadYet`] at or above the log end; [`voters`](MetadataLog::voters) returns the newest set.
    pub fn voters_at(&self, offset: Offset) -> Result<Option<VoterSet>, ControlFault> {
        self.shared().log_state.with(|state| Ok(state.control().voters_at(offset)?.cloned()))
    }
}
