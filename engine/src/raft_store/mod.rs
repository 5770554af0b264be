//! The storage of one node of any Raft library. Begin with [`RaftStore`].

// The caller's thread runs this folder. It locks the queue first, then the log's state.

mod append;
mod entry;
mod handle;
mod options;
mod read;

pub use entry::{Entry, EntryId};
pub use handle::{RaftStore, Snapshot};
pub use options::RaftStoreOptions;
