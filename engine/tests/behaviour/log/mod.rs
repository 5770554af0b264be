//! An open log on a healthy disk: appends, reads, limits, retention, and close.

mod after_close;
mod append;
mod append_and_wait;
mod cached_reads;
mod close;
mod durability;
mod groups;
mod in_flight;
mod joined;
mod limits;
mod offset_limits;
mod prepared_space;
mod properties;
mod read;
mod readable;
mod removed_files;
mod retention;
mod zeros;
