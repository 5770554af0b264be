//! The parts of `kraftlog revert`. The plan and its requests are those of `kraftlog_replica::revert`.

pub(crate) mod args;
pub(crate) mod copy;
pub(crate) mod failure;
pub(crate) mod items;
pub(crate) mod remarks;
pub(crate) mod source;
pub(crate) mod summary;
