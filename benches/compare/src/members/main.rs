//! Measures `Leadership::append` in a quorum of `Member`s, and compares some rows with raft-rs.
//!
//! ```text
//! members                                             all rows and events
//! members --page                                      its rows of docs/performance.md, which it updates
//! members --missing                                   those of them that have no valid figure
//! members --seconds 10 3x0x100000x64x1,mixed,look     one row, with longer turns
//! members 3x0x10000x1x1 3x0x10000x1x1,reader          two rows beside the same turns of raft-rs
//! members fence restart                               the two events, with a million partitions
//! members fence=100000                                one of them, with fewer
//! members logs                                        raft-rs on kraftlog beside raft-rs on raft-engine
//! members logs=restart                                those of its rows whose names have this part
//! ```
//!
//! It prints each turn, with the number of snapshots of all voters together. `README.md` says how the sides
//! differ, and `benches/src/quorum/row.rs` explains the name of a row. `fencing.rs` and `restart.rs`
//! beside it explain the events.
#![forbid(unsafe_code)]

mod event;
mod logs;
mod raft_log;
mod raft_network;
mod raft_node;
mod raft_quorum;
mod raft_restart;
mod raft_writer;
mod store;

use event::Event;
use kraftlog_benches::clock::{Spent, shown};
use kraftlog_benches::guard::{Guard, MOVED};
use kraftlog_benches::machine;
use kraftlog_benches::page::{Figure, Selection};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::{self, in_new_dir};
use kraftlog_benches::quorum::{Length, Quorum, Row, Way};
use raft_log::RaftEngine;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

const USAGE: &str =
    "usage: members [--seconds N] [VOTERSxOBSERVERSxPARTITIONSxTASKSxRECORDS[,mixed][,look][,reader]]...
   or: members fence[=PARTITIONS] | restart[=PARTITIONS]...
   or: members [--seconds N] logs[=PART]
   or: members [--seconds N] --page | --missing
Observers need at least two voters.";

/// `Cargo.toml` asks for exactly this version.
const PEER: &str = "raft-rs 0.7.0";
/// These are compared without and with `,reader`.
const PEER_ROWS: [&str; 4] = ["1x0x10000x1x1", "3x0x10000x1x1", "3x0x100000x64x1", "1x0x1000000x8x1000"];
/// The side that starts changes from round to round.
const ROUNDS: usize = 5;
const TURN_TIME: Duration = Duration::from_secs(5);

struct Options {
    length: Length,
    rows: Vec<Row>,
    events: Vec<Event>,
    /// A part of the names of the rows that compare the two logs of raft-rs.
    logs: Option<String>,
    page: Option<Selection>,
}

fn main() -> ExitCode {
    let words = Vec::from_iter(std::env::args().skip(1));
    if words.first().is_some_and(|word| word == raft_restart::APPEND_AND_DIE) {
        raft_restart::append_and_die(&words[1..]);
    }
    let Some(Options { length, rows, events, logs, page }) = parse(words.into_iter()) else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };

    let dir = place::fresh(place::beside_program());
    let (base, ways) = (dir.path(), Way::available());
    println!("files in {}; {}", base.display(), machine::describe(base));
    let is_wanted =
        |&(row, way): &(Row, Way)| page.as_ref().is_none_or(|page| page.contains(&name(row, way), PEER));

    let mut figures = Vec::new();
    for rows in rows.chunk_by(|one, next| one.without_reader() == next.without_reader()) {
        let bare_row = rows[0].without_reader();
        let sides = rows.iter().flat_map(|&row| ways.iter().map(move |&way| (row, way)));
        let sides = Vec::from_iter(sides.filter(is_wanted));
        if sides.is_empty() {
            continue;
        }

        println!("\n{bare_row}");
        if PEER_ROWS.contains(&bare_row.to_string().as_str()) {
            figures.extend(in_new_dir(base, |dir| compare(dir, bare_row, &sides, length)));
        } else {
            for (row, way) in sides {
                our_turn(base, row, way, length);
            }
        }
    }

    figures.extend(logs::compare(base, length, |name| match &page {
        Some(page) => page.contains(name, logs::PEER),
        None => logs.as_ref().is_some_and(|part| name.contains(part)),
    }));
    for event in events {
        event.run(base, &ways);
    }

    if let Some(page) = page {
        page.publish(&figures);
    }
    ExitCode::SUCCESS
}

fn parse(mut words: impl Iterator<Item = String>) -> Option<Options> {
    let mut options = Options {
        length: Length::Time(TURN_TIME),
        rows: Vec::new(),
        events: Vec::new(),
        logs: None,
        page: None,
    };
    while let Some(word) = words.next() {
        match word.as_str() {
            "--seconds" => {
                let seconds = words.next()?.parse().ok()?;
                options.length = Length::Time(Duration::try_from_secs_f64(seconds).ok()?);
            }
            "--page" | "--missing" => options.page = Some(Selection::new("members", word == "--missing")),
            "logs" => options.logs = Some(String::new()),
            word if word.starts_with("logs=") => options.logs = word.strip_prefix("logs=").map(str::to_owned),
            word => match Event::parse(word) {
                Some(event) => options.events.push(event),
                None => options.rows.push(Row::parse(word)?),
            },
        }
    }

    if options.rows.is_empty() && options.events.is_empty() && options.logs.is_none() {
        // The page has no events.
        let events = if options.page.is_none() { Event::DEFAULTS.to_vec() } else { Vec::new() };
        return Some(Options { rows: Row::defaults(), events, ..options });
    }
    options.page.is_none().then_some(options)
}

fn compare(base: &Path, their_row: Row, sides: &[(Row, Way)], length: Length) -> Vec<Figure> {
    let ours = |&(row, way): &(Row, Way)| our_turn(base, row, way, length);
    let theirs = || raft_quorum::best_turn::<RaftEngine>(base, their_row, 0, length);

    let names = sides.iter().map(|&(row, way)| name(row, way));
    valid_figures(base, names, PEER, their_row.records, || pairs::rotate(ROUNDS, sides, ours, theirs))
}

/// Prints a figure for each name. Returns none of them if the speed of the disk has changed.
fn valid_figures<P: IntoIterator<Item = Pairs>>(
    base: &Path,
    names: impl IntoIterator<Item = String>,
    peer: &str,
    work: usize,
    measure: impl FnOnce() -> P,
) -> Vec<Figure> {
    let (results, moved) = Guard::new(base).watch(measure);

    let mut figures = Vec::new();
    for (name, pairs) in names.into_iter().zip(results) {
        let figure = Figure::of_pairs(&name, peer, work as f64, &pairs);
        let [ours, theirs] = [pairs.ours.wall, pairs.theirs.wall].map(shown);
        println!("{name}: {:.2} times as fast as {peer}; {ours} and {theirs}", figure.ratio);
        figures.push(figure);
    }

    if moved > MOVED {
        println!("not valid: the disk changed {moved:.1}x");
        figures.clear();
    }
    figures
}

fn our_turn(base: &Path, row: Row, way: Way, length: Length) -> Spent {
    in_new_dir(base, |dir| {
        let quorum = Quorum::start(dir, row, way);
        let turn = quorum.turn(length);
        quorum.close();

        let reader = if row.has_reader { ", reader" } else { "" };
        println!("  {:<19} {turn}", format!("{}{reader}", way.name()));
        turn.each()
    })
}

/// The `name` in `docs/performance.json`.
fn name(row: Row, way: Way) -> String {
    format!("{row}, {}", way.name())
}
