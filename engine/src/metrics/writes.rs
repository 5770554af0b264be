//! The times of the log lane's writes. Only the task that has the lane changes them.

use crate::sync::{AtomicU64, Ordering};
use kraftlog_io::Rt;
use std::fmt;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

/// In the place of a begin, while the lane has no work.
const IDLE: u64 = u64::MAX;

/// All times are nanoseconds of [`Rt::monotonic`].
pub(crate) struct WriteTimes {
    /// Only its clock is read. The wrapper keeps `Metrics` unwind safe.
    rt: AssertUnwindSafe<Arc<dyn Rt>>,
    begun: AtomicU64,
    ended: AtomicU64,
    last_spent: AtomicU64,
    earlier_spent: AtomicU64,
}

impl WriteTimes {
    pub(crate) fn new(rt: Arc<dyn Rt>) -> WriteTimes {
        let [begun, ended, last_spent, earlier_spent] = [IDLE, 0, 0, 0].map(AtomicU64::new);
        WriteTimes { rt: AssertUnwindSafe(rt), begun, ended, last_spent, earlier_spent }
    }

    /// The lane begins a step. All earlier ones are done.
    pub(crate) fn begin(&self, now: Duration) {
        self.begun.store(nanos(now), Ordering::Relaxed);
    }

    /// A group of appends or a small file has become durable. The lane goes on until it rests.
    pub(crate) fn durable(&self, begun: Duration, now: Duration) {
        self.earlier_spent.store(self.last_spent.load(Ordering::Relaxed), Ordering::Relaxed);
        self.last_spent.store(nanos(now.saturating_sub(begun)), Ordering::Relaxed);
        self.ended.store(nanos(now), Ordering::Relaxed);
        self.begin(now);
    }

    pub(crate) fn rest(&self) {
        self.begun.store(IDLE, Ordering::Relaxed);
    }

    /// The age of the step that runs.
    pub(crate) fn running(&self) -> Option<Duration> {
        Some(self.begun.load(Ordering::Relaxed)).filter(|begun| *begun != IDLE).map(|begun| self.since(begun))
    }

    /// How long the last two durable writes have taken, the newer one last.
    pub(crate) fn last_two(&self) -> [Duration; 2] {
        [&self.earlier_spent, &self.last_spent]
            .map(|spent| Duration::from_nanos(spent.load(Ordering::Relaxed)))
    }

    /// The time since the last write has become durable.
    pub(crate) fn since_last(&self) -> Duration {
        self.since(self.ended.load(Ordering::Relaxed))
    }

    fn since(&self, nanos: u64) -> Duration {
        self.rt.monotonic().saturating_sub(Duration::from_nanos(nanos))
    }
}

impl fmt::Debug for WriteTimes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WriteTimes").field("running", &self.running()).finish_non_exhaustive()
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}
