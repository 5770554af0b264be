//! From records to images: the replay of a log, and the loader that applies it.

mod conflicts;
mod faults;
pub(crate) mod images;
mod memory;
mod replay;
mod status;
mod threads;
mod transactions;
