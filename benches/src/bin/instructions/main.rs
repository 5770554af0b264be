//! Counts the instructions of decoding, encoding, and appending, and compares them with `benches/instructions.json`.
//!
//! ```text
//! cargo run --release -p kraftlog-benches --bin instructions                  fails if a count is more than 10 % higher
//! cargo run --release -p kraftlog-benches --bin instructions -- --save        writes the file
//! cargo run --release -p kraftlog-benches --bin instructions -- --may-skip    does not fail where counting is not possible
//! ```
//!
//! Each kind of work runs in a process of its own, under callgrind. It counts instructions of the program, not those of the
//! kernel, and shows the same CPU to the program on every machine with AVX2. So the counts do not depend on the speed or load
//! of a machine.
//!
//! On a machine that is not x86-64 with AVX2, the check is reported as not run. Another version of Rust or of
//! the C library (its `memcpy`) may give other counts.
//!
//! The counts named *commit and load* are for an only voter with 10,000 partitions. In *commit and read*, it
//! also runs the loop of a broker. The program also fails if a record of any type needs more than four times as
//! many instructions beside 100,000 of its kind as beside 1,000.

mod baseline;
mod callgrind;
mod counting;
mod leader;
mod work;

use baseline::Baseline;
use kraftlog_benches::crowd;
use std::process::ExitCode;
use work::{SIZES, WORKS};

/// How much a count may be above the baseline.
const PERCENT_MAX: f64 = 10.0;
const SAVE: &str = "cargo run --release -p kraftlog-benches --bin instructions -- --save";

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => compare_or(ExitCode::from(3)),
        ["--may-skip"] => compare_or(ExitCode::SUCCESS),
        ["--save"] => save(),
        [callgrind::RUN, name] => {
            let (_, work) =
                WORKS.iter().chain(&SIZES).find(|(known, _)| *known == name).expect("a known name");
            work();
            ExitCode::SUCCESS
        }
        _ => {
            eprintln!("usage: instructions [--save | --may-skip]");
            ExitCode::from(2)
        }
    }
}

/// Counts everything and prints each result. `not_run` is the exit code where this is not possible.
fn compare_or(not_run: ExitCode) -> ExitCode {
    if let Some(obstacle) = callgrind::obstacle() {
        println!("not run: count of instructions ({obstacle})");
        return not_run;
    }
    let baseline = Baseline::read();
    let (mut higher, mut lower) = (0, 0);
    for (name, _) in WORKS {
        let now: u64 = callgrind::instructions(name).iter().sum();
        let Some(before) = baseline.count(name) else {
            println!("{name}: {} instructions, and no baseline", grouped(now));
            higher += 1;
            continue;
        };
        let percent = (now as f64 / before as f64 - 1.0) * 100.0;
        println!("{name}: {} instructions, baseline {}, {percent:+.1} %", grouped(now), grouped(before));
        if percent > PERCENT_MAX {
            println!("  too many; to see where: callgrind_annotate {}", callgrind::details(name).display());
            higher += 1;
        }
        lower += usize::from(percent < -PERCENT_MAX);
    }
    if higher + lower > 0 {
        if let Some((before, now)) = baseline.other_compiler() {
            println!("The baseline is from {before}, this program from {now}.");
        }
        println!("If the new counts are intended, save them: {SAVE}");
    }

    let is_level = compare_sizes();
    if higher == 0 && is_level { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// False if a type of record costs too much in a large cluster.
fn compare_sizes() -> bool {
    let [small, large] = SIZES.map(|(name, _)| callgrind::instructions(name));
    let types = crowd::type_names();
    assert_eq!([small.len(), large.len()], [types.len(); 2], "each record is counted alone");

    let mut is_level = true;
    for (name, (small, large)) in types.into_iter().zip(small.into_iter().zip(large)) {
        println!("{name}: {} instructions beside 1,000, {} beside 100,000", grouped(small), grouped(large));
        if large > crowd::FACTOR_MAX * small {
            println!("  more than {} times as many", crowd::FACTOR_MAX);
            is_level = false;
        }
    }
    is_level
}

/// Replaces the baseline.
fn save() -> ExitCode {
    if let Some(obstacle) = callgrind::obstacle() {
        println!("not saved: {obstacle}");
        return ExitCode::FAILURE;
    }
    let counts = WORKS.into_iter().map(|(name, _)| {
        let now: u64 = callgrind::instructions(name).iter().sum();
        println!("{name}: {} instructions", grouped(now));
        (name.to_owned(), now)
    });
    Baseline::new(counts.collect()).write();
    ExitCode::SUCCESS
}

/// A number with a comma before each group of three digits.
fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}
