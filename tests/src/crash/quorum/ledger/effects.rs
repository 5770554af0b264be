//! The committed records that have taken effect, and what clients see of them.

use super::{Checked, Ledger, index};
use crate::crash::quorum::records::{Value, topics};
use kraftlog::{Epoch, EpochEnd, Offset, SnapshotId};

#[derive(Default)]
pub(super) struct Effects {
    values: Vec<Value>,
    /// The offset at which each value has taken effect: its own, or that of the End record of its transaction.
    offsets: Vec<Offset>,
    /// The records of the open transaction.
    open: Option<Vec<Value>>,
    /// For each committed record: is a transaction open after it?
    is_open_after: Vec<bool>,
}

/// What a subscription has given since it was last complete.
pub(crate) struct Delivery {
    pub(crate) from: Offset,
    pub(crate) snapshot: Option<SnapshotId>,
    pub(crate) values: Vec<Value>,
}

impl Delivery {
    pub(crate) fn after(from: Offset) -> Delivery {
        Delivery { from, snapshot: None, values: Vec::new() }
    }
}

impl Effects {
    fn count_below(&self, end: Offset) -> usize {
        self.offsets.partition_point(|offset| *offset < end)
    }

    fn is_inside_transaction(&self, offset: Offset) -> bool {
        self.is_open_after[..index(offset)].last() == Some(&true)
    }
}

impl Ledger {
    /// A leader tells its client that these values are committed.
    pub(crate) fn acknowledges(&self, epoch: Epoch, end: Offset, values: &[Value]) -> Checked {
        let effects = &self.effects.values[..self.effects.count_below(end)];
        require!(
            self.is_committed(EpochEnd { epoch, end_offset: end }) && effects.ends_with(values),
            "it acknowledges an append of epoch {epoch} up to {end}, which is not committed"
        );
        Ok(())
    }

    /// A subscription has given more records. Those of a snapshot are compared at its end.
    pub(crate) fn delivers(&self, delivery: &Delivery) -> Checked {
        let Delivery { from, snapshot, values } = delivery;
        require!(
            snapshot.is_some() || self.effects.values[self.effects.count_below(*from)..].starts_with(values),
            "after {from}, a subscription gives other records than those that have taken effect"
        );
        Ok(())
    }

    /// A subscription says that it has given all records below `end`.
    pub(crate) fn completes(&mut self, delivery: &Delivery, end: Offset) -> Checked {
        let (effects, from) = (&self.effects, delivery.from);
        require!(from < end, "a subscription goes from {from} to {end}");
        require!(end <= self.committed_end(), "a subscription has reached {end}, which is not committed");
        require!(
            !effects.is_inside_transaction(end),
            "a subscription is complete at {end}, inside a transaction"
        );

        let expected = &effects.values[effects.count_below(from)..effects.count_below(end)];
        let is_exact = match delivery.snapshot {
            Some(id) => id.end_offset == end && topics(&delivery.values) == topics(expected),
            None => delivery.values == expected,
        };
        require!(
            is_exact,
            "from {from} to {end}, a subscription has not given exactly the committed records"
        );

        if effects.is_inside_transaction(from) {
            self.events.push(("subscription from inside a transaction", from));
        }
        Ok(())
    }

    /// The image of a node has these topics at the end of the history. The effects include each acknowledged append.
    pub(crate) fn ends_with(&self, found: &[Value]) -> Checked {
        require!(
            topics(found) == topics(&self.effects.values),
            "its last image has other topics than the committed ones"
        );
        Ok(())
    }

    /// The record at this offset is committed.
    pub(super) fn take_effect(&mut self, at: Offset, value: &Value) -> Checked {
        let effects = &mut self.effects;
        match (value, &mut effects.open) {
            (Value::Voters(_) | Value::OtherControl, _) => {}
            (Value::Topic(_) | Value::Other(_), None) => effects.values.push(value.clone()),
            (Value::Topic(_) | Value::Other(_), Some(open)) => open.push(value.clone()),
            (Value::Begin, None) => effects.open = Some(Vec::new()),
            (Value::End, Some(open)) => {
                effects.values.append(open);
                effects.open = None;
                self.events.push(("transaction committed", at));
            }
            (Value::Abort, Some(_)) => {
                effects.open = None;
                self.events.push(("transaction aborted", at));
            }
            (marker, _) => {
                return Err(format!("the {marker:?} record at {at} does not fit the transactions before"));
            }
        }

        effects.offsets.resize(effects.values.len(), at);
        effects.is_open_after.push(effects.open.is_some());
        Ok(())
    }
}
