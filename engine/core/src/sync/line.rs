//! A fair lock for tasks that wait for the same thing, so that an event wakes only the first one.
//!
//! A program may put a future aside without dropping it. So the lock protects no data: if the line does not move,
//! the others leave it.

use crate::sync::budget::{Budget, Share};
use crate::sync::{AtomicU64, Ordering};
use futures_util::future::{Either, select};
use kraftlog_io::Rt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

const STANDSTILL_MAX: Duration = Duration::from_secs(1);

pub(crate) struct Line {
    /// Its only share is the first place.
    first: Arc<Budget>,
    moves: AtomicU64,
    /// The value of `moves` at the last standstill. Nobody waits for that again.
    stood_at: AtomicU64,
}

impl Line {
    pub(crate) fn new() -> Line {
        Line { first: Arc::new(Budget::new(1)), moves: AtomicU64::new(0), stood_at: AtomicU64::new(u64::MAX) }
    }

    /// The next task gets the place when the result is dropped. `None` after a standstill.
    pub(crate) async fn first_place(&self, rt: &dyn Rt) -> Option<Share> {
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
