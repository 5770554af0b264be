//! The recorded vote of this node, and what may replace it. Without I/O.
//!
//! In one epoch a node votes for one candidate and follows one leader, also after a restart. So the file never forgets the
//! leader of its epoch, and forgets the vote only when it has the leader.
//!
//! Kafka's `FileQuorumStateStore` writes any state. Here, the epoch never decreases, and gets no first vote after its leader is known.
//! A log with a node id also refuses an epoch below the last one of the log, to lead an epoch twice or after a vote for another
//! node, and to lead or follow in another epoch than the stored one.

use crate::values::ids::{Epoch, Leader, NodeId, Offset};
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::vote::VoteOutcome;
use crate::values::position::EpochEnd;
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;

/// A file in the partition directory of a voter that may have forgotten votes or records.
pub(crate) const NEW_VOTER_FILE: &str = "kraftlog.new-voter";

/// What to do with an only voter whose mark says that it is an older copy.
pub const OLDER_COPY: &str = "If you have its newest directory, move the older one away, and put that one in its place.\n\
    If the quorum has more voters by now, treat this node as one that has lost its disk.\n\
    Otherwise copy the metadata directory of that replica to COPY, and run:\n  \
    kraftlog restore -c CONFIG --from COPY\n\
    To give up those records instead, stop each replica that has them, move its __cluster_metadata-0 out of its\n\
    log directories, and then remove kraftlog.new-voter";

/// What a new voter may have forgotten. The least comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Forgotten {
    Votes,
    /// Version 0.1.3 does not store it. This counts as `Votes` if the log has records.
    Unknown,
    Records,
    /// A replica has proven that this only voter lacks committed records. Version 0.1.5 reads it as `Records`.
    OlderCopy,
}

impl Forgotten {
    /// The content of [`NEW_VOTER_FILE`].
    pub(crate) fn text(self) -> &'static str {
        match self {
            Forgotten::Votes => "votes\n",
            Forgotten::Unknown => "",
            Forgotten::Records => "records\n",
            Forgotten::OlderCopy => "older copy\n",
        }
    }

    /// The meaning of such a file with this length.
    pub(crate) fn of_file(len: u64) -> Forgotten {
        let has_len = |forgotten: &Forgotten| forgotten.text().len() as u64 == len;
        let others = [Forgotten::Votes, Forgotten::Unknown, Forgotten::OlderCopy];
        others.into_iter().find(has_len).unwrap_or(Forgotten::Records)
    }
}

/// What happens to the file that marks a new voter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NewVoterMark {
    /// Sets `Records`, unless a vote in the first election has overtaken this operation.
    SetInEpochZero,
    /// It never replaces `Records` by `Votes`.
    Set(Forgotten),
    Remove,
}

/// What a caller wants to record for an epoch.
pub(crate) enum VoteChange {
    /// This state. If it repeats the stored vote without a leader, the stored leader stays.
    State(QuorumState),
    /// The epoch has begun. What is stored for it stays.
    Enter,
    /// Another node leads. As in Kafka, the vote of the same epoch stays.
    Follow(NodeId),
    /// This node leads. As in Kafka, the state of a leader has no vote.
    Lead(NodeId),
    /// A vote, if the candidate with this log may have it.
    Request { candidate: Vote, position: EpochEnd },
}

impl VoteChange {
    /// True if a node that has granted this change is no new voter. Before the first record, there was
    /// nothing to forget. A leader has all committed records, and the newest epoch.
    pub(crate) fn ends_new_voter(&self) -> bool {
        match self {
            VoteChange::Request { position, .. } => position.end_offset == Offset::ZERO,
            VoteChange::Lead(_) => true,
            VoteChange::State(_) | VoteChange::Enter | VoteChange::Follow(_) => false,
        }
    }
}

/// What a log knows about the id of its node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OwnId {
    Known(NodeId),
    /// The directory belongs to a node, but `meta.properties` does not say to which.
    Damaged,
    None,
}

impl OwnId {
    pub(crate) fn known(self) -> Option<NodeId> {
        if let OwnId::Known(id) = self { Some(id) } else { None }
    }
}

/// The content of `quorum-state`.
pub(crate) struct RecordedVote {
    state: Option<QuorumState>,
    node: OwnId,
    /// The newest epoch that this node has led, also before this open. It may have sent records of it, which a truncation
    /// has removed here.
    led_before: Option<Epoch>,
    /// A leader that is not this node, or was stored before this open. A log without a node id knows no more than that.
    other_leader: Option<Leader>,
}

impl RecordedVote {
    /// The content that open found.
    pub(crate) fn new(state: Option<QuorumState>, node: OwnId) -> RecordedVote {
        let mut vote = RecordedVote { state, node, led_before: None, other_leader: None };
        vote.led_before = vote.leads();
        vote.other_leader = vote.leader().filter(|leader| OwnId::Known(leader.node) != node);
        vote
    }

    pub(crate) fn state(&self) -> Option<&QuorumState> {
        self.state.as_ref()
    }

    pub(crate) fn led_before(&self) -> Option<Epoch> {
        self.led_before
    }

    /// This node leads `epoch` now.
    pub(crate) fn begun(&mut self, epoch: Epoch) {
        self.led_before = Some(epoch);
    }

    /// The epoch that this node leads, as recorded.
    fn leads(&self) -> Option<Epoch> {
        self.leader().filter(|leader| OwnId::Known(leader.node) == self.node).map(|leader| leader.epoch)
    }

    fn leader(&self) -> Option<Leader> {
        let state = self.state.as_ref()?;
        Some(Leader { node: NodeId(state.leader_id?), epoch: Epoch(state.leader_epoch) })
    }

    /// The leader of `epoch`, if it cannot be this log.
    pub(crate) fn other_leader_of(&self, epoch: Epoch) -> Option<NodeId> {
        self.other_leader.filter(|leader| leader.epoch == epoch).map(|leader| leader.node)
    }

    /// The recorded leader is another node.
    pub(crate) fn note_other_leader(&mut self) {
        self.other_leader = self.leader();
    }

    /// Refuses to begin `epoch` before its leadership is recorded, unless the log belongs to no node.
    pub(crate) fn check_leadership(&self, epoch: Epoch) -> Result<(), ElectionError> {
        match self.node {
            OwnId::Known(node) if self.leads() != Some(epoch) => {
                Err(ElectionError::NotRecorded { given: epoch, node })
            }
            OwnId::Damaged if self.leader().is_none_or(|leader| leader.epoch != epoch) => {
                Err(ElectionError::NoNodeId { given: epoch })
            }
            _ => Ok(()),
        }
    }

    /// True if a file with this content lacks a part of the recorded state, and adds nothing to it.
    pub(crate) fn is_ahead_of(&self, found: Option<&QuorumState>) -> bool {
        let (Some(own), Some(found)) = (&self.state, found) else { return self.state.is_some() };
        if found.leader_epoch != own.leader_epoch {
            return found.leader_epoch < own.leader_epoch;
        }

        match (found.leader_id, found.voted) {
            (Some(_), _) => false,
            (None, Some(vote)) => own.leader_id.is_some() && own.voted.is_none_or(|own| own.id == vote.id),
            (None, None) => own.leader_id.is_some() || own.voted.is_some(),
        }
    }

    /// `state` is durable.
    pub(crate) fn recorded(&mut self, mut state: QuorumState) {
        if !has_directories(&state)
            && let Some(vote) = &mut state.voted
        {
            // As after a restart.
            vote.directory_id = Uuid::ZERO;
        }
        self.state = Some(state);
    }

    /// The state to write, if any, and the answer after that. Only a request can get another one than `Granted`. This log ends
    /// at `own`.
    pub(crate) fn decide(
        &self,
        epoch: Epoch,
        change: &VoteChange,
        own: EpochEnd,
        version_data: VersionData,
    ) -> (Option<QuorumState>, VoteOutcome) {
        let stored = self.state.as_ref().filter(|state| state.leader_epoch == epoch.0);
        let (leader, voted) = stored.map_or((None, None), |state| (state.leader_id, state.voted));
        let state =
            |leader_id, voted| Some(QuorumState { leader_id, leader_epoch: epoch.0, voted, version_data });
        let (candidate, position) = match change {
            VoteChange::State(given) => return (Some(self.with_known_leader(given)), VoteOutcome::Granted),
            VoteChange::Enter => {
                return (state(None, None).filter(|_| stored.is_none()), VoteOutcome::Granted);
            }
            VoteChange::Follow(leader) => return (state(Some(leader.0), voted), VoteOutcome::Granted),
            VoteChange::Lead(leader) => return (state(Some(leader.0), None), VoteOutcome::Granted),
            VoteChange::Request { candidate, position } => (*candidate, position),
        };
        let current = self.state.as_ref().map_or(own.epoch, |state| own.epoch.max(Epoch(state.leader_epoch)));
        match (leader, voted) {
            _ if epoch < current => (None, VoteOutcome::OldEpoch(current)),
            (Some(leader), _) => (None, VoteOutcome::LeaderKnown(NodeId(leader))),
            (_, Some(old)) if old.id != candidate.id || is_other_directory(old, candidate) => {
                (None, VoteOutcome::VotedAlready(NodeId(old.id)))
            }
            (_, Some(_)) => (None, VoteOutcome::Granted),
            _ if position.is_behind(own) => {
                (state(None, None).filter(|_| stored.is_none()), VoteOutcome::LogBehind(own))
            }
            _ => (state(None, Some(candidate)), VoteOutcome::Granted),
        }
    }

    /// A Kafka voter that has lost an election, and restarts in the same epoch, is a candidate again: it writes its own vote without
    /// the leader. That is no new vote. The leader stays in the file, so that the epoch can never get another one.
    fn with_known_leader(&self, given: &QuorumState) -> QuorumState {
        let mut state = given.clone();

        if let Some(stored) = self.state.as_ref().filter(|stored| stored.leader_epoch == given.leader_epoch)
            && let (Some(old), Some(new)) = (stored.voted, given.voted)
        {
            let keeps_directory = new.directory_id == Uuid::ZERO || !is_other_directory(old, new);
            let is_repeated = match self.node.known() {
                Some(node) => node.0 == old.id && node.0 == new.id && keeps_directory,
                // The vote may be for another node, and version 0 may have forgotten for which of its directories.
                None => old == new,
            };
            if is_repeated {
                state.leader_id = given.leader_id.or(stored.leader_id);
            }
        }
        state
    }

    /// As in Kafka, a node is in the epoch of its log if `quorum-state` has an older one, for example in a copy that was made during an
    /// election. A request for a vote gets its answer from [`decide`](RecordedVote::decide). In a log that belongs to no node, the
    /// epochs of the program's own states need not match those of the records.
    pub(crate) fn check_epoch(
        &self,
        epoch: Epoch,
        change: &VoteChange,
        of_log: Epoch,
    ) -> Result<(), ElectionError> {
        let stored = self.state.as_ref().filter(|state| state.leader_epoch >= epoch.0);
        let is_undecided =
            stored.is_none_or(|state| state.leader_epoch == epoch.0 && state.leader_id.is_none());

        match change {
            VoteChange::Request { .. } => Ok(()),
            VoteChange::State(_) if self.node == OwnId::None => Ok(()),
            _ if (Epoch::ZERO..of_log).contains(&epoch) => {
                let stored = stored.map_or(of_log.0, |state| state.leader_epoch.max(of_log.0));
                Err(ElectionError::EpochGoesDown { given: epoch.0, stored })
            }
            VoteChange::Follow(leader) if is_undecided && self.led_before == Some(epoch) => {
                Err(ElectionError::OwnEpoch { epoch, given: *leader })
            }
            _ => Ok(()),
        }
    }

    /// A leader has counted its own vote, so it must not have given that to another node.
    pub(crate) fn check_leader(&self, epoch: Epoch, change: &VoteChange) -> Result<(), ElectionError> {
        let Some(leader) = self.own_leadership(change) else { return Ok(()) };
        let undecided =
            self.state.as_ref().filter(|state| state.leader_epoch == epoch.0 && state.leader_id.is_none());

        match undecided.and_then(|state| state.voted) {
            Some(vote) if vote.id != leader.0 => {
                Err(ElectionError::VotedAlready { epoch: epoch.0, stored: vote.id, given: leader.0 })
            }
            _ => Ok(()),
        }
    }

    /// This node, if the change is known to make it the leader.
    fn own_leadership(&self, change: &VoteChange) -> Option<NodeId> {
        match change {
            VoteChange::Lead(leader) => Some(*leader),
            VoteChange::State(given) => self.node.known().filter(|node| given.leader_id == Some(node.0)),
            VoteChange::Enter | VoteChange::Follow(_) | VoteChange::Request { .. } => None,
        }
    }

    /// Whether `given` may replace the recorded state.
    pub(crate) fn check(&self, given: &QuorumState) -> Result<(), ElectionError> {
        let Some(stored) = &self.state else { return Ok(()) };
        let epoch = stored.leader_epoch;
        if given.leader_epoch < epoch {
            return Err(ElectionError::EpochGoesDown { given: given.leader_epoch, stored: epoch });
        }
        if given.leader_epoch > epoch {
            return Ok(());
        }
        let is_other =
            |old: Vote, new: Vote| old.id != new.id || has_directories(given) && is_other_directory(old, new);
        if let Some(leader) = stored.leader_id {
            let votes_anew = given.voted.is_some_and(|new| stored.voted.is_none_or(|old| is_other(old, new)));
            if given.leader_id != Some(leader) || votes_anew {
                return Err(ElectionError::LeaderKnown { epoch, stored: leader });
            }
        }
        match (stored.voted, given.voted) {
            (Some(old), Some(new)) if is_other(old, new) => {
                Err(ElectionError::VotedAlready { epoch, stored: old.id, given: new.id })
            }
            // Once the leader is known, the vote is not needed any more.
            _ if given.leader_id.is_some() => Ok(()),
            (Some(old), None) => Err(ElectionError::VoteLeftOut { epoch, stored: old.id }),
            (Some(old), Some(_)) if old.directory_id != Uuid::ZERO && !has_directories(given) => {
                Err(ElectionError::DirectoryLeftOut { epoch, stored: old.id })
            }
            _ => Ok(()),
        }
    }
}

/// A directory id that is not known yet may be added.
fn is_other_directory(old: Vote, new: Vote) -> bool {
    old.directory_id != Uuid::ZERO && old.directory_id != new.directory_id
}

/// A file of version 0 has no directory ids.
fn has_directories(state: &QuorumState) -> bool {
    !matches!(state.version_data, VersionData::V0 { .. })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(epoch: i32, leader: Option<i32>, voted: Option<i32>) -> QuorumState {
        let voted = voted.map(|id| Vote { id, directory_id: Uuid::ZERO });
        QuorumState { leader_id: leader, leader_epoch: epoch, voted, version_data: VersionData::V1 }
    }

    #[test]
    fn in_one_epoch_there_is_one_vote_and_one_leader() {
        let all: Vec<QuorumState> = [None, Some(2), Some(3)]
            .into_iter()
            .flat_map(|leader| [None, Some(2), Some(3)].map(|voted| state(7, leader, voted)))
            .collect();
        for stored in &all {
            let vote = RecordedVote::new(Some(stored.clone()), OwnId::None);
            assert!(vote.check(stored).is_ok(), "the same state again");
            assert!(vote.check(&state(8, None, Some(9))).is_ok(), "a newer epoch");
            assert!(matches!(vote.check(&state(6, None, None)), Err(ElectionError::EpochGoesDown { .. })));
            for given in &all {
                let keeps_leader = stored.leader_id.is_none() || stored.leader_id == given.leader_id;
                let votes_twice =
                    given.voted.is_some() && stored.voted.is_some() && given.voted != stored.voted;
                let votes_late =
                    given.voted.is_some() && stored.voted.is_none() && stored.leader_id.is_some();
                let forgets_vote =
                    stored.voted.is_some() && given.voted.is_none() && given.leader_id.is_none();
                let expected = keeps_leader && !votes_twice && !votes_late && !forgets_vote;
                assert_eq!(vote.check(given).is_ok(), expected, "{stored:?} -> {given:?}");
            }
        }
    }

    /// kraft.version can change while a leader is known, in both directions: a truncation may remove the upgrade.
    #[test]
    fn while_a_leader_is_known_the_version_may_change() {
        let vote = |directory| Some(Vote { id: 3, directory_id: Uuid([directory; 16]) });
        let version_0 =
            || VersionData::V0 { cluster_id: String::new(), applied_offset: 0, current_voters: vec![1, 3] };
        let [without, with] = [version_0(), VersionData::V1].map(|version_data| {
            move |leader, directory| QuorumState {
                voted: vote(directory),
                version_data: version_data.clone(),
                ..state(7, leader, None)
            }
        });
        for steps in [
            [without(None, 5), without(Some(3), 5), with(Some(3), 5)],
            [with(None, 5), without(Some(2), 5), with(Some(2), 5)],
        ] {
            let mut recorded = RecordedVote::new(None, OwnId::None);
            for step in steps {
                assert!(recorded.check(&step).is_ok(), "{step:?} after {:?}", recorded.state());
                recorded.recorded(step);
            }
        }
    }
}
