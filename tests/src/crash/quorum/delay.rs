//! Polls a task late, as a busy executor does. This reaches the awaits inside the engine too.

use super::world::Clock;
use kraftlog_io::Rt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::ready;
use std::time::Duration;

/// The delays on one machine.
#[derive(Clone)]
pub(super) struct Delays {
    pub(super) rt: Arc<dyn Rt>,
    pub(super) clock: Clock,
}

impl Delays {
    /// Less than a sync, or up to several elections. No delay lasts into the calm time.
    pub(super) fn length(&self, rng: &mut fastrand::Rng) -> Duration {
        let micros_max = 2000 << (2 * rng.u32(..5));
        Duration::from_micros(rng.u64(..micros_max)).min(self.clock.until_calm())
    }

    /// Runs a task, and delays one of `one_in` polls.
    pub(super) async fn run<T>(self, one_in: u64, task: impl Future<Output = T>) -> T {
        let mut rng = fastrand::Rng::with_seed(self.rt.random());
        let (mut task, mut delay) = (pin!(task), None);
        poll_fn(|context| {
            if delay.is_none() && rng.u64(..one_in) == 0 && !self.clock.is_calm() {
                delay = Some(self.rt.sleep(self.length(&mut rng)));
            }
            if let Some(delay) = &mut delay {
                ready!(delay.as_mut().poll(context));
            }
            delay = None;
            task.as_mut().poll(context)
        })
        .await
    }
}
