//! How each kind of file is read and written: the locked directory, segments with their indexes, and snapshots.
//!
//! The lane that owns a file runs this code. It knows no queue. Of the locks of a log, it takes only that of the log's state, to copy
//! index entries, and never during I/O.

pub(crate) mod active_segment;
pub(crate) mod batch_start;
pub(crate) mod crc;
pub(crate) mod dir;
mod dir_lock;
pub(crate) mod foreign_change;
pub(crate) mod open_files;
pub(crate) mod read_groups;
pub(crate) mod record_file;
pub(crate) mod segment_walk;
pub(crate) mod snapshot;
pub(crate) mod spare;
pub(crate) mod steps;
pub(crate) mod zeros;
