//! Epochs, pre-votes, votes, and leaders.

use super::logs::{Term, starts_with};
use super::{Checked, Ledger};
use crate::crash::quorum::view::View;
use kraftlog::quorum::VoteRequest;
use kraftlog::{Epoch, Leader, NodeId};
use kraftlog_codecs::quorum::QuorumState;

impl Ledger {
    pub(crate) fn newest_leader(&self) -> Option<Leader> {
        self.terms.last_key_value().map(|(epoch, term)| Leader { node: term.leader, epoch: *epoch })
    }

    /// The file `quorum-state` of a node has these bytes. They may not be durable yet.
    pub(crate) fn stores(&mut self, node: NodeId, file: Option<Vec<u8>>) -> Checked {
        let known = self.known(node);
        if file == known.file {
            return Ok(());
        }

        let state = QuorumState::parse(file.as_deref().unwrap_or_default());
        let state = state.map_err(|error| format!("its quorum-state is lost or damaged: {error}"))?;
        let (before, epoch) = (known.file_epoch, Epoch(state.leader_epoch));
        (known.file, known.file_epoch) = (file, epoch);

        require!(epoch >= before, "the epoch in its quorum-state falls from {before} to {epoch}");
        require!(
            epoch == Epoch::ZERO || self.candidates.contains_key(&epoch),
            "it stores epoch {epoch}, for which no node has won the pre-votes"
        );

        let Some(leader) = state.leader_id.map(NodeId) else { return Ok(()) };
        self.elect_if_first(node, epoch)?;
        self.names(Leader { node: leader, epoch })
    }

    /// The stopped node has lost `quorum-state`. It starts in the epoch of its log.
    pub(crate) fn forgets_votes(&mut self, node: NodeId) {
        self.forgotten_votes.extend(self.votes.keys().filter(|(voter, _)| *voter == node));

        let known = self.known(node);
        (known.epoch, known.vote, known.has_lost_file) = (Epoch::ZERO, None, true);
    }

    /// The node is not storing an election.
    pub(crate) fn rests(&mut self, node: NodeId) -> Checked {
        let known = self.known(node);
        let (epoch, stored) = (known.epoch, known.file_epoch);
        require!(epoch == stored, "it is in epoch {epoch}, but its quorum-state has epoch {stored}");
        Ok(())
    }

    /// A campaign makes all requests of a round before it gets an answer. It repeats only those that have
    /// failed, so a request to a voter that has granted its pre-vote belongs to a new round.
    pub(crate) fn asks_for_vote(&mut self, request: &VoteRequest) -> Checked {
        let node = request.candidate.id;
        if request.is_pre_vote {
            let granting = &mut self.known(node).pre_votes;
            if granting.contains(&request.voter.id) {
                granting.clear();
            }
            granting.insert(node);
            return Ok(());
        }

        let candidacy = self.known(node).candidacy;
        require!(
            candidacy == Some((request.epoch, request.position)),
            "it sends {request:?}, but has stored its own vote with {candidacy:?}"
        );
        self.grants(node, request)
    }

    pub(crate) fn gets_pre_vote(&mut self, request: &VoteRequest) -> Checked {
        let node = request.candidate.id;
        let voters = self.voters_of(self.log_at(request.position)?);

        let granting = &mut self.known(node).pre_votes;
        granting.insert(request.voter.id);
        if voters.most(|voter| granting.contains(&voter)) {
            self.may_leave(node, request.epoch);
        }
        Ok(())
    }

    pub(crate) fn grants(&mut self, node: NodeId, request: &VoteRequest) -> Checked {
        let known = self.known(node);
        require!(known.epoch >= request.epoch, "it votes in epoch {} before it is there", request.epoch);

        if known.vote.is_none_or(|(newest, _)| newest < request.epoch) {
            known.vote = Some((request.epoch, request.position));
        }
        self.note_vote(node, request.epoch, request.candidate.id)
    }

    /// From now on, the leader of this epoch may extend the log of the node.
    pub(crate) fn hears_leader(&mut self, node: NodeId, epoch: Epoch) {
        let known = self.known(node);
        known.led = known.led.max(epoch);
    }

    /// A file or a message names this leader.
    pub(crate) fn names(&self, leader: Leader) -> Checked {
        let elected = self.terms.get(&leader.epoch).map(|term| term.leader);
        require!(elected == Some(leader.node), "{leader} is named, but that epoch has elected {elected:?}");
        Ok(())
    }

    pub(super) fn look_at_election(&mut self, node: NodeId, view: &View) -> Checked {
        let View { election, position, .. } = *view;
        let epoch = election.epoch;

        let known = self.known(node);
        if known.has_lost_file && known.file.is_none() {
            known.file_epoch = position.epoch;
        }
        let (before, stored) = (std::mem::replace(&mut known.epoch, epoch), known.file_epoch);
        require!(epoch >= before, "its epoch falls from {before} to {epoch}");
        require!(epoch <= stored, "it is in epoch {epoch}, but its quorum-state has epoch {stored}");

        if let Some(vote) = election.vote {
            if vote.id == node {
                known.candidacy = Some((epoch, position));
            }
            self.note_vote(node, epoch, vote.id)?;
        }
        if position.epoch > Epoch::ZERO {
            self.elect_if_first(node, position.epoch)?;
        }
        if self.voters_of(self.log_at(position)?).most(|voter| voter == node) {
            self.may_leave(node, epoch);
        }

        let known = self.known(node);
        if let Some((epoch, candidate)) = known.vote.filter(|(epoch, _)| *epoch > known.led) {
            require!(
                (position.epoch, position.end_offset) <= (candidate.epoch, candidate.end_offset),
                "it has voted in epoch {epoch} for {candidate:?}, but has {position:?} from an older leader"
            );
        }
        election.known_leader().map_or(Ok(()), |leader| self.names(leader))
    }

    /// The first node whose files have a leader or a record of an epoch must have won that epoch.
    pub(super) fn elect_if_first(&mut self, node: NodeId, epoch: Epoch) -> Checked {
        if self.terms.contains_key(&epoch) {
            return Ok(());
        }

        let candidacy = self.known(node).candidacy.filter(|(own, _)| *own == epoch);
        let (_, position) =
            candidacy.ok_or_else(|| format!("it leads epoch {epoch} without its own vote"))?;
        let log = self.log_at(position)?.to_vec();

        let voters = self.voters_of(&log);
        require!(
            voters.contains(node) && voters.most(|voter| self.votes.get(&(voter, epoch)) == Some(&node)),
            "it leads epoch {epoch} without a majority of {voters:?}"
        );

        let needed = self.terms.range(..epoch).map(|(_, term)| term.committed).max().unwrap_or(0);
        require!(
            starts_with(&log, &self.committed[..needed]),
            "the leader of epoch {epoch} lacks committed records below {needed}"
        );

        self.terms.insert(epoch, Term { leader: node, log, committed: 0 });
        self.hears_leader(node, epoch);
        self.events.push(("leader", position.end_offset));
        Ok(())
    }

    /// The node has a majority of pre-votes in this epoch.
    fn may_leave(&mut self, node: NodeId, epoch: Epoch) {
        self.candidates.entry(Epoch(epoch.0 + 1)).or_default().insert(node);
    }

    fn note_vote(&mut self, node: NodeId, epoch: Epoch, candidate: NodeId) -> Checked {
        require!(
            self.candidates.get(&epoch).is_some_and(|candidates| candidates.contains(&candidate)),
            "node {candidate} is a candidate in epoch {epoch} without a majority of pre-votes"
        );

        if self.forgotten_votes.remove(&(node, epoch)) {
            self.votes.remove(&(node, epoch));
        }
        let first = *self.votes.entry((node, epoch)).or_insert(candidate);
        require!(first == candidate, "it has voted for {first} and for {candidate} in epoch {epoch}");
        Ok(())
    }
}
