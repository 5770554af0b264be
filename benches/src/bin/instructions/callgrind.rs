//! Runs one kind of work under callgrind, in a process of its own.

use kraftlog_benches::place::{beside_program, must};
use std::path::PathBuf;
use std::process::Command;

/// The argument with which this program runs one kind of work.
pub(crate) const RUN: &str = "--run";

/// Why instructions cannot be counted on this machine, or `None` if they can.
pub(crate) fn obstacle() -> Option<&'static str> {
    #[cfg(target_arch = "x86_64")]
    let is_known_cpu = std::arch::is_x86_feature_detected!("avx2");
    #[cfg(not(target_arch = "x86_64"))]
    let is_known_cpu = false;
    if !is_known_cpu {
        return Some("the baseline is for x86-64 with AVX2");
    }
    let valgrind = Command::new("valgrind").arg("--version").output();
    valgrind.is_err().then_some("valgrind is not installed")
}

/// The file with the details of the last run, for `callgrind_annotate`.
pub(crate) fn details(name: &str) -> PathBuf {
    beside_program().join(format!("instructions-{}.callgrind", name.replace(' ', "-")))
}

/// Number of instructions of each counted step of this work.
///
/// # Panics
/// If the work fails, or callgrind does.
pub(crate) fn instructions(name: &str) -> Vec<u64> {
    let details = details(name);
    let program = must(std::env::current_exe(), "this program".as_ref());
    let output = Command::new("valgrind")
        .args(["--tool=callgrind", "--toggle-collect=*::counted*"])
        .args(["--dump-after=instructions::counting::counted", "--combine-dumps=yes"])
        .arg(format!("--callgrind-out-file={}", details.display()))
        .arg(&program)
        .args([RUN, name])
        // Large buffers always get new memory. Otherwise, how much `calloc` must clear depends on what was freed before.
        .env("MALLOC_MMAP_THRESHOLD_", "131072")
        .output();
    let output = must(output, "valgrind".as_ref());
    assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
    let text = must(std::fs::read_to_string(&details), &details);
    let totals = text.lines().filter_map(|line| line.strip_prefix("totals: ")?.parse().ok());
    let steps = Vec::from_iter(totals.filter(|total| *total > 0));
    assert!(!steps.is_empty(), "{name}: callgrind counted nothing; see {}", details.display());
    steps
}
