//! What all handles and lanes of one open log share.
//!
//! - Ordered changes go to the log lane: `log_queue.push_with(|order| Ok((LogOp::.., answer)))`. [`Order`] is changed
//!   in the same step, so the order of calls is the order in the log.
//! - Locks are taken in this order: the queue's, then that of the log's state. Neither is held during I/O.
//! - A failed sync must call [`Shared::fence`].
//! - The state of the log lane is here, too: while the lane sleeps, it is in the queue, where a client can borrow it.

use crate::files::active_segment::ActiveSegment;
use crate::files::dir::{LogLease, SharedClusterId};
use crate::files::open_files::OpenFiles;
use crate::files::record_file::RecordFile;
use crate::files::steps::remove_files;
use crate::lane::commit_delay::{CommitDelay, Expected};
use crate::lane::pace::FastestCommit;
use crate::lane::shared::cleaning::Cleaning;
use crate::lane::shared::failure::{KnownFailures, ReceivedFailures};
use crate::lane::shared::ops::{LogOp, ReadOp};
use crate::lane::shared::order::Order;
use crate::lane::shared::snapshots::Snapshots;
use crate::lane::shared::state_file::StateFile;
use crate::log_state::log::{LogState, SegmentId};
use crate::log_state::removal::Removed;
use crate::log_state::state::{Continues, LastBatch};
use crate::log_state::vote::RecordedVote;
use crate::metrics::Metrics;
use crate::sync::ending::Ending;
use crate::sync::fence::Fence;
use crate::sync::observed::Observed;
use crate::sync::oneshot::Receiver;
use crate::sync::queue::{Borrowed, Queue};
use crate::sync::running::Running;
use crate::sync::semaphore::Semaphore;
use crate::sync::{AtomicBool, Mutex, OnceLock};
use crate::values::config::LogConfig;
use crate::values::conflict::ReplayConflict;
use crate::values::error::{Fenced, QueueClosed};
use crate::values::ids::{Epoch, NodeId, Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use bytes::Bytes;
use kraftlog_io::{Disk, IoError, Rt};
use std::any::Any;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// What all handles and lanes of one open log share.
pub(crate) struct Shared {
    pub(crate) rt: Arc<dyn Rt>,
    /// The directory with `meta.properties`.
    pub(crate) dir: PathBuf,
    /// `__cluster_metadata-0` in it.
    pub(crate) part_dir: PathBuf,
    pub(crate) config: LogConfig,
    pub(crate) learned_cluster_id: SharedClusterId,
    pub(crate) log_queue: Queue<LogOp, Order, Box<LogLane>>,
    pub(crate) failures_received: Arc<ReceivedFailures>,
    pub(crate) read_queue: Queue<ReadOp>,
    /// The files of the read lane, with the [generation](crate::Ends::generation) before each was opened.
    pub(crate) open_segments: Arc<OpenFiles<(SegmentId, u64)>>,
    pub(crate) log_state: Arc<Observed<LogState>>,
    /// Bytes that may be queued.
    pub(crate) budget: Arc<Semaphore>,
    pub(crate) snapshots: Snapshots,
    pub(crate) cleaning: Cleaning,
    pub(crate) fastest_commit: FastestCommit,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) fence: Arc<Fence>,
    pub(crate) ending: Arc<Ending>,
    /// A record that the program could not apply.
    pub(crate) conflict: OnceLock<ReplayConflict>,
    /// The durable hard state of a store.
    pub(crate) hard_state: Mutex<Option<Bytes>>,
    /// The high watermark was not raised since the last `kraftlog.state`. Only a Raft store clears this.
    pub(crate) is_commit_recorded: AtomicBool,
    pub(crate) running: Arc<Running>,
    /// The lanes hold the lease. When the last one ends, the directory is free, also if handles are left.
    pub(crate) lease: Weak<LogLease>,
}

impl Shared {
    /// The cluster id of the options, or else the one that the node has learned.
    pub(crate) fn cluster_id(&self) -> Option<&str> {
        self.config.cluster_id.as_ref().or(self.learned_cluster_id.get()).map(String::as_str)
    }

    /// Nothing more is written after `cause`, or after an earlier one, which is returned. Wakes all tasks that wait.
    pub(crate) fn fence(&self, cause: IoError) -> Fenced {
        let fenced = self.fence.raise(cause);
        self.log_state.wake_all();
        self.report_role();
        fenced
    }

    /// To be called after each step that can commit the records of a leader.
    pub(crate) fn record_commits(&self, log_state: &mut LogState) {
        let high_watermark = log_state.ends().high_watermark;
        if let Some(times) = log_state.commit_times() {
            times.record_up_to(high_watermark, &*self.rt, &self.metrics.commit_latency);
        }
    }

    /// For the field `node` of an event.
    pub(crate) fn node(&self) -> Option<i32> {
        self.config.node_id.map(|id| id.0)
    }

    /// The fence, if there is one.
    #[inline]
    pub(crate) fn fenced(&self) -> Option<&Fenced> {
        self.fence.get()
    }

    /// The error of a step that has failed: the fence, if the step has raised it, or else `error`.
    pub(crate) fn fenced_or<E: From<Fenced>>(&self, error: E) -> E {
        self.fenced().map_or(error, |fenced| fenced.clone().into())
    }

    /// Refuses a call after the close, if no queue does that. The directory may belong to another log by now.
    pub(crate) fn check_open(&self) -> Result<(), QueueClosed> {
        self.ending.get().map_or(Ok(()), |closed| Err(closed.clone()))
    }

    /// Fails if an append was lost, and no caller had received its error when `known` was taken.
    pub(crate) fn check_no_lost_append(&self, known: KnownFailures) -> Result<(), LogError> {
        let lost = self.log_queue.with(|order, _| order.take_lost_append(known));
        lost.map_or(Ok(()), |cause| Err(LogError::AppendLost(cause)))
    }

    /// Waits for the answer of a lane, or for the reason why there is none.
    pub(crate) async fn answer<T>(&self, receiver: Receiver<T>) -> Result<T, QueueClosed> {
        self.ending.explain(receiver.into_answer().await).await
    }

    /// An open file would keep the space of a removed segment.
    pub(crate) fn close_old_segments(&self) {
        let generation = self.log_state.view().generation;
        self.open_segments.retain(|(_, opened_in)| *opened_in == generation);
    }

    /// Closes the files that were removed. The lanes that read close those which they use right now.
    pub(crate) fn close_removed_files(&self) {
        self.close_old_segments();
        self.read_queue.nudge();
        self.snapshots.nudge_serving();
    }

    /// Deletes and counts the files that a store no longer needs, without an fsync.
    pub(crate) async fn delete_files(&self, disk: &dyn Disk, files: &Removed) -> Result<(), IoError> {
        remove_files(disk, &self.part_dir, files).await?;
        Metrics::add(&self.metrics.segments_removed, files.segments.len() as u64);
        Ok(())
    }

    /// Accepts no more operations. The log lane finishes what is queued, closes the log, and then ends the other lanes.
    pub(crate) fn close_log(&self) {
        self.log_queue.close();
    }
}

/// The state of the log lane. Its functions are in `lane/log_lane/`.
pub(crate) struct LogLane {
    pub(crate) shared: Arc<Shared>,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) active: ActiveSegment,
    /// The content of `quorum-state`.
    pub(crate) vote: RecordedVote,
    /// From the options, or else from `meta.properties`.
    pub(crate) node_id: Option<NodeId>,
    /// Whether the directory has the [marker](crate::recover::decide::vanished_log) of its log. `None` if that is not known yet.
    pub(crate) has_marker: Option<bool>,
    /// Newest epoch in `leader-epoch-checkpoint`.
    pub(crate) epochs_on_disk: Option<Epoch>,
    /// That file may have epochs of records that were removed from the end of the log, or a crash can bring back
    /// segments that a store has removed. [`State::is_shortened`](crate::log_state::state::State) tells that to the next open.
    pub(crate) is_shortened: bool,
    pub(crate) state_file: StateFile,
    pub(crate) record: RecordWriter,
    pub(crate) spare: Spare,
    /// The loans of the spare file that have begun, and have not ended.
    pub(crate) loans: usize,
    /// Kafka's files, for as long as `kraftlog.state` is older than they are.
    pub(crate) producer_snapshots: Vec<String>,
    /// The first offset that could not be read because of damage.
    pub(crate) damaged: Option<Offset>,
    /// Operations that were taken from the queue and are not done yet.
    pub(crate) pending: VecDeque<LogOp>,
    /// Set from the answers of a group until the lane decides whether it waits for these clients.
    pub(crate) expected: Option<Expected>,
    pub(crate) commit_delay: CommitDelay,
    /// When a group was last preceded by a full look for other processes.
    pub(crate) checked_at: Option<Duration>,
    /// A panic while a client had borrowed the lane. Its own task ends with that. The lock is for `Sync`.
    pub(crate) borrowers_panic: Option<Mutex<Box<dyn Any + Send>>>,
    /// The work for which the sleeping lane has a timer.
    pub(crate) pause_for: Option<PauseFor>,
}

/// What the lane of a store knows about its [state record](crate::log_state::state_record).
#[derive(Default)]
pub(crate) struct RecordWriter {
    pub(crate) file: RecordFile,
    /// The number of the newest durable record.
    pub(crate) number: u64,
    /// `None` unless this lane has written `kraftlog.state` for the current log.
    pub(crate) resume_point: Option<ResumePoint>,
    /// The last write has failed, but its record may reach the disk.
    pub(crate) is_uncertain: bool,
    /// A crash can bring back entries of the active index that a truncation has removed. That is harmless until the
    /// next `kraftlog.state`, because open trusts only the entries before the resume point.
    pub(crate) is_index_unsynced: bool,
    /// The snapshots that only failed records have named. They are deleted when another record is durable.
    pub(crate) abandoned_snapshots: Vec<SnapshotId>,
    /// `None` in a KRaft log.
    pub(crate) log_id: Option<u64>,
}

/// The end of the part of the log that `kraftlog.state` still describes.
#[derive(Clone, Copy)]
pub(crate) struct ResumePoint {
    pub(crate) continues: Continues,
    pub(crate) last: Option<LastBatch>,
}

/// The space that the log keeps for a full disk; see `lane/log_lane/spare.rs`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spare {
    /// A KRaft log has none.
    NotKept,
    /// The file may be missing, or too short.
    Short,
    Complete,
    /// A removal of records uses the space.
    Lent,
}

/// Work of the log lane that waits for a time without appends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PauseFor {
    Zeros,
    /// `kraftlog.state`, which is not due before this time.
    State(Duration),
}

/// The lane, while it works for a client.
pub(crate) type BorrowedLane<'a> = Borrowed<'a, LogOp, Order, Box<LogLane>>;
