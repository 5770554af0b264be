//! The appends of a `Leadership`, with records of each type.

mod histories;
mod model;
mod records;
mod together;
