//! Measures how the cost of each operation grows with the size of the log.
//!
//! ```text
//! cargo run --release -p kraftlog-benches --bin growth                 everything, about eight minutes and 10 GB of disk space
//! cargo run --release -p kraftlog-benches --bin growth -- --quick      a first look with small sizes
//! cargo run --release -p kraftlog-benches --bin growth -- logs         some parts only
//! cargo run --release -p kraftlog-benches --bin growth -- soak 600     a quorum under full load for 600 s
//! ```
//!
//! The values in a row should stay level, or grow with the number of bytes that the operation must read or
//! write. *Bytes read* includes reads from the page cache, which has all files. *Memory* is the peak of the
//! whole process, with the code of the bench.

mod checkpoints;
mod grid;
mod logs;
mod repairs;
mod soak;

use grid::Grid;
use kraftlog_benches::guard::Guard;
use kraftlog_benches::place;
use kraftlog_io::BackendChoice;
use std::path::Path;
use std::process::ExitCode;

/// The back end that is chosen by default. The costs that grow are not those of a system call.
const BACKEND: BackendChoice = BackendChoice::Portable;

/// Measures one part.
type Measure = fn(&mut Guard, &Path, bool) -> Grid;

const PARTS: [(&str, Measure); 3] =
    [("logs", logs::measure), ("checkpoints", checkpoints::measure), ("repairs", repairs::measure)];

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    if let [word, path, bytes] = &words[..]
        && word == logs::FILL
    {
        logs::fill_and_die(Path::new(path), place::must(bytes.parse(), Path::new(bytes)));
    }
    if let [word, seconds] = &words[..]
        && word == "soak"
        && let Ok(seconds @ soak::SECONDS_MIN..) = seconds.parse()
    {
        return soak::run(seconds);
    }

    let is_quick = words.iter().any(|word| word == "--quick");
    let wanted: Vec<_> = PARTS.iter().filter(|part| words.iter().any(|word| word == part.0)).collect();
    if words.len() != wanted.len() + usize::from(is_quick) {
        eprintln!("usage: growth [--quick] [{}]", PARTS.map(|part| part.0).join("] ["));
        eprintln!("   or: growth soak SECONDS (at least {})", soak::SECONDS_MIN);
        return ExitCode::from(2);
    }
    let wanted = if wanted.is_empty() { PARTS.iter().collect() } else { wanted };
    let dir = place::fresh(place::beside_program());
    let mut guard = Guard::new(dir.path());
    for (part, measure) in wanted {
        let grid = measure(&mut guard, dir.path(), is_quick);
        println!("\n{}", grid.markdown());
        if !grid.is_valid() {
            println!(
                "{part}: not valid, because the speed of the disk changed too often; run this part again"
            );
        }
    }
    ExitCode::SUCCESS
}
