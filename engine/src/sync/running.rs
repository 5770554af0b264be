//! Counts the running lanes of one log, so that close can wait until they have freed the directory.

use crate::sync::Mutex;
use crate::sync::observed::{Observed, View};
use kraftlog_io::IoError;
use std::sync::Arc;

/// The running lanes of a log. Snapshot streams have their own lanes, which end with the stream and are not counted.
#[derive(Default)]
pub(crate) struct Running(Observed<Lanes>);

#[derive(Default)]
struct Lanes(usize);

impl View for Lanes {
    type Seen = usize;

    fn view(&self) -> usize {
        self.0
    }
}

/// One running lane. The lane drops it last.
pub(crate) struct RunningLane {
    running: Arc<Running>,
}

impl Running {
    pub(crate) fn enter(self: &Arc<Running>) -> RunningLane {
        self.0.change_quietly(|lanes| lanes.0 += 1);
        RunningLane { running: Arc::clone(self) }
    }

    /// Resolves when no lane runs.
    pub(crate) async fn ended(&self) {
        self.0.wait(|lanes| (lanes == 0).then_some(())).await;
    }
}

impl Drop for RunningLane {
    fn drop(&mut self) {
        self.running.0.change(|lanes| lanes.0 -= 1);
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
