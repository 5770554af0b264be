//! Open and recovery: what an open accepts, repairs, or refuses after a stop, a crash, or damage.

mod again;
mod clean_stop;
mod cut_copies;
pub(crate) mod damaged_segment;
mod full_disk;
mod inspect;
mod last_batch;
pub(crate) mod lost_end;
mod lost_end_after_crash;
mod lost_sector;
mod other_files;
mod power_cut_in_sync;
mod recovery;
mod restarts;
mod sparse_file;
pub(crate) mod state_file;
mod unknown_records;
mod wrong_epoch;
