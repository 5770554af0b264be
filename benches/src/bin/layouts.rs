//! Measures durable appends to files that get their space in different ways, relative to a file that `fallocate` has extended.
//!
//! ```text
//! cargo run --release -p kraftlog-benches --bin layouts -- DIR...     one row for each directory and size
//! ```
//!
//! It uses plain system calls only. The table in `io/src/file_system.rs` is based on these results. `benches/file-systems` runs it on
//! several file systems.
//!
//! Lower is better. The default layout of the log follows from the results:
//!
//! - On ext4 and xfs, appends to blocks that already have zeros are faster. So the log writes zeros before it
//!   needs the space.
//! - Some groups get only reserved blocks: those above 512 KiB, those above 64 KiB for which no zeros are
//!   ready, and all groups on other file systems. btrfs writes each change to a new place, so zeros do not
//!   help there.
//!
//! The log does not use two other methods, and this program does not measure them:
//!
//! - Direct writes (`O_DIRECT`) gain little over buffered writes to zeroed blocks. Through io_uring, they may
//!   restart a virtual machine.
//! - `FALLOC_FL_WRITE_ZEROES` of Linux 6.17 needs support by the disk.

use kraftlog_benches::bare::{BareLog, Layout};
use kraftlog_benches::guard::{Guard, MOVED};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::{self, must};
use kraftlog_io::FileSystem;
use std::path::{Path, PathBuf};

/// Most pairs of bursts for one value.
const ROUNDS: usize = 100;
/// Appends in one burst.
const BURST: usize = 16;

fn main() {
    let mut dirs: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    if dirs.is_empty() {
        dirs.push(place::beside_program());
    }
    println!("| file system | append | reserved file | growing file | zeroed blocks |");
    println!("| --- | ---: | ---: | ---: | ---: |");
    for dir in dirs {
        let base = must(tempfile::tempdir_in(&dir), &dir);
        let mut guard = Guard::new(base.path());
        for bytes in [512, 4096] {
            print_row(&mut guard, base.path(), bytes);
        }
    }
}

fn print_row(guard: &mut Guard, base: &Path, bytes: usize) {
    let mut reserved = Vec::new();
    let mut value = |layout| {
        let (pairs, moved) = guard.watch_until_valid(|| compare(base, bytes, layout));
        reserved.push(pairs.theirs.wall.as_secs_f64() * 1e6);
        let note = if moved > MOVED { " (not valid: the speed of the disk changed)" } else { "" };
        format!("{:.2}{note}", pairs.ratio)
    };
    let growing = value(Layout::Growing);
    let zeroed = value(Layout::Zeroed);
    let (name, reserved) = (must(FileSystem::at(base), base).name, pairs::median(reserved));
    println!("| {name} | {bytes} B | {reserved:.0} us | {growing} | {zeroed} |");
}

/// Compares a file with one that is extended by `fallocate`.
fn compare(base: &Path, bytes: usize, layout: Layout) -> Pairs {
    let append = vec![0x6b; bytes];
    let burst = |log: &mut BareLog| {
        (0..BURST).for_each(|_| log.append(&append));
        BURST
    };
    let dir = must(tempfile::tempdir_in(base), base);
    let mut one = BareLog::create(&dir.path().join("one"), layout);
    let mut reserved = BareLog::create(&dir.path().join("reserved"), Layout::Extended);
    pairs::alternate(ROUNDS, || (), |()| burst(&mut one), |()| burst(&mut reserved))
}
