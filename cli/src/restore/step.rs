//! One step of a plan.

use serde::Serialize;

/// One step.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Step {
    pub(crate) number: usize,
    /// True for the restore, and for the steps before it.
    pub(crate) is_done_after_restore: bool,
    /// True for a step that can wait until the cluster works again.
    #[serde(skip)]
    pub(crate) is_later: bool,
    pub(crate) title: String,
    /// Whole sentences.
    pub(crate) text: Vec<String>,
    pub(crate) commands: Vec<String>,
}

pub(super) fn step(title: String, text: &[&str], commands: Vec<String>) -> Step {
    let text = text.iter().filter(|line| !line.is_empty()).map(|line| (*line).to_owned()).collect();
    Step { number: 0, is_done_after_restore: false, is_later: false, title, text, commands }
}

/// `broker 3`, or `brokers 3, 4, and 5`.
pub(crate) fn nodes<'a>(kind: &str, ids: impl IntoIterator<Item = &'a i32>) -> String {
    let ids: Vec<String> = ids.into_iter().map(i32::to_string).collect();
    match ids.as_slice() {
        [id] => format!("{kind} {id}"),
        [first, second] => format!("{kind}s {first} and {second}"),
        [more @ .., last] => format!("{kind}s {}, and {last}", more.join(", ")),
        [] => format!("no {kind}"),
    }
}
