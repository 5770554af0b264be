//! One event of `tracing` for each change of the role or of the voters of a `Member`. A bare log has none.
//!
//! Each step that may have changed something calls [`report_role`](Shared::report_role) or
//! [`report_voters`](Shared::report_voters), without a lock. These compare the log with what was reported
//! last, so a further call does no harm.
//!
//! The events follow after the locks are released. So two threads that report at the same moment can
//! emit their events in the wrong order.

use crate::lane::shared::order::Order;
use crate::lane::shared::state::Shared;
use crate::log_state::reported::VoterState;
use crate::log_state::role::{QuorumRole, RoleFacts, RoleState};
use crate::sync::guard::emit_without_panic;
use crate::values::config::Role;
use crate::values::error::with_causes;
use crate::values::ids::{Endpoint, Epoch};
use crate::values::target::target;

/// What may have changed the voters.
#[derive(Debug, Clone, Copy)]
pub(crate) enum VoterSource {
    Record,
    Truncation,
    Snapshot,
}

impl Shared {
    /// `None` unless the log belongs to a member. To be called with the lock of the queue.
    pub(crate) fn role_state(&self, order: &Order) -> Option<RoleState> {
        let reported = order.reported.as_ref()?;
        let node = reported.key.id;
        let election = self.log_state.with(|log_state| order.election(Some(node), log_state));
        let recorded = order.recorded.filter(|recorded| recorded.epoch == election.epoch);

        let facts = RoleFacts {
            node,
            election,
            is_voter: self.config.role == Role::Voter
                && reported.key.entry_in(&reported.voters.entries).is_some(),
            is_recorded_leader: recorded.is_some_and(|recorded| recorded.leader == Some(node)),
            misses_leader: reported.misses_leader_in == Some(election),
            is_stopped: self.fenced().is_some() || self.check_open().is_err(),
        };
        Some(facts.state_after(reported.state))
    }

    /// Emits an event if the role, the epoch, or the leader has changed.
    pub(crate) fn report_role(&self) {
        let change = self.log_queue.with(|order, _| {
            let state = self.role_state(order)?;
            let reported = order.reported.as_mut().filter(|reported| reported.state != Some(state))?;

            let before = reported.state.replace(state);
            let (node, voters, given) = (reported.key.id, reported.voters.ids(), reported.end_cause.take());
            let led = before.filter(|before| before.role == QuorumRole::Leader);
            let cause = led.and_then(|led| self.cause_of_end(order, led.epoch).or(given));
            Some((node, before, state, voters, cause))
        });
        let Some((node, before, state, voters, cause)) = change else { return };

        // A drop and the handling of a panic come here, too.
        emit_without_panic(|| {
            tracing::info!(
                target: target!(),
                node = node.0,
                role = state.role.name(),
                was = before.map(|before| before.role.name()),
                epoch = state.epoch.0,
                leader = state.leader.map(|leader| leader.0),
                is_voter = state.is_voter,
                ?voters,
                cause,
                "the node has a new role or epoch"
            );
        });
    }

    /// Emits an event for each voter that has changed, and for kraft.version. Only the log lane changes them.
    pub(crate) fn report_voters(&self, source: VoterSource) {
        let change = self.log_queue.with(|order, _| {
            let epoch = self.role_state(order)?.epoch;
            let reported = order.reported.as_mut()?;

            let now = self.log_state.with(VoterState::of);
            let before = std::mem::replace(&mut reported.voters, now.clone());
            Some((reported.key.id.0, epoch.0, before, now))
        });
        let Some((node, epoch, before, now)) = change else { return };
        let (by, voters) = (source.name(), now.ids());

        if now.kraft_version != before.kraft_version {
            let (kraft_version, was) = (now.kraft_version, before.kraft_version);
            tracing::info!(target: target!(), node, epoch, kraft_version, was, by, "kraft.version has changed");
        }
        for (entry, change) in now.changes_since(&before) {
            let (voter, directory_id) = (entry.id, entry.directory_id);
            let addresses = Vec::from_iter(entry.endpoints.iter().map(Endpoint::address));
            tracing::info!(target: target!(), node, epoch, voter, %directory_id, ?addresses, ?voters, by, "a voter was {change}");
        }
        self.report_role();
    }

    /// Why the log itself has ended the leadership of this epoch.
    fn cause_of_end(&self, order: &Order, epoch: Epoch) -> Option<String> {
        if let Some(fenced) = self.fenced() {
            Some(with_causes(fenced))
        } else if let Some(error) = order.failure.as_ref().and_then(|failure| failure.error_in(epoch)) {
            Some(with_causes(&*error))
        } else if order.has_passed(epoch) {
            Some("it has heard of a newer epoch".to_owned())
        } else {
            self.check_open().err().map(|_| "the log is closed".to_owned())
        }
    }
}

impl VoterSource {
    fn name(self) -> &'static str {
        match self {
            VoterSource::Record => "record",
            VoterSource::Truncation => "truncation",
            VoterSource::Snapshot => "snapshot",
        }
    }
}
