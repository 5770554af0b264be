//! Why the lanes of a log have ended, for the callers that they leave without an answer.
//!
//! A panic drops the operations of its lane while it unwinds, and its message is known only after that. So a
//! caller whose operation was dropped waits here for the reason.

use crate::sync::OnceLock;
use crate::sync::observed::Observed;
use crate::values::error::QueueClosed;

/// Empty while the lanes accept operations.
pub(crate) struct Ending {
    reason: OnceLock<QueueClosed>,
    /// It is closed when there is a reason.
    ended: Observed<()>,
}

impl Ending {
    pub(crate) fn new() -> Ending {
        Ending { reason: OnceLock::new(), ended: Observed::default() }
    }

    /// Keeps `reason` if it is the first, and wakes the callers that wait for it. Returns the first one.
    pub(crate) fn set(&self, reason: QueueClosed) -> &QueueClosed {
        let first = self.reason.get_or_init(|| reason);
        self.ended.close();
        first
    }

    pub(crate) fn get(&self) -> Option<&QueueClosed> {
        self.reason.get()
    }

    /// Waits for the reason.
    pub(crate) async fn reason(&self) -> QueueClosed {
        self.ended.closed().await;
        self.get().expect("the reason is set before the wait ends").clone()
    }

    /// The answer of a lane, or why there is none.
    pub(crate) async fn explain<T>(&self, answer: Option<T>) -> Result<T, QueueClosed> {
        match answer {
            Some(answer) => Ok(answer),
            None => Err(self.reason().await),
        }
    }
}
