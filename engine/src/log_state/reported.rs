//! What the events of a `Member` have said about its role and its voters. `lane/shared/quorum_events.rs` emits them. No I/O.

use crate::log_state::log::LogState;
use crate::log_state::role::RoleState;
use crate::values::election::{Election, ReplicaKey, distinct_voters};
use crate::values::ids::Voter;
use crate::{log_state::role::QuorumRole, values::ids::Epoch};

/// What the events have said so far, and what only the member knows. The lock of the queue guards it.
#[derive(Debug)]
pub(crate) struct Reported {
    pub(crate) key: ReplicaKey,
    /// `None` before the first event.
    pub(crate) state: Option<RoleState>,
    pub(crate) voters: VoterState,
    /// The election in which the node has waited for a leader in vain.
    pub(crate) misses_leader_in: Option<Election>,
    /// Why the member ends the leadership that was reported last.
    pub(crate) end_cause: Option<String>,
}

/// The newest voters, committed or not.
#[derive(Debug, Clone)]
pub(crate) struct VoterState {
    pub(crate) kraft_version: i16,
    /// Sorted by id.
    pub(crate) entries: Vec<Voter>,
}

impl Reported {
    pub(crate) fn new(key: ReplicaKey, log_state: &LogState) -> Reported {
        let voters = VoterState::of(log_state);
        Reported { key, state: None, voters, misses_leader_in: None, end_cause: None }
    }

    /// The first cause counts.
    pub(crate) fn explain_end(&mut self, epoch: Epoch, cause: String) {
        if self.state.is_some_and(|state| state.role == QuorumRole::Leader && state.epoch == epoch) {
            self.end_cause.get_or_insert(cause);
        }
    }
}

impl VoterState {
    pub(crate) fn of(log_state: &LogState) -> VoterState {
        let control = log_state.control();
        let set = control.last_voters().map(|(_, set)| set);

        let mut entries = Vec::from_iter(set.into_iter().flat_map(distinct_voters).cloned());
        entries.sort_by_key(|voter| voter.id);
        VoterState { kraft_version: control.last_kraft_version(), entries }
    }

    pub(crate) fn ids(&self) -> Vec<i32> {
        self.entries.iter().map(|voter| voter.id).collect()
    }

    fn find(&self, id: i32) -> Option<&Voter> {
        self.entries.iter().find(|voter| voter.id == id)
    }

    pub(crate) fn changes_since<'a>(
        &'a self,
        before: &'a VoterState,
    ) -> impl Iterator<Item = (&'a Voter, &'static str)> {
        let removed = before.entries.iter().filter(|old| self.find(old.id).is_none());
        let others = self.entries.iter().filter_map(|new| match before.find(new.id) {
            None => Some((new, "added")),
            Some(old) => (old != new).then_some((new, "updated")),
        });
        removed.map(|old| (old, "removed")).chain(others)
    }
}
