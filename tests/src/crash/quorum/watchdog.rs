//! Finds a thread that waits for a lock forever. A simulated machine cannot: it runs on that thread.

use crate::crash::check::guarded;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

/// Runs `work`, which counts its ticks, on a new thread. Returns the ticks and the result. A panic is an error, and so are
/// `blocked_seconds` without a tick.
pub(super) fn run<T: Send + 'static>(
    blocked_seconds: u32,
    work: impl FnOnce(Arc<AtomicU64>) -> T + Send + 'static,
) -> (u64, Result<T, String>) {
    let ticks = Arc::new(AtomicU64::new(0));
    let (answer, ended) = mpsc::channel();
    let counter = Arc::clone(&ticks);
    std::thread::spawn(move || answer.send(guarded(|| work(counter))));
    // Many short waits, so that a pause of the whole process counts once.
    let (mut last, mut waits) = (0, 0);
    while waits < blocked_seconds {
        let result = ended.recv_timeout(Duration::from_secs(1));
        let now = ticks.load(Ordering::SeqCst);
        if let Ok(result) = result {
            return (now, result);
        }
        waits = if now == last { waits + 1 } else { 0 };
        last = now;
    }
    (last, Err(format!("deadlock: a task has blocked its thread for {blocked_seconds} s")))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_blocked_thread_is_reported() {
        let (_release, blocked) = std::sync::mpsc::channel::<()>();
        let (_, ended) = super::run(1, move |_| blocked.recv());
        assert!(ended.unwrap_err().starts_with("deadlock"));
    }
}
