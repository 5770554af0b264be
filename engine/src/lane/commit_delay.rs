//! Whether the log lane waits for more appends before it begins a group, and for how long.
//!
//! Clients that a group has answered often append again at once, but their thread must wake up first. If the lane begins without
//! them, they form two groups that take turns, and each append needs the time of two syncs. Other clients do not come back, and a
//! wait for them is lost time.
//!
//! So the lane keeps an account. A wait that brought the clients back adds to it, a useless one costs about its duration, and the lane
//! waits only while it has no debt. Each group repays a little, so the lane tries again from time to time.
//!
//! The lane waits by yielding its processor. On a busy machine, each yield costs a whole time slice. If that has caused the debt, the lane
//! sleeps instead, until the last client wakes it. These waits have an account of their own.
//!
//! This file has only the rules. `log_lane/gather.rs` waits.

use std::time::Duration;

/// The lane uses its processor while it waits. These two limits bound the CPU time on a disk with slow syncs.
const GAP_MAX: Duration = Duration::from_micros(100);
const WAIT_MAX: Duration = Duration::from_micros(500);
/// A wait for a single client saves no sync, but only the wake-up of the lane.
const SINGLE_WAIT_MAX: Duration = Duration::from_micros(35);

/// The time of one sync in the unit of the account. Each group repays one unit, so useless waits take 0.2 % of the time of the syncs.
const UNITS_PER_SYNC: i32 = 512;
/// The least that a wait saves: the lane need not be woken up.
const GAIN: i32 = UNITS_PER_SYNC / 16;
/// For a wait to which all of several clients came. It saves more, but appends that arrive at random can look the same.
const FULL_GROUP_GAIN: i32 = UNITS_PER_SYNC / 4;
/// A useless wait costs this much even if it is very short.
const LOSS_MIN: i32 = 2 * GAIN;
/// Limits the cost of one wait in which the scheduler has suspended the lane.
const LOSS_MAX: i32 = 4 * UNITS_PER_SYNC;
/// Only recent gains count.
const CREDIT_MAX: i32 = 2 * LOSS_MAX;

/// The next group, if each client of the last one appends again.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Expected {
    pub(crate) appends: usize,
    /// When the last client got its answer.
    pub(crate) since: Duration,
}

/// The progress of one wait.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wait {
    pub(crate) expected: usize,
    /// Appends that were there when it began.
    at_start: usize,
    /// Appends that are there now.
    present: usize,
    /// Time since it began.
    time: Duration,
    /// Time since the last append came.
    gap: Duration,
    /// The longest time between two looks at the queue.
    longest_step: Duration,
}

impl Wait {
    pub(crate) fn new(expected: usize, present: usize) -> Wait {
        Wait {
            expected,
            at_start: present,
            present,
            time: Duration::ZERO,
            gap: Duration::ZERO,
            longest_step: Duration::ZERO,
        }
    }

    /// Some more time has passed, and this many appends are there now.
    pub(crate) fn advance(&mut self, passed: Duration, present: usize) {
        assert!(present >= self.present, "{present} of {} appends are left", self.present);

        // The wait also ends if the clock stands still.
        let passed = passed.max(Duration::from_nanos(100));
        self.time += passed;
        self.longest_step = self.longest_step.max(passed);
        self.gap = if present > self.present { Duration::ZERO } else { self.gap + passed };
        self.present = present;
    }

    fn missing(&self) -> usize {
        self.expected.saturating_sub(self.present)
    }
}

/// What recent syncs took, and what recent waits brought.
#[derive(Debug, Default)]
pub(crate) struct CommitDelay {
    sync: Duration,
    account: i32,
    /// In the last wait that was a loss, the lane got its processor back late.
    is_machine_busy: bool,
    sleep_account: i32,
}

impl CommitDelay {
    /// A group was written and synced in this time.
    pub(crate) fn synced(&mut self, took: Duration) {
        // One stalled sync must not allow long waits.
        self.sync = if self.sync.is_zero() { took } else { (self.sync * 7 + took.min(self.sync * 2)) / 8 };
        self.account += i32::from(self.account < 0);
        self.sleep_account += i32::from(self.sleep_account < 0);
    }

    /// True if a wait may begin for clients that got their answers this long ago.
    pub(crate) fn may_yield(&self, since_answers: Duration) -> bool {
        self.account >= 0 && since_answers < self.gap_max()
    }

    pub(crate) fn may_continue(&self, wait: &Wait) -> bool {
        // Each append that is there loses the time of the gap, and each one that comes saves a sync.
        let is_worth_it = times(wait.gap, wait.present) < times(self.sync, wait.missing());
        is_worth_it && wait.gap < self.gap_max() && wait.time < self.wait_max(wait.expected)
    }

    /// Records a wait that has ended by these rules.
    pub(crate) fn waited(&mut self, wait: &Wait) {
        let joined = wait.present - wait.at_start;
        // On a busy machine, a thread that gives its processor away can get it back much later.
        let was_short = wait.time <= times(self.gap_max(), joined.max(1)).min(self.sync);

        // A short wait for a few last clients is no loss. It must not prevent the next wait, which is for all the others.
        let most_came = wait.missing() <= wait.expected / 4;
        if !most_came || !was_short {
            let loss = wait.time.div_duration_f32(self.sync) * UNITS_PER_SYNC as f32;
            self.account -= (loss as i32).clamp(LOSS_MIN, LOSS_MAX);
            self.is_machine_busy = wait.longest_step > WAIT_MAX;
        } else if joined > 0 {
            let gain = if wait.expected > 1 && wait.missing() == 0 { FULL_GROUP_GAIN } else { GAIN };
            self.account = (self.account + gain).min(CREDIT_MAX);
        }
    }

    /// How long the lane may sleep for these clients, if it may not [yield](CommitDelay::may_yield) for them.
    pub(crate) fn sleep_max(&self, expected: usize, since_answers: Duration) -> Option<Duration> {
        let pays = self.is_machine_busy && self.sleep_account >= 0 && expected > 1;
        (pays && since_answers < self.gap_max()).then(|| self.sync.min(WAIT_MAX))
    }

    /// Records a wait in which the lane slept.
    pub(crate) fn slept(&mut self, wait: &Wait) {
        if wait.missing() == 0 {
            self.sleep_account = (self.sleep_account + FULL_GROUP_GAIN).min(CREDIT_MAX);
        } else if wait.present > 0 {
            // Only an append that is there loses time.
            self.sleep_account -= UNITS_PER_SYNC;
        }
    }

    /// The longest time without a new append.
    fn gap_max(&self) -> Duration {
        (self.sync / 3).min(GAP_MAX)
    }

    /// The longest wait while appends keep coming. After a whole sync, two groups would have been as fast.
    fn wait_max(&self, expected: usize) -> Duration {
        (self.sync * 3 / 4).min(if expected == 1 { SINGLE_WAIT_MAX } else { WAIT_MAX })
    }
}

fn times(time: Duration, count: usize) -> Duration {
    time.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn micros(count: u64) -> Duration {
        Duration::from_micros(count)
    }

    fn with_sync(sync_us: u64) -> CommitDelay {
        let mut commit_delay = CommitDelay::default();
        commit_delay.synced(micros(sync_us));
        commit_delay
    }

    /// One wait for clients that come one after the other. Returns its time.
    fn wait_for(commit_delay: &mut CommitDelay, clients: usize, apart_us: u128, look: Duration) -> Duration {
        let mut wait = Wait::new(clients, 0);
        while commit_delay.may_continue(&wait) {
            wait.advance(look, clients.min(((wait.time + look).as_micros() / apart_us) as usize));
        }
        commit_delay.waited(&wait);
        wait.time
    }

    #[test]
    fn a_wait_is_limited_by_the_sync_and_by_a_fixed_time() {
        for (sync_us, gap_us, wait_us) in [(120, 40, 90), (10_000, 100, 500)] {
            assert_eq!(wait_for(&mut with_sync(sync_us), 1000, u128::MAX, micros(1)), micros(gap_us));
            assert_eq!(wait_for(&mut with_sync(sync_us), 1000, 10, micros(1)), micros(wait_us));
        }
    }

    #[test]
    fn a_single_client_is_worth_only_the_time_of_a_wake_up() {
        let mut commit_delay = with_sync(10_000);
        assert_eq!(wait_for(&mut commit_delay, 1, 90, micros(1)), micros(35));
        assert!(!commit_delay.may_yield(Duration::ZERO));
    }

    #[test]
    fn many_appends_wait_only_a_moment_for_the_last_one() {
        let mut wait = Wait::new(61, 60);
        wait.advance(micros(1), 60);
        assert!(with_sync(120).may_continue(&wait));
        wait.advance(micros(1), 60);
        assert!(!with_sync(120).may_continue(&wait));
    }

    #[test]
    fn a_wait_ends_although_the_clock_stands_still() {
        assert_eq!(wait_for(&mut with_sync(120), 2, u128::MAX, Duration::ZERO), micros(40));
    }

    #[test]
    fn one_stalled_sync_hardly_changes_the_limits() {
        let mut commit_delay = with_sync(120);
        commit_delay.synced(Duration::from_secs(5));
        assert_eq!(commit_delay.gap_max(), micros(45));
    }

    #[test]
    fn nobody_waits_for_clients_that_got_their_answers_long_ago() {
        assert!(with_sync(120).may_yield(micros(39)));
        assert!(!with_sync(120).may_yield(micros(40)));
    }

    #[test]
    fn the_waits_end_if_the_processor_comes_back_late_three_times() {
        let mut commit_delay = with_sync(120);
        for _ in 0..10_000 {
            wait_for(&mut commit_delay, 8, 5, micros(1));
        }

        for _ in 0..3 {
            assert!(commit_delay.may_yield(Duration::ZERO));
            wait_for(&mut commit_delay, 8, 5, micros(3000));
        }
        assert!(!commit_delay.may_yield(Duration::ZERO));
    }

    #[test]
    fn the_lane_sleeps_only_on_a_busy_machine_and_only_while_its_clients_come() {
        let mut commit_delay = with_sync(120);
        wait_for(&mut commit_delay, 8, u128::MAX, micros(1));
        assert_eq!(commit_delay.sleep_max(8, Duration::ZERO), None);

        wait_for(&mut commit_delay, 8, 5, micros(3000));
        assert_eq!(commit_delay.sleep_max(1, Duration::ZERO), None);
        for present in [8, 0, 3] {
            assert_eq!(commit_delay.sleep_max(8, Duration::ZERO), Some(micros(120)));
            commit_delay.slept(&Wait::new(8, present));
        }
        assert_eq!(commit_delay.sleep_max(8, Duration::ZERO), None);

        (0..UNITS_PER_SYNC).for_each(|_| commit_delay.synced(micros(120)));
        assert!(commit_delay.sleep_max(8, Duration::ZERO).is_some());
    }
}
