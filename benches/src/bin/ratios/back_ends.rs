//! The rows that compare a back end with the portable one. Both sides run the same code of the engine.
//!
//! - *Start* creates eight directories on one disk, and a `meta.properties` in each. *Learn the cluster id*
//!   replaces these files.
//! - *Open* and *fetches* use a closed log with segments of 2 MiB and snapshots of 64 KiB. Each fetch reads
//!   another segment. With `uring`, a fetch of 1024 KiB makes eight calls through the ring.
//! - For *cold* rows, `fadvise` removes the content of all files from the page cache. Their inodes stay in memory.

use crate::appends::{Client, ROUNDS};
use crate::rows::QUIET;
use crate::table::{Goal, Table, Unit};
use kraftlog::bare_log::Isolation;
use kraftlog::{LogConfig, Offset};
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::input::{self, Records, SMALL_BATCH_BYTES};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::must;
use kraftlog_benches::subject::Subject;
use kraftlog_benches::{bare, clients, swap};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_io::BackendChoice::{self, Auto, Portable};
use std::path::Path;
use tempfile::TempDir;

const DIRS: usize = 8;
/// Segments, and also snapshots, of the log that is opened.
const FILES: usize = 200;
const FETCHES: usize = 32;
/// Snapshots are measured on this number of new logs of each side, because the place of a file changes their time.
const LOGS: usize = 4;

/// Work with one operation in flight.
pub(crate) fn one_by_one(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let goal = Goal::AtMost(if choice == Auto { 1.05 } else { 1.4 });
    let if_auto = if choice == Auto { goal } else { Goal::None };
    let rounds = table.rounds(ROUNDS);

    for (what, bytes, client, goal) in [
        ("append 100 B, one thread that blocks", SMALL_BATCH_BYTES, Client::Thread, if_auto),
        ("append 100 B, one tokio task", SMALL_BATCH_BYTES, Client::Task, goal),
        ("append 4096 B, one tokio task", 4096, Client::Task, goal),
        ("append 100 B, 64 tasks", SMALL_BATCH_BYTES, Client::Tasks, goal),
        ("append 1 MiB, one tokio task", 1 << 20, Client::Task, goal),
    ] {
        let turn = |choice| client.turn(base, choice, bytes);
        table.add(what, backend, Unit::Time, goal, || {
            pairs::without_rests(rounds, || turn(choice), || turn(Portable))
        });
    }

    let (records, rounds) = (Records::topics(table.snapshot_bytes() / 2), table.rounds(6));
    table.add("write and verify a snapshot", backend, Unit::Time, goal, || {
        on_new_logs(base, choice, rounds, |log| {
            log.append_durably(input::batch_of(512));
            clock::rest(QUIET);
            let (spent, written) = clock::once(|| log.write_checkpoint(&records));
            must(std::fs::remove_file(&written.path), &written.path);
            spent
        })
    });
}

/// Work with several operations in flight.
pub(crate) fn together(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let rounds = table.rounds(30);
    let mut add = |what: String, most, side: &dyn Fn(BackendChoice) -> Spent| {
        let of_ring = if what.contains("warm fetches of 1024") { Goal::AtMost(1.15) } else { Goal::None };
        let goal = if choice == Auto { Goal::AtMost(most) } else { of_ring };
        table.add(what, backend, Unit::Time, goal, || {
            Pairs::of(&pairs::in_turn(rounds, || side(choice), || side(Portable)))
        });
    };
    add(format!("start with {DIRS} empty directories"), 0.9, &|choice| {
        swap::start_broker(new_dir(base).path(), DIRS, choice).0
    });
    add(format!("learn the cluster id with {DIRS} directories"), 0.9, &|choice| {
        swap::by_node(new_dir(base).path(), DIRS, choice)
    });
    let dir = log_of_many_files(base);
    let open = |choice| Subject::open_with(dir.path(), choice, small_segments());
    let on_open_log = |choice, work: &dyn Fn(&Subject) -> Spent| {
        let log = open(choice);
        let spent = work(&log);
        log.close();
        spent
    };
    for (state, is_cold, most) in [("cold", true, 0.8), ("warm", false, 1.05)] {
        let prepare = || {
            if is_cold {
                forget_all(dir.path())
            }
        };
        add(format!("{state} open, {FILES} segments and {FILES} snapshots"), most, &|choice| {
            prepare();
            let (spent, log) = clock::once(|| open(choice));
            log.close();
            spent
        });
        for kib in [16, 1024] {
            add(format!("{FETCHES} {state} fetches of {kib} KiB at once"), most, &|choice| {
                on_open_log(choice, &|log| {
                    prepare();
                    clock::once(|| fetch_at_once(log, kib << 10)).0
                })
            });
        }
    }
    add("warm scan of the log".to_owned(), 1.05, &|choice| {
        on_open_log(choice, &|log| clock::once(|| log.read_all()).0)
    });
}

fn on_new_logs(base: &Path, choice: BackendChoice, rounds: usize, side: impl Fn(&Subject) -> Spent) -> Pairs {
    let mut times = Vec::new();
    for _ in 0..LOGS {
        let dir = new_dir(base);
        let (ours, portable) =
            (Subject::create(dir.path(), "ours", choice), Subject::create(dir.path(), "portable", Portable));
        times.extend(pairs::in_turn(rounds, || side(&ours), || side(&portable)));
        ours.close();
        portable.close();
    }
    Pairs::of(&times)
}

fn small_segments() -> LogConfig {
    let mut config = LogConfig::default();
    (config.segment_bytes_max, config.clean_every_ms) = (2 << 20, 0);
    config
}

/// A closed log with [`FILES`] segments of 2 MiB, and a snapshot of 64 KiB for each.
fn log_of_many_files(base: &Path) -> TempDir {
    let (dir, batch, records) = (new_dir(base), input::batch_of(4096), Records::topics(64 << 10));
    let log = Subject::lead(dir.path(), Portable, small_segments());
    for _ in 0..FILES {
        (1..(2 << 20) / batch.len()).for_each(|_| drop(log.append(batch.clone())));
        log.append_durably(batch.clone());
        log.write_checkpoint(&records);
    }
    assert_eq!(log.log().snapshots().len(), FILES);
    log.close();
    dir
}

/// Followers at different places of the log, each a quarter into a segment.
fn fetch_at_once(log: &Subject, bytes_max: usize) {
    let per_segment = log.end_offset().0 / FILES as i64;
    clients::tasks(FETCHES, |follower| async move {
        let from = Offset((follower * FILES / FETCHES) as i64 * per_segment + per_segment / 4);
        let read = log.log().read(from, Isolation::Uncommitted, bytes_max).await;
        assert!(read.is_ok_and(|read| read.bytes.len() > bytes_max / 2), "too few bytes at {from}");
    });
}

/// Removes all files of a log from the page cache.
fn forget_all(dir: &Path) {
    let dir = dir.join(METADATA_PARTITION_DIR);
    must(std::fs::read_dir(&dir), &dir).for_each(|entry| bare::forget(&must(entry, &dir).path()));
}

fn new_dir(base: &Path) -> TempDir {
    must(tempfile::tempdir_in(base), base)
}
