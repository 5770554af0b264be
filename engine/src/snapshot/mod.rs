//! Snapshots of the metadata state, in Kafka's checkpoint files.
//!
//! - `catalog`, `inspect`, `head`, `choose`, `clean_up`: what open finds in a directory and does with it;
//! - `encode`, `write`, `publish`: from records to a published snapshot (the bulk lane owns the files);
//! - `required`, `content`: where a new snapshot may end, and which records it may and must have;
//! - `complete`: the rules for a complete file, which every reader and the writer use;
//! - `batches`: the batches of a file, one after the other;
//! - `file`, `read`: a snapshot as a plain file, and as a stream beside an open log; `fold`: a file on several threads;
//! - `serve`: parts of a file for a follower that fetches it; `receive`: the follower's side;
//! - `store`, `ops`: the snapshots of an open log, and the queues of its lanes;
//! - `due`: when the next one is to be written;
//! - `log`: the functions of [`MetadataLog`](crate::MetadataLog).
//!
//! A published snapshot never changes and is never replaced. A crash leaves `.part` files, which the next
//! open removes, but never an incomplete file with a final name.
//!
//! The cleaning lane removes old snapshots.

mod batches;
pub(crate) mod catalog;
mod channel;
mod choose;
mod clean_up;
mod complete;
mod content;
mod due;
mod encode;
mod fault;
mod file;
mod file_async;
mod fold;
mod head;
mod inspect;
mod log;
mod ops;
mod publish;
mod read;
mod receive;
mod receive_error;
mod required;
mod serve;
mod store;
mod write;
mod write_error;

#[allow(deprecated, reason = "for programs of earlier releases")]
pub use crate::deprecated::list;
pub use batches::SnapshotBatch;
pub use catalog::{Catalog, checkpoint_path};
pub use choose::{LogExtent, SnapshotPlan, SnapshotRefusal, Truncation, choose};
pub use clean_up::{remove_left_overs, set_aside};
pub use complete::SnapshotSummary;
pub use encode::{EncodeRefusal, Head, SnapshotEncoder};
pub use fault::{SnapshotError, SnapshotFault};
pub use file::{SnapshotFile, verify_file};
pub use file_async::{fold_file_async, verify_file_async};
pub use fold::fold_file;
pub use head::{Inspected, SnapshotHead};
pub use inspect::{inspect, inspect_all, verify};
pub(crate) use ops::{BulkOp, WriterId};
pub(crate) use publish::{Prepared, check_is_newer, prepare, publish, sync_copied};
pub use read::SnapshotReader;
pub use receive::{SnapshotReceiver, StoredSnapshot};
pub use receive_error::SnapshotReceiveError;
pub use serve::SnapshotBytes;
pub(crate) use store::Snapshots;
pub use write::{Frozen, SnapshotWriter};
pub use write_error::SnapshotWriteError;
