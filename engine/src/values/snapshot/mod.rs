//! What the operations on snapshots answer, and how they fail. Plain data for any thread, without a lock.

pub(crate) mod encode_refusal;
pub(crate) mod error;
pub(crate) mod fault;
pub(crate) mod head;
pub(crate) mod refusal;
pub(crate) mod transfer;
