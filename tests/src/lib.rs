//! What the tests across the crates share.

pub mod crash;
#[cfg(feature = "differential")]
pub mod differential;
#[cfg(feature = "tools")]
pub mod fit;
pub mod fixtures;
pub mod image;
pub mod leader;
pub mod seeds;
pub mod support;
pub mod without_uring;

/// The examples of the README, so that they run.
#[cfg(doctest)]
#[doc = include_str!("../../README.md")]
struct Readme;

/// The example of the page on embedding, so that it compiles.
#[cfg(doctest)]
#[doc = include_str!("../../docs/embedding.md")]
struct Embedding;
