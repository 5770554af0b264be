//! What `verify` and `repair` tell the operator. The engine decides and writes.

pub(crate) mod failure;
pub(crate) mod findings;
pub(crate) mod max_age;
pub(crate) mod progress;
pub(crate) mod replace;
