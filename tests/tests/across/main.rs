//! The tests across crates that can share a process. Each program beside this folder needs one of its own.

mod bounded;
mod dependencies;
mod deploy;
mod differential_batches;
mod differential_zstd;
mod fixtures_codecs;
mod format_doc;
#[cfg(target_os = "linux")]
mod guards;
mod hostile_codecs;
mod kafka_tests;
mod layers;
mod links;
#[cfg(target_os = "linux")]
mod long_queue;
mod not_run;
