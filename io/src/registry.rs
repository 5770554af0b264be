//! The directories that this process has locked.
//!
//! A POSIX record lock belongs to the process, and closing *any* descriptor of its file releases it.
//! Therefore all code that opens or closes a lock file runs inside this registry, under one mutex, and the
//! lock file of a locked directory is never opened.

use crate::sync::Mutex;
use std::collections::BTreeMap;

/// The locked directories, identified by `K`.
pub(crate) struct Registry<K> {
    held: Mutex<BTreeMap<K, Until>>,
}

/// How long a directory stays locked.
#[derive(PartialEq, Eq)]
enum Until {
    Release,
    EndOfProcess,
}

impl<K: Ord + Copy> Registry<K> {
    pub(crate) fn new() -> Registry<K> {
        Registry { held: Mutex::new(BTreeMap::new()) }
    }

    /// Runs `take`, which opens and locks the lock file. If it succeeds, `id` is locked. Returns `None`,
    /// without calling it, if `id` is locked already.
    pub(crate) fn acquire<T, E>(&self, id: K, take: impl FnOnce() -> Result<T, E>) -> Option<Result<T, E>> {
        let mut held = self.held.lock();
        if held.contains_key(&id) {
            return None;
        }
        let taken = take();
        if taken.is_ok() {
            held.insert(id, Until::Release);
        }
        Some(taken)
    }

    /// Runs `look`, which opens and closes the lock file. Returns `None`, without calling it, if `id` is
    /// locked.
    pub(crate) fn unless_held<T>(&self, id: K, look: impl FnOnce() -> T) -> Option<T> {
        let held = self.held.lock();
        (!held.contains_key(&id)).then(look)
    }

    /// If `id` is locked, no [`release`](Registry::release) frees it.
    pub(crate) fn keep(&self, id: K) {
        if let Some(until) = self.held.lock().get_mut(&id) {
            *until = Until::EndOfProcess;
        }
    }

    /// Runs `let_go`, which closes the lock file. Then `id` is free. Does nothing if `id` is kept.
    pub(crate) fn release(&self, id: K, let_go: impl FnOnce()) {
        let mut held = self.held.lock();
        if held.get(&id) != Some(&Until::EndOfProcess) {
            let_go();
            held.remove(&id);
        }
    }
}

/// A model of the registry with all orders of threads:
/// `RUSTFLAGS="--cfg loom" cargo test --profile loom -p kraftlog-io --no-default-features --lib loom_models`.
#[cfg(all(test, loom))]
mod loom_models {
    use super::Registry;
    use loom::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
    use loom::thread;
    use std::sync::Arc;

    /// POSIX locks as one process sees them: it never excludes itself, and any close releases the lock.
    struct Process {
        registry: Registry<u32>,
        locked: AtomicBool,
        holders: AtomicUsize,
    }

    impl Process {
        fn new() -> Process {
            let (locked, holders) = (AtomicBool::new(false), AtomicUsize::new(0));
            Process { registry: Registry::new(), locked, holders }
        }

        fn acquire(&self) -> bool {
            let taken = self.registry.acquire(7, || {
                self.locked.store(true, Ordering::SeqCst);
                Ok::<_, ()>(())
            });
            if taken.is_some() {
                assert_eq!(self.holders.fetch_add(1, Ordering::SeqCst), 0, "two threads hold one directory");
            }
            taken.is_some()
        }

        /// Opens and closes the file, to read the holder of the lock.
        fn probe(&self) {
            self.registry.unless_held(7, || self.locked.store(false, Ordering::SeqCst));
        }

        fn release(&self) {
            assert!(self.locked.load(Ordering::SeqCst), "a lock was released while it was held");
            self.holders.fetch_sub(1, Ordering::SeqCst);
            self.registry.release(7, || self.locked.store(false, Ordering::SeqCst));
        }
    }

    #[test]
    fn of_two_threads_exactly_one_locks_a_directory() {
        loom::model(|| {
            let process = Arc::new(Process::new());
            let other = {
                let process = Arc::clone(&process);
                thread::spawn(move || process.acquire())
            };
            let ours = process.acquire();
            assert_ne!(ours, other.join().expect("no panic"));
            // After the release it is free again.
            process.release();
            assert!(process.acquire());
        });
    }

    #[test]
    fn a_release_does_not_release_a_new_lock() {
        loom::model(|| {
            let process = Arc::new(Process::new());
            assert!(process.acquire());
            let other = {
                let process = Arc::clone(&process);
                thread::spawn(move || {
                    if process.acquire() {
                        process.release();
                    }
                })
            };
            process.release();
            other.join().expect("no panic");
            assert!(process.acquire());
        });
    }

    #[test]
    fn reading_the_holder_never_releases_a_lock() {
        loom::model(|| {
            let process = Arc::new(Process::new());
            let other = {
                let process = Arc::clone(&process);
                thread::spawn(move || process.probe())
            };
            assert!(process.acquire());
            other.join().expect("no panic");
            process.release();
        });
    }
}
