//! What a repair does to one file.

use std::path::PathBuf;

/// The change of one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// The file.
    pub path: PathBuf,
    /// What happens to it.
    pub action: Action,
    /// Why, and where new bytes come from.
    pub reasons: Vec<String>,
}

/// What happens to a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// It is new.
    Create,
    /// It gets another content.
    Replace,
    /// It loses its end.
    Cut,
    /// It leaves the directory.
    SetAside,
}

impl Action {
    /// Returns the name in reports: `create`, `replace`, `cut`, or `set aside`.
    pub fn name(self) -> &'static str {
        match self {
            Action::Create => "create",
            Action::Replace => "replace",
            Action::Cut => "cut",
            Action::SetAside => "set aside",
        }
    }
}
