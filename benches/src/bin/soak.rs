//! Three voters with readers under full load for a long time. The leader must stay. Memory, disk space, and
//! the lag of the loaders must become level.
//!
//! A value is level if its peak in the second half is at most a quarter above that in the first half, plus an
//! allowance. Steady growth doubles the peak.
//!
//! The run also fails if an append fails, or if a voter has not removed a segment of 1 GiB. That takes some
//! minutes on an idle machine, so a short or disturbed run fails although its space is bounded.
//! `.ci/long full-load` runs it for ten minutes.
//!
//! It also prints the lag of the leader's loader as a time, without a limit. Up to ten times a second, a probe
//! waits for an image with all that is committed. That includes the end of an open transaction.

use kraftlog::LogConfig;
use kraftlog::prelude::*;
use kraftlog_benches::clock::{self, shown};
use kraftlog_benches::quorum::{Load, Quorum, Row, Way};
use kraftlog_benches::{machine, place, process};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The quorum, and the clients with small appends.
const ROW: &str = "3x0x100000x64x1,mixed,reader";
/// The records in an append of each other client. The last one needs a transaction.
const LARGE_APPENDS: [usize; 5] = [100, 1_000, 1_000, 1_000, 12_000];
const SAMPLE_SECONDS: u64 = 5;
const PROBE_PERIOD: Duration = Duration::from_millis(100);
const MEMORY_ALLOWANCE_MIB: u64 = 16;
/// About ten seconds of the load. The loaders share the processors with the clients and the snapshots.
const LAG_ALLOWANCE_RECORDS: u64 = 1_000_000;

/// With less, a half has no sample.
const SECONDS_MIN: u64 = 2 * SAMPLE_SECONDS;

fn main() -> ExitCode {
    let words = Vec::from_iter(std::env::args().skip(1));
    if let [seconds] = &words[..]
        && let Ok(seconds @ SECONDS_MIN..) = seconds.parse()
    {
        return run(seconds);
    }
    eprintln!("usage: soak SECONDS (at least {SECONDS_MIN})");
    ExitCode::from(2)
}

fn run(seconds: u64) -> ExitCode {
    let dir = place::fresh(place::beside_program());
    println!("{}", machine::describe(dir.path()));

    let row = Row::parse(ROW).expect("a valid row");
    let quorum = Quorum::start(dir.path(), row, Way::Default);
    let result = quorum.block_on(soak(&quorum, row, dir.path(), seconds));
    quorum.close();

    if let Err(reason) = result {
        eprintln!("soak: {reason}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

async fn soak(quorum: &Quorum, row: Row, dir: &Path, seconds: u64) -> Result<(), String> {
    let mut clients = JoinSet::new();
    for records in std::iter::repeat_n(row.records, row.tasks).chain(LARGE_APPENDS) {
        clients.spawn_local(append(quorum.leadership(), quorum.load(), records));
    }

    let leader = quorum.members().find(|member| member.leadership().is_some()).ok_or("no voter leads")?;
    let (start, snapshots_before) = (clock::now(), quorum.snapshots());
    let (mut memory, mut disk, mut lags) = (Vec::new(), Vec::new(), Vec::new());
    let (mut probes, mut lag_times) = (JoinSet::new(), Vec::new());
    println!("seconds  records/s  memory, MiB  disk, MiB  follower lag  loader lag  snapshots");

    for _ in 0..seconds / SAMPLE_SECONDS {
        let (from, committed_before) = (clock::now(), committed(quorum));
        while from.elapsed().as_secs() < SAMPLE_SECONDS {
            probes.spawn_local(probe(leader.clone()));
            sleep(PROBE_PERIOD).await;
        }
        while let Some(time) = probes.try_join_next() {
            lag_times.push(time.expect("no probe panics"));
        }

        let rate = (committed(quorum) - committed_before) as f64 / from.elapsed().as_secs_f64();
        let (memory_mib, disk_mib) = (process::memory() >> 20, disk_bytes(dir) >> 20);
        let (lag, snapshots) = (loader_lag(quorum), quorum.snapshots() - snapshots_before);
        let (time, behind) = (start.elapsed().as_secs(), follower_lag(quorum));
        println!(
            "{time:>7} {rate:>10.0} {memory_mib:>12} {disk_mib:>10} {behind:>13} {lag:>11} {snapshots:>10}"
        );
        memory.push(memory_mib);
        disk.push(disk_mib);
        lags.push(lag);

        let epoch = quorum.leadership().epoch();
        if let Some(member) = quorum.members().find(|member| member.election().epoch != epoch) {
            return Err(format!("an election has happened: node {} has left epoch {epoch}", member.id()));
        }
        if let Some(ended) = clients.try_join_next() {
            ended.expect("no client panics").map_err(|error| format!("an append has failed: {error:#}"))?;
        }
    }

    lag_times.extend(probes.join_all().await);
    lag_times.sort();
    let [median, peak] = [lag_times.len() / 2, lag_times.len() - 1].map(|at| shown(lag_times[at]));
    println!("lag of the leader's loader: median {median}, peak {peak}, in {} probes", lag_times.len());

    // A log frees its space in whole segments.
    let segments_mib = row.voters as u64 * (LogConfig::default().segment_bytes_max >> 20);
    check_level("memory", "MiB", &memory, MEMORY_ALLOWANCE_MIB)
        .and(check_level("disk space", "MiB", &disk, segments_mib))
        .and(check_level("loader lag", "records", &lags, LAG_ALLOWANCE_RECORDS))
        .and(check_removals(quorum))
}

/// Returns only after a failure.
async fn append(leadership: Leadership, load: Rc<Load>, records: usize) -> Result<(), EngineError> {
    loop {
        leadership.room().await?;
        leadership.append(load.records(records))?.committed().await?;
    }
}

/// The time until the loader has what is committed now.
async fn probe(leader: Member) -> Duration {
    let (from, end) = (clock::now(), leader.ends().high_watermark);
    leader.loader().wait_for(end).await.expect("the loader runs");
    from.elapsed()
}

fn committed(quorum: &Quorum) -> i64 {
    quorum.members().map(|member| member.ends().high_watermark.0).max().expect("a voter")
}

/// The committed records that the slowest follower does not know as committed.
fn follower_lag(quorum: &Quorum) -> i64 {
    let known = quorum.members().map(|member| member.ends().high_watermark.0).min();
    committed(quorum) - known.expect("a voter")
}

/// The most records that a loader lacks, of those that its own log knows as committed.
fn loader_lag(quorum: &Quorum) -> u64 {
    let lag = |member: &Member| {
        let loaded = member.loader().image().provenance().end_offset;
        u64::try_from(member.ends().high_watermark.0 - loaded).expect("an image has only committed records")
    };
    quorum.members().map(lag).max().expect("a voter")
}

/// A file that is removed meanwhile counts as empty.
fn disk_bytes(path: &Path) -> u64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| disk_bytes(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |file| file.blocks() * 512),
    }
}

fn check_level(what: &str, unit: &str, samples: &[u64], allowance: u64) -> Result<(), String> {
    let (first, second) = samples.split_at(samples.len() / 2);
    let [first, second] = [first, second].map(|half| *half.iter().max().expect("a sample"));
    let limit = first + first / 4 + allowance;

    println!("peak of {what}: {first} {unit} in the first half, {second} in the second; limit {limit}");
    if second <= limit { Ok(()) } else { Err(format!("{what} has not become level")) }
}

/// Until the first removal, the allowance hides any growth of the disk space.
fn check_removals(quorum: &Quorum) -> Result<(), String> {
    match quorum.members().find(|member| member.metrics().segments_removed() == 0) {
        Some(member) => Err(format!(
            "node {} has removed no segment, so level disk space is not shown; \
             run for longer, or on an idle machine",
            member.id()
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_that_is_freed_in_steps_is_level_and_steady_growth_is_not() {
        assert!(check_level("space", "MiB", &[100, 900, 200, 1000, 300, 1100], 16).is_ok());
        assert!(check_level("space", "MiB", &[200, 300, 400, 500, 600, 700], 16).is_err());
    }
}
