//! When the loader makes its next image.
//!
//! A published image is shared, so the next one copies each node that it changes. One image for a thousand
//! commits costs much less than a thousand images, also for a reader that compares them.
//!
//! The loader is *under load* if it has been idle for less than `IMAGE_PERIOD` for each batch. Only then does it rest after an image.
//! Commits do not wake it during a rest, whose length depends on who asks:
//!
//! | who asks | the rest ends |
//! | --- | --- |
//! | a call that needs a certain offset, such as `wait_for` | at once |
//! | a reader of whatever is newest, such as `next` | `IMAGE_PERIOD` after the work on the last image began |
//! | nobody | after `REST_MAX` |

use crate::sync::queue::Queue;
use futures_util::future::select;
use kraftlog_io::Rt;
use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;

/// The documentation of `Loader` promises these two.
const IMAGE_PERIOD: Duration = Duration::from_millis(4);
const REST_MAX: Duration = Duration::from_millis(100);
/// So a dozen commits that meet by chance are no load.
const SPARE_IDLE_MAX: Duration = Duration::from_millis(50);

/// Who has asked for an image since the last rest.
pub(super) struct Demand {
    now: Queue<()>,
    soon: Queue<()>,
}

/// Tells whether the loader is under load. It is a token bucket: idle time fills it, and each batch takes from it.
pub(super) struct Pace {
    spare_idle: Duration,
    /// Those since the last image.
    batches: u32,
    /// When the first of them came. Without any, when the last image was made.
    since: Duration,
}

impl Demand {
    pub(super) fn new() -> Demand {
        Demand { now: Queue::new(()), soon: Queue::new(()) }
    }

    /// Ends the current rest, or else the next one.
    pub(super) fn ask_now(&self) {
        self.now.nudge();
    }

    /// Shortens the current rest, or else the next one.
    pub(super) fn ask_soon(&self) {
        self.soon.nudge();
    }

    pub(super) async fn rest(&self, rt: &dyn Rt, at_least: Duration) {
        let time = async {
            if !at_least.is_zero() {
                rt.sleep(at_least).await;
            }
            let longer = async { rt.sleep(REST_MAX.saturating_sub(at_least)).await };
            select(pin!(self.soon.take(&mut VecDeque::new())), pin!(longer)).await;
        };
        select(pin!(self.now.take(&mut VecDeque::new())), pin!(time)).await;
    }
}

impl Pace {
    pub(super) fn new(rt: &dyn Rt) -> Pace {
        Pace { spare_idle: SPARE_IDLE_MAX, batches: 0, since: rt.monotonic() }
    }

    /// Returns the number of batches since the last image, with this one.
    pub(super) fn count_batch(&mut self, rt: &dyn Rt) -> u32 {
        if self.batches == 0 {
            let idle = self.begin_phase(rt);
            self.spare_idle += idle;
        }
        self.batches = self.batches.saturating_add(1);
        self.batches
    }

    /// To be called for each image. Under load, this is the shortest rest, which can be zero.
    pub(super) fn rest_after_image(&mut self, rt: &dyn Rt) -> Option<Duration> {
        if self.batches == 0 {
            return None;
        }
        let worked = self.begin_phase(rt);
        let left = self.spare_idle.checked_sub(IMAGE_PERIOD * std::mem::take(&mut self.batches));

        self.spare_idle = left.unwrap_or_default().min(SPARE_IDLE_MAX);
        left.is_none().then(|| IMAGE_PERIOD.saturating_sub(worked))
    }

    /// Returns the time of the phase before.
    fn begin_phase(&mut self, rt: &dyn Rt) -> Duration {
        let now = rt.monotonic();
        now.saturating_sub(std::mem::replace(&mut self.since, now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_io::sim::Machine;

    #[test]
    fn the_work_on_an_image_shortens_the_rest_after_it() {
        for (work_ms, rest_ms) in [(0, 4), (3, 1), (50, 0)] {
            let machine = Machine::new(1);
            let rt = &*machine.rt();

            let mut pace = Pace::new(rt);
            (0..100).for_each(|_| _ = pace.count_batch(rt));
            machine.block_on(rt.sleep(Duration::from_millis(work_ms)));

            let rest = pace.rest_after_image(rt).expect("100 batches at once are load");
            assert!(rest.abs_diff(Duration::from_millis(rest_ms)) < Duration::from_micros(50), "{rest:?}");
        }
    }
}
