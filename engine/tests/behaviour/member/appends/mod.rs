//! The appends of a `Leadership`, with records of each type.

mod busy_loader;
mod draft_lock;
mod encoding;
mod histories;
mod model;
mod records;
mod together;
