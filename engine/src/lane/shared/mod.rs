//! What the handles and lanes of one open log share: the queues, what can be queued, and the log's state.
//!
//! Callers and lanes run this code. Lock a queue first, then the log's state or the failed appends. Never drop an operation under the lock of a queue.

pub(crate) mod answer;
pub(crate) mod appends;
pub(crate) mod begun;
pub(crate) mod cleaning;
pub(crate) mod failure;
pub(crate) mod lifetime;
pub(crate) mod ops;
pub(crate) mod order;
pub(crate) mod quorum_events;
pub(crate) mod received;
pub(crate) mod shared_batch;
pub(crate) mod snapshot_ops;
pub(crate) mod snapshots;
pub(crate) mod state;
pub(crate) mod state_file;
