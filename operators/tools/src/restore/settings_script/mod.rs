//! The script that ends the suspension of settings. An operator edits its lines, and `kraftlog revert` reads them. No I/O.
//!
//! `write` makes its text, `parse` reads that text and the one of 0.1.1, `identity` refuses the script of another restore, and `ending`
//! finds the state that it asks of a cluster.

mod ending;
mod identity;
mod parse;
mod script;
#[cfg(test)]
mod tests;
mod write;

pub use ending::{Ending, Skipped};
pub use script::{SETTINGS_SCRIPT, ScriptError, SettingsScript};
pub(super) use write::ScriptPaths;
