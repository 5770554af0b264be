//! What leaves the log's state when the log start moves, or when a snapshot replaces the log.

use crate::log_state::log::LogState;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::snapshot::head::SnapshotHead;

/// What is not in the log any more, oldest first.
#[derive(Debug, Default)]
pub(crate) struct Removed {
    /// Base offsets.
    pub(crate) segments: Vec<Offset>,
    pub(crate) snapshots: Vec<SnapshotId>,
}

impl Removed {
    pub(crate) fn of_segments(segments: Vec<Offset>) -> Removed {
        Removed { segments, snapshots: Vec::new() }
    }
}

/// Removes from the log's state what is before the end of the snapshot. A refusal changes nothing.
pub(crate) fn move_start(
    log_state: &mut LogState,
    id: SnapshotId,
    is_fetched: impl Fn(&SnapshotId) -> bool,
) -> Result<Removed, LogError> {
    if log_state.snapshots().len_of(id).is_none() {
        return Err(LogError::UnknownSnapshot { id });
    }
    let (ends, start) = (log_state.ends(), id.end_offset);
    if start < ends.start {
        return Ok(Removed::default());
    }
    let committed = ends.committed();
    if start > committed {
        return Err(LogError::NotCommitted { id, committed });
    }
    if let Some(epoch) = log_state.epochs().at(start - 1)
        && epoch != id.epoch
    {
        return Err(LogError::ForeignSnapshot { id, epoch });
    }
    let mut snapshots: Vec<SnapshotId> = log_state.snapshots().known().map(|(known, _)| known).collect();
    snapshots.retain(|known| age(*known) < age(id));
    if let Some(fetched) = snapshots.iter().find(|known| is_fetched(known)) {
        return Err(LogError::Fetched { id: *fetched });
    }
    snapshots.iter().for_each(|older| log_state.remove_snapshot(*older));
    let segments = if start > ends.start || log_state.has_segments_before_start() {
        log_state.remove_before(start)
    } else {
        Vec::new()
    };
    Ok(Removed { segments, snapshots })
}

/// Snapshots in the order in which the log passes their ends.
pub(crate) fn age(id: SnapshotId) -> impl Ord {
    (id.end_offset, id.epoch)
}

/// The log begins again at the end of the snapshot.
pub(crate) fn replace(log_state: &mut LogState, id: SnapshotId, head: &SnapshotHead, bytes: u64) -> Removed {
    let segments = log_state.segments().map(|segment| segment.base).collect();
    let known = log_state.snapshots().known().map(|(known, _)| known);
    let snapshots: Vec<SnapshotId> = known.filter(|known| *known != id).collect();
    if let Err(error) = log_state.replace_by(id, head.kraft_version, head.voters.clone()) {
        unreachable!("the head of snapshot {id} was checked: {error}");
    }
    snapshots.iter().for_each(|older| log_state.remove_snapshot(*older));
    log_state.add_snapshot(id, bytes);
    Removed { segments, snapshots }
}
