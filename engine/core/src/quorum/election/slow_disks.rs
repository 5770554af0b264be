//! Elections on disks that are slower than the timers. Safety depends on none of this.
//!
//! The timers of a program also end while its own node stores a vote or a batch. So a node neither campaigns
//! nor grants a pre-vote during a slow write. After slow writes, it leaves the others time for theirs before
//! it gives up an epoch that has had no leader yet.

use crate::quorum::member::Member;
use std::time::Duration;

/// A faster write is never slow, whatever the timers are. Kafka's timers allow an election with such writes.
pub(crate) const SLOW_WRITE: Duration = Duration::from_millis(500);
/// One after the other: the candidate's vote, the other votes, the leadership, and its epoch.
const WRITES_OF_ELECTION: u32 = 4;
/// No election gets more time.
const WAIT_MAX: Duration = Duration::from_secs(300);

impl Member {
    /// The time of a slow write, while this node is busy with it or with the next one.
    pub(super) fn slow_write(&self) -> Option<Duration> {
        let writes = &self.metrics().writes;
        let [_, last] = writes.last_two();
        Some(writes.running()?.max(last)).filter(|write| *write >= SLOW_WRITE)
    }

    /// The time of a slow write, while an election with such writes may still be running.
    pub(super) fn slow_election(&self) -> Option<Duration> {
        // A disk that has hung once is not slow.
        let write =
            self.metrics().writes.last_two().into_iter().min().filter(|write| *write >= SLOW_WRITE)?;
        let election = self.election();
        let is_undecided = election.leader.is_none() && self.log().position().epoch < election.epoch;

        // The write may have had one sync. Those of an election have two.
        let may_run = self.metrics().writes.since_last() < WAIT_MAX.min(write * 2 * WRITES_OF_ELECTION);
        (is_undecided && may_run).then_some(write)
    }
}
