//! Decides whether a leader steps down. Safety depends on none of this.
//!
//! It does so if too few voters fetch, if too few of them store anything, or if one of its own writes lasts
//! from one check to the next. It would otherwise answer fetches from memory for ever.
//!
//! If all disks are slow, the next leader is no better. So a leader has a *grace*, for which it waits at
//! least: for its own disk if that was slow at the election, for the others if the election was slow, and
//! for both if it has stepped down because of a disk before. The first quick commit ends each grace.

use super::error::QuorumError;
use super::leader_state::{Checks, Moment};
use super::member::Member;
use super::slow_disks::{SLOW_WRITE, WAIT_MAX, WRITES_OF_ELECTION};
use super::term::Term;
use crate::error::EngineError;
use crate::values::ids::Offset;
use std::time::Duration;

/// A grace is this many times as long as the wait that has caused it.
const GRACE_FACTOR: u32 = 4;

impl Checks {
    /// For a node that leads from now on. Its log has ended at `end` before its epoch.
    pub(super) fn new(member: &Member, candidate_since: Duration, end: Offset) -> Checks {
        let at = member.log().rt().monotonic();
        let election = at.saturating_sub(candidate_since);
        let slow_election = (election >= SLOW_WRITE * WRITES_OF_ELECTION).then_some(election);

        let earlier = member.inner.setbacks.lock().waited_for_disk;
        let grace =
            |waited: Option<Duration>| WAIT_MAX.min(waited.max(earlier).unwrap_or_default() * GRACE_FACTOR);
        Checks {
            own_grace: grace(member.slow_disk()),
            others_grace: grace(slow_election),
            last_check: Moment { at, end },
            // A follower whose log diverges must truncate it first.
            period: Moment { at, end: Offset::ZERO },
        }
    }

    /// Why the leader must step down, if it must.
    pub(super) fn run(&mut self, member: &Member, term: &Term) -> Result<Option<QuorumError>, EngineError> {
        let ends = member.ends();
        let now = Moment { at: term.log.rt().monotonic(), end: ends.end };
        let last_check = std::mem::replace(&mut self.last_check, now);

        let has_quick_commit = ends.high_watermark > last_check.end;
        if has_quick_commit {
            (self.own_grace, self.others_grace) = (Duration::ZERO, Duration::ZERO);
            member.inner.setbacks.lock().waited_for_disk = None;
        }

        let write = member.metrics().oldest_write_age();
        let write_max = now.at.saturating_sub(last_check.at).max(SLOW_WRITE).max(self.own_grace);
        if write >= write_max && !member.is_only_voter() {
            member.inner.setbacks.lock().waited_for_disk = Some(write);
            let dir = term.log.path().to_path_buf();
            return Ok(Some(QuorumError::LeaderCannotStore { epoch: term.epoch, write, dir }));
        }
        self.check_others(member, term, now)
    }

    fn check_others(
        &mut self,
        member: &Member,
        term: &Term,
        now: Moment,
    ) -> Result<Option<QuorumError>, EngineError> {
        let (epoch, period) = (term.epoch, now.at.saturating_sub(self.period.at));
        if period < self.others_grace {
            return Ok(None);
        }
        if !term.log.check_fetches(epoch).ok_or_else(|| term.end())? {
            return Ok(Some(QuorumError::NoMajority { epoch }));
        }
        if period < SLOW_WRITE {
            return Ok(None);
        }

        let end = std::mem::replace(&mut self.period, now).end;
        if term.with_replicas(|replicas, voters| replicas.take_is_storing(voters, end))? {
            return Ok(None);
        }

        // The fault may be in its own links. Its next grace would then only make the outage longer.
        let mut setbacks = member.inner.setbacks.lock();
        setbacks.let_others_campaign(term.log.high_watermark());
        setbacks.waited_for_disk = Some(period);
        Ok(Some(QuorumError::MajorityCannotStore { epoch, end }))
    }
}
