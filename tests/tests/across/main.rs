//! The tests across crates that can share a process. Each program beside this folder needs one of its own.

mod bounded;
mod builds;
mod dependencies;
mod deploy;
mod differential_batches;
mod differential_zstd;
mod first_program;
mod fixtures_codecs;
mod format_doc;
mod hostile_codecs;
mod kafka_tests;
mod layers;
mod links;
mod mistakes;
mod not_run;
mod repository;
