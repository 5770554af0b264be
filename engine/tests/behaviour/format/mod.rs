//! `format`, and the bootstrap records that it writes.

mod bootstrap_files;
mod interrupted;
mod kafka_bytes;
mod size;
