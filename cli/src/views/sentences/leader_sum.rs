//! Sums of changes of leaders and ISRs.
//!
//! A controller writes the changes that a broker causes directly before the record of that broker, or, for a controlled shutdown, directly
//! after it. Such a burst belongs to the line of the broker. All others get a line of their own.

use super::at::At;
use super::values::Count;
use serde::Serialize;

/// The batches of one large burst follow each other within this time.
const BURST_PAUSE_MS: i64 = 200;
/// One line has the bursts of at most this time.
const LINE_MS: i64 = 60_000;

#[derive(Clone, Copy, Default)]
pub(super) struct LeaderSum {
    pub(super) first: At,
    pub(super) last: At,
    leaders: u64,
    without_leader: u64,
    isrs: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SumView {
    leaders_moved: u64,
    leaders_lost: u64,
    isrs_changed: u64,
    last_offset: i64,
}

impl LeaderSum {
    /// An empty burst, which the next record can continue.
    pub(super) fn at(at: At) -> LeaderSum {
        LeaderSum { first: at, last: at, ..LeaderSum::default() }
    }

    /// `leader` is the new one, if it has changed.
    #[inline]
    pub(super) fn count(&mut self, leader: Option<i32>, changes_isr: bool) {
        self.leaders += u64::from(leader.is_some_and(|id| id >= 0));
        self.without_leader += u64::from(leader == Some(-1));
        self.isrs += u64::from(changes_isr);
    }

    pub(super) fn add(&mut self, later: LeaderSum) {
        self.last = later.last;
        self.leaders += later.leaders;
        self.without_leader += later.without_leader;
        self.isrs += later.isrs;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.leaders + self.without_leader + self.isrs == 0
    }

    #[inline]
    pub(super) fn is_continued_by(&self, at: At) -> bool {
        at.time_ms == self.last.time_ms
            || (at.offset - 1 == self.last.offset
                && at.time_ms.saturating_sub(self.last.time_ms) <= BURST_PAUSE_MS)
    }

    pub(super) fn shares_line_with(&self, at: At) -> bool {
        at.time_ms.saturating_sub(self.first.time_ms) <= LINE_MS
    }

    pub(super) fn text(&self) -> String {
        let parts = [
            (self.leaders, "leader", "moved"),
            (self.without_leader, "partition", "without a leader"),
            (self.isrs, "ISR", "changed"),
        ];
        let parts = parts.into_iter().filter(|(count, ..)| *count > 0);
        parts
            .map(|(count, noun, what)| format!("{} {what}", Count(count, noun)))
            .collect::<Vec<_>>()
            .join(", ")
    }

    pub(super) fn view(&self) -> SumView {
        SumView {
            leaders_moved: self.leaders,
            leaders_lost: self.without_leader,
            isrs_changed: self.isrs,
            last_offset: self.last.offset,
        }
    }
}
