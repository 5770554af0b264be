//! Compares kraftlog with other logs.
//!
//! ```text
//! cargo run --release                             all crates
//! cargo run --release -- --kafka 4.4.0            also Kafka's own classes
//! cargo run --release -- --kafka 4.4.0 --page     the rows of docs/performance.md, which it updates
//! cargo run --release -- --kafka 4.4.0 --missing  those of them that have no valid figure
//! cargo run --release -- async                    one part
//! cargo run --release -- --quick redb             a first look at one crate
//! cargo run --release -- 8x1x64                   one async row: tasks x records in an append x bytes in a record
//! ```
//!
//! `README.md` says how the sides differ. Rows that name no back end use `auto`, or that of `KRAFTLOG_IO`.
//! *CPU* is the CPU time of the process for one operation, and *p99* is the median over the turns. The parts:
//!
//! - `async`: records per second. Each client is a task of tokio, and all run on one thread. *Task*: the
//!   lane of the log is a task of the clients' runtime: `uring` for the ring, and `auto` for the helper.
//! - `lanes`: these tasks beside a lane on a thread. *Busy* is beside one process with a busy loop for each
//!   processor. The last row has one blocking client.
//! - `blocking`: appends per second. Each client is a thread. *In flight*: one client makes that many appends, and
//!   waits for the last. The other logs get them in one call.
//! - `swap`: the time until a new `meta.properties` is durable in 1 or 8 directories of one disk.
//! - `bootstrap`: how fast a zero checkpoint with 775,000 SCRAM users becomes durable in the log, as one
//!   transaction. In MB of that file per second.
//! - `snapshot`: records per second. Each record is decoded into its typed form, on one thread.
//! - `files`: the time to open a log of 256 MiB that was closed cleanly, to open it and read all batches, and
//!   to read one of them. The files are in the page cache.
//!
//! `swap`, `bootstrap`, and `snapshot` need `--kafka`.
#![forbid(unsafe_code)]

mod blocking;
mod kafka;
mod lanes;
mod logs;
mod node;
mod options;
mod peer;
mod reads;
mod shape;
mod table;
mod tasks;

use kafka::Kafka;
use kraftlog_benches::place;
use options::Options;
use std::path::Path;
use std::process::ExitCode;
use table::Table;

/// Adds rows whose only other side is Kafka.
type BesideKafka = fn(&mut Table<'_>, &Path, &mut Kafka);

const BESIDE_KAFKA: [(&str, BesideKafka); 3] =
    [("swap", node::swaps), ("bootstrap", node::bootstraps), ("snapshot", reads::snapshot)];

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    if let [option, backend, checkpoint, dir] = &words[..]
        && option == node::BOOTSTRAP_ONCE
    {
        node::bootstrap_once(backend, checkpoint.as_ref(), dir.as_ref());
        return ExitCode::SUCCESS;
    }
    if words == [lanes::BUSY_LOOP] {
        lanes::busy_loop();
        return ExitCode::SUCCESS;
    }
    let Some(options) = Options::parse(&words) else {
        eprintln!("{}", Options::usage());
        return ExitCode::from(2);
    };

    let dir = place::fresh(place::beside_program());
    let kafka = options.kafka.as_ref().and_then(|version| Kafka::start(version, dir.path()));
    if options.kafka.is_some() && kafka.is_none() {
        return ExitCode::FAILURE;
    }

    measure(&options, dir.path(), kafka);
    ExitCode::SUCCESS
}

fn measure(options: &Options, base: &Path, mut kafka: Option<Kafka>) {
    let mut table = Table::new(base, options);

    if options.has_part("async") {
        tasks::compare(&mut table, base, &options.shapes());
    }
    if options.has_part("lanes") {
        lanes::compare(&mut table, base);
    }
    if options.has_part("blocking") {
        blocking::compare(&mut table, base, kafka.as_mut());
    }
    for (part, compare) in BESIDE_KAFKA.into_iter().filter(|(part, _)| options.has_part(part)) {
        match &mut kafka {
            Some(kafka) => compare(&mut table, base, kafka),
            None => println!("{part}: skipped, it needs --kafka"),
        }
    }
    if options.has_part("files") {
        reads::files(&mut table, base);
    }

    table.publish();
}
