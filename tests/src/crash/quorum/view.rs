//! What the ledger sees of a node at one moment. No node decides anything by it.

use super::records::Voters;
use kraftlog::bare_log::Validity;
use kraftlog::quorum::Member;
use kraftlog::{Election, Ends, EpochEnd, SnapshotId};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct View {
    pub(super) election: Election,
    pub(super) ends: Ends,
    pub(super) position: EpochEnd,
    pub(super) durable: EpochEnd,
    pub(super) voters: Voters,
    pub(super) kraft_version: i16,
    /// Oldest first, without the zero checkpoint. Each has what the log says to a fetch from its end.
    pub(super) snapshots: Vec<(SnapshotId, Validity)>,
    pub(super) loaded_snapshot: Option<SnapshotId>,
}

impl View {
    pub(super) fn of(member: &Member) -> View {
        let log = member.unchecked_log();
        let snapshots = log.snapshots().into_iter().map(|(id, _)| id).filter(|id| *id != SnapshotId::ZERO);

        View {
            election: member.election(),
            ends: log.ends(),
            position: log.position(),
            durable: log.durable_position(),
            voters: Voters::of(&log.voters().unwrap_or_default().voters),
            kraft_version: log.kraft_version(),
            snapshots: snapshots.map(|id| (id, log.validate(id.end_offset, id.epoch))).collect(),
            loaded_snapshot: member.loader().loaded_snapshot(),
        }
    }
}
