//! The committed records that have taken effect, and what clients see of them.

use super::{Checked, Ledger, index};
use crate::crash::quorum::records::{Value, topics};
use kraftlog::image::Image;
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

    /// A leader answers a read. The records below `committed` were committed when it began, and so each one
    /// that was acknowledged.
    pub(crate) fn answers_read(&self, committed: Offset, image: &Image) -> Checked {
        let end = Offset(image.provenance().end_offset);
        require!(end >= committed, "a read ends at {end}, but {committed} was committed before it began");
        require!(
            topics_in(image) == topics(&self.effects.values[..self.effects.count_below(end)]),
            "a read has other topics than those that are committed below {end}"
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

    /// A node has this image at the end of the history. The effects include each acknowledged append.
    pub(crate) fn ends_with(&self, image: &Image) -> Checked {
        require!(
            topics_in(image) == topics(&self.effects.values),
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
            (Value::Register(new), None) => {
                effects.values.push(value.clone());
                self.register.commit(at, *new)?;
            }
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

fn topics_in(image: &Image) -> Vec<u64> {
    topics(&Vec::from_iter(image.topics().iter_by_name().map(|topic| Value::topic(topic.name()))))
}
