//! What has happened: the steps of one seed for the report of a failure, and how often each event occurred in all seeds.

use std::cell::RefCell;
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Trace {
    steps: RefCell<Vec<String>>,
    counts: RefCell<BTreeMap<String, u64>>,
}

impl Trace {
    pub(super) fn step(&self, text: String) {
        self.steps.borrow_mut().push(text);
    }

    pub(super) fn count(&self, event: &str) {
        *self.counts.borrow_mut().entry(event.to_owned()).or_default() += 1;
    }

    /// A step that is counted, too.
    pub(super) fn event(&self, event: &str) {
        self.count(event);
        self.step(event.to_owned());
    }

    pub(super) fn take_steps(&self) -> Vec<String> {
        self.steps.take()
    }

    pub(super) fn counts(&self) -> BTreeMap<String, u64> {
        self.counts.borrow().clone()
    }
}
