//! Waiting for a future on the calling thread, for the `_blocking` forms of async functions.

use kraftlog_io::Rt;
use std::future::{Future, poll_fn};
use std::pin::pin;

/// Runs a future to its end on this thread.
pub(crate) fn block_on<T>(rt: &dyn Rt, future: impl Future<Output = T>) -> T {
    // An async block would contain the future, and copy it once more.
    let (mut future, mut answer) = (pin!(future), None);
    let run = poll_fn(|context| future.as_mut().poll(context).map(|ready| answer = Some(ready)));
    rt.block_on(pin!(run));
    let Some(answer) = answer else { unreachable!("a runtime returns when the future is done") };
    answer
}
