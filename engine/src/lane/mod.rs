//! Lanes: futures that own files and serve a queue, each on a thread of its own. While the log lane sleeps, a client may borrow its
//! state and commit an append.
//!
//! The **log lane** makes all ordered changes of the directory, the **bulk lane** writes snapshots, the **read lane** reads
//! batches that are not in memory, and the **cleaning lane** removes old records and snapshots. Callers queue an operation
//! ([`ops`], [`queue`]) and get the answer through [`oneshot`].

pub(crate) mod ahead;
pub(crate) mod budget;
pub(crate) mod bulk;
pub(crate) mod cleaning;
pub(crate) mod commit;
pub(crate) mod log_lane;
pub(crate) mod once;
pub(crate) mod oneshot;
pub(crate) mod open_files;
pub(crate) mod ops;
pub(crate) mod pace;
pub(crate) mod queue;
mod read_ahead;
pub(crate) mod read_lane;
pub(crate) mod running;
pub(crate) mod small_files;
pub(crate) mod walk;
