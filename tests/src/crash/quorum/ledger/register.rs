//! The committed values of the register, and the answers of its clients. No value is written twice.

use super::{Checked, Ledger};
use kraftlog::Offset;
use std::collections::BTreeSet;

#[derive(Default)]
pub(super) struct Register {
    /// Each value with its offset.
    values: Vec<(Offset, u64)>,
    /// Their clients were told that nothing has changed.
    denied: BTreeSet<u64>,
}

impl Register {
    pub(super) fn commit(&mut self, at: Offset, value: u64) -> Checked {
        require!(!self.denied.contains(&value), "{value} is committed, but its write has changed nothing");
        self.values.push((at, value));
        Ok(())
    }

    /// The value after this many changes.
    fn after(&self, changes: usize) -> Option<u64> {
        self.values[..changes].last().map(|(_, value)| *value)
    }

    fn position(&self, value: u64) -> Option<usize> {
        self.values.iter().position(|(_, committed)| *committed == value)
    }
}

impl Ledger {
    /// A leader tells its client that `new` has replaced `expected`.
    pub(crate) fn has_set(&self, expected: Option<u64>, new: u64) -> Checked {
        let replaced = self.register.position(new).map(|changes| self.register.after(changes));
        require!(replaced.is_some(), "it acknowledges the value {new}, which is not committed");
        require!(replaced == Some(expected), "{new} has replaced {replaced:?}, and not {expected:?}");
        Ok(())
    }

    /// A leader refuses its client, because it has found this value. The records below `committed` were committed
    /// when the call began.
    pub(crate) fn has_found(&self, committed: Offset, found: Option<u64>) -> Checked {
        let values = &self.register.values;
        let mut during_call = values.partition_point(|(at, _)| *at < committed)..=values.len();
        require!(
            during_call.any(|changes| self.register.after(changes) == found),
            "it refuses a write because of the value {found:?}, which was not the committed one during that call"
        );
        Ok(())
    }

    /// A leader tells its client that the write of this value has changed nothing.
    pub(crate) fn never_sets(&mut self, value: u64) -> Checked {
        require!(
            self.register.position(value).is_none(),
            "it denies the write of {value}, which is committed"
        );
        self.register.denied.insert(value);
        Ok(())
    }
}
