//! Names the tests that this machine cannot run.
//!
//! A Rust test cannot become "ignored" while it runs. If it returns early, the harness says `ok` and hides what it printed. So a test
//! calls [`not_run!`], and its program lists these tests on standard error, below the result of the harness. `tests/all` collects the lists.
//! cargo-nextest hides that output, too. So the list is also appended to the file `KRAFTLOG_NOT_RUN`, if that is set.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Arguments;
use std::fs::File;
use std::io::Write;
use std::sync::{Mutex, PoisonError};

/// If more tests of one process have the same reasons, they share a line. Without io_uring, hundreds do.
const LINES_PER_REASON_MAX: usize = 5;

/// The reasons of each test.
static NOT_RUN: Mutex<BTreeMap<String, BTreeSet<String>>> = Mutex::new(BTreeMap::new());

unsafe extern "C" {
    safe fn atexit(function: extern "C" fn()) -> std::ffi::c_int;
}

/// Says why this test, or a part of it, cannot run here. Takes the arguments of `format!`. Call it on the thread of the test, whose name
/// is that of the test.
#[macro_export]
macro_rules! not_run {
    ($($reason:tt)+) => {
        $crate::record(format_args!($($reason)+))
    };
}

/// The work of [`not_run!`].
pub fn record(reason: Arguments<'_>) {
    let reason = reason.to_string().split_whitespace().collect::<Vec<_>>().join(" ");
    let test = std::thread::current().name().unwrap_or("(unnamed)").to_owned();
    let mut tests = NOT_RUN.lock().unwrap_or_else(PoisonError::into_inner);
    if tests.is_empty() {
        assert_eq!(atexit(print_list), 0, "the list of tests that did not run cannot be registered");
    }
    tests.entry(test).or_default().insert(reason);
}

extern "C" fn print_list() {
    let tests = NOT_RUN.lock().unwrap_or_else(PoisonError::into_inner);
    let lines = lines(&tests);

    // At the exit, nobody is left to hear of an error.
    let text = format!("{} of these tests did not run, or only in part:\n{lines}\n", tests.len());
    let _ = std::io::stderr().write_all(text.as_bytes());

    if let Some(path) = std::env::var_os("KRAFTLOG_NOT_RUN") {
        let file = File::options().append(true).create(true).open(path);
        let _ = file.and_then(|mut file| file.write_all(lines.as_bytes()));
    }
}

fn lines(tests: &BTreeMap<String, BTreeSet<String>>) -> String {
    let mut by_reasons: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (test, reasons) in tests {
        let reasons = Vec::from_iter(reasons.iter().map(String::as_str)).join("; ");
        by_reasons.entry(reasons).or_default().push(test);
    }

    let mut lines = String::new();
    for (reasons, tests) in by_reasons {
        if tests.len() > LINES_PER_REASON_MAX {
            lines += &format!("not run: {} tests, such as {}: {reasons}\n", tests.len(), tests[0]);
        } else {
            lines.extend(tests.iter().map(|test| format!("not run: {test}: {reasons}\n")));
        }
    }
    lines
}
