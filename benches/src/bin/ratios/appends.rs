//! The rows of appends. Each turn has a new log and no rests, so the zeros that the log writes ahead are counted.
//!
//! The log takes the buffer of each batch, so each append begins with a copy. The plain calls make this copy, too.
//!
//! Both sides write large appends in pieces of 256 KiB. The plain calls write to a *reserved file*, which
//! `fallocate` extends in steps of 4 MiB, or to a *growing file*. That one becomes longer with each write, as
//! in Kafka, so every sync must also write the new length.
//!
//! - *After a rest* is the only kind of row with pauses: 40 ms before each append. Such an append takes up to
//!   four times as long on both sides. The disk and the CPU have to wake up, and the caches contain other data.
//! - *One tokio task* is the case of an async leader. The lane writes for the task, so two threads
//!   wake up for each append. In the other rows with one client, the client writes on its own thread
//!   (`append_and_wait`).
//! - *A follower fetches*: a second thread waits for each batch, and reads it before it is durable.
//! - *64 tasks (plain calls: 1)*: 64 clients wait for their own appends and share syncs. All tasks run on one
//!   thread. If the clients were threads, every append would also need a wake-up by the scheduler.

use crate::table::{Goal, Table, Unit};
use kraftlog_benches::bare::{BareLog, Layout};
use kraftlog_benches::clock::Spent;
use kraftlog_benches::input::{self, SMALL_BATCH_BYTES};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::in_new_dir;
use kraftlog_benches::subject::Subject;
use kraftlog_benches::sustained;
use kraftlog_io::BackendChoice;
use std::hint::black_box;
use std::path::Path;

/// Number of turns of each side in a row.
pub(crate) const ROUNDS: usize = 6;
/// Number of concurrent clients for group commit.
const CLIENTS: usize = 64;

/// Who appends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Client {
    /// A thread that blocks.
    Thread,
    /// The same, and another thread reads each batch.
    ThreadAndFollower,
    /// [`CLIENTS`] threads.
    Threads,
    /// A task of tokio.
    Task,
    /// [`CLIENTS`] tasks.
    Tasks,
}

impl Client {
    /// One turn on a new log, with batches of `bytes`.
    pub(crate) fn turn(self, base: &Path, choice: BackendChoice, bytes: usize) -> Spent {
        let batch = input::batch_of(bytes);

        in_new_dir(base, |dir| {
            let log = Subject::create(dir, "log", choice);
            let follower = (self == Client::ThreadAndFollower).then(|| log.start_follower());

            let spent = match self {
                Client::Thread | Client::ThreadAndFollower => {
                    sustained::alone(|| log.append_durably(batch.clone()))
                }
                Client::Threads => sustained::threads(CLIENTS, |_| log.append_durably(batch.clone())),
                Client::Task => tasks(1, log.clone(), batch),
                Client::Tasks => tasks(CLIENTS, log.clone(), batch),
            };

            log.close();
            if let Some(follower) = follower {
                assert!(follower.join().is_ok_and(|bytes| bytes > 0), "the follower has read nothing");
            }
            spent
        })
    }
}

pub(crate) fn one_client(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let rounds = table.rounds(ROUNDS);
    let compare = |client: Client, bytes, layout| {
        pairs::without_rests(rounds, || client.turn(base, choice, bytes), || plain_turn(base, layout, bytes))
    };

    for (file, layout, bytes, goal) in [
        ("reserved", Layout::Extended, SMALL_BATCH_BYTES, 1.05),
        ("reserved", Layout::Extended, 4096, 0.7),
        ("growing", Layout::Growing, SMALL_BATCH_BYTES, 0.75),
        ("growing", Layout::Growing, 4096, 0.9),
    ] {
        let what = format!("append {bytes} B (plain calls: {file} file)");
        table.add(what, backend, Unit::Time, Goal::AtMost(goal), || compare(Client::Thread, bytes, layout));
    }

    table.add("append 4096 B, and a follower fetches", backend, Unit::Time, Goal::None, || {
        compare(Client::ThreadAndFollower, 4096, Layout::Extended)
    });

    for bytes in [SMALL_BATCH_BYTES, 4096] {
        let what = format!("append {bytes} B, one tokio task");
        table.add(what, backend, Unit::Time, Goal::None, || compare(Client::Task, bytes, Layout::Extended));

        let appends = table.rounds(100);
        table.add(format!("append {bytes} B after a rest"), backend, Unit::Time, Goal::None, || {
            in_new_dir(base, |dir| after_rests(dir, choice, &input::batch_of(bytes), appends))
        });
    }

    for bytes in [1 << 20, 8 << 20] {
        let what = format!("append {} MiB (plain calls: reserved file)", bytes >> 20);
        table.add(what, backend, Unit::Bytes(bytes as u64), Goal::AtLeast(0.95), || {
            compare(Client::Thread, bytes, Layout::Extended)
        });
    }
}

pub(crate) fn many_clients(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let rounds = table.rounds(ROUNDS);

    for (bytes, goal) in [(SMALL_BATCH_BYTES, Goal::AtLeast(10.0)), (4096, Goal::None)] {
        for (kind, goal, client) in [("tasks", goal, Client::Tasks), ("threads", Goal::None, Client::Threads)]
        {
            let what = format!("append {bytes} B, {CLIENTS} {kind} (plain calls: 1)");
            let plain = || plain_turn(base, Layout::Extended, bytes);
            table.add(what, backend, Unit::Rate, goal, || {
                pairs::without_rests(rounds, || client.turn(base, choice, bytes), plain)
            });
        }
    }
}

fn tasks(clients: usize, log: Subject, batch: Vec<u8>) -> Spent {
    sustained::tasks(clients, async move || log.append_durably_as_task(batch.clone()).await)
}

fn plain_turn(base: &Path, layout: Layout, bytes: usize) -> Spent {
    let batch = input::batch_of(bytes);

    in_new_dir(base, |dir| {
        let mut bare = BareLog::create(&dir.join("bare"), layout);
        sustained::alone(|| bare.append(&black_box(batch.clone())))
    })
}

/// The exception: single appends with a rest before each one, as in an idle cluster.
fn after_rests(dir: &Path, choice: BackendChoice, batch: &[u8], appends: usize) -> Pairs {
    let ours = Subject::create(dir, "ours", choice);
    let mut bare = BareLog::create(&dir.join("bare"), Layout::Extended);

    let pairs = pairs::alternate(
        appends,
        || batch.to_vec(),
        |batch| {
            ours.append_durably(batch);
            1
        },
        |batch| {
            bare.append(&batch);
            1
        },
    );
    ours.close();
    pairs
}
