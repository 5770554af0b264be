//! Encodes and decodes the files of Kafka's KRaft metadata directory, without I/O.
//!
//! Every function converts between bytes and values. There are no files, clocks, threads, or async
//! functions. Bytes are untrusted: no input causes a panic, an endless loop, or an allocation larger than a
//! constant times the input. Iterating over batches and decoding records allocates nothing.
#![deny(unsafe_code)]
#![warn(
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    clippy::host_endian_bytes,
    clippy::little_endian_bytes
)]
#![cfg_attr(test, allow(clippy::indexing_slicing, clippy::cast_possible_truncation, clippy::unwrap_used))]

pub mod batch;
pub mod compress;
pub mod control;
pub mod crc;
pub mod cursor;
pub mod encoding;
pub mod epochs;
pub mod error;
pub mod features;
pub mod index;
pub mod json;
pub mod meta_properties;
pub mod metadata;
pub mod names;
pub mod offsets_file;
pub mod partition_metadata;
pub mod producer_snapshot;
pub mod properties;
pub mod quorum;
pub mod quoted;
pub mod tagged;
mod text_lines;
pub mod transactions;
pub mod uuid;
pub mod varint;
