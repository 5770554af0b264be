//! Configurations with which a node runs today, and can stop or split its quorum later. Each can be intended,
//! or is a step of a procedure, so none is refused.

use super::member::Member;
use crate::node::ProcessRole;
use crate::values::ids::{Offset, Voter};

impl Member {
    /// To be called at the start, and for each new epoch or leader.
    pub(super) fn warn_of_configuration(&self) {
        let suspicions = [self.lacks_cluster_id(), self.has_other_kind_of_quorum(), self.has_other_address()];
        suspicions.into_iter().flatten().for_each(|text| self.warn_once(text));
    }

    fn lacks_cluster_id(&self) -> Option<String> {
        let text = "this voter has no cluster id, so it votes in any cluster; call `learn_cluster_id`";
        (self.cluster_id().get().is_none() && self.is_voter()).then(|| text.to_owned())
    }

    fn has_other_kind_of_quorum(&self) -> Option<String> {
        if !self.config().has_role(ProcessRole::Controller) || self.ends().end == Offset::ZERO {
            return None;
        }

        let text = if self.kraft_version() > 0 && !self.config().static_voters().is_empty() {
            "the quorum is dynamic, but this controller has static voters; replace them by bootstrap servers, \
             because a format with this configuration can begin a second cluster"
        } else if self.voters().is_empty() {
            "the log has no voters yet, so this controller only follows; if it is a voter of a static quorum, \
             configure the static voters again until `upgrade_kraft_version` is committed"
        } else {
            return None;
        };
        Some(text.to_owned())
    }

    /// An only voter corrects its address when it leads.
    fn has_other_address(&self) -> Option<String> {
        if self.kraft_version() == 0 || self.is_only_voter() {
            return None;
        }

        let address = |voter: &Voter| Some(self.config().controller_endpoint(&voter.endpoints)?.address());
        let stored = address(self.own_entry(&self.voters())?)?;
        let configured = address(&self.configured_entry()?)?;

        (stored != configured).then(|| {
            format!(
                "the voter set has this node at {stored:?}, but its listener is {configured:?}; if it has moved, \
                 call `update_voter` on the leader"
            )
        })
    }
}
