//! `backup KRAFTLOG`: measures the command `backup` of that program beside `tar czf`, and the size of a day of backups. It needs GNU time.
//! It updates its rows of `docs/performance.md`.

use kraftlog::bare_log::MetadataDir;
use kraftlog::{Epoch, LogConfig, MetadataLog, SnapshotId};
use kraftlog_benches::cluster;
use kraftlog_benches::input::TIMESTAMP;
use kraftlog_benches::page::{self, Figure};
use kraftlog_benches::pairs::median;
use kraftlog_benches::place::{self, must};
use kraftlog_benches::process::run_timed;
use kraftlog_benches::subject::Subject;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{MetadataRecord, NoOpRecord};
use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, rt};
use std::path::Path;

const ROUNDS: usize = 5;
/// Nobody has its secret key.
const RECIPIENT: &str = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";

fn main() {
    let program = std::env::args().nth(1).expect("name the program, as in target/release/kraftlog");
    let program = must(Path::new(&program).canonicalize(), Path::new(&program)).display().to_string();
    let dir = place::fresh(place::beside_program());
    let figures = large(&program, dir.path());
    println!("{}", idle(&program, dir.path()));
    page::publish("backup", &figures);
}

/// Prints the table of a large cluster.
fn large(program: &str, base: &Path) -> [Figure; 2] {
    node(base, "large", 1_000_000).close();
    let commands = [
        (
            "`backup` to a new folder, encrypted and checked",
            vec![program, "backup", "large", "--to", "store", "--recipient", RECIPIENT],
        ),
        ("`tar czf` of the directory", vec!["tar", "czf", "store/large.tar.gz", "large"]),
        ("`shell`, which only loads the image", vec![program, "shell", "large", "ls"]),
    ];
    let mut runs = commands.each_ref().map(|_| Vec::new());
    for _ in 0..ROUNDS {
        for ((_, command), runs) in commands.iter().zip(&mut runs) {
            let store = base.join("store");
            must(std::fs::create_dir(&store), &store);
            let (seconds, kib) = run_timed(base, command);
            runs.push([seconds, kib / 1024.0, mib(&store)]);
            must(std::fs::remove_dir_all(&store), &store);
        }
    }
    let medians = runs.map(|runs| [0, 1, 2].map(|at| median(runs.iter().map(|run| run[at]).collect())));
    let row = |((name, _), [seconds, memory, size]): (&(&str, _), [f64; 3])| {
        format!("| {name} | {seconds:.2} s | {memory:.0} MiB | {size:.0} MiB |\n")
    };
    let input_mib = mib(&base.join("large"));
    println!(
        "A snapshot of the mixed cluster with one million partitions ({input_mib:.0} MiB), in the page cache; medians of {ROUNDS} runs of each process.\n\n\
        | command | time | peak memory | stored |\n| --- | ---: | ---: | ---: |\n{}",
        String::from_iter(commands.iter().zip(medians).map(row))
    );
    let [[our_seconds, _, our_mib], [tar_seconds, _, tar_mib], _] = medians;
    [
        Figure::of_costs(
            "bytes per second",
            "`tar czf`",
            input_mib * f64::from(1 << 20),
            [our_seconds, tar_seconds],
        ),
        Figure::of_costs("backups per GiB", "`tar czf`", 1024.0, [our_mib, tar_mib]),
    ]
}

/// As in Kafka, an empty record comes each 500 ms, and a snapshot each hour. Each backup comes just before a snapshot, so it has two hours.
fn idle(program: &str, base: &Path) -> String {
    let path = base.join("idle");
    node(base, "idle", 1000).close();
    let opened = must(block_on(MetadataDir::open(&path, BackendChoice::Portable)), &path);
    let (log, _) = must(MetadataLog::open_blocking(opened, LogConfig::default()), &path);
    let (epoch, mut random) = (Epoch(log.last_epoch().0 + 1), fastrand::Rng::with_seed(1));
    must(block_on(log.initialize_leader_epoch(epoch)), &path);
    for hour in 0..24_i64 {
        let mut append = |tick: i64| {
            must(
                log.append_as_leader(epoch, no_op(TIMESTAMP + (hour * 7200 + tick) * 500 + random.i64(0..3))),
                &path,
            )
        };
        let tickets = Vec::from_iter((0..7199).map(&mut append));
        tickets.into_iter().for_each(|ticket| _ = must(rt::block_on(ticket.durable()), &path));
        run_timed(base, &[program, "backup", "idle", "--to", "day", "--recipient", RECIPIENT]);
        let end_offset = log.update_high_watermark(must(rt::block_on(append(7199).durable()), &path).end());
        let mut writer = must(log.create_snapshot_blocking(SnapshotId { end_offset, epoch }), &path);
        cluster::mixed(1000)
            .for_each(|records| must(writer.append_blocking(&Vec::from_iter(records.iter())), &path));
        must(writer.freeze_blocking(), &path);
    }
    format!(
        "An idle cluster with 1,000 partitions stores {:.1} MiB in a day: 24 hourly backups of a generated log with Kafka's empty records and snapshots.",
        mib(&base.join("day"))
    )
}

/// A log that begins with a snapshot.
#[expect(clippy::disallowed_methods, reason = "this file need not survive a power cut")]
fn node(base: &Path, name: &str, partitions: i32) -> Subject {
    let subject = Subject::create(base, name, BackendChoice::Portable);
    let identity = base.join(name).join("meta.properties");
    must(
        std::fs::write(
            &identity,
            "version=1\nnode.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\ndirectory.id=Y0_TxaqAQb2tTuW2MXphaA\n",
        ),
        &identity,
    );
    // The second batch begins a new segment, so that the first one can be removed.
    subject.append_durably(no_op(TIMESTAMP - 30 * 86_400_000));
    subject.append_durably(no_op(TIMESTAMP));
    let id = subject.write_checkpoint_of(cluster::mixed(partitions)).id;
    must(block_on(subject.log().delete_before(id)), base);
    subject
}

fn no_op(time_ms: i64) -> Vec<u8> {
    let (mut record, mut bytes) = (Vec::new(), Vec::new());
    MetadataRecord::NoOp(NoOpRecord::default()).encode(0, &mut record).expect("the version exists");
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(0, 1, time_ms));
    builder.append(None, &record).expect("the batch is small");
    builder.finish();
    bytes
}

fn mib(path: &Path) -> f64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| mib(&must(entry, path).path())).fold(0.0, |sum, size| sum + size),
        Err(_) => must(path.metadata(), path).len() as f64 / f64::from(1 << 20),
    }
}
