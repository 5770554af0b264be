//! The measurements: for each row, what kraftlog does and what the plain system calls do.

use crate::table::{Goal, Table, Unit};
use kraftlog_benches::bare::{self, BareLog, Layout};
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::input::{self, Records};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::subject::{self, Subject, Swapper};
use kraftlog_benches::{clients, place};
use kraftlog_io::BackendChoice;
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// Number of appends of one client in one burst. The first one after a rest takes up to four times as long as the others, on both
/// sides, because the disk and the caches have to wake up.
pub(crate) const BURST: usize = 64;
/// Number of concurrent clients for group commit.
pub(crate) const CLIENTS: usize = 64;
/// Number of appends of each client in one burst.
pub(crate) const EACH: usize = 32;
/// Size of the replaced file, as of a `meta.properties` file.
const SMALL_FILE: &[u8] = &[b'k'; 122];

/// After this time without an append, a snapshot is written at full speed (`engine/src/lane/pace.rs`).
pub(crate) const QUIET: Duration = Duration::from_millis(1100);

/// Adds the rows of one part of the table for one back end.
pub(crate) type Measure = fn(&mut Table, &Path, &str, BackendChoice);

/// Who appends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Client {
    /// A thread that blocks.
    Thread,
    /// The same, and another thread reads each batch.
    ThreadAndFollower,
    /// A task of tokio, while the log is watched.
    Task,
    /// [`CLIENTS`] tasks, each with [`EACH`] batches.
    Tasks,
}

impl Client {
    pub(crate) fn append(self, log: &Subject, batches: Vec<Vec<u8>>) {
        match self {
            Client::Thread | Client::ThreadAndFollower => {
                batches.into_iter().for_each(|batch| log.append_durably(batch))
            }
            Client::Task => log.append_from_tokio(batches),
            Client::Tasks => {
                let mut batches = batches.into_iter();
                tasks(log, (0..CLIENTS).map(|_| batches.by_ref().take(EACH).collect()).collect());
            }
        }
    }
}

pub(crate) fn one_client(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let rounds = table.rounds(100);
    for (layout, goals) in
        [(Layout::Extended, [(512, 1.05), (4096, 0.7)]), (Layout::Growing, [(512, 0.75), (4096, 0.9)])]
    {
        let file = if layout == Layout::Extended { "reserved" } else { "growing" };
        for (bytes, goal) in goals {
            let what = format!("append {bytes} B (plain calls: {file} file)");
            table.add(what, backend, Unit::Time, Goal::AtMost(goal), || {
                appends(base, choice, layout, bytes, (BURST, rounds), Client::Thread)
            });
        }
    }
    table.add("append 4096 B, and a follower fetches", backend, Unit::Time, Goal::None, || {
        appends(base, choice, Layout::Extended, 4096, (BURST, rounds), Client::ThreadAndFollower)
    });
    for bytes in [512, 4096] {
        table.add(
            format!("append {bytes} B, one tokio task with a watch"),
            backend,
            Unit::Time,
            Goal::None,
            || appends(base, choice, Layout::Extended, bytes, (BURST, rounds), Client::Task),
        );
        table.add(format!("append {bytes} B after a rest"), backend, Unit::Time, Goal::None, || {
            appends(base, choice, Layout::Extended, bytes, (1, rounds), Client::Thread)
        });
    }
    for (bytes, burst, rounds) in [(1 << 20, 4, table.rounds(24)), (8 << 20, 1, table.rounds(16))] {
        let what = format!("append {} MiB (plain calls: reserved file)", bytes >> 20);
        table.add(what, backend, Unit::Bytes(bytes as u64), Goal::AtLeast(0.95), || {
            appends(base, choice, Layout::Extended, bytes, (burst, rounds), Client::Thread)
        });
    }
}

/// Compares our default layout with a bare file of `layout`.
fn appends(
    base: &Path,
    choice: BackendChoice,
    layout: Layout,
    bytes: usize,
    (burst, rounds): (usize, usize),
    client: Client,
) -> Pairs {
    let batch = input::batch_of(bytes);
    let dir = place::must(tempfile::tempdir_in(base), base);
    let ours = Subject::create(dir.path(), "ours", choice);
    let follower = (client == Client::ThreadAndFollower).then(|| ours.start_follower());
    let mut bare = BareLog::create(&dir.path().join("bare"), layout);
    let pairs = pairs::alternate(
        rounds,
        || vec![batch.clone(); burst],
        |batches| {
            client.append(&ours, batches);
            burst
        },
        |batches| {
            batches.iter().for_each(|batch| bare.append(batch));
            burst
        },
    );
    ours.close();
    if let Some(follower) = follower {
        assert!(follower.join().is_ok_and(|bytes| bytes > 0), "the follower has read nothing");
    }
    pairs
}

pub(crate) fn many_clients(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let rounds = table.rounds(24);
    for (bytes, goal) in [(512, Goal::AtLeast(10.0)), (4096, Goal::None)] {
        for (kind, goal, burst) in [("tasks", goal, tasks as Burst), ("threads", Goal::None, threads)] {
            let what = format!("append {bytes} B, {CLIENTS} {kind} (plain calls: 1)");
            table.add(what, backend, Unit::Rate, goal, || {
                let batch = input::batch_of(bytes);
                let dir = place::must(tempfile::tempdir_in(base), base);
                let ours = Subject::create(dir.path(), "ours", choice);
                let mut bare = BareLog::create(&dir.path().join("bare"), Layout::Extended);
                let pairs = pairs::alternate(
                    rounds,
                    || vec![vec![batch.clone(); EACH]; CLIENTS],
                    |batches| {
                        burst(&ours, batches);
                        CLIENTS * EACH
                    },
                    |_| {
                        (0..128).for_each(|_| bare.append(&batch));
                        128
                    },
                );
                ours.close();
                pairs
            });
        }
    }
}

/// Appends the batches of each client, all clients at the same time.
type Burst = fn(&Subject, Vec<Vec<Vec<u8>>>);

fn threads(ours: &Subject, batches: Vec<Vec<Vec<u8>>>) {
    let batches: Vec<_> = batches.into_iter().map(Mutex::new).collect();
    clients::threads(CLIENTS, |client| {
        let batches = std::mem::take(&mut *batches[client].lock().unwrap_or_else(PoisonError::into_inner));
        batches.into_iter().for_each(|batch| ours.append_durably(batch));
    });
}

fn tasks(ours: &Subject, batches: Vec<Vec<Vec<u8>>>) {
    let mut batches = batches.into_iter();
    clients::tasks(CLIENTS, |_| {
        let batches = batches.next().unwrap_or_default();
        async move {
            for batch in batches {
                ours.append_durably_as_task(batch).await;
            }
        }
    });
}

pub(crate) fn small_files(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let dir = place::must(tempfile::tempdir_in(base), base);
    let swapper = Swapper::start(&dir.path().join("ours"), SMALL_FILE, choice);
    let bare_path = dir.path().join("bare");
    let rounds = table.rounds(60);
    table.add("replace a file of 122 B", backend, Unit::Time, Goal::AtMost(1.1), || {
        pairs::alternate(
            rounds,
            || (),
            |()| {
                swapper.replace(4);
                4
            },
            |()| {
                (0..4).for_each(|_| bare::replace(&bare_path, SMALL_FILE));
                4
            },
        )
    });
}

/// The 99th percentile of the appends while a snapshot is written. Both sides write the same number of bytes beside their appends.
pub(crate) fn beside_a_snapshot(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let dir = place::must(tempfile::tempdir_in(base), base);
    let ours = Subject::create(dir.path(), "ours", choice);
    let mut bare = BareLog::create(&dir.path().join("bare"), Layout::Extended);
    let (bytes, batch) = (table.snapshot_bytes(), input::batch_of(4096));
    let records = Records::topics(bytes);
    // There is no snapshot of an empty log.
    ours.append_durably(batch.clone());
    let file_bytes = ours.write_checkpoint(&records).bytes;
    // The next snapshot needs another id.
    ours.append_durably(batch.clone());
    let p99 =
        |times| Spent { wall: Duration::from_secs_f64(pairs::quantile(times, 99)), cpu: Duration::ZERO };
    let what = format!("append 4096 B, p99, beside a snapshot of {} MiB", bytes >> 20);
    table.add(what, backend, Unit::Time, Goal::AtMost(1.5), || {
        let rounds = (0..5).map(|_| {
            let write = || drop(ours.write_checkpoint(&records));
            let ours = clients::beside(write, || ours.append_durably(batch.clone()));
            let write = || bare::write_as_snapshot(&dir.path().join("other"), file_bytes);
            let bare = clients::beside(write, || bare.append(&batch));
            (p99(ours), p99(bare))
        });
        Pairs::of(&rounds.collect::<Vec<_>>())
    });
    ours.close();
}

pub(crate) fn snapshots(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let dir = place::must(tempfile::tempdir_in(base), base);
    let records = Records::topics(table.snapshot_bytes());
    let batch = input::batch_of(512);
    let ours = Subject::create(dir.path(), "ours", choice);
    let bare_path = dir.path().join("bare.checkpoint");
    let old = RefCell::new(Vec::<PathBuf>::new());
    // One more record, so that the next snapshot has another id. The log must be quiet: beside appends, a snapshot is written
    // slowly on purpose. Neither side pays for removing its last file.
    let prepare = || {
        for path in old.take() {
            place::must(std::fs::remove_file(&path), &path);
        }
        ours.append_durably(batch.clone());
        clock::rest(QUIET);
    };
    prepare();
    let last = RefCell::new(ours.write_checkpoint(&records));
    let (bytes, content) = {
        let last = last.borrow();
        // The bare side writes the same bytes.
        (last.bytes, place::must(std::fs::read(&last.path), &last.path))
    };
    let (unit, mut buf) = (Unit::Bytes(bytes), Vec::new());
    table.add("write and verify a snapshot", backend, unit, Goal::AtLeast(0.75), || {
        pairs::alternate(
            2,
            prepare,
            |()| {
                old.borrow_mut().push(last.replace(ours.write_checkpoint(&records)).path);
                1
            },
            |()| {
                bare::write_and_publish(&bare_path, &content, &mut buf);
                old.borrow_mut().push(bare_path.clone());
                1
            },
        )
    });
    let checkpoint = last.into_inner();
    let path = &checkpoint.path;
    let mut compare = |is_cold: bool, rounds: usize, work: &dyn Fn() -> bool| {
        let forget = || {
            if is_cold {
                bare::forget(path)
            }
        };
        pairs::alternate(
            rounds,
            || (),
            |()| {
                forget();
                assert!(work(), "{} has other content", path.display());
                1
            },
            |()| {
                forget();
                assert!(bare::read(path, &mut buf) == bytes, "the file has another length");
                1
            },
        )
    };
    table.add("load a snapshot, read ahead by a lane", backend, unit, Goal::AtLeast(0.4), || {
        compare(false, 10, &|| ours.load_ahead(&checkpoint) > 0)
    });
    if choice != BackendChoice::Uring {
        table.add("load a snapshot on one thread", "-", unit, Goal::AtLeast(0.3), || {
            compare(false, 10, &|| subject::load(path) > 0)
        });
        table.add("load a snapshot on two threads", "-", unit, Goal::AtLeast(0.5), || {
            compare(false, 10, &|| subject::load_on_two_threads(path) > 0)
        });
        for (what, is_cold, goal) in [
            ("verify a snapshot in the page cache", false, 0.75),
            ("verify a snapshot on the disk", true, 0.95),
        ] {
            let verify = || subject::verify(path) == bytes;
            let rounds = if is_cold { 4 } else { 10 };
            table.add(what, "-", unit, Goal::AtLeast(goal), || compare(is_cold, rounds, &verify));
        }
    }
    ours.close();
}
