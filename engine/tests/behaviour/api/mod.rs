//! The API as a program that embeds the crate uses it.

pub(crate) mod embedding;
