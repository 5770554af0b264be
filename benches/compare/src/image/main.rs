//! Compares the metadata image with Kafka's, and updates its rows of `docs/performance.md`.
//! `README.md` says how the sides differ.
//!
//! ```text
//! image                       everything, about ten minutes
//! image --quick               one run; it only prints
//! image --once FILE [LOG]     our side alone, for a profiler
//! ```
//!
//! The rows:
//!
//! - *Restart of a voter*: from `MemberBuilder::start` until its loader has the image of the snapshot that it has
//!   written itself. Kafka only loads that file.
//! - *Checkpoint to image*: from a file in the page cache to an image that can be read, with checksums. Some
//!   checkpoints have no partitions, but 500,000 entries of another kind.
//! - *Decoding alone*: the loader's reader checks that file, decodes every record, and keeps nothing.
//! - *A new image after one change*: 100,000 leader changes, each in another topic than the one before. The
//!   time of kraftlog also includes decoding the record and freeing the old image.
//! - *Replay of the failed broker*: 100,000 partition changes in batches of up to 10,000, from a file to the
//!   image after the last one. One broker after another is fenced, returns to the ISRs, and gets its
//!   partitions back.
//! - The snapshot records are encoded on one thread, without batches and without a file.
//!
//! Where kraftlog spends its time and memory:
//!
//! - In a load, a third of the time is in the kernel, mostly for new memory. A quarter is for packing the
//!   partitions. The last sixth builds the trees of the image, partly on one thread.
//! - A single change and a replay mostly wait for memory, because the data that they copy is in no cache. A
//!   replay runs on one thread. It copies most pages of the image, because the failed broker has a replica
//!   in most of them.
//! - A partition takes about 20 B. The rest is for topics, configs, and ACLs, and what the allocator keeps.
#![forbid(unsafe_code)]

mod checkpoint;
#[path = "../peer.rs"]
mod peer;
mod run;
mod tables;

use checkpoint::Shape;
use kraftlog_benches::place::{self, must};
use kraftlog_benches::quorum::{Restart, Way};
use kraftlog_benches::{cluster, crowd, page, subject};
use peer::Peer;
use run::Run;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use tables::{Measured, Results};

const KAFKA: &str = "4.4.0";
const PARTITIONS: i32 = 1_000_000;
/// The entries of a checkpoint that has only one kind of them.
const KIND_ENTRIES: i32 = 500_000;
const LOG_CHANGES: usize = 100_000;
/// Runs in which the JVM compiles the code that is used most, and gets the pages of its heap. They do not count.
const WARM_UP_RUNS: usize = 5;

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let is_quick = match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        [] => false,
        ["--quick"] => true,
        ["--once", file, ref log @ ..] if log.len() <= 1 => {
            println!("{}", run::measure(Path::new(file), log.first().map(Path::new)));
            return ExitCode::SUCCESS;
        }
        ["--decode", file] => {
            println!("decode={}", run::decode(Path::new(file)));
            return ExitCode::SUCCESS;
        }
        ["--load", file] => {
            println!("{}", run::load(Path::new(file)));
            return ExitCode::SUCCESS;
        }
        ["--restart", dir, way] => {
            let way = Way::available().into_iter().find(|one| one.name() == way).expect("an available way");
            println!("{}", run::restart(Path::new(dir), way));
            return ExitCode::SUCCESS;
        }
        _ => {
            eprintln!(
                "usage: image [--quick | --once CHECKPOINT [LOG] | --decode CHECKPOINT | --load CHECKPOINT | --restart DIR WAY]"
            );
            return ExitCode::from(2);
        }
    };
    let Some(results) = compare(if is_quick { 1 } else { 7 }) else {
        eprintln!("not run: the Kafka process has ended");
        return ExitCode::FAILURE;
    };
    println!("\n{}", results.markdown(KAFKA));
    if !is_quick {
        page::publish("image", &results.figures(KAFKA));
    }
    ExitCode::SUCCESS
}

fn compare(rounds: usize) -> Option<Results> {
    let peer = &mut Peer::start(KAFKA, &["image".as_ref()]);
    Some(Results {
        restarts: restarts(peer, rounds)?,
        kinds: kinds(peer, rounds)?,
        mixed: measure(peer, Shape::Mixed, PARTITIONS, rounds)?,
        uniform: measure(peer, Shape::Uniform, PARTITIONS, rounds)?,
        tenfold: measure(peer, Shape::Mixed, 10 * PARTITIONS, rounds)?,
        small: measure(peer, Shape::Mixed, 1000, 5 * rounds)?,
        own_directories: measure(peer, Shape::OwnDirectories, PARTITIONS, rounds)?,
        most_replicas: measure(peer, Shape::MostReplicas, 1000, rounds)?,
        rounds,
    })
}

/// One result for each way of ours.
fn restarts(peer: &mut Peer, rounds: usize) -> Option<Vec<(&'static str, Measured)>> {
    eprintln!("restart, {PARTITIONS} partitions");
    let dir = place::fresh(place::beside_program());
    let file = Restart::prepare(dir.path(), PARTITIONS as usize);

    let ways = Vec::from_iter(Way::available().into_iter().map(Way::name));
    let arguments = Vec::from_iter(ways.iter().map(|way| ["--restart".as_ref(), dir.path(), way.as_ref()]));
    let sides = Vec::from_iter(arguments.iter().map(|arguments| || output(arguments)));
    let results = in_turns(peer, Some(&file.display().to_string()), &sides, PARTITIONS, rounds)?;

    Some(ways.iter().copied().zip(results).collect())
}

/// One result for each kind of entry.
fn kinds(peer: &mut Peer, rounds: usize) -> Option<Vec<(&'static str, Measured)>> {
    let load = |(kind, api_key)| {
        eprintln!("{KIND_ENTRIES} {kind}");
        let dir = place::fresh(place::beside_program());
        let file = checkpoint::write_kind(dir.path(), api_key, KIND_ENTRIES);
        let ours = || output(&["--load".as_ref(), &file]);
        Some((kind, in_turns(peer, Some(&file.display().to_string()), &[ours], 0, rounds)?.pop()?))
    };
    crowd::KINDS.into_iter().map(load).collect()
}

fn measure(peer: &mut Peer, shape: Shape, partitions: i32, rounds: usize) -> Option<Measured> {
    eprintln!("{shape:?}, {partitions} partitions");
    let dir = place::fresh(place::beside_program());
    let (file, log) = (checkpoint::write(dir.path(), shape, partitions), dir.path().join("log"));
    let has_kafka = partitions == PARTITIONS && matches!(shape, Shape::Mixed | Shape::Uniform);
    let changes = if has_kafka { LOG_CHANGES } else { 0 };
    let batches = cluster::failing_brokers(&subject::load_image(&file, subject::processors()), changes);
    #[expect(clippy::disallowed_methods, reason = "this file need not survive a power cut")]
    must(std::fs::write(&log, batches), &log);

    let request = has_kafka.then(|| format!("{}\t{}", file.display(), log.display()));
    let ours = || {
        let once = output(&["--once".as_ref(), &file, &log]);
        format!("{once} {}", output(&["--decode".as_ref(), &file]))
    };
    let measured = in_turns(peer, request.as_deref(), &[ours], partitions, rounds)?.pop()?;

    if let Some(kafka) = &measured.kafka {
        assert!(kafka.get("sum") == measured.ours.get("sum"), "the replays differ");
    }
    Some(measured)
}

/// One result for each of our `sides`, which return the line of a run. Kafka takes part if there is a `request` for it.
///
/// All take turns, so that a change in the speed of the machine affects each of them.
fn in_turns(
    peer: &mut Peer,
    request: Option<&str>,
    sides: &[impl Fn() -> String],
    partitions: i32,
    rounds: usize,
) -> Option<Vec<Measured>> {
    let warm_up = if request.is_some() { WARM_UP_RUNS } else { 1 };
    let (mut kafka, mut ours) = (Vec::new(), Vec::from_iter(sides.iter().map(|_| Vec::new())));

    for _ in 0..warm_up + rounds {
        if let Some(request) = request {
            kafka.push(Run::parse(&peer.ask(request)?, partitions));
        }
        for (side, runs) in sides.iter().zip(&mut ours) {
            runs.push(Run::parse(&side(), partitions));
        }
    }

    let median = |runs: &[Run]| Run::median(&runs[warm_up..]);
    let measured =
        |runs: Vec<Run>| Measured { partitions, kafka: request.map(|_| median(&kafka)), ours: median(&runs) };
    Some(ours.into_iter().map(measured).collect())
}

/// The line that a new process of this program prints.
fn output(arguments: &[&Path]) -> String {
    let program = std::env::current_exe().expect("the path of this program");
    let output = must(Command::new(&program).args(arguments).stderr(Stdio::inherit()).output(), &program);
    assert!(output.status.success(), "{} has failed", program.display());
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}
