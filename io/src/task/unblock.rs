//! Some blocking calls belong to no lane, such as those of a lock. They must not stop a [`LocalExecutor`](super::LocalExecutor).
//!
//! They are rare, so there is no pool of threads. They must also run if no thread is available.

use crate::runs_on::ExecutorThread;
use futures_channel::oneshot;
use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc;

/// Runs `work` at once. On the thread of a [`LocalExecutor`](super::LocalExecutor), a new thread runs it, unless none is available.
///
/// # Cancel safety
/// Dropping the future does not stop the work. Either thread may then drop its result.
pub async fn unblock<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    if !ExecutorThread::is_current() {
        return work();
    }

    let (answer, answered) = oneshot::channel();
    on_new_thread(Box::new(move || drop(answer.send(catch_unwind(AssertUnwindSafe(work))))));
    answered
        .await
        .expect("the work runs, and its panic is caught")
        .unwrap_or_else(|panic| resume_unwind(panic))
}

/// A value whose drop blocks. It is dropped where [`unblock`] would run, and nothing waits for that.
#[derive(Debug)]
pub struct UnblockDrop<T: Send + 'static>(Option<T>);

impl<T: Send + 'static> UnblockDrop<T> {
    /// Takes the value.
    pub fn new(value: T) -> UnblockDrop<T> {
        UnblockDrop(Some(value))
    }
}

impl<T: Send + 'static> Deref for UnblockDrop<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.0.as_ref().expect("only the drop takes the value")
    }
}

impl<T: Send + 'static> Drop for UnblockDrop<T> {
    fn drop(&mut self) {
        if ExecutorThread::is_current() {
            let value = self.0.take();
            on_new_thread(Box::new(move || drop(value)));
        }
    }
}

type Work = Box<dyn FnOnce() + Send>;

fn on_new_thread(work: Work) {
    // A failed spawn drops its closure. The work is sent after the spawn, so that it can still run here.
    let (give, given) = mpsc::channel::<Work>();
    let _ = std::thread::Builder::new()
        .name("kraftlog-files".into())
        .spawn(move || given.recv().map(|work| work()));
    if let Err(mpsc::SendError(work)) = give.send(work) {
        work();
    }
}
