//! What a `Member` tells its log for the events of its role; `lane/shared/quorum_events.rs` emits them.

use crate::log::handle::MetadataLog;
use crate::log_state::reported::Reported;
use crate::values::election::{Election, ReplicaKey};
use crate::values::ids::Epoch;

impl MetadataLog {
    /// From now on, each change of the role or of the voters is an event. The first one has the present role.
    pub(crate) fn report_as(&self, key: ReplicaKey) {
        let shared = self.shared();
        shared.log_queue.with(|order, _| {
            order.reported = Some(Box::new(shared.log_state.with(|state| Reported::new(key, state))));
        });
        shared.report_role();
    }

    /// `None` before [`report_as`](MetadataLog::report_as).
    #[cfg(feature = "metrics")]
    pub(crate) fn role_state(&self) -> Option<crate::log_state::role::RoleState> {
        self.shared().log_queue.with(|order, _| self.shared().role_state(order))
    }

    /// To be called without a lock.
    pub(crate) fn report_role(&self) {
        self.shared().report_role();
    }

    /// The node has waited for a leader in vain. This counts until the election changes or its leader answers.
    pub(crate) fn note_leader_missing(&self, election: Election) {
        self.change_reported(|reported| reported.misses_leader_in = Some(election));
        self.report_role();
    }

    pub(crate) fn note_leader_serves(&self) {
        if self.change_reported(|reported| reported.misses_leader_in.take()).flatten().is_some() {
            self.report_role();
        }
    }

    /// Gives the event of its end a cause, if the leadership of this epoch has none yet. It emits nothing.
    pub(crate) fn explain_end(&self, epoch: Epoch, cause: String) {
        self.change_reported(|reported| reported.explain_end(epoch, cause));
    }

    fn change_reported<T>(&self, change: impl FnOnce(&mut Reported) -> T) -> Option<T> {
        self.shared().log_queue.with(|order, _| order.reported.as_deref_mut().map(change))
    }
}
