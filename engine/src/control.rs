//! Voter sets and kraft.version by offset, from the control records of the log and of the newest snapshot.
//!
//! A voter set is in force from the moment it is in the log, also before it is committed.

pub use crate::contents::control::{ControlHistory, EpochStart};
pub use crate::values::outcome::control::{ControlFault, KRAFT_VERSION_MAX};
pub use kraftlog_codecs::control::Voters as VoterSet;
