//! Measures how the cost of each operation grows with the size of the log, and writes it to `docs/performance.md`.
//!
//! ```text
//! cargo run --release -p kraftlog-benches --bin growth                 everything, about eight minutes and 10 GB of disk space
//! cargo run --release -p kraftlog-benches --bin growth -- --quick      a first look with small sizes
//! cargo run --release -p kraftlog-benches --bin growth -- logs         some parts only
//! ```
//!
//! Each part writes its own section, except with `--quick`.

mod checkpoints;
mod grid;
mod listings;
mod logs;
mod repairs;

use grid::Grid;
use kraftlog_benches::guard::Guard;
use kraftlog_benches::{page, place};
use kraftlog_io::BackendChoice;
use std::path::Path;
use std::process::ExitCode;

/// The back end that is chosen by default. The costs that grow are not those of a system call.
const BACKEND: BackendChoice = BackendChoice::Portable;

/// Measures one part.
type Measure = fn(&mut Guard, &Path, bool) -> Grid;

/// The parts, with what an operator has to know about them.
const PARTS: [(&str, Measure, &str); 4] = [
    (
        "logs",
        logs::measure,
        "An append costs the same in a large log as in a small one.\n\
         A restart reads the indexes, which have about a thousandth of the size of the log. After a kill it also reads the \
         last appends twice, at most about 64 MiB of them.\n\
         Only a replay reads the complete log, and its memory does not grow with it.",
    ),
    (
        "checkpoints",
        checkpoints::measure,
        "Time and disk space of a snapshot grow with the number of its records. The memory does not: it stayed below 64 MiB for every size.",
    ),
    (
        "listings",
        listings::measure,
        "A directory may contain many snapshots, for example if cleaning is switched off. Open looks at the first and the last \
         bytes of each.",
    ),
    (
        "repairs",
        repairs::measure,
        "A repair, with its plan, and an undo sync each file that they change. The segments here are tiny, so only their number counts.\n\
         The goal is a factor of at most 13 for ten times the segments.\n\
         Command: `cargo run --release -p kraftlog-benches --bin growth -- repairs`.",
    ),
];

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    if let [word, path, bytes] = &words[..]
        && word == logs::FILL
    {
        logs::fill_and_die(Path::new(path), place::must(bytes.parse(), Path::new(bytes)));
    }
    let is_quick = words.iter().any(|word| word == "--quick");
    let wanted: Vec<_> = PARTS.iter().filter(|part| words.iter().any(|word| word == part.0)).collect();
    if words.len() != wanted.len() + usize::from(is_quick) {
        eprintln!("usage: growth [--quick] [{}]", PARTS.map(|part| part.0).join("] ["));
        return ExitCode::from(2);
    }
    let wanted = if wanted.is_empty() { PARTS.iter().collect() } else { wanted };
    let dir = place::fresh(place::beside_program());
    let mut guard = Guard::new(dir.path());
    for (part, measure, meaning) in wanted {
        let grid = measure(&mut guard, dir.path(), is_quick);
        if !grid.is_valid() {
            println!(
                "{part}: not valid, because the speed of the disk changed too often; run this part again"
            );
        } else if !is_quick {
            page::write_section(&format!("growth {part}"), &format!("{meaning}\n\n{}", grid.markdown()));
        }
    }
    ExitCode::SUCCESS
}
