//! The appends of a `Leadership`, with records of each type.

mod busy_loader;
mod encoding;
mod histories;
mod image_lock;
mod model;
mod records;
mod together;
