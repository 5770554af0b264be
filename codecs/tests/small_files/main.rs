//! The small files of a metadata directory, as real Kafkas wrote them and as they are found after damage.
#![allow(clippy::unwrap_used, reason = "tests")]

mod epochs;
mod meta_properties;
mod partition_metadata;
mod quorum;
