//! The types that a [`Wal`](crate::Wal) and a [`RaftStore`](crate::RaftStore) have in common.

// Both are thin handles around a `MetadataLog` of their kind. The caller's thread runs this folder. It locks the
// queue first, then the log's state.

pub(crate) mod handle;
pub(crate) mod open;
pub(crate) mod options;
pub(crate) mod records;
pub(crate) mod snapshot;
pub(crate) mod ticket;

pub use crate::values::outcome::store_error::StoreError;
pub use snapshot::{SnapshotReader, SnapshotWriter};
pub use ticket::Ticket;
