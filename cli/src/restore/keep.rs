//! Commands that keep files for the operator.
//!
//! None of them overwrites a file, also if it is repeated, or if one of its variables is not set.

/// Sets the variable of [`save`].
pub(super) const SET_SAVE_IN: &str = "SAVE_IN=/PATH/OUTSIDE/OF/log.dirs";
/// Explains it.
pub(super) const ABOUT_SAVE_IN: &str = "Set SAVE_IN to a directory outside of log.dirs with enough free space. Each run creates a new folder there.";

/// Copies `files`, a word of the shell, into a new folder whose name begins with `name`.
pub(super) fn save(files: &str, name: &str) -> String {
    format!(r#"cp -rp {files} "$(mktemp -d "${{SAVE_IN:?}}/{name}-XXXXXX")""#)
}
