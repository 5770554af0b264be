//! Snapshot tests: what each command prints, and its exit status.
//!
//! `transcripts/NAME.txt` has commands and their output; `transcript.rs` describes its lines. `NAME.json.txt` has the output of
//! the same commands with `--output json`. `options.txt` has the options of each command.
//!
//! # Renew a snapshot
//!
//! To add a run, write its line into `NAME.txt`. After that, or after an intended change, record the output again:
//!
//! ```sh
//! SNAPSHOTS=overwrite cargo test --workspace --test behaviour -- released_output
//! ```
//!
//! Read the difference, and give its reason in the commit. An option, an exit status, a key in JSON, or a line that the user docs show
//! changes only where users gain, with its upgrade step in the changelog. With `KRAFTLOG_BIN`, the tests use another binary.

mod options;
mod redaction;
mod scene;
mod transcript;

use crate::manual::commands;
use std::path::{Path, PathBuf};

/// One test for each transcript.
macro_rules! transcripts {
    ($($name:ident),* $(,)?) => {
        const TRANSCRIPTS: &[&str] = &[$(stringify!($name)),*];

        mod is_unchanged_for {
            $(#[test]
            fn $name() {
                super::transcript::check(stringify!($name));
            })*
        }
    };
}

transcripts![
    backup,
    bench,
    check_start,
    demo,
    diff,
    dump,
    format,
    history,
    info,
    observe,
    repair,
    restore,
    restore_join,
    restore_surveys,
    revert,
    shell,
    small_commands,
    verify,
];

#[test]
fn every_command_has_a_snapshot() {
    let read = |name| std::fs::read_to_string(file(&format!("transcripts/{name}.txt"))).unwrap();
    let all = String::from_iter(TRANSCRIPTS.iter().map(read));
    let recorded =
        Vec::from_iter(all.lines().filter_map(|line| line.strip_prefix("$ kraftlog ")?.split(' ').next()));

    for command in commands() {
        assert!(recorded.contains(&command.as_str()), "no transcript runs {command}");
    }
}

#[test]
fn every_transcript_has_a_test() {
    for entry in std::fs::read_dir(file("transcripts")).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        assert!(TRANSCRIPTS.contains(&name.split('.').next().unwrap()), "no test reads {name}");
    }
}

/// A file beside this one.
fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/behaviour/released_output").join(name)
}
