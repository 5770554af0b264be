//! Measures the survey of a broker and the fit of a cluster, and fails if one is above its limit.
//!
//! ```text
//! cargo run --release -p kraftlog-benches --bin restore              both
//! cargo run --release -p kraftlog-benches --bin restore -- fit       one part: survey or fit
//! ```
//!
//! A survey may read at most 1 MiB of a replica, and ten times the replicas may take at most 13 times as long.
//! The fit must need less than 1 GiB of memory.

mod fit;
mod survey;

use std::process::ExitCode;

fn main() -> ExitCode {
    // The fit comes first, so that its memory has nothing of the other part.
    let is_within = match Vec::from_iter(std::env::args().skip(1)).join(" ").as_str() {
        "" => fit::measure() & survey::measure(),
        "fit" => fit::measure(),
        "survey" => survey::measure(),
        _ => {
            eprintln!("usage: restore [survey | fit]");
            return ExitCode::from(2);
        }
    };
    if is_within { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
