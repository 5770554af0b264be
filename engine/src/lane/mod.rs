//! Lanes: futures that own files and serve a queue, each on a thread of its own. They decide the order of writes and syncs.
//!
//! - `log_lane` makes all ordered changes of the directory.
//! - `bulk_lane` writes snapshots, at the speed that `pace` allows.
//! - `read_lane` reads batches that are not in memory, and `serving_lane` parts of snapshots for followers.
//! - `cleaning_lane` removes old records and snapshots.
//! - `snapshot_reader` has one lane for each reader.
//!
//! They lock what is in `shared`: a queue first, then the log's state or the failed appends. No lock is held during I/O.
//!
//! Each writing lane keeps its directory open, so a sync of the directory needs no new file handle.

pub(crate) mod bulk_lane;
pub(crate) mod cleaning_lane;
pub(crate) mod commit_delay;
pub(crate) mod log_lane;
pub(crate) mod pace;
pub(crate) mod read_ahead;
pub(crate) mod read_lane;
pub(crate) mod serving_lane;
pub(crate) mod shared;
pub(crate) mod snapshot_reader;
