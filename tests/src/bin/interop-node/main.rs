//! Uses a metadata directory as a node does, for the tests with a real Kafka (`tests/interop/run`).
//!
//! - `open DIR`: opens the log, reads all of it, and prints a summary as one line of JSON.
//! - `hold DIR`: opens the log, prints `{"held":true}`, and closes it when standard input ends.
//! - `write DIR --node ID --directory UUID --topic NAME [--wait] [--abort]`: leads the next epoch, appends a topic,
//!   writes a snapshot, appends another topic, and closes the log. With `--wait` it prints `{"held":true}` before the
//!   last append, and continues when standard input ends. With `--abort` it ends without a close, as if killed.
//! - `activate CONFIG`: starts the only voter of a new, formatted cluster, which writes the bootstrap records.
//! - `compact CONFIG`: leads the next epoch, writes a snapshot with the loader, and cleans the log.
//! - `follow DIR ID LEADER-DIR LEADER-ID`: copies the log of another node, and truncates what that node does not have.
//! - `diverge DIR ID VOTER-DIR VOTER-ID`: is elected with the vote of another node, and appends what nobody copies.
//! - `histories DIR`: writes random histories into DIR, and prints the digests of their images.
//! - `fits DIR`: writes the records of fits on random histories into DIR, each with our image of them.
//! - `join PROPERTIES CONTROLLER...`: starts a node that was never formatted, and asks these controllers for its cluster id.
//! - `lead CONFIG STEP...`: leads the next epoch as the only voter, prints its log end, and holds the directory. A step is a number of new
//!   topics with 100 partitions, `clean` (a snapshot replaces the log), or `serve` (answers observers from now on).
//! - `lead-alone CONFIG`: starts the only voter as a `Member`, calls `lead_alone`, and closes it.
//! - `grow CONFIG...`: runs these nodes, upgrades their static quorum, adds the last node as a voter, and
//!   prints the voters.
//! - `same-bytes DIR DIR END`: compares the batches of two logs up to this offset, and prints the number of equal bytes.
//! - `judge DIR --differences FILE --seeds FIRST..END --operations COUNT -- KAFKA...`: runs random operations through
//!   kraftlog and through Kafka's log class, which the command KAFKA drives, and compares them.
//! - `power-cuts DIR FIRST..END KAFKA...`: lets that class open what simulated power cuts leave, with one history for each seed.
//!
//! Exit status: 0 success, 2 usage error, 4 directory locked by another process, 1 any other error.

mod activate;
mod args;
mod compact;
mod fits;
mod follow;
mod grow;
mod histories;
mod join;
mod judge;
mod lead;
mod summary;
mod topic;
mod write;

use args::{Command, NodeDir};
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::{ErrorKind, LogConfig, MetadataLog, NodeId};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use std::error::Error;
use std::io::{Read, Write};
use std::path::Path;
use std::process::ExitCode;

fn main() -> ExitCode {
    let command = match Command::parse(std::env::args().skip(1)) {
        Ok(command) => command,
        Err(error) => {
            eprintln!("{error}");
            return ExitCode::from(2);
        }
    };
    match run(&command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{}", with_causes(&*error));
            let locked =
                error.downcast_ref::<OpenError>().is_some_and(|error| error.kind() == ErrorKind::Locked);
            ExitCode::from(if locked { 4 } else { 1 })
        }
    }
}

fn run(command: &Command) -> Result<(), Box<dyn Error>> {
    match command {
        Command::Open { dir } => {
            let log = open(dir, None)?;
            let summary = summary::of(&log)?;
            log.close_blocking()?;
            print(&summary)
        }
        Command::Hold { dir } => {
            let log = open(dir, None)?;
            wait_for_end_of_input()?;
            log.close_blocking()?;
            Ok(())
        }
        Command::Write(command) => {
            let log = open(&command.dir, Some(NodeId(command.node)))?;
            print(&write::write(&log, command)?)?;
            if command.abort {
                // Preallocated space is not truncated, and the log is not marked as closed.
                std::process::abort();
            }
            log.close_blocking()?;
            Ok(())
        }
        Command::Activate { config } => print(&activate::activate(config)?),
        Command::Compact { config } => print(&compact::compact(config)?),
        Command::Follow { log, leader } => {
            with_both(log, leader, |ours, theirs| follow::follow(ours, theirs, NodeId(leader.node)))
        }
        Command::Diverge { log, voter } => with_both(log, voter, |ours, theirs| {
            follow::diverge((ours, NodeId(log.node)), (theirs, NodeId(voter.node)))
        }),
        Command::Fits { dir } => Ok(fits::write(dir)?),
        Command::Grow { configs } => print(&grow::grow(configs)?),
        Command::Histories { dir } => Ok(histories::write(dir)?),
        Command::Lead { config, steps } => {
            let leader = lead::lead(config, steps)?;
            print(&leader.log().end_offset().0.into())?;
            wait_for_end_of_input()?;
            leader.log().clone().close_blocking()?;
            Ok(())
        }
        Command::LeadAlone { config } => lead::lead_alone(config),
        Command::SameBytes { dir, other, end } => print(&lead::same_bytes([dir, other], *end)?),
        Command::Join(command) => print(&join::join(command)?),
        Command::Judge(command) => print(&judge::judge(command)?),
        Command::PowerCuts(command) => print(&judge::power_cuts(command)?),
    }
}

/// Opens the logs of two nodes, and prints what `act` returns.
fn with_both(
    ours: &NodeDir,
    theirs: &NodeDir,
    act: impl FnOnce(&MetadataLog, &MetadataLog) -> Result<serde_json::Value, Box<dyn Error>>,
) -> Result<(), Box<dyn Error>> {
    let [ours, theirs] = [ours, theirs].map(|node| open(&node.dir, Some(NodeId(node.node))));
    let (ours, theirs) = (ours?, theirs?);
    let done = act(&ours, &theirs)?;
    theirs.close_blocking()?;
    ours.close_blocking()?;
    print(&done)
}

fn open(dir: &Path, node_id: Option<NodeId>) -> Result<MetadataLog, Box<dyn Error>> {
    let dir = block_on(MetadataDir::open(dir, BackendChoice::from_env_or(BackendChoice::Auto)?))?;
    let mut config = LogConfig::default();
    config.node_id = node_id;
    let (log, _report) = MetadataLog::open_blocking(dir, config)?;
    Ok(log)
}

/// Says that the directory is open, and returns when standard input ends.
fn wait_for_end_of_input() -> Result<(), Box<dyn Error>> {
    print(&serde_json::json!({ "held": true }))?;
    std::io::stdin().read_to_end(&mut Vec::new())?;
    Ok(())
}

fn print(value: &serde_json::Value) -> Result<(), Box<dyn Error>> {
    let mut out = std::io::stdout().lock();
    writeln!(out, "{value}")?;
    out.flush()?;
    Ok(())
}

fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text.push_str(": ");
        text.push_str(&error.to_string());
        cause = error.source();
    }
    text
}
