//! Collects the warnings that a test causes.

use std::sync::{Arc, Mutex};
use tracing::{Dispatch, Event, Level, Metadata, span};

#[derive(Clone)]
struct Warnings {
    has_target: fn(&str) -> bool,
    text: Arc<Mutex<String>>,
}

impl tracing::Subscriber for Warnings {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() == Level::WARN && (self.has_target)(metadata.target())
    }
    fn event(&self, event: &Event<'_>) {
        *self.text.lock().unwrap() += &format!("{event:?}\n");
    }
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

/// The warnings of the module `quorum`.
pub(super) fn warnings_of(work: impl FnOnce()) -> String {
    with_warnings(|target| target.starts_with("kraftlog::quorum"), work).1
}

pub(super) fn with_warnings<T>(has_target: fn(&str) -> bool, work: impl FnOnce() -> T) -> (T, String) {
    let warnings = Warnings { has_target, text: Arc::default() };
    // With only one subscriber in the process, the thread of another test could disable an event for all.
    let _second = Dispatch::new(warnings.clone());

    let result = tracing::subscriber::with_default(warnings.clone(), work);
    (result, warnings.text.lock().unwrap().clone())
}
