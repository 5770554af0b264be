//! What leaves the contents when the log start moves, or when a snapshot replaces the log.

use crate::contents::log::Contents;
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

/// Removes from the contents what is before the end of the snapshot. A refusal changes nothing.
pub(crate) fn move_start(
    contents: &mut Contents,
    id: SnapshotId,
    is_fetched: impl Fn(&SnapshotId) -> bool,
) -> Result<Removed, LogError> {
    if contents.snapshots().len_of(id).is_none() {
        return Err(LogError::UnknownSnapshot { id });
    }
    let (ends, start) = (contents.ends(), id.end_offset);
    if start < ends.start {
        return Ok(Removed::default());
    }
    let committed = ends.committed();
    if start > committed {
        return Err(LogError::NotCommitted { id, committed });
    }
    if let Some(epoch) = contents.epochs().at(start - 1)
        && epoch != id.epoch
    {
        return Err(LogError::ForeignSnapshot { id, epoch });
    }
    let mut snapshots: Vec<SnapshotId> = contents.snapshots().known().map(|(known, _)| known).collect();
    snapshots.retain(|known| age(*known) < age(id));
    if let Some(fetched) = snapshots.iter().find(|known| is_fetched(known)) {
        return Err(LogError::Fetched { id: *fetched });
    }
    snapshots.iter().for_each(|older| contents.remove_snapshot(*older));
    let segments = if start > ends.start || contents.has_segments_before_start() {
        contents.remove_before(start).iter().map(|segment| segment.base).collect()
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
pub(crate) fn replace(contents: &mut Contents, id: SnapshotId, head: &SnapshotHead, bytes: u64) -> Removed {
    let segments = contents.segments().map(|segment| segment.base).collect();
    let known = contents.snapshots().known().map(|(known, _)| known);
    let snapshots: Vec<SnapshotId> = known.filter(|known| *known != id).collect();
    if let Err(error) = contents.replace_by(id, head.kraft_version, head.voters.clone()) {
        unreachable!("the head of snapshot {id} was checked: {error}");
    }
    snapshots.iter().for_each(|older| contents.remove_snapshot(*older));
    contents.add_snapshot(id, bytes);
    Removed { segments, snapshots }
}
