//! Gives the other tasks of an executor a turn.

use futures_util::task::noop_waker_ref;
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

/// Awaits `work`. If that is ready at once and `is_due` agrees, the other tasks run before the result is there.
///
/// `now_or_never` only asks for the state, and gets it at once. It is recognized by its static waker.
pub(crate) async fn with_a_turn<T>(
    mut work: Pin<&mut impl Future<Output = T>>,
    is_due: impl FnOnce() -> bool,
) -> T {
    let mut has_waited = false;
    let (result, was_ready_at_once) = poll_fn(|context| {
        let Poll::Ready(result) = work.as_mut().poll(context) else {
            has_waited = true;
            return Poll::Pending;
        };
        Poll::Ready((result, !has_waited && !context.waker().will_wake(noop_waker_ref())))
    })
    .await;

    if was_ready_at_once && is_due() {
        let_others_run().await;
    }
    result
}
