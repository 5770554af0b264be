//! Snapshots: how they are written, read, served to followers, and received from a leader.

mod beside_log;
mod content;
mod damaged;
mod encoder;
mod log;
mod lost;
mod of_kafka;
mod order;
mod receive;
mod received_content;
mod streams;
