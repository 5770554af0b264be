//! What each operation of a log answers: its result and its error. Plain data for any thread, without a lock.

pub(crate) mod append;
pub(crate) mod close;
pub(crate) mod control;
pub(crate) mod election_error;
pub(crate) mod log_error;
pub(crate) mod open_error;
pub(crate) mod open_report;
pub(crate) mod read;
pub(crate) mod store_error;
pub(crate) mod vote;
