//! Gives the other tasks of an executor a turn.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

/// Is pending once. A loop whose other futures are always ready would otherwise keep its thread for ever.
pub(crate) async fn let_others_run() {
    let mut has_yielded = false;
    poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// Awaits `work`, and is pending at least once. That costs nothing if `work` has to wait anyway.
pub(crate) async fn with_a_turn<T>(mut work: Pin<&mut impl Future<Output = T>>) -> T {
    let mut polls = 0_u64;
    let result = poll_fn(|context| {
        polls += 1;
        work.as_mut().poll(context)
    })
    .await;

    if polls == 1 {
        let_others_run().await;
    }
    result
}
