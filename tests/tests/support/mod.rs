//! What the tests on a real disk share: a node in a child process, and the checks in the parent.
//!
//! A test binary starts itself again as a node (`node::live_if_asked`) and reads on a pipe what the node
//! acknowledges. It stops the node by a kill, a power cut, or a limit, and then compares the directory with
//! what was acknowledged (`acknowledged`).

#![allow(dead_code, reason = "no test file uses all of it")]
#![allow(clippy::disallowed_methods, reason = "a test of another process waits on the real clock")]

pub(crate) mod acknowledged;
pub(crate) mod child;
pub(crate) mod loop_disk;
pub(crate) mod nested;
pub(crate) mod node;

pub(crate) use kraftlog_tests::support::{Way, chain};

use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::io::{BackendError, rt};
use kraftlog::{LogConfig, MetadataLog, OpenReport};
use std::path::Path;

/// Small segments, so that a node is also stopped while it rolls.
pub(crate) const SEGMENT_BYTES_MAX: u64 = 16 << 10;

/// Opens the log of a directory on this back end. `KRAFTLOG_IO` has no effect.
pub(crate) fn try_open(
    dir: &Path,
    way: Way,
    segment_bytes_max: u64,
) -> Result<(MetadataLog, OpenReport), OpenError> {
    let (runtime, backend) = match way.open_rt(dir) {
        Ok(opened) => opened,
        Err(BackendError::Io(cause)) => return Err(OpenError::Io(cause)),
        Err(error) => panic!("{}", chain(&error)),
    };
    let locked = rt::block_on(MetadataDir::with_rt(dir, runtime, backend))
        .unwrap_or_else(|error| panic!("the directory is not free: {}", chain(&error)));
    let mut config = LogConfig::default();
    config.segment_bytes_max = segment_bytes_max;
    // Some of the disks are smaller than what snapshots leave free by default.
    config.disk_free_bytes_min = 0;
    MetadataLog::open_blocking(locked, config)
}

/// As [`try_open`]. A refusal fails the test with `context` in the message.
pub(crate) fn open(dir: &Path, way: Way, context: &str) -> (MetadataLog, OpenReport) {
    try_open(dir, way, SEGMENT_BYTES_MAX)
        .unwrap_or_else(|error| panic!("the log does not open: {}; {context}", chain(&error)))
}

/// A number from the environment.
pub(crate) fn number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|error| panic!("{name} is `{text}`: {error}")))
}

/// The first seed of `SEEDS`, or a new one. The caller prints it.
pub(crate) fn seed() -> u64 {
    kraftlog_tests::seeds::first_seed(fastrand::u64(1..1 << 32))
}
