//! Which reads have begun, and which are confirmed. `reads.rs` has the rules.

use crate::sync::observed::{Observed, View};
use std::time::Duration;

/// The reads of one leadership, numbered from 1. The loop waits for one value and the reads for the other, so that no
/// read wakes another one.
pub(crate) struct Reads {
    newest: Observed<Newest>,
    confirmed: Observed<Confirmed>,
}

/// The number of the last read that has begun.
struct Newest(u64);

#[derive(Default, Clone, Copy)]
struct Confirmed {
    /// A majority has confirmed the reads up to this one.
    read: u64,
    /// How long a read waits before it needs a record. `None` before the first confirmation, and after a late one.
    patience: Option<Duration>,
}

impl Reads {
    pub(super) fn new() -> Reads {
        Reads { newest: Observed::new(Newest(0)), confirmed: Observed::new(Confirmed::default()) }
    }

    /// Returns the number of a new read, for which the loop asks the voters.
    pub(crate) fn begin(&self) -> u64 {
        self.newest.change(|Newest(read)| {
            *read += 1;
            *read
        })
    }

    pub(crate) fn newest(&self) -> u64 {
        self.newest.view()
    }

    pub(crate) fn is_confirmed(&self, read: u64) -> bool {
        self.confirmed.view().read >= read
    }

    /// Waits until a later read has begun.
    pub(crate) async fn begun_after(&self, read: u64) {
        self.newest.wait(|newest| (newest > read).then_some(())).await;
    }

    /// Waits until a majority has confirmed this read.
    pub(super) async fn confirmation_of(&self, read: u64) {
        self.confirmed.wait(|confirmed| (confirmed.read >= read).then_some(())).await;
    }

    /// How long a read waits before it needs a record.
    pub(super) fn patience(&self) -> Option<Duration> {
        self.confirmed.view().patience
    }

    /// A confirmation is late, so no read waits for one until the next has arrived.
    pub(super) fn lose_patience(&self) {
        self.confirmed.change_quietly(|confirmed| confirmed.patience = None);
    }

    /// Only the loop calls it, so nothing comes between the two steps.
    pub(super) fn confirm(&self, read: u64, patience: Duration) {
        if !self.is_confirmed(read) {
            self.confirmed.change(|confirmed| *confirmed = Confirmed { read, patience: Some(patience) });
        }
    }
}

impl View for Newest {
    type Seen = u64;

    fn view(&self) -> u64 {
        self.0
    }
}

impl View for Confirmed {
    type Seen = Confirmed;

    fn view(&self) -> Confirmed {
        *self
    }
}
