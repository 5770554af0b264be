//! What the log is ([`contents`]), and its operations, one file each.

pub(crate) mod active;
pub(crate) mod append;
mod append_until_durable;
pub(crate) mod checked;
pub(crate) mod close;
pub(crate) mod contents;
pub(crate) mod delete;
mod election;
pub(crate) mod epoch;
pub(crate) mod fetch;
pub(crate) mod observed;
pub(crate) mod open;
pub(crate) mod open_error;
pub(crate) mod open_report;
pub(crate) mod read;
pub(crate) mod recent;
pub(crate) mod replace;
pub(crate) mod roll;
mod truncate;
