//! What a node remembers of its messages with the others since its start, and of its troubles. No I/O.

use super::error::QuorumError;
use super::leader::leader_state::LeaderState;
use crate::loader::Position;
use crate::sync::adaptive_timeout::AdaptiveTimeout;
use crate::sync::observed::View;
use crate::values::ids::{Endpoint, Epoch, Leader, NodeId, Offset};
use std::collections::VecDeque;
use std::sync::Weak;
use std::time::Duration;

/// A node that asks several others in turn meets several troubles in turn.
const WARNINGS_KEPT: usize = 16;

/// A voter grants no pre-vote while its leader is known to be alive.
#[derive(Default)]
pub(super) struct Contact {
    /// The epoch whose leader has answered a follower that still exists.
    pub(super) heard: Weak<Epoch>,
    /// The last epoch whose leader has resigned. Its last answer to a fetch may arrive after that.
    pub(super) resigned: Option<Epoch>,
    /// The last pre-vote that this node has granted since it has begun a campaign: to whom, the epoch, and when.
    pub(super) pre_voted: Option<(NodeId, Epoch, Duration)>,
    /// A node has refused this one because of its static voters.
    pub(super) has_met_other_voter_set: bool,
    /// A replica that has proven that this node is an older copy.
    pub(super) newer_replica: Option<NodeId>,
    /// A leader has asked this node to remove records below this committed offset.
    pub(super) denied_commit: Option<Offset>,
    /// The time of the last failed snapshot because of which this node has stepped down.
    pub(super) snapshot_failed_at: Option<Duration>,
    /// The newest epoch that this node has begun to store because another one has named it.
    pub(super) newest_epoch: Epoch,
    /// The addresses that a leader has sent with its announcement.
    pub(super) announced: Option<(Leader, Vec<Endpoint>)>,
    /// The last addresses of a leader that a refused fetch has named.
    pub(super) told: Option<(Leader, Vec<Endpoint>)>,
    /// The first campaign that this node has left out for its loader, since it was served or elected.
    pub(super) stays_out_since: Option<Duration>,
    pub(super) obstacle: Option<QuorumError>,
    /// The last warnings since the node was served or elected.
    warnings: VecDeque<String>,
}

/// What a node keeps from one role to the next; see `progress.rs`.
pub(super) struct Periods {
    pub(super) disk: AdaptiveTimeout,
    pub(super) loader: AdaptiveTimeout,
    /// A leader waits this long for its majority, and a follower for a fetch.
    pub(super) others: AdaptiveTimeout,
    /// Where the loader was when this node has stepped down because of it.
    pub(super) stuck_loader: Option<Position>,
}

/// What tasks wait for, apart from the log.
#[derive(Default, Clone)]
pub(super) struct News {
    /// The newest one. Waiting tasks are woken at its begin, and when it becomes active.
    pub(super) leadership: Weak<LeaderState>,
    /// The leader of this epoch has resigned, and this node should campaign after this pause.
    pub(super) turn: Option<(Epoch, Duration)>,
}

impl View for News {
    type Seen = News;

    fn view(&self) -> News {
        self.clone()
    }
}

impl Contact {
    pub(super) fn hear_of(&mut self, epoch: Epoch) {
        self.newest_epoch = self.newest_epoch.max(epoch);
    }

    pub(super) fn begin_campaign(&mut self) {
        (self.heard, self.pre_voted) = (Weak::new(), None);
    }

    pub(super) fn has_leader_in(&self, epoch: Epoch) -> bool {
        self.heard.upgrade().as_deref() == Some(&epoch) && self.resigned != Some(epoch)
    }

    /// False if this warning was given recently.
    pub(super) fn note_warning(&mut self, text: &str) -> bool {
        let is_new = self.warnings.iter().all(|known| known != text);
        if is_new {
            self.warnings.push_front(text.to_owned());
            self.warnings.truncate(WARNINGS_KEPT);
        }
        is_new
    }

    pub(super) fn forget_troubles(&mut self) {
        (self.obstacle, self.stays_out_since) = (None, None);
        self.warnings.clear();
    }
}
