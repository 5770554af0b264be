//! When the loader makes its next image.
//!
//! A published image is shared, so the next one copies each node that it changes. One image for a thousand
//! commits costs much less than a thousand images, also for a reader that compares them. So each image must be paid for with
//! `TIME_PER_IMAGE`, in which the loader has waited for commits. At low rates it has, and it never rests. Under load it rests
//! after each image, and commits do not wake it meanwhile. How long depends on who asks:
//!
//! | who asks | the rest ends |
//! | --- | --- |
//! | a call that needs a certain offset, such as `wait_for` | at once |
//! | a reader of whatever is newest, such as `next` | `TIME_PER_IMAGE` after the loader has begun its last wait |
//! | nobody | after `REST_MAX` |

use crate::sync::queue::Queue;
use futures_util::future::select;
use kraftlog_io::Rt;
use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;

/// The documentation of `Loader` promises these two.
const TIME_PER_IMAGE: Duration = Duration::from_millis(4);
const REST_MAX: Duration = Duration::from_millis(100);
/// Earlier waits count up to this time. So a few commits that meet by chance cause no rest.
const CREDIT_MAX: Duration = Duration::from_millis(50);

/// Who has asked for an image since the last rest.
pub(super) struct Demand {
    now: Queue<()>,
    soon: Queue<()>,
}

/// The account of the loader's waits. Its arguments are times of the monotonic clock.
pub(super) struct Pace {
    /// Time of waits that no image has used.
    credit: Duration,
    is_working: bool,
    /// When the work or the wait has begun.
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
    pub(super) fn new(now: Duration) -> Pace {
        Pace { credit: CREDIT_MAX, is_working: false, since: now }
    }

    pub(super) fn is_working(&self) -> bool {
        self.is_working
    }

    /// The first batch of an image has come.
    pub(super) fn begin_work(&mut self, now: Duration) {
        let credit = CREDIT_MAX.min(self.credit + now.saturating_sub(self.since));
        *self = Pace { credit, is_working: true, since: now };
    }

    /// The image is made. Returns the shortest rest, if one is needed.
    pub(super) fn end_work(&mut self, now: Duration) -> Option<Duration> {
        if !std::mem::take(&mut self.is_working) {
            return None;
        }
        let missing = TIME_PER_IMAGE.saturating_sub(self.credit);
        let worked = now.saturating_sub(self.since);

        (self.credit, self.since) = (self.credit.saturating_sub(TIME_PER_IMAGE), now);
        (!missing.is_zero()).then(|| missing.saturating_sub(worked))
    }

    /// A rest earns no credit, so that a loader under steady load rests after each image.
    pub(super) fn end_rest(&mut self, now: Duration) {
        self.since = now;
    }
}
