//! Gives the other tasks of an executor a turn.

use std::future::poll_fn;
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
