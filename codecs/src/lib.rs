//! Encodes and decodes the files of Kafka's KRaft metadata directory, without I/O.
//!
//! | type | use |
//! | --- | --- |
//! | [`Batches`](batch::Batches) | Splits the bytes of a segment or a snapshot into batches. |
//! | [`Batch`](batch::Batch), [`Record`](batch::Record) | One batch, and one of its records. |
//! | [`MetadataRecord`](metadata::MetadataRecord) | Decodes and encodes the value of a record: a topic, a partition, a broker, and so on. |
//! | [`ControlRecord`](control::ControlRecord) | A record of a control batch, such as a leader change or the voters. |
//! | [`BatchBuilder`](batch::BatchBuilder) | Writes a new batch. |
//! | [`MetaProperties`](meta_properties::MetaProperties), [`QuorumState`](quorum::QuorumState) | The files `meta.properties` and `quorum-state`. |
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
#[doc(hidden)]
pub mod cursor;
pub mod encoding;
pub mod epochs;
pub mod error;
pub mod features;
pub mod index;
#[doc(hidden)]
pub mod json;
pub mod meta_properties;
pub mod metadata;
pub mod names;
pub mod offsets_file;
pub mod partition_metadata;
pub mod producer_snapshot;
pub mod properties;
pub mod quorum;
#[doc(hidden)]
pub mod quoted;
pub mod secrets;
pub mod tagged;
mod text_lines;
pub mod transactions;
pub mod uuid;
#[doc(hidden)]
pub mod varint;
