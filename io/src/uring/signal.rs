//! Wakes the thread of a ring. The thread parks while nothing is in flight, and otherwise waits in tokio's epoll, which watches
//! the ring. Waking a parked thread is cheaper than waking an epoll.
//!
//! No wake-up is lost. A waker sets `notified` and then reads whether the thread is parked. The thread sets that it is parked and
//! then reads `notified`. All threads see these accesses in one order, so either the waker sees the parked thread and unparks it,
//! or the thread sees `notified` and does not sleep. A thread that is not parked is woken through its task.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Wake, Waker};
use std::thread::Thread;

pub(super) struct Signal {
    thread: Thread,
    /// Wakes the driver's task. Its waker never changes.
    task: Waker,
    parked: AtomicBool,
    notified: AtomicBool,
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.notified.swap(true, Ordering::SeqCst) {
            // Only the first one that sets it wakes the thread.
            return;
        }
        if self.parked.load(Ordering::SeqCst) {
            self.thread.unpark();
        } else {
            self.task.wake_by_ref();
        }
    }
}

impl Signal {
    /// For a task of the calling thread.
    pub(super) fn new(task: Waker) -> Arc<Signal> {
        let (parked, notified) = (AtomicBool::new(false), AtomicBool::new(false));
        Arc::new(Signal { thread: std::thread::current(), task, parked, notified })
    }

    /// Forgets the wake-ups so far. The caller must then look at everything that it waits for.
    pub(super) fn clear(&self) {
        self.notified.swap(false, Ordering::SeqCst);
    }

    /// Sleeps until a waker notifies it.
    pub(super) fn park(&self) {
        self.parked.store(true, Ordering::SeqCst);
        while !self.notified.load(Ordering::SeqCst) {
            std::thread::park();
        }
        self.parked.store(false, Ordering::SeqCst);
    }
}
