//! What the operations on snapshots answer, and how they fail. Plain data for any thread, without a lock.

pub(crate) mod fault;
pub(crate) mod head;
pub(crate) mod receive_error;
pub(crate) mod refusal;
pub(crate) mod transfer;
pub(crate) mod write_error;
