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

pub(crate) fn step(title: String, text: &[&str], commands: Vec<String>) -> Step {
    let text = text.iter().filter(|line| !line.is_empty()).map(|line| (*line).to_owned()).collect();
    Step { number: 0, is_done_after_restore: false, is_later: false, title, text, commands }
}
