//! The log lane makes all ordered changes of a directory: `run` has its loop, and each other file the steps of one change.
//!
//! The thread `kraftlog-log` runs this code. While it sleeps, a client that waits for its append may run `commit` and what that
//! calls. It locks its queue first, then the log's state, and neither during I/O.
//!
//! With a [task](kraftlog_io::task), the lane sleeps, gathers, and answers there. So each step whose work is not limited by the size of a group,
//! or that closes a file, must begin with `move_to_helper`.
//!
//! `files/active_segment.rs` writes zeros ahead of the data, and `zeros` does so while the log is idle. `small_files` writes `kraftlog.state`.

pub(crate) mod close;
pub(crate) mod commit;
pub(crate) mod epoch;
mod gather;
mod marker;
pub(crate) mod move_start;
mod new_voter;
mod other_process;
mod pause;
mod purge;
mod replace;
mod reset;
pub(crate) mod roll;
pub(crate) mod run;
pub(crate) mod small_files;
mod spare;
pub(crate) mod start;
mod state_record;
mod store_snapshot;
pub(crate) mod truncate;
pub(crate) mod vote;
pub(crate) mod zeros;
