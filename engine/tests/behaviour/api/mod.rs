//! The API as a program that embeds the crate uses it, also a program for an earlier version.

mod earlier_api;
pub(crate) mod embedding;
