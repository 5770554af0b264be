//! Compares the metadata image with Kafka's, and writes the result to `docs/performance.md`. `README.md` explains the rows.
#![forbid(unsafe_code)]

mod checkpoint;
#[path = "../peer.rs"]
mod peer;
mod run;

use checkpoint::TOPIC_PARTITIONS;
use kraftlog_benches::page;
use kraftlog_benches::place::{self, must};
use peer::Peer;
use run::Run;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};

const KAFKA: &str = "4.4.0";
const PARTITIONS: i32 = 1_000_000;
/// Runs in which the JVM compiles the code that is used most. They do not count.
const WARM_UP_RUNS: usize = 2;

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let is_quick = match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        [] => false,
        ["--quick"] => true,
        ["--once", file] => {
            println!("{}", run::measure(Path::new(file)));
            return ExitCode::SUCCESS;
        }
        _ => {
            eprintln!("usage: image [--quick | --once CHECKPOINT]");
            return ExitCode::from(2);
        }
    };
    let Some(markdown) = compare(if is_quick { 1 } else { 7 }) else {
        eprintln!("not run: the Kafka process has ended");
        return ExitCode::FAILURE;
    };
    println!("\n{markdown}");
    if !is_quick && !page::write_section("image", &markdown) {
        eprintln!("docs/performance.md has no section for the image");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn compare(rounds: usize) -> Option<String> {
    let dir = place::fresh(place::beside_program());
    eprintln!("writing checkpoints to {}", dir.path().display());
    let [small, large] = [PARTITIONS, 10 * PARTITIONS].map(|count| checkpoint::write(dir.path(), count));
    let mut peer = Peer::start(KAFKA, &["image".as_ref(), small.as_os_str()]);
    let [mut kafka, mut ours, mut tenfold] = [const { Vec::new() }; 3];
    for round in 1..=WARM_UP_RUNS + rounds {
        eprintln!("round {round} of {}", WARM_UP_RUNS + rounds);
        kafka.push(Run::parse(&peer.ask("")?, PARTITIONS));
        ours.push(in_new_process(&small, PARTITIONS));
        tenfold.push(in_new_process(&large, 10 * PARTITIONS));
    }
    Some(markdown([kafka, ours, tenfold].map(|runs| Run::median(&runs[WARM_UP_RUNS..])), rounds))
}

fn in_new_process(file: &Path, partitions: i32) -> Run {
    let mut command = Command::new(must(std::env::current_exe(), file));
    let output = must(command.arg("--once").arg(file).stderr(Stdio::inherit()).output(), file);
    Run::parse(&String::from_utf8_lossy(&output.stdout), partitions)
}

fn markdown([kafka, ours, tenfold]: [Run; 3], rounds: usize) -> String {
    let row = |what: &str, unit: &str, value: fn(Run) -> f64, goals: &str| {
        let (kafka, ours) = (value(kafka), value(ours));
        format!("| {what} | {kafka:.1} {unit} | {ours:.1} {unit} | {:.1} | {goals} |\n", kafka / ours)
    };
    let rows = [
        row("checkpoint to image", "ms", |run| run.load_s * 1e3, "8 | 20"),
        row("memory for each partition", "B", |run| run.bytes / f64::from(PARTITIONS), "160 B | 100 B"),
        row("a new image after one partition change", "us", |run| run.change_s * 1e6, "1 | 5"),
    ];
    format!(
        "One million partitions with three replicas, {TOPIC_PARTITIONS} in each topic; medians of {rounds} runs. Command and method:\n\
         [benches/compare](../benches/compare/README.md#the-metadata-image).\n\n\
         | what | Kafka {KAFKA}, warm | kraftlog | ratio | floor | aim |\n\
         | --- | --- | --- | --- | --- | --- |\n{}\n\
         Ten million partitions take {:.1} times the time and {:.1} times the memory; the limit is 13. A change then takes {:.1} us.\n",
        rows.concat(),
        tenfold.load_s / ours.load_s,
        tenfold.bytes / ours.bytes,
        tenfold.change_s * 1e6,
    )
}
