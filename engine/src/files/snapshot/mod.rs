//! Checkpoint files: how they are encoded, checked, read, and given their name.
//!
//! Lanes run the functions that take a disk. `encode` and `without_log` run on the caller's thread, and
//! `in_order` on several lanes or threads. None takes a lock of a log.

pub(crate) mod batches;
pub(crate) mod complete;
pub(crate) mod encode;
pub(crate) mod in_order;
pub(crate) mod inspect;
pub(crate) mod publish;
pub(crate) mod without_log;
