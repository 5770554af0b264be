//! The log as it will be after all that is queued: next offset, epoch, and leadership. The lock of the queue guards it.

use crate::lane::shared::failure::{Failure, KnownFailures};
use crate::log_state::log::LogState;
use crate::log_state::reported::Reported;
use crate::log_state::vote::Forgotten;
use crate::values::election::Election;
use crate::values::ids::{Epoch, NodeId, Offset};
use crate::values::outcome::append::{AppendError, Appended};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_codecs::quorum::QuorumState;
use std::collections::VecDeque;
use std::sync::Arc;

/// What callers change in the same step in which they queue an operation.
#[derive(Debug)]
pub(crate) struct Order {
    /// Where the next append begins, after all that is queued.
    pub(crate) next: Offset,
    /// From here to `next`, there are only control batches.
    pub(crate) data_end: Offset,
    /// The last failure of appends.
    pub(crate) failure: Option<Arc<Failure>>,
    /// Newest epoch, after all that is queued.
    pub(crate) last_epoch: Epoch,
    /// In a Raft store: where each newer epoch begins in what is queued. Older entries may remain.
    pub(crate) queued_epochs: Vec<EpochEntry>,
    /// The epoch that this log leads.
    pub(crate) leading: Option<Leading>,
    /// The content of `quorum-state`.
    pub(crate) recorded: Option<Election>,
    /// The epochs of the writes of `quorum-state` that are queued or run, in the order of the calls.
    pub(crate) recording: VecDeque<Epoch>,
    /// The content of the [file of a new voter](crate::log_state::vote::NEW_VOTER_FILE).
    pub(crate) new_voter_mark: Option<Forgotten>,
    /// Number of operations that keep appends out: truncations that are queued or run, and snapshots that are about to replace
    /// the log.
    pub(crate) holds: usize,
    /// Counts everything that ends a leadership. An operation gives this log a leadership, or gives one back, only if
    /// nothing else has ended it since the call.
    pub(crate) turn: u64,
    /// `None` unless the log belongs to a `Member`.
    pub(crate) reported: Option<Box<Reported>>,
}

impl Order {
    /// The order of a log that was just opened.
    pub(crate) fn new(end: Offset, last_epoch: Epoch) -> Order {
        Order {
            next: end,
            data_end: end,
            failure: None,
            last_epoch,
            queued_epochs: Vec::new(),
            leading: None,
            recorded: None,
            recording: VecDeque::new(),
            new_voter_mark: None,
            holds: 0,
            turn: 0,
            reported: None,
        }
    }

    /// An append is queued. Returns the [`data_end`](Order::data_end) before it.
    #[inline]
    pub(crate) fn append(&mut self, appended: Appended, has_data: bool) -> Offset {
        let data_end_before = self.data_end;
        self.next = appended.end();
        if has_data {
            self.data_end = self.next;
        }

        self.last_epoch = self.last_epoch.max(appended.epoch);
        // After a batch of a newer epoch, no batch of the old one may follow, or no open would accept the log.
        self.leading.take_if(|leading| leading.epoch < self.last_epoch);
        data_end_before
    }

    /// True if a Raft store may begin at any index. One that is empty because its first append failed is not new:
    /// a later index would leave a gap.
    pub(crate) fn is_new(&self) -> bool {
        self.next == Offset::ZERO && self.failure.is_none()
    }

    /// No append is queued any more, and the log ends at `end`.
    pub(crate) fn continue_at(&mut self, end: Offset, last_epoch: Epoch) {
        (self.next, self.data_end, self.last_epoch) = (end, end, last_epoch);
        self.queued_epochs.clear();
        if let Some(leading) = &mut self.leading {
            // The epoch may have begun after appends that have failed now.
            leading.start = leading.start.min(end);
        }
    }

    /// Whether a call that knows these failures may append as the leader of `epoch`.
    #[inline]
    pub(crate) fn check_leads(&self, epoch: Epoch, known: KnownFailures) -> Result<(), AppendError> {
        let led = self.leading.map(|leading| leading.epoch);
        if led != Some(epoch) {
            return Err(AppendError::WrongEpoch { given: epoch, led });
        }
        self.failure.as_ref().map_or(Ok(()), |failure| failure.refuse_if_unknown(epoch, known))
    }

    /// See [`Failure::take_if_lost`].
    pub(crate) fn take_lost_append(&self, known: KnownFailures) -> Option<Arc<AppendError>> {
        self.failure.as_ref()?.take_if_lost(known)
    }

    /// Whether the log reaches `end`, and has only control batches after it.
    pub(crate) fn check_ends_at(&self, end: Offset) -> Result<(), AppendError> {
        if (self.data_end..=self.next).contains(&end) {
            return Ok(());
        }
        Err(AppendError::OtherEnd { given: end, end: self.next })
    }

    /// Notes the durable content of `quorum-state`.
    pub(crate) fn set_recorded(&mut self, state: Option<&QuorumState>) {
        self.recorded = state.map(Election::of_state);
    }

    /// The recorded election, corrected by the log. After this node has resigned or restarted, its own epoch has no leader.
    pub(crate) fn election(&self, own: Option<NodeId>, log_state: &LogState) -> Election {
        let epoch = log_state.durable_position().epoch;
        let recorded = self.recorded.filter(|recorded| recorded.epoch >= epoch);
        let election = recorded.unwrap_or(Election { epoch, ..Election::default() });

        let has_resigned = election.leader == own && self.leading.is_none();
        Election { leader: election.leader.filter(|_| !has_resigned), ..election }
    }

    /// True if the leader of this epoch may change the log. As in Kafka, a node is in the epoch of its log if `quorum-state` has
    /// an older one.
    pub(crate) fn follows(&self, epoch: Epoch, has_node_id: bool) -> bool {
        epoch >= self.last_epoch && self.has_recorded(epoch, has_node_id)
    }

    /// The epoch to name in a refusal of the leader of `epoch`.
    pub(crate) fn epoch_in_refusal(&self, epoch: Epoch) -> Option<Epoch> {
        self.epoch_for(epoch).max((self.last_epoch > epoch).then_some(self.last_epoch))
    }

    /// True if `quorum-state` allows the leader of this epoch. A node that has no id may have no epoch there, or an older one.
    pub(crate) fn has_recorded(&self, epoch: Epoch, has_node_id: bool) -> bool {
        match self.epoch_for(epoch) {
            Some(recorded) => recorded == epoch || (recorded < epoch && !has_node_id),
            None => !has_node_id,
        }
    }

    /// The epoch of this node, as it counts for the leader of `epoch`. Once the write of a newer epoch is queued, that leader is refused,
    /// because a vote must cover all that the old leader is told. A new leader counts only when its epoch is durable.
    pub(crate) fn epoch_for(&self, epoch: Epoch) -> Option<Epoch> {
        let newer = self.recording.iter().copied().filter(|recording| *recording > epoch).max();
        newer.max(self.recorded.map(|recorded| recorded.epoch))
    }

    /// True if `quorum-state` has a newer epoch, or its write is queued. Then this log must not lead `epoch`.
    pub(crate) fn has_passed(&self, epoch: Epoch) -> bool {
        self.epoch_for(epoch) > Some(epoch)
    }

    /// This log does not lead any more.
    pub(crate) fn end_leadership(&mut self) {
        self.leading = None;
        self.turn += 1;
    }

    /// The operation of this turn failed: the leadership that it ended continues, unless something else has ended it.
    pub(crate) fn give_back(&mut self, led: Option<Leading>, turn: u64) {
        if self.turn == turn {
            self.leading = self
                .leading
                .or(led)
                .filter(|led| led.epoch >= self.last_epoch && !self.has_passed(led.epoch));
            if let Some(leading) = &mut self.leading {
                // Appends before its start may have failed meanwhile.
                leading.start = leading.start.min(self.next);
            }
        }
    }
}

/// A leadership.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Leading {
    pub(crate) epoch: Epoch,
    /// Where the epoch begins: the place of its leader change.
    pub(crate) start: Offset,
}

/// No append is accepted while this exists. It counts in [`Order::holds`]. Its drop takes the lock of the queue.
pub(crate) struct Hold(pub(crate) Arc<dyn ReleaseHold>);

/// The owner of an [`Order`].
pub(crate) trait ReleaseHold: Send + Sync {
    fn release_hold(&self);
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.0.release_hold();
    }
}
