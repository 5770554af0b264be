//! Compares kraftlog with other logs. A run of all crates and Kafka updates its rows of `docs/performance.md`.
//!
//! ```text
//! cargo run --release                       all crates
//! cargo run --release -- --kafka 4.4.0      also Kafka's own log and snapshot reader
//! cargo run --release -- --quick redb       a first look at one of them
//! ```
//!
//! `README.md` explains the rows.
#![forbid(unsafe_code)]

mod kafka;
mod logs;
mod peer;
mod rows;
mod table;

use kraftlog_benches::{page, place};
use logs::{OURS, RIVALS};
use std::process::ExitCode;
use table::Table;

/// What the command line asks for.
#[derive(Default)]
struct Options {
    is_quick: bool,
    kafka: Option<String>,
    /// Names of crates. Empty: all.
    rivals: Vec<String>,
}

fn main() -> ExitCode {
    let Some(options) = options(std::env::args().skip(1)) else {
        let names: Vec<&str> = RIVALS.iter().map(|(name, _)| *name).collect();
        eprintln!("usage: compare [--quick] [--kafka VERSION] [{}]...", names.join("|"));
        return ExitCode::from(2);
    };
    let dir = place::fresh(place::beside_program());
    let base = dir.path();
    let mut table = Table::new(base, options.is_quick);
    let our_dir = rows::new_dir(base);
    rows::fill(our_dir.path(), OURS);
    for (name, open) in RIVALS {
        if options.rivals.is_empty() || options.rivals.iter().any(|wanted| wanted == name) {
            rows::appends(&mut table, base, name, open);
            rows::files(&mut table, base, our_dir.path(), name, open);
        }
    }
    let has_kafka = options.kafka.is_some_and(|version| kafka::compare(&mut table, base, &version));
    println!("\n{}", table.markdown());
    if table.invalid() > 0 {
        println!("{} rows are not valid, because the speed of the disk changed; run again", table.invalid());
    } else if !options.is_quick && options.rivals.is_empty() && has_kafka {
        page::publish("compare", &table.figures());
    } else {
        println!("docs/performance.md is not updated: that needs a complete run with --kafka");
    }
    ExitCode::SUCCESS
}

fn options(mut words: impl Iterator<Item = String>) -> Option<Options> {
    let mut options = Options::default();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--quick" => options.is_quick = true,
            "--kafka" => options.kafka = Some(words.next()?),
            name if RIVALS.iter().any(|rival| rival.0 == name) => options.rivals.push(word),
            _ => return None,
        }
    }
    Some(options)
}
