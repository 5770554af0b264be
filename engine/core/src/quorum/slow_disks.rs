//! What a node does if a disk hangs, or is slower than the timers. Safety depends on none of this.
//!
//! **A leader steps down** if one of its writes has lasted a whole period between two checks, or if too few
//! followers have stored anything in that period. It would otherwise answer fetches from memory for ever.
//!
//! If all disks are slow, the next leader is no better. So a node whose election was slow, or that has
//! stepped down in this way before, leads with a longer period: its *grace*. The first quick commit ends that.
//!
//! The timers of a program also end while its own node stores a vote or a batch. So a node neither campaigns
//! nor grants a pre-vote during a slow write. After slow writes, it leaves the others time for theirs before
//! it gives up an epoch that has no leader yet.

use super::error::QuorumError;
use super::member::Member;
use super::term::Term;
use crate::error::EngineError;
use crate::values::ids::Offset;
use std::time::Duration;

/// A faster write is never slow, whatever the timers are. Kafka's timers allow an election with such writes.
const SLOW_WRITE: Duration = Duration::from_millis(500);
/// One after the other: the candidate's vote, the other votes, the leadership, and its epoch.
const WRITES_OF_ELECTION: u32 = 4;
/// A grace is this many times as long as the period or the election before it.
const GRACE_FACTOR: u32 = 4;
/// No node waits longer for a disk.
const WAIT_MAX: Duration = Duration::from_secs(300);

/// What a leader remembers from one check to the next.
pub(super) struct Checks {
    end_at_last_check: Offset,
    period_since: Duration,
    end_before_period: Offset,
}

impl Member {
    /// The time of a slow write, while this node is busy with it or with the next one.
    pub(super) fn slow_write(&self) -> Option<Duration> {
        let writes = &self.metrics().writes;
        let [_, last] = writes.last_two();
        Some(writes.running()?.max(last)).filter(|write| *write >= SLOW_WRITE)
    }

    /// The time of a slow write, while an election with such writes may still be running.
    pub(super) fn slow_election(&self) -> Option<Duration> {
        let writes = &self.metrics().writes;
        // A disk that has hung once is not slow.
        let [earlier, last] = writes.last_two();
        let write = earlier.min(last);

        // The write may have had one sync. Those of an election have two.
        let may_run = writes.since_last() < WAIT_MAX.min(write * 2 * WRITES_OF_ELECTION);
        (write >= SLOW_WRITE && may_run && self.election().leader.is_none()).then_some(write)
    }

    fn extend_grace(&self, waited: Duration) {
        let grace = &mut self.inner.contact.lock().grace;
        *grace = (waited * GRACE_FACTOR).clamp(*grace, WAIT_MAX);
    }
}

impl Checks {
    /// To be called before the node appends the first batch of its epoch.
    pub(super) fn new(member: &Member) -> Checks {
        let end = member.ends().end;
        Checks { end_at_last_check: end, period_since: Duration::ZERO, end_before_period: Offset::ZERO }
    }

    /// Begins the first period. The node leads now.
    pub(super) fn begin(&mut self, member: &Member, candidate_since: Duration) {
        self.period_since = member.log().rt().monotonic();

        let election = self.period_since.saturating_sub(candidate_since);
        if election >= SLOW_WRITE * WRITES_OF_ELECTION {
            member.extend_grace(election);
        }
    }

    /// Why the leader must step down, if it must.
    pub(super) fn run(&mut self, member: &Member, term: &Term) -> Result<Option<QuorumError>, EngineError> {
        let (epoch, ends, now) = (term.epoch, member.ends(), term.log.rt().monotonic());
        let period = now.saturating_sub(self.period_since);

        let has_quick_commit = ends.high_watermark > std::mem::replace(&mut self.end_at_last_check, ends.end);
        if has_quick_commit {
            member.inner.contact.lock().grace = Duration::ZERO;
        }
        if period < member.inner.contact.lock().grace {
            return Ok(None);
        }

        let has_majority = term.log.check_fetches(epoch).ok_or_else(|| term.end())?;
        let no_majority = (!has_majority).then_some(QuorumError::NoMajority { epoch });
        if period < SLOW_WRITE {
            return Ok(no_majority);
        }

        let end = std::mem::replace(&mut self.end_before_period, ends.end);
        let is_storing = term.with_replicas(|replicas, voters| replicas.take_is_storing(voters, end))?;
        self.period_since = now;

        let write = member.metrics().oldest_write_age();
        let reason = if write >= period && !member.is_only_voter() {
            QuorumError::LeaderCannotStore { epoch, write, dir: term.log.path().to_path_buf() }
        } else if has_majority && !is_storing {
            QuorumError::MajorityCannotStore { epoch, end }
        } else {
            return Ok(no_majority);
        };
        member.extend_grace(period);
        Ok(Some(reason))
    }
}
