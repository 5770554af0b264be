//! Faults while a log is open: failed writes and syncs, the fence, damaged files, panics, and a lack of resources.

mod damage_found;
mod disk;
pub(crate) mod failed_writes;
mod fence;
mod lane_panics;
mod shortages;
