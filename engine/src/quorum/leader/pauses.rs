//! Keeps a loop of appends from starving its runtime, if its commits, or its room, are always ready.
//!
//! Such a loop sleeps for a moment now and then. A task that only wakes itself would not do: tokio looks at its
//! timers and sockets only when it is idle, or after 61 polls.

use super::tenure::Tenure;
use crate::sync::Mutex;
use std::future::poll_fn;
use std::pin::Pin;
use std::time::Duration;

const PAUSE: Duration = Duration::from_micros(50);
/// During a pause, another branch of the caller's `select` can win. So pauses are rare.
const READY_WAITS_PER_PAUSE: u32 = 8;
/// So the pauses take little of the time of a caller that awaits thousands of finished commits.
const TIME_BETWEEN_PAUSES: Duration = Duration::from_millis(5);

/// All waits of a leadership share one.
#[derive(Debug, Default)]
pub(super) struct Pauses(Mutex<LastPause>);

#[derive(Debug, Default)]
struct LastPause {
    ready_waits_since: u32,
    time: Duration,
}

impl Pauses {
    /// Awaits `wait`. If that is ready at once, a pause may come before its result.
    pub(super) async fn after<T>(&self, tenure: &Tenure, mut wait: Pin<&mut impl Future<Output = T>>) -> T {
        let mut may_pause = true;
        let result = poll_fn(|context| {
            let poll = wait.as_mut().poll(context);
            // A waker without data belongs to no task. With it, `now_or_never` only asks for the state.
            may_pause &= poll.is_ready() && !context.waker().data().is_null();
            poll
        })
        .await;

        if may_pause {
            self.sleep_if_due(tenure).await;
        }
        result
    }

    /// To be called for each wait that may give the runtime no idle moment.
    pub(super) async fn sleep_if_due(&self, tenure: &Tenure) {
        // Without a leadership, a loop of appends ends by itself.
        let rt = tenure.log.rt();
        if self.count_ready_wait(rt.monotonic()) && tenure.check().is_ok() {
            rt.sleep(PAUSE).await;
        }
    }

    /// Returns true if a pause is due.
    fn count_ready_wait(&self, now: Duration) -> bool {
        let mut last = self.0.lock();
        last.ready_waits_since = last.ready_waits_since.saturating_add(1);

        let is_due =
            last.ready_waits_since >= READY_WAITS_PER_PAUSE && now >= last.time + TIME_BETWEEN_PAUSES;
        if is_due {
            *last = LastPause { ready_waits_since: 0, time: now };
        }
        is_due
    }
}
