//! `bench`: is this disk good enough for a controller?
//!
//! It appends to a real log in a temporary directory on that disk, and makes the plain system calls beside it, in turn.

mod measure;
mod place;
mod verdict;

use crate::base::exit::{Exit, Failure, chain, next_step};
use crate::base::output::{Output, say};
use crate::base::temporary_dir::{PREFIX, TemporaryDir, remove_left_overs};
use clap::Args;
use clap::builder::ValueParser;
use measure::{CLIENTS, Latencies, measure};
use place::{check_free_space, parent_of_files};
use serde::Serialize;
use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;
use verdict::Verdict;

#[derive(Args)]
pub(crate) struct BenchArgs {
    /// A directory on the disk. The command uses a temporary directory in it.
    #[arg(value_name = "DIR", value_parser = ValueParser::path_buf())]
    dir: PathBuf,
    /// How long to measure. On a fast disk, it ends earlier.
    #[arg(long, default_value_t = 10, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct BenchView {
    verdict: &'static str,
    backend: String,
    append_micros: LatencyView,
    vote_micros: LatencyView,
    plain_calls_micros: LatencyView,
    appends_per_second: RateView,
}

#[derive(Serialize)]
struct LatencyView {
    count: usize,
    p50: u128,
    p99: u128,
    max: u128,
}

#[derive(Serialize)]
struct RateView {
    clients: usize,
    value: u64,
}

impl LatencyView {
    fn of(latencies: &Latencies) -> LatencyView {
        let micros = |percent| latencies.quantile(percent).as_micros();
        LatencyView { count: latencies.count(), p50: micros(50), p99: micros(99), max: micros(100) }
    }
}

/// The end of `kraftlog bench --help`.
pub(crate) fn help() -> String {
    let written = measure::WRITTEN_BYTES_MAX >> 20;
    let free = place::FREE_BYTES_MIN >> 30;
    format!(
        "{}\n\n\
         One vote is one change of the file quorum-state. A controller waits for it before it answers a candidate.\n\n\
         The command writes about {written} MiB at most, and refuses a disk with less than {free} GiB of free space. It slows down a \
         node that uses the same disk.\n\n\
         It removes its files at the end, and after Ctrl-C. After `kill -9`, run it again, or delete the directory {PREFIX}*. Look in DIR \
         and in DIR/__cluster_metadata-0.",
        verdict::help()
    )
}

pub(crate) fn run(args: &BenchArgs, out: &mut Output) -> Result<Exit, Failure> {
    let failure = |error: &(dyn Error + 'static)| {
        let text = format!("could not measure {}: {}", args.dir.display(), chain(error));
        Failure::new(Exit::IO, "IoError", text).with(next_step(error))
    };

    let parent = parent_of_files(&args.dir)?;
    // They may be older than the metadata partition.
    remove_left_overs(&args.dir);
    let dir = TemporaryDir::create_in(&parent).map_err(|error| failure(&error))?;
    // Not earlier: this has removed the files of a killed process.
    check_free_space(&parent)?;

    if !out.is_json() {
        say(format_args!("measuring for at most {} s ...", args.seconds));
    }
    let measured =
        measure(dir.path(), Duration::from_secs(args.seconds)).map_err(|error| failure(&*error))?;
    let p99 = measured.append.quantile(99);
    let verdict = Verdict::of(p99);

    out.object(&BenchView {
        verdict: verdict.name(),
        backend: measured.backend.to_string(),
        append_micros: LatencyView::of(&measured.append),
        vote_micros: LatencyView::of(&measured.vote),
        plain_calls_micros: LatencyView::of(&measured.plain),
        appends_per_second: RateView { clients: CLIENTS, value: measured.per_second },
    })?;
    out.line(format_args!("one append of 4 KiB       {}", measured.append))?;
    out.line(format_args!("one vote (quorum-state)   {}", measured.vote))?;
    out.line(format_args!("plain pwrite + fdatasync  {}", measured.plain))?;
    out.line(format_args!("{CLIENTS} clients at once        {} appends a second", measured.per_second))?;
    out.line(format_args!("back end for reads        {}", measured.backend))?;
    out.line("")?;
    out.line(verdict.text(p99))?;
    Ok(verdict.exit())
}
