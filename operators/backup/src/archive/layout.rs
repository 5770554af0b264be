//! What the writer and the reader of an archive have in common.

/// The first file in each of our archives. Its first line is this name and the format.
pub(crate) const VERSION_FILE: &str = "kraftlog.backup";
pub(super) const CHUNK_BYTES: usize = 256 << 10;
