//! Logs of different sizes: open, replay, and append.
//!
//! - *Append*: the logs of all sizes are open at the same time, and take turns with 16 appends each.
//! - *Open* reads the indexes, which have about a thousandth of the size of the log. It also reads the first
//!   and last bytes of each snapshot.
//! - *Open after a kill*: another process appends up to 32 MiB, and ends without closing the log. Open reads
//!   these appends twice.

use crate::BACKEND;
use crate::grid::{Cells, Grid, size, speed, time};
use kraftlog::bare_log::{Replayed, Ticket};
use kraftlog::{LogConfig, Offset};
use kraftlog_benches::guard::Guard;
use kraftlog_benches::pairs::{median, quantile};
use kraftlog_benches::place::must;
use kraftlog_benches::subject::Subject;
use kraftlog_benches::{clock, input, process};
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// Internal command of this program: appends to a log and ends without closing it.
pub(crate) const FILL: &str = "fill";
/// Size of the batches that fill a log.
const BATCH_BYTES: usize = 4096;
/// Number of bytes that wait for the disk at most, while a log is filled.
const WAITING_BYTES: u64 = 16 << 20;
/// What is appended before a kill: at most this, and at most a quarter of the log.
const BEFORE_KILL: u64 = 32 << 20;
/// How often a log is killed and opened.
const RESTARTS: usize = 3;
/// Number of appends to a log before the next log has its turn.
const BURST: usize = 16;

pub(crate) fn measure(guard: &mut Guard, base: &Path, is_quick: bool) -> Grid {
    let mut grid = Grid::new("size of the log");
    let sizes = sizes(is_quick);
    let dirs: Vec<TempDir> = sizes.iter().map(|_| must(tempfile::tempdir_in(base), base)).collect();
    for ((name, bytes), dir) in sizes.iter().zip(&dirs) {
        let path = dir.path();
        fill(path, *bytes);
        grid.add(name, guard.watch_until_valid(|| restarts(path, *bytes)));
        grid.add(name, guard.watch_until_valid(|| replay(path)));
    }
    // All logs are open, and have their turns one after the other, so that the speed of the disk is the same for all.
    let logs: Vec<Subject> = dirs.iter().map(|dir| lead(dir.path())).collect();
    let rounds = if is_quick { 10 } else { 100 };
    for (batch_bytes, whats) in [
        (512, ["append 512 B, median", "append 512 B, p99", "append 512 B, CPU time"]),
        (4096, ["append 4096 B, median", "append 4096 B, p99", "append 4096 B, CPU time"]),
    ] {
        let (all, moved) = guard.watch_until_valid(|| appends(&logs, batch_bytes, rounds));
        for ((name, _), Appends { wall, cpu }) in sizes.iter().zip(all) {
            let results = [median(wall.clone()), quantile(wall, 99), median(cpu)];
            grid.add(name, (whats.into_iter().zip(results.map(time)).collect(), moved));
        }
    }
    logs.into_iter().for_each(Subject::close);
    grid
}

fn lead(path: &Path) -> Subject {
    Subject::lead(path, BACKEND, LogConfig::default())
}

/// The sizes of the logs, with their names.
fn sizes(is_quick: bool) -> Vec<(&'static str, u64)> {
    let all = [("1 MiB", 1 << 20), ("64 MiB", 64 << 20), ("1 GiB", 1 << 30), ("4 GiB", 4 << 30)];
    all[..if is_quick { 2 } else { 4 }].to_vec()
}

/// Another process appends `bytes` bytes to the log and dies.
fn fill(path: &Path, bytes: u64) {
    let program = must(std::env::current_exe(), path);
    let status = must(Command::new(program).arg(FILL).arg(path).arg(bytes.to_string()).status(), path);
    assert!(status.success(), "{}: the log was not filled: {status}", path.display());
}

/// What the other process does.
pub(crate) fn fill_and_die(path: &Path, bytes: u64) -> ! {
    let (log, batch) = (lead(path), input::batch_of(BATCH_BYTES));
    let (mut left, each) = (bytes.div_ceil(batch.len() as u64), WAITING_BYTES / batch.len() as u64);
    while left > 0 {
        let now = left.min(each);
        let tickets: Vec<Ticket> = (0..now).map(|_| log.append(batch.clone())).collect();
        if let Some(ticket) = tickets.last() {
            must(ticket.durable_blocking(), path);
        }
        left -= now;
    }
    // Nothing is dropped, so the log is not closed.
    std::process::exit(0)
}

/// Opens the log after a kill, and after a clean close.
fn restarts(path: &Path, bytes: u64) -> Cells {
    let (mut killed, mut closed) = (Vec::new(), Vec::new());
    let (mut read_killed, mut read_closed) = (0, 0);
    for _ in 0..RESTARTS {
        fill(path, BEFORE_KILL.min(bytes / 4));
        for (times, most_read) in [(&mut killed, &mut read_killed), (&mut closed, &mut read_closed)] {
            let mut log = None;
            let (time, read) =
                process::bytes_read(|| clock::time(|| log = Some(Subject::open(path, BACKEND))));
            log.into_iter().for_each(Subject::close);
            times.push(time.as_secs_f64());
            *most_read = read.max(*most_read);
        }
    }
    vec![
        ("open after a clean close", time(median(closed))),
        ("open after a clean close, bytes read", size(read_closed)),
        ("open after a kill", time(median(killed))),
        ("open after a kill, bytes read", size(read_killed)),
    ]
}

/// Replays the log from its first record on.
fn replay(path: &Path) -> Cells {
    let subject = Subject::open(path, BACKEND);
    let log = subject.log();
    log.update_high_watermark(log.end_offset());
    let mut bytes = 0;
    let (time, memory) = process::peak_memory(|| {
        clock::time(|| {
            let mut replay = log.replay(Some(Offset(0)));
            while let Replayed::Batch(batch) = must(replay.next_blocking(), path) {
                let records =
                    must(batch.records(), path).map(|record| must(record, path).payload().len() as u64);
                bytes += std::hint::black_box(records.sum::<u64>());
            }
        })
    });
    subject.close();
    vec![("replay the log", speed(bytes, time)), ("replay the log, memory of the process", size(memory))]
}

/// Durations in seconds.
#[derive(Clone, Default)]
struct Appends {
    /// Of each append.
    wall: Vec<f64>,
    /// Of one append, for each burst.
    cpu: Vec<f64>,
}

/// Appends to each log in turn.
fn appends(logs: &[Subject], batch_bytes: usize, rounds: usize) -> Vec<Appends> {
    let batch = input::batch_of(batch_bytes);
    let mut all = vec![Appends::default(); logs.len()];
    for _ in 0..rounds {
        for (log, Appends { wall, cpu }) in logs.iter().zip(&mut all) {
            let batches = vec![batch.clone(); BURST];
            let burst = clock::each(|| {
                let each = batches.into_iter().map(|batch| clock::time(|| log.append_durably(batch)));
                wall.extend(each.map(|time| time.as_secs_f64()));
                BURST
            });
            cpu.push(burst.cpu.as_secs_f64());
            clock::rest(clock::REST_AFTER_BURST);
        }
    }
    all
}
