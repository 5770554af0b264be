//! The log of each leader. Every log of a node is a prefix of one of them.

use super::{Checked, Ledger, index};
use crate::crash::quorum::records::{Decoded, Value, Voters};
use kraftlog::{Epoch, EpochEnd, NodeId, Offset};

/// An epoch that has a leader.
pub(super) struct Term {
    pub(super) leader: NodeId,
    /// From offset 0.
    pub(super) log: Vec<Record>,
    /// The number of records below its last commit.
    pub(super) committed: usize,
}

#[derive(Clone)]
pub(super) struct Record {
    pub(super) epoch: Epoch,
    pub(super) value: Value,
    /// Those of a log that ends with this record.
    voters: Voters,
    /// The log that ends with this record has kraft.version 1.
    is_dynamic: bool,
}

impl Ledger {
    /// A node gives a batch to its disk.
    pub(crate) fn writes(&mut self, node: NodeId, batch: &Decoded) -> Checked {
        let Decoded { epoch, first, .. } = *batch;
        self.elect_if_first(node, epoch)?;

        let term = &self.terms[&epoch];
        if term.leader == node && index(first) == term.log.len() {
            batch.values.iter().try_for_each(|value| self.append(epoch, value))?;
        }
        self.log_with(batch).map(drop)
    }

    /// Logs with the same position have the same records.
    pub(super) fn log_at(&self, position: EpochEnd) -> Result<&[Record], String> {
        let log = self.terms.get(&position.epoch).map_or(&[][..], |term| &term.log);
        log.get(..index(position.end_offset)).ok_or_else(|| format!("no leader had a log with {position:?}"))
    }

    /// The log that ends with this batch.
    pub(super) fn log_with(&self, batch: &Decoded) -> Result<&[Record], String> {
        let Decoded { epoch, first, values } = batch;
        require!(!values.is_empty(), "the batch at {first} has no records");

        let log = self.log_at(EpochEnd { epoch: *epoch, end_offset: *first + values.len() as i64 })?;
        let mut pairs = log[index(*first)..].iter().zip(values);
        require!(
            pairs.all(|(record, value)| record.epoch == *epoch && record.value == *value),
            "the batch at {first} is not what the leader of epoch {epoch} has appended there"
        );
        Ok(log)
    }

    pub(super) fn voters_of(&self, log: &[Record]) -> Voters {
        log.last().map_or_else(|| self.setup.first_voters(), |record| record.voters.clone())
    }

    pub(super) fn is_dynamic(&self, log: &[Record]) -> bool {
        self.setup.is_dynamic || log.last().is_some_and(|record| record.is_dynamic)
    }

    fn append(&mut self, epoch: Epoch, value: &Value) -> Checked {
        let log = &self.terms[&epoch].log;
        let is_dynamic = self.is_dynamic(log) || matches!(value, Value::Voters(_));
        let mut voters = self.voters_of(log);
        if let Value::Voters(new) = value
            && *new != voters
        {
            self.check_change(epoch, log, new)?;
            voters = new.clone();
        }

        let term = self.terms.get_mut(&epoch).expect("the epoch has a leader");
        term.log.push(Record { epoch, value: value.clone(), voters, is_dynamic });
        Ok(())
    }

    fn check_change(&self, epoch: Epoch, log: &[Record], new: &Voters) -> Checked {
        let old = self.voters_of(log);
        let changed = self.setup.ids().filter(|id| old.contains(*id) != new.contains(*id)).count();
        // Only a port has changed.
        if changed == 0 {
            return Ok(());
        }
        require!(changed == 1, "it changes {old:?} to {new:?} in one step");

        let first_own = log.partition_point(|record| record.epoch < epoch);
        let last_change = log.iter().rposition(|record| matches!(record.value, Value::Voters(_)));
        let needed = first_own.max(last_change.unwrap_or(0));
        require!(
            log.get(..=needed).is_some_and(|log| starts_with(&self.committed, log)),
            "it changes the voters before offset {needed} is committed"
        );
        Ok(())
    }
}

/// The ledger lets a leader only append. So two logs with one epoch at one offset are equal up to there.
pub(super) fn starts_with(log: &[Record], prefix: &[Record]) -> bool {
    prefix
        .last()
        .is_none_or(|last| log.get(prefix.len() - 1).is_some_and(|record| record.epoch == last.epoch))
}

pub(super) fn end_of(log: &[Record]) -> Offset {
    Offset(log.len() as i64)
}
