//! The records of the metadata log: every type and version that Kafka 4.x reads, and [`ClusterIdRecord`].
//!
//! The value of a record is a frame (frame version 1, api key, and version as varints) and a body.
//! [`MetadataRecord::decode`] checks all of it once and returns a borrowed value: strings and bytes are
//! slices of the input, and arrays are decoded during iteration. It does not allocate.
//!
//! Records of unknown types and versions are [`MetadataRecord::Unknown`] with their bytes. Unknown tagged
//! fields are kept. So every record that was read can be written again.
//!
//! Some rules are stricter than Kafka's reader, but Kafka never writes such data: strings must be UTF-8,
//! tagged fields must be in order and have the correct size, and there must be no extra bytes.

mod array;
mod coded;
mod frame;
mod known;
mod records;
mod schema;
#[cfg(test)]
mod tests;
mod versions;

pub use array::{Array, ArrayBuf, Element, Iter};
pub use coded::{CodeReader, ReplicaCode, ReplicaTable};
pub use known::{Known, NotKnown, examine};
pub use records::*;
pub use schema::{Field, TagPath, TagVisitor};
