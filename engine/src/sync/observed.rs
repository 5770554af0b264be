//! A value under a lock, and the tasks that wait until it changes.
//!
//! The lock is held only to read or to move prepared data. Tasks are woken after it is released. A change that
//! nobody waits for takes no second lock.

use crate::sync::{AtomicBool, AtomicU64, AtomicUsize, Mutex, Ordering, fence};
use crate::values::ids::Offset;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Poll, Waker};

/// What waiting tasks see of a value.
pub(crate) trait View {
    type Seen;

    fn view(&self) -> Self::Seen;
}

impl View for () {
    type Seen = ();

    fn view(&self) {}
}

/// Differs for two values that exist at the same time, and keeps neither of them alive.
#[derive(PartialEq, Eq)]
pub(crate) struct Identity(usize);

/// A value that tasks can wait for.
pub(crate) struct Observed<T> {
    value: Mutex<T>,
    /// Number of entries in `waiting`.
    waiters: AtomicUsize,
    /// Sorted by id, because each client of a leader may wait here.
    waiting: Mutex<Vec<Entry>>,
    next_waiter: AtomicU64,
    closed: AtomicBool,
}

/// A task that waits.
struct Entry {
    id: u64,
    /// Progress wakes it only from this high watermark on.
    from: Offset,
    waker: Waker,
}

impl<T: View + Default> Default for Observed<T> {
    fn default() -> Observed<T> {
        Observed::new(T::default())
    }
}

impl<T: View> Observed<T> {
    pub(crate) fn new(value: T) -> Observed<T> {
        Observed {
            value: Mutex::new(value),
            waiters: AtomicUsize::new(0),
            waiting: Mutex::new(Vec::new()),
            next_waiter: AtomicU64::new(0),
            closed: AtomicBool::new(false),
        }
    }

    pub(crate) fn identity(self: &Arc<Self>) -> Identity {
        Identity(Arc::as_ptr(self).addr())
    }

    /// Reads the value.
    pub(crate) fn with<R>(&self, read: impl FnOnce(&T) -> R) -> R {
        read(&self.value.lock())
    }

    /// Changes the value, then wakes the tasks that wait.
    pub(crate) fn change<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        let answer = change(&mut self.value.lock());
        self.wake_all();
        answer
    }

    /// Changes a part of the value that no waiting task looks at.
    pub(crate) fn change_quietly<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        change(&mut self.value.lock())
    }

    pub(crate) fn view(&self) -> T::Seen {
        self.with(View::view)
    }

    pub(crate) fn has_waiters(&self) -> bool {
        self.waiters.load(Ordering::Relaxed) > 0
    }

    /// Nothing will change any more: ends every wait.
    pub(crate) fn close(&self) {
        self.closed.store(true, Ordering::Release);
        self.wake_all();
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.load(Ordering::Acquire)
    }

    /// Wakes all tasks that wait, so that they look at the value again. To be called after the change.
    pub(crate) fn wake_all(&self) {
        self.wake(|| Offset(i64::MAX));
    }

    /// Wakes those that wait from a high watermark of at most `reached`.
    pub(crate) fn wake(&self, reached: impl FnOnce() -> Offset) {
        // Either this sees the entry of a waiting task, or the task sees the change: a task adds its entry first and
        // looks at the value again after it, with the other fence between the two.
        fence(Ordering::SeqCst);
        if self.waiters.load(Ordering::Relaxed) == 0 {
            return;
        }

        let reached = reached();
        let woken = {
            let mut waiting = self.waiting.lock();
            let woken: Vec<Entry> = waiting.extract_if(.., |entry| entry.from <= reached).collect();
            self.waiters.store(waiting.len(), Ordering::Relaxed);
            woken
        };
        for entry in woken {
            entry.waker.wake();
        }
    }

    /// Waits for the close.
    pub(crate) async fn closed(&self) {
        self.wait_from(Offset(i64::MAX), |_| None::<()>).await;
    }

    /// Waits until `ready` returns something. `None` if the close comes first.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing.
    pub(crate) async fn wait<R>(&self, ready: impl FnMut(T::Seen) -> Option<R>) -> Option<R> {
        self.wait_from(Offset::ZERO, ready).await
    }

    /// As [`wait`](Observed::wait), for a condition that progress below this high watermark cannot fulfil.
    pub(crate) async fn wait_from<R>(
        &self,
        from: Offset,
        mut ready: impl FnMut(T::Seen) -> Option<R>,
    ) -> Option<R> {
        let mut waiter = None;
        poll_fn(|context| {
            if let Some(answer) = ready(self.view()) {
                return Poll::Ready(Some(answer));
            }
            let waiter = waiter.get_or_insert_with(|| Waiter {
                observed: self,
                id: self.next_waiter.fetch_add(1, Ordering::Relaxed),
            });
            {
                let mut waiting = self.waiting.lock();
                match waiting.binary_search_by_key(&waiter.id, |entry| entry.id) {
                    Ok(at) => waiting[at].waker.clone_from(context.waker()),
                    Err(at) => {
                        waiting.insert(at, Entry { id: waiter.id, from, waker: context.waker().clone() })
                    }
                }
                self.waiters.store(waiting.len(), Ordering::Relaxed);
            }
            // A change between the first look and the entry in the list would be missed: look again.
            fence(Ordering::SeqCst);
            if let Some(answer) = ready(self.view()) {
                return Poll::Ready(Some(answer));
            }
            if self.is_closed() {
                return Poll::Ready(None);
            }
            Poll::Pending
        })
        .await
    }
}

/// Removes the entry of a wait that ended or was dropped.
struct Waiter<'a, T> {
    observed: &'a Observed<T>,
    id: u64,
}

impl<T> Drop for Waiter<'_, T> {
    fn drop(&mut self) {
        let mut waiting = self.observed.waiting.lock();
        if let Ok(at) = waiting.binary_search_by_key(&self.id, |entry| entry.id) {
            waiting.remove(at);
        }
        self.observed.waiters.store(waiting.len(), Ordering::Relaxed);
    }
}
