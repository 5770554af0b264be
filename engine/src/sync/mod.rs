//! How threads work together: locks, queues, single answers, and limits. Nothing here knows the log.
//!
//! Any thread runs this code, and each type takes only its own lock. Under `--cfg loom`, unit tests get the locks and atomics of
//! loom, which tries every order of the threads (`loom_models`). No model has the reentrant mutex.

pub(crate) mod adaptive_timeout;
pub(crate) mod backoff;
pub(crate) mod blocking;
pub(crate) mod ending;
pub(crate) mod fence;
pub(crate) mod guard;
pub(crate) mod line;
pub(crate) mod observed;
pub(crate) mod on_lane;
pub(crate) mod oneshot;
pub(crate) mod queue;
pub(crate) mod running;
pub(crate) mod semaphore;
pub(crate) mod turn;
pub(crate) mod wakers;

#[cfg(not(all(test, loom)))]
pub(crate) use parking_lot::Mutex;
pub(crate) use parking_lot::{ReentrantMutex, ReentrantMutexGuard};
#[cfg(not(all(test, loom)))]
pub(crate) use std::sync::{
    OnceLock,
    atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering, fence},
};

#[cfg(all(test, loom))]
pub(crate) use self::modelled::{Mutex, OnceLock};
#[cfg(all(test, loom))]
pub(crate) use loom::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering, fence};

/// loom's locks with the names and signatures of parking_lot, and the one std type that loom does not have.
#[cfg(all(test, loom))]
mod modelled {
    use super::{AtomicBool, Ordering};
    use loom::sync::MutexGuard;

    #[derive(Debug, Default)]
    pub(crate) struct Mutex<T>(loom::sync::Mutex<T>);

    impl<T> Mutex<T> {
        pub(crate) fn new(value: T) -> Mutex<T> {
            Mutex(loom::sync::Mutex::new(value))
        }

        pub(crate) fn lock(&self) -> MutexGuard<'_, T> {
            self.0.lock().expect("a panic ends the model, so nobody finds the lock poisoned")
        }

        pub(crate) fn into_inner(self) -> T {
            self.0.into_inner().expect("a panic ends the model, so nobody finds the lock poisoned")
        }
    }

    /// The value is in std's cell, which is used only under loom's lock or after loom's flag. So loom sees each moment at
    /// which another thread can run.
    #[derive(Debug)]
    pub(crate) struct OnceLock<T> {
        initializing: Mutex<()>,
        is_set: AtomicBool,
        value: std::sync::OnceLock<T>,
    }

    impl<T> OnceLock<T> {
        pub(crate) fn new() -> OnceLock<T> {
            OnceLock {
                initializing: Mutex::new(()),
                is_set: AtomicBool::new(false),
                value: std::sync::OnceLock::new(),
            }
        }

        pub(crate) fn get(&self) -> Option<&T> {
            if self.is_set.load(Ordering::Acquire) { self.value.get() } else { None }
        }

        pub(crate) fn get_or_init(&self, make: impl FnOnce() -> T) -> &T {
            let _initializing = self.initializing.lock();
            let value = self.value.get_or_init(make);
            self.is_set.store(true, Ordering::Release);
            value
        }
    }
}
