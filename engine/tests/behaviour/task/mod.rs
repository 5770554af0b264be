//! A log whose lane is a task on the caller's executor, not a thread.

mod ends;
mod never_waits;
