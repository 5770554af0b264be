//! Polls a task late, as a busy executor does. This reaches the awaits inside the engine too.

use kraftlog_io::Rt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::ready;
use std::time::Duration;

/// The delays on one machine.
#[derive(Clone)]
pub(super) struct Delays {
    pub(super) rt: Arc<dyn Rt>,
    /// Ends all delays.
    pub(super) is_calm: Arc<AtomicBool>,
}

impl Delays {
    /// Runs a task, and delays one of `one_in` polls: by less than a sync, or by up to several elections.
    pub(super) async fn run<T>(self, one_in: u64, task: impl Future<Output = T>) -> T {
        let mut rng = fastrand::Rng::with_seed(self.rt.random());
        let (mut task, mut delay) = (pin!(task), None);
        poll_fn(|context| {
            if delay.is_none() && rng.u64(..one_in) == 0 && !self.is_calm.load(Ordering::Relaxed) {
                let micros_max = 2000 << (2 * rng.u32(..5));
                delay = Some(self.rt.sleep(Duration::from_micros(rng.u64(..micros_max))));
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
