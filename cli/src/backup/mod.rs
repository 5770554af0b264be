//! What the commands share about backups. The work is that of the crate `kraftlog-backup`.

pub(crate) mod failure;
pub(crate) mod keep;
pub(crate) mod lines;
mod pick;
mod series;
pub(crate) mod sources;
pub(crate) mod target;
pub(crate) mod unpacked;
pub(crate) mod verify;
