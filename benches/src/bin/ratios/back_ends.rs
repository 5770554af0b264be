//! The rows that compare a back end with the portable one. Both sides run the same code of the engine.

use crate::rows::{BURST, CLIENTS, Client, EACH, QUIET};
use crate::table::{Goal, Table, Unit};
use kraftlog::node::{LearnedClusterId, Node, NodeConfig, StartOptions};
use kraftlog::{Isolation, LogConfig, Offset};
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::input::{self, Records};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::must;
use kraftlog_benches::subject::Subject;
use kraftlog_benches::{bare, clients};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_io::BackendChoice::{self, Auto, Portable};
use std::path::Path;
use tempfile::TempDir;

const DIRS: usize = 8;
const CLUSTER_ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
/// Segments, and also snapshots, of the log that is opened.
const FILES: usize = 200;
const FETCHES: usize = 32;
/// Writes are measured on this number of new logs of each side, because the place of a file changes their time.
const LOGS: usize = 4;

/// Work with one operation in flight.
pub(crate) fn one_by_one(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let goal = Goal::AtMost(if choice == Auto { 1.05 } else { 1.4 });
    let if_auto = if choice == Auto { goal } else { Goal::None };
    let rounds = table.rounds(16);
    for (what, bytes, burst, client, goal) in [
        ("append 512 B, one thread that blocks", 512, BURST, Client::Thread, if_auto),
        ("append 512 B, one tokio task with a watch", 512, BURST, Client::Task, goal),
        ("append 4096 B, one tokio task with a watch", 4096, BURST, Client::Task, goal),
        ("append 512 B, 64 tasks", 512, CLIENTS * EACH, Client::Tasks, goal),
        ("append 1 MiB, one tokio task with a watch", 1 << 20, 4, Client::Task, goal),
    ] {
        let batch = input::batch_of(bytes);
        let append = |log: &Subject| {
            let batches = vec![batch.clone(); burst];
            clock::each(|| {
                client.append(log, batches);
                burst
            })
        };
        table.add(what, backend, Unit::Time, goal, || on_new_logs(base, choice, rounds, append));
    }
    let (records, rounds) = (Records::topics(table.snapshot_bytes() / 2), table.rounds(6));
    table.add("write and verify a snapshot", backend, Unit::Time, goal, || {
        on_new_logs(base, choice, rounds, |log| {
            log.append_durably(input::batch_of(512));
            clock::rest(QUIET);
            let (spent, written) = timed(|| log.write_checkpoint(&records));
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
    add(format!("start with {DIRS} empty directories"), 0.9, &|choice| start(new_dir(base).path(), choice).0);
    add(format!("learn the cluster id with {DIRS} directories"), 0.9, &|choice| {
        let dir = new_dir(base);
        let (_, node) = start(dir.path(), choice);
        let learned = LearnedClusterId::Record { cluster_id: CLUSTER_ID.to_owned(), offset: Offset(3) };
        timed(|| must(node.learn_cluster_id_blocking(&learned), dir.path())).0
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
            let (spent, log) = timed(|| open(choice));
            log.close();
            spent
        });
        for kib in [16, 1024] {
            add(format!("{FETCHES} {state} fetches of {kib} KiB at once"), most, &|choice| {
                on_open_log(choice, &|log| {
                    prepare();
                    timed(|| fetch_at_once(log, kib << 10)).0
                })
            });
        }
    }
    add("warm scan of the log".to_owned(), 1.05, &|choice| {
        on_open_log(choice, &|log| timed(|| log.read_all()).0)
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

/// Starts a broker that does not know its cluster.
fn start(dir: &Path, choice: BackendChoice) -> (Spent, Node) {
    let dirs: Vec<String> = (0..DIRS).map(|number| format!("{}/{number}", dir.display())).collect();
    let properties = [
        ("process.roles", "broker"),
        ("node.id", "1"),
        ("listeners", "PLAINTEXT://localhost:9092"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("log.dirs", &dirs.join(",")),
    ];
    let config = must(NodeConfig::from_properties(&properties.into_iter().collect()), dir);
    let mut options = StartOptions::default();
    options.backend = choice;
    timed(|| must(Node::start_with_blocking(config, options), dir))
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

fn timed<T>(work: impl FnOnce() -> T) -> (Spent, T) {
    let mut result = None;
    let spent = clock::each(|| {
        result = Some(work());
        1
    });
    (spent, result.expect("the work has run"))
}

fn new_dir(base: &Path) -> TempDir {
    must(tempfile::tempdir_in(base), base)
}
