//! Measures `verify` on a log of 1 GiB with a snapshot of 1 GiB, and updates its row of `docs/performance.md`.

use kraftlog::verify::{Target, Verdict, VerifyOptions, verify};
use kraftlog_benches::clock::Spent;
use kraftlog_benches::input::Records;
use kraftlog_benches::page::{self, Figure};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::{self, must};
use kraftlog_benches::subject::Subject;
use kraftlog_benches::{bare, clock, process};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_io::{BackendChoice, PortableDisk, ThreadRt, rt};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Their records have 1 GiB.
const PARTITIONS: u64 = 8_400_000;
/// A batch of the log creates one topic.
const BATCH_RECORDS: usize = 11;
const ROUNDS: usize = 6;

fn main() {
    if let Some(part_dir) = std::env::args_os().nth(1) {
        return println!("{}", process::peak_memory(|| verify_all(Path::new(&part_dir))).1);
    }
    let dir = place::fresh(place::beside_program());
    eprintln!("writing 2 GiB to {}", dir.path().display());
    let part_dir = write(dir.path());
    let files = Vec::from_iter(
        must(std::fs::read_dir(&part_dir), &part_dir).map(|entry| must(entry, &part_dir).path()),
    );
    let figures = [("on the disk", true), ("in the page cache", false)].map(|(place, is_cold)| {
        eprintln!("reading them {place}");
        figure(place, &part_dir, &files, is_cold)
    });
    // This process has used memory for the input.
    let output =
        must(Command::new(must(std::env::current_exe(), &part_dir)).arg(&part_dir).output(), &part_dir);
    let memory: u64 = must(String::from_utf8_lossy(&output.stdout).trim().parse(), &part_dir);
    let rows = figures.each_ref().map(|Figure { name, ours, theirs, ratio, .. }| {
        format!("| {name} | {:.0} MB/s | {:.0} MB/s | {ratio:.2} |\n", ours / 1e6, theirs / 1e6)
    });
    println!(
        "`verify` without `--deep`, on a log of 1 GiB (one topic with ten partitions in each batch) and a snapshot of 1 GiB; medians of {ROUNDS} pairs.\n\
         It checks every CRC and decodes every record, the log on one thread and the snapshot on another. On the disk, the goal is a ratio of at least 0.6, and better 0.9.\n\n\
         | files | `verify` | plain read | ratio |\n| --- | ---: | ---: | ---: |\n{}\n\
         The process needs at most {} MiB of memory.",
        rows.concat(),
        memory >> 20,
    );
    page::publish("verify", &figures);
}

fn figure(place: &str, part_dir: &Path, files: &[PathBuf], is_cold: bool) -> Figure {
    let bytes: u64 = files.iter().map(|file| must(file.metadata(), file).len()).sum();
    let measure = |work: &dyn Fn()| -> Spent {
        files.iter().filter(|_| is_cold).for_each(|file| bare::forget(file));
        clock::each(|| {
            work();
            1
        })
    };
    let read_all =
        || assert_eq!(files.iter().map(|file| bare::read(file, &mut Vec::new())).sum::<u64>(), bytes);
    let times = pairs::in_turn(ROUNDS, || measure(&|| verify_all(part_dir)), || measure(&read_all));
    let Pairs { ours, theirs, ratio, .. } = Pairs::of(&times);
    let seconds = [ours, theirs].map(|spent| spent.wall.as_secs_f64());
    Figure { ratio: 1.0 / ratio, ..Figure::of_costs(place, "plain read", bytes as f64, seconds) }
}

fn verify_all(part_dir: &Path) {
    let (machine, _) = must(ThreadRt::open(part_dir, BackendChoice::Portable), part_dir);
    let (disk, targets, mut options) =
        (PortableDisk::new(), [Target::dir(part_dir)], VerifyOptions::default());
    // As in the command.
    options.two_threads = true;
    let report = must(rt::block_on(verify(&*disk, &*machine, &targets, options, &|_| {})), part_dir);
    assert_eq!(report.verdict(), Verdict::Sound, "{:?}", report.findings().next());
}

/// Returns the partition directory.
fn write(base: &Path) -> PathBuf {
    let log = Subject::create(base, "log", BackendChoice::Portable);
    for piece in Records::pieces(PARTITIONS) {
        let tickets = Vec::from_iter(
            Vec::from_iter(piece.iter()).chunks(BATCH_RECORDS).map(|records| log.append(batch(records))),
        );
        for ticket in tickets {
            must(rt::block_on(ticket.durable()), base);
        }
    }
    let snapshot = log.write_checkpoint_of(Records::pieces(PARTITIONS));
    log.close();
    kraftlog_io::disk::parent(&snapshot.path)
}

fn batch(records: &[&[u8]]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder =
        BatchBuilder::new(&mut bytes, BatchOptions::data(0, 1, kraftlog_benches::input::TIMESTAMP));
    records.iter().for_each(|record| builder.append(None, record).expect("the batch is small"));
    builder.finish();
    bytes
}
