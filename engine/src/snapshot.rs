//! Snapshots of the metadata state, in Kafka's checkpoint files.
//!
//! An open log gives a [`SnapshotWriter`], a [`SnapshotReader`], or a [`SnapshotReceiver`]. [`verify`] and
//! [`read_batches`] read a file without a log.
//!
//! A published snapshot never changes and is never replaced. A crash leaves `.part` files, which the next
//! open removes, but never an incomplete file with a final name.

// This file has only the public paths. The code is in the layers, which say what runs it and what it locks.

pub use crate::files::snapshot::batches::SnapshotBatch;
pub use crate::files::snapshot::complete::SnapshotSummary;
pub use crate::files::snapshot::without_log::{read_batches, verify};
pub use crate::lane::snapshot_reader::SnapshotReader;
pub use crate::log::snapshot::receive::SnapshotReceiver;
pub use crate::log::snapshot::write::{Frozen, SnapshotWriter};
pub use crate::values::ids::SnapshotEnd;
pub use crate::values::snapshot::encode_refusal::EncodeRefusal;
pub use crate::values::snapshot::error::SnapshotError;
pub use crate::values::snapshot::fault::SnapshotFault;
pub use crate::values::snapshot::head::SnapshotHead;
pub use crate::values::snapshot::refusal::SnapshotRefusal;
pub use crate::values::snapshot::transfer::{SnapshotBytes, StoredSnapshot};
