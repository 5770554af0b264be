//! The rules of the image. The comparisons with Kafka's image are in `tests/src/image` of the workspace.
#![allow(clippy::unwrap_used)]

mod acl_order;
mod brokers;
mod conflicts;
mod differences;
mod incomplete;
mod loading;
mod memory;
mod partition_forms;
mod reading;
mod staging;
mod support;
mod transactions;
mod writing;
