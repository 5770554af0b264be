//! What is committed. The ledger believes a new high watermark only if its own count agrees.

use super::logs::{Record, end_of, starts_with};
use super::{Checked, Ledger, index};
use crate::crash::quorum::records::Voters;
use crate::crash::quorum::view::View;
use kraftlog::{EpochEnd, NodeId, Offset};

impl Ledger {
    pub(crate) fn committed_end(&self) -> Offset {
        end_of(&self.committed)
    }

    /// All committed records are durable on a majority.
    pub(crate) fn check_majority(&self) -> Checked {
        let (voters, end) = (&self.committers, self.committed_end());
        require!(
            end == Offset::ZERO
                || self.has_lost_logs
                || voters.most(|voter| self.is_durable_on(voter, &self.committed)),
            "the committed records below {end} are not on a majority of {voters:?} any more"
        );
        Ok(())
    }

    /// True if the newest leader can do without this node.
    pub(crate) fn has_majority_without(&self, node: NodeId) -> bool {
        self.terms
            .values()
            .next_back()
            .is_some_and(|term| self.voters_of(&term.log).most(|voter| voter != node))
    }

    pub(crate) fn has_newest_leader_committed(&self) -> bool {
        self.terms.values().next_back().is_some_and(|term| term.committed > 0)
    }

    /// The committed voters, and those of each log that a next leader can have.
    pub(crate) fn possible_voters(&self) -> Vec<Voters> {
        let logs = self.terms.values().map(|term| &term.log).filter(|log| starts_with(log, &self.committed));
        logs.chain([&self.committed]).map(|log| self.voters_of(log)).collect()
    }

    /// True if a committed record of this epoch ends at this offset.
    pub(super) fn is_committed(&self, position: EpochEnd) -> bool {
        let last = self.committed.get(..index(position.end_offset)).and_then(<[Record]>::last);
        last.is_some_and(|record| record.epoch == position.epoch)
    }

    /// The node has a higher high watermark than any node had before. At the last look, its log ended at `end_before`.
    pub(super) fn commit(&mut self, node: NodeId, view: &View, end_before: Offset) -> Checked {
        let (epoch, end) = (view.position.epoch, view.ends.high_watermark);
        let log = self.log_at(view.position)?;
        let records = &log[..index(end)];

        require!(
            self.terms[&epoch].leader == node,
            "it commits up to {end}, but is not the leader of epoch {epoch}"
        );
        require!(
            records.last().is_some_and(|last| last.epoch == epoch),
            "it commits up to {end} without a record of its epoch {epoch}"
        );
        require!(
            starts_with(records, &self.committed),
            "it commits other records below {end} than another leader"
        );

        // A change of the voters since the last look may have come before or after the commit.
        let earlier_log = &log[..index(end_before.clamp(end, end_of(log)))];
        let sets = [self.voters_of(log), self.voters_of(earlier_log)];
        let copies: Vec<NodeId> = self.setup.ids().filter(|id| self.is_durable_on(*id, records)).collect();
        let Some(voters) = sets.iter().find(|voters| voters.most(|voter| copies.contains(&voter))) else {
            return Err(format!(
                "it commits up to {end}, which is durable only on {copies:?}: no majority of {:?}",
                sets[0]
            ));
        };

        for (later, term) in self.terms.range(epoch..) {
            require!(
                starts_with(&term.log, records),
                "it commits records below {end} that epoch {later} lacks"
            );
        }

        let new_records = records[self.committed.len()..].to_vec();
        for record in new_records {
            self.take_effect(self.committed_end(), &record.value)?;
            self.committed.push(record);
        }
        self.committers = voters.clone();
        self.terms.entry(epoch).and_modify(|term| term.committed = index(end));

        self.events.push(("commit", end));
        if !copies.contains(&node) {
            self.events.push(("commit before the leader's sync", end));
        }
        if voters.ids().len() == 1 {
            self.events.push(("commit of the only voter", end));
        }
        Ok(())
    }

    pub(super) fn is_durable_on(&self, node: NodeId, records: &[Record]) -> bool {
        let log = self.nodes[&node].durable.and_then(|durable| self.log_at(durable).ok());
        log.is_some_and(|log| starts_with(log, records))
    }
}
