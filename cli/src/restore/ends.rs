//! `restore --compare-ends`: has the running cluster every record that the surveys had?

use super::failure::failure;
use super::names::count;
use crate::exit::{Exit, Failure};
use crate::output::Output;
use kraftlog::restore::FitSummary;
use kraftlog_io::{Disk, rt};
use serde::Serialize;
use serde_json::json;
use std::collections::HashMap;
use std::io::Read;
use std::path::Path;

/// A million partitions with the longest names fit into this.
const INPUT_BYTES_MAX: u64 = 300 << 20;
const LINES_MAX: usize = 20;

/// A partition that ends before its survey does.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Short {
    partition: String,
    surveyed_end: i64,
    /// `None` if the cluster has not answered for it.
    end: Option<i64>,
}

/// `input` has lines `topic:partition:offset`.
pub(crate) fn compare(disk: &dyn Disk, dir: &Path, input: &Path, out: &mut Output) -> Result<Exit, Failure> {
    let Some(fit) = rt::block_on(FitSummary::read(disk, dir)).map_err(|error| failure(&error))? else {
        let text = format!(
            "{} was not restored with surveys; run this with the configuration of the restored controller",
            dir.display()
        );
        return Err(Failure::new(Exit::USAGE, "UsageError", text));
    };
    let text = read(input).map_err(|error| {
        Failure::new(Exit::IO, "IoError", format!("could not read {}: {error}", input.display()))
    })?;
    let ends: HashMap<(&str, usize), i64> = text.lines().filter_map(entry).collect();
    if ends.is_empty() && !fit.topics.is_empty() {
        let text = "the input has no line topic:partition:offset, so nothing was compared; run kafka-get-offsets.sh alone to see why";
        return Err(Failure::new(Exit::IO, "IoError", text));
    }
    let surveyed = fit
        .topics
        .iter()
        .flat_map(|topic| topic.ends.iter().enumerate().map(|(id, end)| ((&*topic.name, id), *end)));
    let short = Vec::from_iter(surveyed.clone().filter(|(key, end)| ends.get(key) < Some(end)).map(
        |(key, surveyed_end)| Short {
            partition: format!("{}-{}", key.0, key.1),
            surveyed_end,
            end: ends.get(&key).copied(),
        },
    ));
    let exit = if short.is_empty() { Exit::SOUND } else { Exit::FINDINGS };
    exit.after(print(surveyed.count(), &short, out))
}

fn print(all: usize, short: &[Short], out: &mut Output) -> Result<(), Failure> {
    for Short { partition, surveyed_end, end } in short.iter().take(LINES_MAX) {
        let found =
            end.map_or("the cluster has given no offset".to_owned(), |end| format!("it ends at {end}"));
        out.line(format_args!("{}: {found}, and its survey at {surveyed_end}", partition.escape_debug()))?;
    }
    if short.is_empty() {
        out.line(format_args!(
            "No partition is shorter than its survey: {} compared.",
            count(all, "partition")
        ))?;
    } else {
        out.line(format_args!(
            "Shorter than their surveys, or without an answer: {} of {}.",
            short.len(),
            count(all, "partition")
        ))?;
        out.line("An end moves only when enough replicas are in sync. Check that all brokers run, wait, and compare again.")?;
        out.line("If it stays, a broker may have started without --join. Stop all nodes, survey all brokers, and restore again.")?;
    }
    out.object(&json!({ "partitions": all, "short": short }))?;
    out.flush()
}

fn entry(line: &str) -> Option<((&str, usize), i64)> {
    let mut parts = line.trim().split(':');
    Some(((parts.next()?, parts.next()?.parse().ok()?), parts.next()?.parse().ok()?))
}

fn read(path: &Path) -> std::io::Result<String> {
    let input: Box<dyn Read> = if path == Path::new("-") {
        Box::new(std::io::stdin())
    } else {
        Box::new(std::fs::File::open(path)?)
    };
    let mut bytes = Vec::new();
    if input.take(INPUT_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > INPUT_BYTES_MAX {
        return Err(std::io::Error::other(format!("it is larger than {} MiB", INPUT_BYTES_MAX >> 20)));
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
