//! The guard around the work of a lane, by which others learn of its panic, and the one around an event.

use futures_util::FutureExt;
use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

/// Runs `work`, drops it, and calls `finish`, with the panic if there was one. That panic then continues.
pub(crate) async fn guard<T>(
    work: impl Future<Output = T>,
    finish: impl FnOnce(Option<&(dyn Any + Send)>),
) -> T {
    let ended = AssertUnwindSafe(work).catch_unwind().await;

    finish(ended.as_ref().err().map(|panic| &**panic));
    ended.unwrap_or_else(|panic| resume_unwind(panic))
}

/// For an event in a drop, or in the handling of a failure. The subscriber may panic in each event, and that step
/// must still end.
pub(crate) fn emit_without_panic(event: impl FnOnce()) {
    let _ = catch_unwind(AssertUnwindSafe(event));
}
