//! The handle's operations on snapshots. They run on the caller's thread, which locks a queue first, then the contents.

pub(crate) mod calls;
pub(crate) mod content;
pub(crate) mod due;
pub(crate) mod receive;
pub(crate) mod required;
pub(crate) mod write;
