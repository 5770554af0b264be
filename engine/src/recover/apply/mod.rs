//! The third part of recovery: changes the files as `decide` has decided. A crash can interrupt it at any
//! step. The next open then decides again, by the same rules.
//!
//! | file | what it changes, in the order of an open |
//! | --- | --- |
//! | `lost_end_hints` | files that name offsets after the end of the log |
//! | `steps` | temporary files and segments. `cut_copies` keeps a copy of what a truncation removes |
//! | `derived_files` | indexes, `leader-epoch-checkpoint`, and `partition.metadata` |
//! | `clean_up`, `unused_snapshots` | snapshots and indexes that are not needed. The log lane writes `kraftlog.state` before this step |
//!
//! `partition_dir` has what the steps share. `full_disk` says which files can wait for space.

pub(crate) mod clean_up;
pub(crate) mod cut_copies;
pub(crate) mod derived_files;
pub(crate) mod full_disk;
pub(crate) mod lost_end_hints;
pub(crate) mod partition_dir;
pub(crate) mod steps;
pub(crate) mod unused_snapshots;
