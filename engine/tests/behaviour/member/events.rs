//! Collects the warnings that a test causes.

use crate::observability::events_of;

/// The warnings of the module `quorum`.
pub(super) fn warnings_of(work: impl FnOnce()) -> String {
    with_warnings(|target| target.starts_with("kraftlog::quorum"), work).1
}

/// Each warning is one line with its fields.
pub(super) fn with_warnings<T>(has_target: fn(&str) -> bool, work: impl FnOnce() -> T) -> (T, String) {
    let (result, events) = events_of(work);
    let warnings = events.0.iter().filter(|event| event["level"] == "WARN" && has_target(&event["target"]));

    let lines = warnings.map(|event| {
        let fields = Vec::from_iter(event.iter().map(|(name, value)| format!("{name}: {value}")));
        fields.join(", ") + "\n"
    });
    (result, lines.collect())
}
