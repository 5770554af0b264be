//! Replication on the bare log: fetches, the appends of a follower, and truncation.

mod fetch_answer;
mod fetch_position;
mod follower;
mod follower_example;
mod follower_faults;
mod three_voters;
mod truncate;
