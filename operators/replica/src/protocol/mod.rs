//! The protocol of an observer: an [`Event`] goes in, and the next [`Action`] comes out. Without I/O, clock, or randomness.
//!
//! ```text
//! search:   any controller -> cluster id -> the leader -> is the node id free?
//! session:  does the leader have the last committed batch of the copy? -> Fetch, store, Fetch, ...
//!           if it was removed: does the snapshot have a topic of the copy? -> save the copy -> store, Fetch, ...
//! ```
//!
//! Every failure ends the session and begins a new search. So each new connection is checked before it changes the copy.
//! Leader and epoch are believed only from the leader itself. No request of an observer can cause an election.
//!
//! `session` decides what is sent next, and `history` when the observer stops to protect its copy.

mod history;
mod machine;
mod retry;
mod search;
mod session;
mod steps;

pub(crate) use machine::Protocol;
pub(crate) use search::Wishes;
pub(crate) use session::Session;
pub(crate) use steps::{Action, CopyState, Event, Operation};
