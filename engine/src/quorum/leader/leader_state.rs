//! What the clones of a leadership share. The member refers to it weakly, because it ends with the last
//! clone.

use super::image_lock::ImageLock;
use super::pauses::Pauses;
use super::read_numbers::Reads;
use super::tenure::Tenure;
use crate::loader::Position;
use crate::quorum::messages::EndEpochRequest;
use crate::sync::Mutex;
use crate::sync::adaptive_timeout::Standstill;
use crate::sync::line::Line;
use crate::values::ids::Offset;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

pub(crate) struct LeaderState {
    pub(super) tenure: Tenure,
    pub(crate) leader_image: ImageLock,
    pub(super) checks: Mutex<Checks>,
    pub(crate) activation: futures_util::lock::Mutex<()>,
    /// After the end, the order of the successors is not known any more.
    pub(crate) resignation: OnceLock<EndEpochRequest>,
    pub(super) pauses: Arc<Pauses>,
    /// What the loader must have soon; see `room.rs`.
    pub(super) loader_goal: Mutex<LoaderGoal>,
    /// The calls that wait for room.
    pub(super) line: Line,
    pub(crate) reads: Reads,
}

/// What a leader remembers from one check to the next; see `quorum/progress.rs`.
#[derive(Default)]
pub(crate) struct Checks {
    pub(crate) began_at: Duration,
    /// The end of the log at the last check, or before the epoch.
    pub(crate) last_end: Offset,
    pub(crate) has_had_quick_commit: bool,
    /// The end of the log when the majority has last moved, and that time.
    pub(crate) majority: (Offset, Duration),
    pub(crate) loader: Standstill<Position>,
    /// The durable end, while appends are queued for a lane that does not begin to write them.
    pub(crate) queue: Standstill<Offset>,
}

/// A high watermark, and when the leader has seen it.
#[derive(Default, Clone, Copy)]
pub(super) struct LoaderGoal {
    pub(super) committed: Offset,
    pub(super) at: Duration,
}

impl LeaderState {
    pub(super) fn new(tenure: Tenure) -> LeaderState {
        LeaderState {
            tenure,
            leader_image: ImageLock::new(),
            checks: Mutex::default(),
            activation: futures_util::lock::Mutex::new(()),
            resignation: OnceLock::new(),
            pauses: Arc::default(),
            loader_goal: Mutex::default(),
            line: Line::new(),
            reads: Reads::new(),
        }
    }
}

impl Drop for LeaderState {
    fn drop(&mut self) {
        self.tenure.end_because("its `Leadership` was dropped");
    }
}
