//! Compares kraftlog with the plain system calls that do the same work.
//!
//! ```text
//! cargo run --release -p kraftlog-benches --bin ratios                 everything, about 15 minutes
//! cargo run --release -p kraftlog-benches --bin ratios -- --quick      a first look, about five minutes
//! cargo run --release -p kraftlog-benches --bin ratios -- appends      some parts only
//! cargo run --release -p kraftlog-benches --bin ratios -- --page       the rows of docs/performance.md, which it updates
//! cargo run --release -p kraftlog-benches --bin ratios -- --missing    those of them that have no figure yet
//! ```
//!
//! `benches/README.md` explains the method, and the module of each part explains its rows. A back end that is
//! not available is reported as skipped, with the reason.

mod appends;
mod back_ends;
mod rows;
mod table;

use kraftlog_benches::page::Selection;
use kraftlog_benches::{place, subject};
use kraftlog_io::BackendChoice;
use std::process::ExitCode;
use table::{Other, Table};

/// The parts of the tables.
const PARTS: [(&str, rows::Measure, Other); 7] = [
    ("appends", appends::one_client, Other::PlainCalls),
    ("groups", appends::many_clients, Other::PlainCalls),
    ("files", rows::small_files, Other::PlainCalls),
    ("beside", rows::beside_a_snapshot, Other::PlainCalls),
    ("snapshots", rows::snapshots, Other::PlainCalls),
    ("one-by-one", back_ends::one_by_one, Other::Portable),
    ("together", back_ends::together, Other::Portable),
];

fn main() -> ExitCode {
    let mut words: Vec<String> = std::env::args().skip(1).collect();
    let is_for_page = words == ["--page"] || words == ["--missing"];
    let page = is_for_page.then(|| Selection::new("ratios", words.remove(0) == "--missing"));

    let is_quick = words.iter().any(|word| word == "--quick");
    let parts: Vec<&str> = words.iter().map(String::as_str).filter(|word| *word != "--quick").collect();
    if parts.iter().any(|part| PARTS.iter().all(|(name, ..)| name != part)) {
        eprintln!(
            "usage: ratios --page | --missing | [--quick] [{}]",
            PARTS.map(|(name, ..)| name).join("] [")
        );
        return ExitCode::from(2);
    }
    let is_wanted = |part: &str| parts.is_empty() || parts.contains(&part);
    let dir = place::fresh(place::beside_program());
    let base = dir.path();
    let mut table = Table::new(base, is_quick, page);

    let backends = subject::available_backends(base);
    let has_portable = backends.iter().any(|(_, choice)| *choice == BackendChoice::Portable);
    for (_, measure, other) in PARTS.into_iter().filter(|(part, ..)| is_wanted(part)) {
        table.compare_with(other);
        for &(name, choice) in &backends {
            let is_measured = match other {
                // For this work, `Auto` makes the calls of the portable back end.
                Other::PlainCalls => choice != BackendChoice::Auto || !has_portable,
                Other::Portable => choice != BackendChoice::Portable && has_portable,
            };
            if is_measured {
                measure(&mut table, base, name, choice);
            }
        }
    }
    println!(
        "Goals are for kraftlog, not for your disk. Ratio: lower is better for durations, higher is better for speeds."
    );
    table.publish();
    ExitCode::SUCCESS
}
