//! What several commands print in the same way: text for people, and types for JSON.

#[cfg(feature = "observe")]
pub(crate) mod backup;
pub(crate) mod directory_failure;
pub(crate) mod findings;
pub(crate) mod lists;
pub(crate) mod log_dir;
pub(crate) mod report_file;
pub(crate) mod sentences;
pub(crate) mod state;
pub(crate) mod store;
