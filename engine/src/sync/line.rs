//! A line for tasks that wait for the same thing, so that an event wakes only the first one.
//!
//! Most waits end at the first event, and to wake all of those tasks at once is faster than one after the other. So a
//! task joins the line only after it was woken in vain.
//!
//! A program may put a future aside without dropping it. So if the line does not move, the others leave it, and
//! come back when it moves again.

use crate::sync::semaphore::{Permit, Semaphore};
use crate::sync::{AtomicU64, Ordering};
use futures_util::future::{Either, select};
use kraftlog_io::Rt;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

const POLLS_BEFORE_LINE: u32 = 3;
const STANDSTILL_MAX: Duration = Duration::from_secs(1);

pub(crate) struct Line {
    /// Its only permit is the first place.
    first: Arc<Semaphore>,
    moves: AtomicU64,
    /// The value of `moves` at the last standstill. Nobody waits for that again.
    stood_at: AtomicU64,
}

impl Line {
    pub(crate) fn new() -> Line {
        Line {
            first: Arc::new(Semaphore::new(1)),
            moves: AtomicU64::new(0),
            stood_at: AtomicU64::new(u64::MAX),
        }
    }

    pub(crate) async fn wait<T>(&self, rt: &dyn Rt, mut work: Pin<&mut impl Future<Output = T>>) -> T {
        loop {
            let mut polls = 0;
            let early = poll_fn(|task| {
                polls += 1;
                match work.as_mut().poll(task) {
                    Poll::Pending if polls == POLLS_BEFORE_LINE => Poll::Ready(None),
                    polled => polled.map(Some),
                }
            });
            if let Some(done) = early.await {
                return done;
            }
            if let Some(_place) = Box::pin(self.first_place(rt)).await {
                return work.await;
            }
        }
    }

    /// The next task gets the place when the result is dropped. `None` after a standstill.
    async fn first_place(&self, rt: &dyn Rt) -> Option<Permit> {
        let standstill = async {
            let moves = || self.moves.load(Ordering::Relaxed);
            while moves() != self.stood_at.load(Ordering::Relaxed) {
                let before = moves();
                rt.sleep(STANDSTILL_MAX).await;
                if moves() == before {
                    self.stood_at.store(before, Ordering::Relaxed);
                }
            }
        };

        let Either::Left((place, _)) = select(pin!(self.first.take(1)), pin!(standstill)).await else {
            return None;
        };
        self.moves.fetch_add(1, Ordering::Relaxed);
        Some(place)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use kraftlog_io::sim::Machine;
    use std::future::pending;

    #[test]
    fn a_first_task_that_was_put_aside_delays_the_others_once() {
        let (machine, line) = (Machine::new(1), Line::new());
        let rt = &*machine.rt();

        let never = pin!(pending::<()>());
        let mut aside = pin!(line.wait(rt, never));
        (0..POLLS_BEFORE_LINE).for_each(|_| assert!(aside.as_mut().now_or_never().is_none()));

        let seconds_of_wait = || {
            let since = rt.monotonic();
            let work = pin!(async {
                for _ in 0..2 * POLLS_BEFORE_LINE {
                    rt.sleep(Duration::from_millis(1)).await;
                }
            });
            machine.block_on(line.wait(rt, work));
            (rt.monotonic() - since).as_secs()
        };
        assert_eq!([seconds_of_wait(), seconds_of_wait()], [1, 0]);
    }
}
