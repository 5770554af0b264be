//! What a `Wal` and a `RaftStore` have in common: the kind of their directory, their files, and their errors.

mod errors;
mod files;
mod handles;
mod kinds;
mod lost_appends;
mod saved_state;
pub(crate) mod sim;
mod snapshot_bytes;
mod syncs;
