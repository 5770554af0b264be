//! Whether the log accepts a snapshot from the leader. The caller asks first, and the log lane asks again before it acts.

use crate::lane::shared::order::{Hold, ReleaseHold};
use crate::lane::shared::state::Shared;
use crate::log_state::log::LogState;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::snapshot::error::SnapshotError;
use std::sync::Arc;

impl Hold {
    pub(crate) fn new(shared: &Arc<Shared>) -> Hold {
        shared.log_queue.with(|order, _| order.holds += 1);
        Hold(Arc::<Shared>::clone(shared))
    }

    /// For a snapshot that is ahead of the log, with all that is queued. `None` for others, and in a leader.
    pub(crate) fn if_ahead(shared: &Arc<Shared>, id: SnapshotId) -> Option<Hold> {
        let is_held = shared.log_queue.with(|order, _| {
            let (end, epoch) = shared.log_state.with(|state| (state.ends().end, state.last_written_epoch()));
            // An epoch that was begun and has no batch does not count.
            let last_epoch = if order.next == end { epoch } else { order.last_epoch };
            let is_held = order.leading.is_none() && is_ahead(id, last_epoch, order.next);
            order.holds += usize::from(is_held);
            is_held
        });
        is_held.then(|| Hold(Arc::<Shared>::clone(shared)))
    }
}

impl ReleaseHold for Shared {
    fn release_hold(&self) {
        self.log_queue.with(|order, _| order.holds -= 1);
        self.log_state.wake_all();
    }
}

/// Where a snapshot from the leader belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Belongs {
    /// The log has all its records.
    InLog,
    /// It replaces the log.
    AheadOfLog,
}

/// Kafka's rule: the epochs are compared first.
pub(crate) fn is_ahead(id: SnapshotId, last_epoch: Epoch, end: Offset) -> bool {
    id.epoch > last_epoch || (id.epoch == last_epoch && id.end_offset > end)
}

/// Whether this log accepts a snapshot from the leader of `epoch`, and where it belongs. Without an epoch, the caller has chosen the sender.
pub(crate) fn check_received(
    shared: &Shared,
    id: SnapshotId,
    epoch: Option<Epoch>,
) -> Result<Belongs, SnapshotError> {
    shared.check_open()?;
    let has_node_id = shared.config.node_id.is_some();
    shared.log_queue.with(|order, _| match order.leading {
        Some(leading) => Err(SnapshotError::IsLeader { epoch: leading.epoch }),
        None => match epoch.filter(|epoch| !order.follows(*epoch, has_node_id)) {
            Some(epoch) => {
                Err(SnapshotError::NotFollowing { epoch, recorded: order.epoch_in_refusal(epoch) })
            }
            None => Ok(()),
        },
    })?;
    // Appends of that leader would be refused afterwards: the epoch of a log never goes down.
    if epoch.is_some_and(|epoch| id.epoch > epoch) {
        return Err(SnapshotError::InvalidId { id });
    }
    shared.log_state.with(|state| belongs(state, id))
}

fn belongs(state: &LogState, id: SnapshotId) -> Result<Belongs, SnapshotError> {
    let known = state.snapshots();
    if known.len_of(id).is_some() {
        return Err(SnapshotError::AlreadyKnown { id });
    }
    let (ends, last_epoch) = (state.ends(), state.last_written_epoch());
    if !is_ahead(id, last_epoch, ends.end) {
        // A log that starts at the end of the snapshot has lost its file.
        let is_in_log = (ends.start..=ends.end).contains(&id.end_offset)
            && state.epoch_before(id.end_offset) == Some(id.epoch);
        return if is_in_log {
            Ok(Belongs::InLog)
        } else {
            Err(SnapshotError::Diverged { id, log_end: ends.end, last_epoch })
        };
    }
    // The last record of the snapshot has an epoch or an offset that the log does not have. So a leader that has all
    // committed records has it after them.
    let committed = state.lowest_end();
    if id.end_offset <= committed {
        return Err(SnapshotError::Committed { id, committed });
    }
    // Open completes the replacement only with the newest snapshot.
    match known.latest().filter(|newest| *newest > id) {
        Some(newest) => Err(SnapshotError::Outdated { id, newest }),
        None => Ok(Belongs::AheadOfLog),
    }
}
