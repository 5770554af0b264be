//! Decides whether a leader steps down. Safety depends on none of this.
//!
//! It does so if too few voters fetch, if too few of them store anything, or if one of its own writes lasts
//! for a whole period. It would otherwise answer fetches from memory for ever. A period is the time from one
//! check to the next, or more after [setbacks](crate::quorum::election::setbacks).
//! Between the checks, the loop notices a silent majority (`watch_majority` in `run/leading.rs`).

use super::leader_state::Checks;
use super::term::Term;
use crate::error::EngineError;
use crate::quorum::election::slow_disks::SLOW_WRITE;
use crate::quorum::error::QuorumError;
use crate::quorum::member::Member;

impl Checks {
    /// Why the leader must step down, if it must.
    pub(super) fn run(&mut self, member: &Member, term: &Term) -> Result<Option<QuorumError>, EngineError> {
        let (epoch, ends, now) = (term.epoch, member.ends(), term.log.rt().monotonic());
        let has_quick_commit = ends.high_watermark > std::mem::replace(&mut self.last_end, ends.end);

        let mut setbacks = member.inner.setbacks.lock();
        setbacks.note_check(ends.high_watermark, has_quick_commit);
        self.count += 1;
        if self.count < setbacks.time_factor() {
            return Ok(None);
        }

        let (period, write) = (now.saturating_sub(self.since), member.metrics().oldest_write_age());
        if write >= period.max(SLOW_WRITE) && !member.is_only_voter() {
            let dir = term.log.path().to_path_buf();
            return Ok(Some(QuorumError::LeaderCannotStore { epoch, write, dir }));
        }
        if !term.log.check_fetches(epoch).ok_or_else(|| term.end())? {
            return Ok(Some(QuorumError::NoMajority { epoch }));
        }
        if period < SLOW_WRITE {
            return Ok(None);
        }

        let end = self.end_to_store;
        (self.count, self.since, self.end_to_store) = (0, now, ends.end);
        let is_storing = term.with_replicas(|replicas, voters| replicas.take_is_storing(voters, end))?;
        Ok((!is_storing).then_some(QuorumError::MajorityCannotStore { epoch, end }))
    }
}
