//! The calls that wait for a ring, and the way back of their answers.
//!
//! The types of tokio-uring cannot leave the thread of their ring. With this queue, every thread can use a ring.
//! Every call gets exactly one answer, also if the ring stops.
//!
//! If the kernel may make a change after its lane has ended, the directory of that change stays locked. This is decided here, because
//! nobody may be left to read the answer.

use super::call::{Answer, Call, OutcomeUnknown};
use crate::executor::wake_guarded;
use crate::lock::keep_locks_of_ancestors;
use parking_lot::{Condvar, Mutex};
use std::collections::VecDeque;
use std::io;
use std::panic::RefUnwindSafe;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};
use std::thread::{self, ThreadId};
use std::time::Duration;

/// While calls are in flight, the driver of a ring submits again after this time.
pub(super) const TICK: Duration = Duration::from_millis(10);

/// A ring, as its callers see it.
pub(crate) struct Ring {
    /// The thread that drives it.
    thread: ThreadId,
    owner: Owner,
    queue: Mutex<Queue>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    /// A thread of ours. A lane on that thread can end before its calls.
    OwnThread,
    /// The caller's runtime. A lane waits for its calls before it ends, or gives the ring up.
    CallersRuntime,
}

/// A panic cannot leave the queue half changed.
impl RefUnwindSafe for Ring {}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<(Call, Reply)>,
    /// The changes in the caller's ring. One that has ended stays here until the next one begins.
    begun: Vec<Weak<Slot>>,
    driver: Option<Waker>,
    is_closed: bool,
}

impl Ring {
    /// For the calling thread.
    pub(super) fn new(owner: Owner) -> Arc<Ring> {
        Arc::new(Ring { thread: thread::current().id(), owner, queue: Mutex::default() })
    }

    /// Queues a call on the open file at `path` at once.
    pub(crate) fn call(&self, call: Call, path: &Arc<Path>) -> Pending {
        let changed_file = call.is_change().then(|| Arc::clone(path));
        self.push(call, Slot { changed_file, ..Slot::default() })
    }

    /// Queues a call that has its own paths at once.
    pub(crate) fn call_by_name(&self, call: Call) -> Pending {
        let changed_names = call.changed_names();
        debug_assert_eq!(
            call.is_change(),
            !changed_names.is_empty(),
            "a change of an open file needs `call`"
        );
        self.push(call, Slot { changed_names, ..Slot::default() })
    }

    fn push(&self, call: Call, slot: Slot) -> Pending {
        let slot = Arc::new(slot);
        let pending = Pending { driver: self.thread, owner: self.owner, slot: Arc::clone(&slot) };
        let reply = Reply { slot, answer: None, may_have_changed: false };
        let mut queue = self.queue.lock();
        if !queue.is_closed {
            queue.waiting.push_back((call, reply));
        }
        // The driver looks at the queue after each poll of its lane.
        let driver = queue.driver.take_if(|_| !self.is_driven_here());
        drop(queue);
        driver.into_iter().for_each(Waker::wake);
        pending
    }

    /// The next call. If there is none, `driver` is woken when there is one.
    pub(super) fn next(&self, driver: &Waker) -> Option<(Call, Reply)> {
        let mut queue = self.queue.lock();
        let Some((call, mut reply)) = queue.waiting.pop_front() else {
            queue.driver.get_or_insert_with(|| driver.clone());
            return None;
        };

        reply.may_have_changed = call.is_change();
        if reply.may_have_changed && self.owner == Owner::CallersRuntime {
            queue.begun.retain(|slot| slot.strong_count() > 0);
            queue.begun.push(Arc::downgrade(&reply.slot));
        }
        Some((call, reply))
    }

    /// The calls that wait, and all later ones, are not made.
    pub(super) fn close(&self) {
        drop(self.take_queue());
    }

    /// Closes the caller's ring, and answers the changes that are in it with an unknown outcome. The driver keeps their buffers. Any thread may call this.
    pub(crate) fn give_up(&self) {
        debug_assert!(self.owner == Owner::CallersRuntime, "only this ring knows its changes");
        for slot in self.take_queue().begun.iter().filter_map(Weak::upgrade) {
            slot.end(Some(Err(io::Error::other(OutcomeUnknown::NoResult))));
        }
    }

    fn take_queue(&self) -> Queue {
        std::mem::replace(&mut *self.queue.lock(), Queue { is_closed: true, ..Queue::default() })
    }

    pub(super) fn is_closed(&self) -> bool {
        self.queue.lock().is_closed
    }

    pub(crate) fn is_driven_here(&self) -> bool {
        thread::current().id() == self.thread
    }
}

#[derive(Default)]
struct Slot {
    /// The path of the open file that the call changes.
    changed_file: Option<Arc<Path>>,
    changed_names: Vec<PathBuf>,
    state: Mutex<State>,
    ended: Condvar,
}

#[derive(Default)]
struct State {
    has_ended: bool,
    answer: Answer,
    caller: Option<Waker>,
}

impl Slot {
    /// The first answer counts.
    fn end(&self, answer: Answer) {
        let mut state = self.state.lock();
        if state.has_ended {
            return;
        }
        if let Some(Err(error)) = &answer
            && OutcomeUnknown::of(error).is_some_and(OutcomeUnknown::may_come_later)
        {
            self.keep_locks();
        }
        let before = std::mem::replace(&mut *state, State { has_ended: true, answer, caller: None });
        drop(state);

        self.ended.notify_one();
        before.caller.into_iter().for_each(wake_guarded);
    }

    fn changed_paths(&self) -> impl Iterator<Item = &Path> {
        self.changed_names.iter().map(PathBuf::as_path).chain(self.changed_file.as_deref())
    }

    fn keep_locks(&self) {
        self.changed_paths().for_each(keep_locks_of_ancestors);
    }
}

/// Answers a call when it is dropped.
pub(super) struct Reply {
    slot: Arc<Slot>,
    answer: Answer,
    /// The call is a change, is in the ring, and has no result.
    may_have_changed: bool,
}

impl Reply {
    /// If the caller has this waker, it is not woken. Its driver polls it next.
    pub(super) fn skip_waker(&self, waker: &Waker) {
        self.slot.state.lock().caller.take_if(|caller| caller.will_wake(waker));
    }

    pub(super) fn set(&mut self, answer: Answer) {
        (self.answer, self.may_have_changed) = (answer, false);
    }
}

impl Drop for Reply {
    fn drop(&mut self) {
        let answer = if self.may_have_changed {
            Some(Err(io::Error::other(OutcomeUnknown::RingStopped)))
        } else {
            self.answer.take()
        };
        self.slot.end(answer);
    }
}

/// The answer to a call. Dropping it does not stop the call.
pub(crate) struct Pending {
    /// The thread that drives the ring.
    driver: ThreadId,
    owner: Owner,
    slot: Arc<Slot>,
}

impl Future for Pending {
    type Output = Answer;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Answer> {
        let mut state = self.slot.state.lock();
        if state.has_ended {
            return Poll::Ready(state.answer.take());
        }
        state.caller = Some(context.waker().clone());
        Poll::Pending
    }
}

/// Waits for the end of a change, as a plain call does. Otherwise it could overtake later changes, or reach the disk after the
/// caller has unlocked the directory. The thread of the ring cannot wait for itself, so a panic there keeps the lock.
impl Drop for Pending {
    fn drop(&mut self) {
        let mut state = self.slot.state.lock();
        if self.slot.changed_paths().next().is_none() || state.has_ended {
            return;
        }

        if thread::current().id() != self.driver {
            self.slot.ended.wait_while(&mut state, |state| !state.has_ended);
        } else if self.owner == Owner::OwnThread && thread::panicking() {
            self.slot.keep_locks();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lock::DirLock;
    use std::ffi::CString;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    /// `end` gets a change that the driver has taken. Nobody reads its answer.
    fn stays_locked(owner: Owner, end: impl FnOnce(&Ring, Pending, Reply)) -> bool {
        let dir = tempfile::tempdir().unwrap();
        let lock = DirLock::acquire(dir.path()).unwrap();
        let (ring, path) = (Ring::new(owner), dir.path().join("segment"));
        let file = Arc::new(tempfile::tempfile().unwrap());

        let pending = ring.call(Call::Sync { file, is_data_only: true }, &path.into());
        let (_call, reply) = ring.next(Waker::noop()).unwrap();
        end(&ring, pending, reply);

        drop(lock);
        is_locked(dir.path())
    }

    fn is_locked(dir: &Path) -> bool {
        let is_locked = DirLock::acquire(dir).is_err();
        if is_locked {
            // An open directory keeps its inode number, which is locked now, from the directories of other tests.
            std::mem::forget(std::fs::File::open(dir).unwrap());
        }
        is_locked
    }

    fn panic_with(pending: Pending) {
        let lane = move || {
            let _in_flight = pending;
            panic!("a bug in a lane");
        };
        assert!(catch_unwind(AssertUnwindSafe(lane)).is_err());
    }

    #[test]
    fn a_change_that_may_still_come_keeps_its_directory_locked_although_nobody_reads_its_answer() {
        assert!(stays_locked(Owner::CallersRuntime, |ring, pending, mut reply| {
            panic_with(pending);
            ring.give_up();
            reply.set(None);
        }));
        assert!(stays_locked(Owner::OwnThread, |_, pending, reply| drop((pending, reply))));
        assert!(stays_locked(Owner::OwnThread, |_, pending, mut reply| {
            panic_with(pending);
            reply.set(None);
        }));
    }

    #[test]
    fn a_rename_that_may_still_come_keeps_both_directories_locked_and_a_stat_none() {
        let dirs = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let locks = dirs.each_ref().map(|dir| DirLock::acquire(dir.path()).unwrap());
        let [from, to, path] =
            dirs.each_ref().map(|dir| CString::new(dir.path().join("file").to_str().unwrap()).unwrap());

        let ring = Ring::new(Owner::OwnThread);
        for call in [Call::Rename { from, to }, Call::Stat { path }] {
            let pending = ring.call_by_name(call);
            drop((pending, ring.next(Waker::noop()).unwrap()));
        }

        drop(locks);
        assert_eq!(dirs.each_ref().map(|dir| is_locked(dir.path())), [true, true, false]);
    }

    #[test]
    fn a_change_that_ends_before_the_unlock_leaves_its_directory_free() {
        assert!(!stays_locked(Owner::CallersRuntime, |_, pending, mut reply| {
            panic_with(pending);
            reply.set(None);
        }));
        assert!(!stays_locked(Owner::OwnThread, |_, pending, mut reply| {
            reply.set(None);
            drop(reply);
            panic_with(pending);
        }));
    }
}
