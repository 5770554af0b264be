//! The handle's operations on snapshots. They run on the caller's thread, which locks a queue first, then the log's state.
//!
//! The span of a snapshot lasts from its first call until its file has the final name, or is removed. It is busy only while the
//! log works on the file. It is idle during waits for the caller and for appends, and with the back end `uring` also for the
//! disk.

pub(crate) mod calls;
pub(crate) mod content;
pub(crate) mod due;
pub(crate) mod receive;
pub(crate) mod required;
pub(crate) mod write;
