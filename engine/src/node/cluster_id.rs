//! The cluster id of a node. It is known at the start, or the node learns it once from its cluster.
//!
//! Readers never see an id that is not durable: [`ClusterId::set`] is called after the files are written.
//! The id never changes after that.

use crate::sync::observed::Observed;
use std::sync::{Arc, OnceLock};

/// Returns what is wrong with an id that can only be a mistake, for example one with a line end from a shell script.
pub fn fault(id: &str) -> Option<&'static str> {
    if id.is_empty() {
        Some("it is empty")
    } else if id.chars().any(char::is_control) {
        Some("it contains a control character")
    } else if id.trim() != id {
        Some("it begins or ends with a blank")
    } else if !id.is_ascii() {
        Some("it contains non-ASCII characters, which Kafka does not read correctly")
    } else {
        None
    }
}

/// The cluster id, known now or later. Clones share it, and any number of tasks may wait for it.
#[derive(Clone, Default)]
pub struct ClusterId {
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    id: OnceLock<Arc<str>>,
    /// Its close wakes the tasks that wait for the id.
    waiters: Observed<()>,
}

impl std::fmt::Debug for ClusterId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("ClusterId").field(&self.get()).finish()
    }
}

impl ClusterId {
    pub(super) fn new(id: Option<&str>) -> ClusterId {
        let cell = ClusterId::default();
        if let Some(id) = id {
            cell.set(id);
        }
        cell
    }

    /// Returns the id, or `None` while it is not known.
    pub fn get(&self) -> Option<Arc<str>> {
        self.shared.id.get().cloned()
    }

    /// Waits until the id is known. The close of the node does not end this wait.
    ///
    /// # Cancel safety
    /// Dropping the future has no effect.
    pub async fn wait(&self) -> Arc<str> {
        self.shared.waiters.closed().await;
        self.get().expect("the id is set before the wait ends")
    }

    /// Sets the durable id and wakes all waiting tasks. A second call has no effect.
    pub(super) fn set(&self, id: &str) {
        self.shared.id.get_or_init(|| Arc::from(id));
        self.shared.waiters.close();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_waiting_threads_get_the_first_id() {
        let cell = ClusterId::new(None);
        assert_eq!(cell.get(), None);
        std::thread::scope(|scope| {
            let threads: Vec<_> =
                (0..8).map(|_| scope.spawn(|| kraftlog_io::rt::block_on(cell.wait()))).collect();
            cell.set("Jk01gj4RQRegVl2GLqYuTg");
            cell.set("another");
            for thread in threads {
                assert_eq!(&*thread.join().unwrap(), "Jk01gj4RQRegVl2GLqYuTg");
            }
        });
    }
}
