//! Kafka's own log class as the judge: random operations run through it and through kraftlog.
//!
//! After each operation, both must give the same answer and be in the same state. After each close, both directories must
//! have the same segments, snapshots, and epochs, byte for byte. The deliberate differences are read from
//! `docs/differences.md`: an unlisted one fails, and so does a listed one that does not exist any more.

mod clock;
mod differences;
mod files;
mod generate;
mod kafka;
mod operation;
mod ours;
mod power_cuts;
mod script;

pub(crate) use power_cuts::power_cuts;

use crate::args::JudgeCommand;
use differences::Differences;
use kafka::Kafka;
use script::Script;
use serde_json::{Value, json};
use std::error::Error;
use std::path::Path;

/// This many scripts meet every difference but the rare ones.
const SCRIPTS_WITH_ALL: u64 = 50;

/// Runs the scripts, one after the other. The directories of those that fail are kept.
pub(crate) fn judge(command: &JudgeCommand) -> Result<Value, Box<dyn Error>> {
    let mut differences = Differences::read(&command.differences)?;
    let mut kafka = Kafka::start(&command.kafka)?;
    let mut failed = Vec::new();
    for seed in command.seeds.clone() {
        let dir = command.dir.join(seed.to_string());
        match run(seed, command.operations, &dir, &mut kafka, &mut differences) {
            Ok(()) => std::fs::remove_dir_all(&dir)?,
            Err(error) => failed.push(format!("seed {seed}, {error}")),
        }
    }
    if !failed.is_empty() {
        return Err(failed.join("\n").into());
    }
    if command.seeds.end - command.seeds.start >= SCRIPTS_WITH_ALL {
        differences.check_all_seen()?;
    }
    Ok(json!({
        "scripts": command.seeds.end - command.seeds.start,
        "operations": command.operations,
        "differences": differences.seen(),
    }))
}

fn run(
    seed: u64,
    operations: usize,
    dir: &Path,
    kafka: &mut Kafka,
    differences: &mut Differences,
) -> Result<(), Box<dyn Error>> {
    let mut script = Script::begin(seed, dir, kafka, differences)?;
    for number in 1..=operations {
        script.step().map_err(|error| format!("operation {number}: {error}"))?;
        if script.is_over() {
            return Ok(());
        }
    }
    script.end().map_err(|error| format!("after the last operation: {error}").into())
}
