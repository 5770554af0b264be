//! Whether the helper stays awake for a moment after its lane has left.
//!
//! Without a ring, a lane with a few clients comes back with their next appends sooner than a thread can sleep and wake up. With other
//! clients, or if the task needs the helper's processor, staying awake is lost time. So the helper stops after a few failures, and
//! tries again only rarely. It does not yield, because on a busy machine that costs a time slice.

use crate::timer::monotonic;
use std::time::Duration;

/// Enough for the wake-up of the executor and the appends of eight clients, measured on a virtual machine.
const TIME_MAX: Duration = Duration::from_micros(70);
/// Each move repays one unit of a debt, so at most one move in this many pays for an attempt.
const LOSS: i32 = 256;
const GAIN: i32 = LOSS / 2;
const CREDIT_MAX: i32 = 8 * LOSS;

#[derive(Default)]
pub(super) struct Linger {
    account: i32,
}

impl Linger {
    /// Spins until the lane is back, if that is likely to happen soon.
    pub(super) fn until(&mut self, mut is_back: impl FnMut() -> bool) {
        if self.account < 0 {
            self.account += 1;
            return;
        }

        let end = monotonic() + TIME_MAX;
        while !is_back() {
            if monotonic() > end {
                self.account -= LOSS;
                return;
            }
            // The task needs the lock that `is_back` takes.
            (0..16).for_each(|_| std::hint::spin_loop());
        }
        self.account = (self.account + GAIN).min(CREDIT_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attempts_in_1000_moves(linger: &mut Linger, is_back: bool) -> usize {
        let has_tried = |_: &i32| {
            let mut has_looked = false;
            linger.until(|| {
                has_looked = true;
                is_back
            });
            has_looked
        };
        (0..1000).filter(has_tried).count()
    }

    #[test]
    fn the_helper_stays_awake_only_while_that_pays() {
        let mut linger = Linger::default();
        assert_eq!(attempts_in_1000_moves(&mut linger, true), 1000);
        assert!(attempts_in_1000_moves(&mut linger, false) < 15);
        assert!(attempts_in_1000_moves(&mut linger, true) > 700);
    }
}
