//! A lane as a task of the caller's executor.
//!
//! A program needs only [`LocalExecutor`]. The other items are for the code of a lane.
//!
//! Such a lane is one future with two places, and runs at one of them at a time:
//!
//! - In its **task**, it takes requests and answers them without waking a thread. If the executor has a ring, the lane writes
//!   and syncs through it.
//! - On its own thread, the **helper**, it makes plain system calls.
//!
//! The disks of this crate move the lane to the helper before each plain call. It stays there until it awaits `move_to_task` or
//! `move_for_write`, so many calls share one move. In any other lane, these functions do nothing.
//!
//! If the executor drops the task or does not run it, the lane continues on the helper.

mod handoff;
mod lane;
mod local_executor;
#[cfg(all(test, loom))]
mod loom_models;
mod mailbox;
mod unblock;

#[doc(hidden)]
pub use crate::runs_on::{move_for_write, move_to_helper, move_to_task, yield_task};
#[doc(alias("writer task", "I/O thread"))]
pub use local_executor::LocalExecutor;
pub use unblock::{UnblockDrop, unblock};

pub(crate) use local_executor::Tasks;
