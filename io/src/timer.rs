//! Deadlines and the wakers that wait for them, on one thread for the process.
//!
//! The thread starts with the first [`ThreadRt`](crate::ThreadRt) of a process, which fails if no thread is available.
//! Dropping a sleep removes its entry, so there are never more entries than sleeping futures.

use crate::executor::{poll_again_after, wake_guarded};
use futures_util::future::{Either, select};
use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::io;
use std::pin::{Pin, pin};
// Not those of parking_lot: it lists the threads that wait, and the child of a `fork` would inherit the entry of this one.
use std::sync::{Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

/// Below this time, the thread of a lane parks with a timeout. That saves two wake-ups of the timer's thread.
const OWN_SLEEP_MAX: Duration = Duration::from_millis(1);

pub(crate) const SECOND: Duration = Duration::from_secs(1);
/// The longest wait for something that only the caller's runtime can bring about.
pub(crate) const STUCK_AFTER_SECONDS: u32 = 30;
const SECONDS_UNTIL_WARNING: u32 = 5;

/// The deadlines of one process.
#[derive(Default)]
pub(crate) struct Timer {
    sleepers: Mutex<Sleepers>,
    /// Notified when a deadline comes before the next wake-up of the thread.
    earlier: Condvar,
}

#[derive(Default)]
struct Sleepers {
    by_deadline: BTreeMap<(Instant, u64), Waker>,
    next_id: u64,
    /// When the thread looks at the list again. The sleep with this deadline may have been dropped.
    wakes_at: Option<Instant>,
}

/// The timer of this process. Starts its thread if it does not run.
pub(crate) fn start() -> io::Result<Arc<Timer>> {
    /// With the id of the process, because the child of a `fork` does not have the thread.
    static STARTED: Mutex<Option<(u32, Arc<Timer>)>> = Mutex::new(None);

    let mut started = STARTED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((process, timer)) = &*started
        && *process == std::process::id()
    {
        return Ok(Arc::clone(timer));
    }
    let timer = Arc::new(Timer::default());
    let own = Arc::clone(&timer);
    std::thread::Builder::new().name("kraftlog-timer".into()).spawn(move || own.run())?;
    *started = Some((std::process::id(), Arc::clone(&timer)));
    Ok(timer)
}

/// The time since the first call in this process.
pub(crate) fn monotonic() -> Duration {
    static START: OnceLock<Instant> = OnceLock::new();
    let now = now();
    now.saturating_duration_since(*START.get_or_init(|| now))
}

#[expect(clippy::disallowed_methods, reason = "this is the clock of `Rt`")]
fn now() -> Instant {
    Instant::now()
}

impl fmt::Debug for Timer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Timer").finish_non_exhaustive()
    }
}

impl Timer {
    fn lock(&self) -> MutexGuard<'_, Sleepers> {
        self.sleepers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self) {
        let mut due = Vec::new();
        loop {
            let (mut sleepers, now) = (self.lock(), now());
            while let Some(first) = sleepers.by_deadline.first_entry() {
                if first.key().0 > now {
                    break;
                }
                due.push(first.remove());
            }
            sleepers.wakes_at = sleepers.by_deadline.first_key_value().map(|((deadline, _), _)| *deadline);
            match sleepers.wakes_at {
                _ if !due.is_empty() => drop(sleepers),
                Some(deadline) => drop(self.earlier.wait_timeout(sleepers, deadline - now)),
                None => drop(self.earlier.wait(sleepers)),
            }
            // Wakers are unknown code: never call them with the lock held.
            due.drain(..).for_each(wake_guarded);
        }
    }
}

/// Completes when its deadline has passed, on any executor.
pub(crate) struct Sleep {
    timer: Arc<Timer>,
    /// `None` if the clock cannot represent the deadline.
    deadline: Option<Instant>,
    /// The entry in the list, after a poll before the deadline.
    id: Option<u64>,
    /// The waker in this entry.
    waker: Option<Waker>,
}

impl Sleep {
    pub(crate) fn new(timer: &Arc<Timer>, time: Duration) -> Sleep {
        Sleep { timer: Arc::clone(timer), deadline: now().checked_add(time), id: None, waker: None }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let Some(deadline) = self.deadline else { return Poll::Pending };
        let left = deadline.saturating_duration_since(now());
        if left.is_zero() {
            return Poll::Ready(());
        }
        if left < OWN_SLEEP_MAX && poll_again_after(cx.waker(), left) {
            return Poll::Pending;
        }
        if self.waker.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
            // The entry is in the list until the deadline.
            return Poll::Pending;
        }
        // Cloning and dropping a waker also runs unknown code.
        let waker = cx.waker().clone();
        self.waker = Some(waker.clone());
        let mut sleepers = self.timer.lock();
        let id = match self.id {
            Some(id) => id,
            None => {
                sleepers.next_id += 1;
                sleepers.next_id
            }
        };
        let old = sleepers.by_deadline.insert((deadline, id), waker);
        let is_earlier = sleepers.wakes_at.is_none_or(|wakes_at| deadline < wakes_at);
        drop(sleepers);
        drop(old);
        if is_earlier {
            self.timer.earlier.notify_one();
        }
        self.id = Some(id);
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let (Some(deadline), Some(id)) = (self.deadline, self.id) {
            let waker = self.timer.lock().by_deadline.remove(&(deadline, id));
            drop(waker);
        }
    }
}

/// Awaits something that only the program can bring about. If that takes seconds, this tells it once what to do.
/// `None` after [`STUCK_AFTER_SECONDS`].
pub(crate) async fn unless_stuck<T>(
    timer: &Arc<Timer>,
    advice: &str,
    future: impl Future<Output = T>,
) -> Option<T> {
    let mut future = pin!(future);

    // Single seconds are counted, so that the time in which the process is stopped does not count.
    for second in 1..=STUCK_AFTER_SECONDS {
        if let Either::Left((output, _)) = select(future.as_mut(), Sleep::new(timer, SECOND)).await {
            return Some(output);
        }
        if second == SECONDS_UNTIL_WARNING {
            tracing::warn!("{advice}");
        }
    }
    None
}
