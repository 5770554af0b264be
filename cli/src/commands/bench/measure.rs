//! The measurement: appends to a real log, and the plain system calls beside it, in turn.

use crate::base::clock::{latency, per_mille};
use crate::base::threads;
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_core::bare_log::MetadataDir;
use kraftlog_core::{Epoch, LogConfig, MetadataLog};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use std::error::Error;
use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// Clients that append at the same time.
pub(crate) const CLIENTS: usize = 64;
/// A fast disk reaches this before the time ends. More appends would not change the result, but fill the disk of a node.
pub(super) const WRITTEN_BYTES_MAX: u64 = 256 << 20;

const EPOCH: Epoch = Epoch(1);
const RECORD_BYTES: usize = 4096;
/// Each half of the time may write half of the bytes.
const RECORDS_MAX: u64 = WRITTEN_BYTES_MAX / 2 / RECORD_BYTES as u64;
/// Appends in a row before the other side continues.
const BURST: usize = 16;

pub(crate) struct Measured {
    pub(crate) backend: String,
    pub(crate) append: Latencies,
    pub(crate) vote: Latencies,
    pub(crate) plain: Latencies,
    pub(crate) per_second: u64,
}

/// Durations of many operations of one kind, in ascending order.
pub(crate) struct Latencies(Vec<Duration>);

impl Latencies {
    fn of(mut all: Vec<Duration>) -> Latencies {
        all.sort_unstable();
        Latencies(all)
    }

    /// The duration that `percent` of the operations did not exceed.
    pub(crate) fn quantile(&self, percent: usize) -> Duration {
        per_mille(&self.0, 10 * percent)
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }
}

impl std::fmt::Display for Latencies {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let [middle, slow, slowest] = [50, 99, 100].map(|percent| latency(self.quantile(percent)));
        write!(f, "half within {middle}, 99 of 100 within {slow}, slowest {slowest}")
    }
}

/// Uses half of the time for one client, and half for many.
pub(crate) fn measure(dir: &Path, time: Duration) -> Result<Measured> {
    let log_dir = dir.join("log");
    std::fs::create_dir(&log_dir)?;
    let home = block_on(MetadataDir::open(&log_dir, BackendChoice::Auto))?;
    let (log, report) = MetadataLog::open_blocking(home, LogConfig::default())?;
    block_on(log.initialize_leader_epoch(EPOCH))?;
    let plain_file = OpenOptions::new().write(true).create_new(true).open(dir.join("plain"))?;
    let (append, plain) = one_client(&log, &plain_file, time / 2)?;
    let per_second = many_clients(&log, time / 2)?;
    let vote = votes(&log)?;
    log.close_blocking()?;
    Ok(Measured { backend: report.backend.to_string(), append, vote, plain, per_second })
}

fn one_client(log: &MetadataLog, plain: &File, time: Duration) -> Result<(Latencies, Latencies)> {
    let rt = log.rt();
    let record = record();
    let mut ours = Vec::new();
    let mut theirs = Vec::new();

    let timed = |work: &mut dyn FnMut() -> Result<()>| -> Result<Duration> {
        let begun = rt.monotonic();
        work()?;
        Ok(rt.monotonic().saturating_sub(begun))
    };

    let begun = rt.monotonic();
    let mut position = 0;
    while rt.monotonic().saturating_sub(begun) < time && ((ours.len() + theirs.len()) as u64) < RECORDS_MAX {
        for _ in 0..BURST {
            ours.push(timed(&mut || {
                log.append_records_and_wait(EPOCH, [&record])?;
                Ok(())
            })?);
        }

        for _ in 0..BURST {
            theirs.push(timed(&mut || {
                plain.write_all_at(&record, position)?;
                Ok(plain.sync_data()?)
            })?);
            position += record.len() as u64;
        }
    }
    Ok((Latencies::of(ours), Latencies::of(theirs)))
}

/// Appends of all clients in one second. Each waits for its own.
fn many_clients(log: &MetadataLog, time: Duration) -> Result<u64> {
    let rt = log.rt();
    let record = record();
    let begun = rt.monotonic();
    let started = AtomicU64::new(0);

    let client = || -> Result<u64> {
        let mut appends = 0;
        while rt.monotonic().saturating_sub(begun) < time
            && started.fetch_add(1, Ordering::Relaxed) < RECORDS_MAX
        {
            log.append_records_and_wait(EPOCH, [&record])?;
            appends += 1;
        }
        Ok(appends)
    };

    let appends = std::thread::scope(|scope| -> Result<u64> {
        let mut clients = Vec::new();
        for _ in 0..CLIENTS {
            clients.push(threads::spawn(scope, client)?);
        }
        clients.into_iter().map(|client| client.join().map_err(|_| "a client panicked")?).sum()
    })?;
    Ok((appends as f64 / rt.monotonic().saturating_sub(begun).as_secs_f64()) as u64)
}

fn votes(log: &MetadataLog) -> Result<Latencies> {
    let rt = log.rt();
    let mut all = Vec::new();
    for leader_epoch in 2..52 {
        let state = QuorumState { leader_id: None, leader_epoch, voted: None, version_data: VersionData::V1 };
        let begun = rt.monotonic();
        block_on(log.quorum_state().write(&state))?;
        all.push(rt.monotonic().saturating_sub(begun));
    }
    Ok(Latencies::of(all))
}

/// A NoOpRecord of 4 KiB, with a tagged field that nobody knows.
fn record() -> Vec<u8> {
    // Frame 1, type 20, version 0; one field with tag 100 and its length as a varint of two bytes.
    let rest = RECORD_BYTES - 7;
    let mut record = vec![1, 20, 0, 1, 100, (rest & 0x7f) as u8 | 0x80, (rest >> 7) as u8];
    record.resize(RECORD_BYTES, 0x6b);
    record
}
