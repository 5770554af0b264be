//! The three rules that replace a leader which cannot commit. Safety depends on none of them.
//!
//! 1. **A leader steps down if work has waited for a period, and nothing has moved**: at its disk, at its loader, or
//!    at its majority. For a majority that it still hears, it waits for two periods, so that the followers decide
//!    first. A node whose own disk or loader is stuck campaigns again only after progress. With a stuck loader, it
//!    also does if the others elect nobody, because they may need its records.
//! 2. **A follower campaigns if no fetch was served for a period**, also if its leader answers probes. Its download
//!    goes on meanwhile (`run/fetching.rs`). The pre-vote keeps one slow follower from deposing a sound leader.
//! 3. **A period doubles each time that it ends without progress, and halves again with time.** If all disks or
//!    links are slow, the next leader is no better, and so gets more time.
//!
//! An election on slow disks takes minutes, so a node does not learn their speed by losing leaderships. The periods
//! of a winner begin at the times of its election, and an epoch without a leader gets the time of four writes.
//! A quick commit shows that the disks are sound again. The leader then gives its disk at most two first periods, and a
//! silent majority one. A follower shortens its period only with time, or if what it has waited for arrives quickly.

use super::contact::Periods;
use super::error::QuorumError;
use super::leader::leader_state::Checks;
use super::leader::leadership::Leadership;
use super::member::Member;
use crate::node::Timers;
use crate::sync::adaptive_timeout::AdaptiveTimeout;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use std::time::Duration;

/// A shorter wait is never slow, whatever the timers are. Kafka's timers allow an election with such writes.
const SLOW: Duration = Duration::from_millis(500);
/// One after the other: the candidate's vote, the other votes, the leadership, and its epoch.
const WRITES_OF_ELECTION: u32 = 4;
/// No election gets more time.
const WAIT_MAX: Duration = Duration::from_secs(300);

impl Periods {
    pub(super) fn new(timers: Timers) -> Periods {
        let (others, own) = (
            AdaptiveTimeout::new(timers.check_period()),
            AdaptiveTimeout::new(timers.check_period().max(SLOW)),
        );
        Periods { disk: own, loader: own, others, stuck_loader: None }
    }
}

impl Checks {
    /// For a node that has won an election, which it began at `since` with this end of its log.
    pub(super) fn begin(member: &Member, since: Duration, last_end: Offset) -> Checks {
        let (mut periods, now) = (member.inner.periods.lock(), member.log().rt().monotonic());
        let [earlier, last] = member.metrics().writes.last_two();
        periods.disk.cover(earlier.max(last) * 3 / 2, now);
        periods.others.cover(now.saturating_sub(since), now);

        Checks { began_at: now, last_end, majority: (Offset::ZERO, now), ..Checks::default() }
    }

    /// Why the leader must step down, if it must.
    pub(super) fn find_stall(&mut self, leadership: &Leadership) -> Result<Option<QuorumError>, EngineError> {
        let (member, epoch) = (leadership.member(), leadership.epoch());
        let (ends, now, first_period) =
            (member.ends(), member.log().rt().monotonic(), member.inner.timers.check_period());
        let (heard_at, is_storing) = leadership.tenure().with_replicas(|replicas, voters| {
            (replicas.majority_heard_at(voters, now), replicas.take_is_storing(voters, self.majority.0))
        })?;
        if is_storing {
            self.majority = (ends.end, now);
        }

        // An activation that needs no commit waits for a read.
        let is_reading =
            ends.high_watermark == ends.end && leadership.state().activation.try_lock().is_none();
        let position = member.loader().position();
        let loader_wait =
            self.loader.note((position.offset < ends.committed() || is_reading).then_some(position), now);

        let write = member.metrics().oldest_write_age();
        let is_queued = write.is_zero() && member.log().queued_end() > ends.durable_end;
        let write = write.max(self.queue.note(is_queued.then_some(ends.durable_end), now));

        if member.is_only_voter() {
            return Ok(None);
        }
        let mut periods = member.inner.periods.lock();
        if ends.high_watermark > std::mem::replace(&mut self.last_end, ends.end) {
            self.has_had_quick_commit = true;
            periods.disk.cut(first_period * 2);
        }

        if periods.disk.note_wait(write, now) {
            return Ok(Some(QuorumError::LeaderCannotStore {
                epoch,
                write,
                dir: member.log().path().into(),
            }));
        }
        if periods.loader.note_wait(loader_wait, now) {
            periods.stuck_loader = Some(position);
            return Ok(Some(QuorumError::StuckLoader { offset: position.offset }));
        }

        let silence = now.saturating_sub(heard_at.unwrap_or(self.began_at));
        let is_cut_off = self.has_had_quick_commit && silence >= first_period;
        if periods.others.note_wait(silence, now) || is_cut_off {
            return Ok(Some(QuorumError::NoMajority { epoch }));
        }
        let (end, since) = self.majority;
        let has_ended = now - since >= SLOW && periods.others.note_wait((now - since) / 2, now);
        Ok(has_ended.then_some(QuorumError::MajorityCannotStore { epoch, end }))
    }
}

impl Member {
    /// The time of a slow write, while this node is busy with it or with the next one. Its timers end during its
    /// own vote, too. So it neither campaigns nor grants a pre-vote meanwhile.
    pub(super) fn slow_write(&self) -> Option<Duration> {
        let writes = &self.metrics().writes;
        let [_, last] = writes.last_two();
        Some(writes.running()?.max(last)).filter(|write| *write >= SLOW)
    }

    /// The time of a slow write, while an election with such writes may still be running.
    pub(super) fn slow_election(&self) -> Option<Duration> {
        let (writes, election) = (&self.metrics().writes, self.election());
        let is_undecided = election.leader.is_none() && self.log().position().epoch < election.epoch;

        // A disk that has hung once is not slow. The write may have had one sync, and those of an election have two.
        let write = writes.last_two().into_iter().min().filter(|write| *write >= SLOW)?;
        (is_undecided && writes.since_last() < WAIT_MAX.min(write * 2 * WRITES_OF_ELECTION)).then_some(write)
    }

    /// From the end of a leadership because of the loader, until that has moved.
    pub(super) fn stuck_loader(&self) -> Option<QuorumError> {
        let position = self.inner.periods.lock().stuck_loader?;
        let is_stuck = position == self.loader().position() && position.offset < self.ends().committed();
        is_stuck.then_some(QuorumError::StuckLoader { offset: position.offset })
    }

    /// To be called for each campaign. True until this node has had no leader for two first periods.
    pub(super) fn may_others_lead(&self) -> bool {
        let now = self.log().rt().monotonic();
        now < *self.inner.contact.lock().stays_out_since.get_or_insert(now)
            + self.inner.timers.check_period() * 2
    }
}
