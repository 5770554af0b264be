//! What `verify` and `repair` tell the operator. The engine decides and writes.

pub(crate) mod age;
pub(crate) mod failure;
pub(crate) mod findings;
pub(crate) mod progress;
pub(crate) mod replace;
