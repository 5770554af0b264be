//! The directory of a log: its lock, links, and other processes that change its files.

mod careless_neighbour;
mod linked_files;
mod lock_lost;
mod lock_of_program;
mod lock_undeclared;
mod lost_segment;
mod other_process;
mod replaced;
mod second_open;
