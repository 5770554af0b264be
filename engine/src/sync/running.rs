//! Counts the running lanes of one log, so that close can wait until they have freed the directory.

use crate::sync::Mutex;
use kraftlog_io::IoError;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Poll, Waker};

/// The running lanes of a log. Snapshot streams have their own lanes, which end with the stream and are not counted.
#[derive(Default)]
pub(crate) struct Running {
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    lanes: usize,
    waiting: Vec<Waker>,
}

/// One running lane. The lane drops it last.
pub(crate) struct RunningLane {
    running: Arc<Running>,
}

impl Running {
    pub(crate) fn enter(self: &Arc<Running>) -> RunningLane {
        self.inner.lock().lanes += 1;
        RunningLane { running: Arc::clone(self) }
    }

    /// Resolves when no lane runs.
    pub(crate) async fn ended(&self) {
        poll_fn(|context| {
            let mut inner = self.inner.lock();
            if inner.lanes == 0 {
                return Poll::Ready(());
            }
            inner.waiting.push(context.waker().clone());
            Poll::Pending
        })
        .await;
    }
}

impl Drop for RunningLane {
    fn drop(&mut self) {
        let waiting = {
            let mut inner = self.running.inner.lock();
            inner.lanes -= 1;
            if inner.lanes == 0 { std::mem::take(&mut inner.waiting) } else { Vec::new() }
        };
        waiting.into_iter().for_each(Waker::wake);
    }
}

/// Starts a lane with `spawn`, unless that has succeeded before.
pub(crate) fn start_once(
    started: &Mutex<bool>,
    spawn: impl FnOnce() -> Result<(), IoError>,
) -> Result<(), IoError> {
    let mut started = started.lock();
    if !*started {
        spawn()?;
        *started = true;
    }
    Ok(())
}
