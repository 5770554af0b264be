//! Kafka's log class opens what simulated power cuts leave of an only voter, without a repair.
//!
//! It must have each acknowledged batch, continue the offsets with an append, and have that append after a restart.

use super::kafka::Kafka;
use crate::args::PowerCutsCommand;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_tests::crash::survival::{CutDirectory, directories_for_kafka};
use kraftlog_tests::support::batch;
use serde_json::{Value, json};
use std::error::Error;
use std::path::Path;

const DIRECTORIES_FOR_A_SEED: usize = 4;

/// Above each epoch of a history.
const KAFKA_EPOCH: i32 = 1000;

/// Prints each directory that fails, and keeps it. Returns the counts if none does.
pub(crate) fn power_cuts(command: &PowerCutsCommand) -> Result<Value, Box<dyn Error>> {
    let mut kafka = Kafka::start(&command.kafka)?;
    let (mut directories, mut at_end_of_sector, mut failed) = (0, 0, 0);

    for seed in command.seeds.clone() {
        let all = directories_for_kafka(seed, DIRECTORIES_FOR_A_SEED)
            .map_err(|error| format!("seed {seed}, {error}"))?;
        for (number, directory) in all.iter().enumerate() {
            directories += 1;
            at_end_of_sector += u32::from(directory.is_at_end_of_sector);

            let dir = command.dir.join(format!("{seed}-{number}"));
            write(directory, &dir)?;
            if let Err(error) = check(&mut kafka, &dir, &directory.acknowledged) {
                eprintln!("seed {seed}, {}: {error}", directory.description);
                write(directory, &dir.with_extension("before"))?;
                failed += 1;
            } else {
                std::fs::remove_dir_all(&dir)?;
            }
        }
    }

    if failed > 0 {
        return Err(format!("Kafka fails on {failed} of {directories} directories").into());
    }
    Ok(json!({ "directories": directories, "atEndOfSector": at_end_of_sector }))
}

#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
fn write(directory: &CutDirectory, dir: &Path) -> std::io::Result<()> {
    for (name, bytes) in &directory.files {
        let path = dir.join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(dir))?;
        std::fs::write(path, bytes)?;
    }
    Ok(())
}

fn check(kafka: &mut Kafka, dir: &Path, acknowledged: &[BatchHeader]) -> Result<(), Box<dyn Error>> {
    let open = json!({"op": "open", "dir": dir, "config": {}});
    let close = json!({"op": "close"});

    kafka.must(&open)?;
    let mut found = read_all(kafka)?;
    let expected = Vec::from_iter(acknowledged.iter().map(describe));
    if !found.starts_with(&expected) {
        return Err(format!(
            "Kafka has {} batches, which do not begin with the {} acknowledged ones",
            found.len(),
            expected.len()
        )
        .into());
    }

    let end = found.last().map_or(Ok(0), next_offset)?;
    let new = batch(end, KAFKA_EPOCH, 1);
    let hex = String::from_iter(new.iter().map(|byte| format!("{byte:02x}")));
    kafka.must(&json!({"op": "epoch", "epoch": KAFKA_EPOCH}))?;
    kafka.must(&json!({"op": "append", "epoch": KAFKA_EPOCH, "hex": hex}))?;
    kafka.must(&close)?;
    found.push(describe(&BatchHeader::parse(&new)?));

    kafka.must(&open)?;
    if read_all(kafka)? != found {
        return Err(format!("after an append at offset {end} and a restart, Kafka has other batches").into());
    }
    kafka.must(&close).map(drop)
}

/// The batches from offset 0 to Kafka's log end. They must have no gap.
fn read_all(kafka: &mut Kafka) -> Result<Vec<Value>, Box<dyn Error>> {
    let (mut all, mut next) = (Vec::new(), 0);
    loop {
        let answer =
            kafka.must(&json!({"op": "read", "offset": next, "committed": false, "max": 1 << 20}))?;
        let done = answer.done?;
        let batches = done["batches"].as_array().ok_or("a read has batches")?;

        for batch in batches {
            if batch["base"] != next {
                return Err(format!("Kafka has the batch {batch} where offset {next} belongs").into());
            }
            next = next_offset(batch)?;
            all.push(batch.clone());
        }

        if answer.state["end"] == next {
            return Ok(all);
        }
        if batches.is_empty() {
            return Err(
                format!("Kafka's batches end at {next}, and its log at {}", answer.state["end"]).into()
            );
        }
    }
}

/// As the answer to a read describes a batch.
fn describe(header: &BatchHeader) -> Value {
    json!({"base": header.base_offset, "last": header.last_offset(), "epoch": header.leader_epoch, "crc": header.crc})
}

fn next_offset(batch: &Value) -> Result<i64, &'static str> {
    Ok(batch["last"].as_i64().ok_or("a batch has a last offset")? + 1)
}
