//! One script: both logs, step by step.

use super::differences::{
    APPEND_AFTER_GAP, CUT_INSIDE_BATCH, DIVERGING_SNAPSHOT, Differences, EMPTY_LOG_REPLACED, EMPTY_SEGMENT,
    HIGH_WATERMARK_AFTER_RESTART, HIGH_WATERMARK_AFTER_SNAPSHOT, LOWER_HIGH_WATERMARK, OLD_SEGMENT,
    OLDER_SNAPSHOT, READ_ACROSS_SEGMENTS, SNAPSHOT_AT_START, SNAPSHOT_OF_LATER_EPOCH, START_AFTER_RESTART,
};
use super::files;
use super::generate::Generator;
use super::kafka::{Answer, Kafka};
use super::operation::Operation;
use super::ours::Ours;
use kraftlog::codecs::properties::Properties;
use kraftlog::io::rt::block_on;
use kraftlog::{Epoch, MetadataLog};
use serde_json::{Value, json};
use std::error::Error;
use std::path::{Path, PathBuf};

/// Small segments, and a retention that removes some of them in each script.
const CONFIG: [(&str, &str); 4] = [
    ("internal.metadata.log.segment.bytes", "8000"),
    ("metadata.log.segment.ms", "20000000"),
    ("metadata.max.retention.bytes", "20000"),
    ("metadata.max.retention.ms", "200000000"),
];

pub(crate) struct Script<'s> {
    kafka: &'s mut Kafka,
    kafka_dir: PathBuf,
    ours: Ours,
    our_dir: PathBuf,
    generator: Generator,
    differences: &'s mut Differences,
    is_over: bool,
}

impl<'s> Script<'s> {
    pub(crate) fn begin(
        seed: u64,
        dir: &Path,
        kafka: &'s mut Kafka,
        differences: &'s mut Differences,
    ) -> Result<Script<'s>, Box<dyn Error>> {
        let (kafka_dir, our_dir) = (dir.join("kafka"), dir.join("ours"));
        std::fs::create_dir_all(&kafka_dir)?;
        std::fs::create_dir_all(&our_dir)?;
        let generator = Generator::new(seed);
        kafka.must(&open_request(&kafka_dir, generator.now_ms()))?;
        let ours = Ours::open(&our_dir, &Properties::from_iter(CONFIG), generator.now_ms())?;
        Ok(Script { kafka, kafka_dir, ours, our_dir, generator, differences, is_over: false })
    }

    /// True if both logs are closed, with the same state but in segments that cannot be made equal.
    pub(crate) fn is_over(&self) -> bool {
        self.is_over
    }

    pub(crate) fn step(&mut self) -> Result<(), Box<dyn Error>> {
        if self.generator.restarts() {
            self.restart()?;
        }
        if self.is_over {
            return Ok(());
        }

        let operation = self.generator.next(&self.ours.log, self.kafka)?;
        let now_ms = self.generator.now_ms();
        let before = self.ours.state();
        let mut ours = self.ours.run(&operation, now_ms)?;
        let mut request = operation.request(ours.done.is_err());
        request["now"] = json!(now_ms);
        let mut kafka = self.kafka.run(&request)?;
        if matches!(&kafka.done, Ok(done) if done["isNew"] == false) {
            kafka.done = Err("no writer".to_owned());
        }
        if matches!(operation, Operation::DeleteBefore(_) | Operation::Clean) {
            // Kafka answers whether it has removed a file, kraftlog where the log starts. Both are seen in the state.
            ours.done = kafka.done.clone();
        }
        if !is_same(&kafka, &ours) {
            let Some((topic, align)) = difference(&operation, &before, &self.ours.log, &kafka, &ours) else {
                return Err(
                    format!("{request}\n  before: {before}\n  Kafka: {kafka:?}\n  ours:  {ours:?}").into()
                );
            };
            self.differences.saw(topic)?;
            if let Some(align) = align {
                kafka = self.kafka.must(&align)?;
            }
            if kafka.state != ours.state {
                return Err(format!(
                    "{request} ({topic})\n  Kafka: {}\n  ours:  {}",
                    kafka.state, ours.state
                )
                .into());
            }
        }
        self.generator.applied(&operation, ours.done.is_ok(), &self.ours.log)?;
        // With other segments, the retention would remove other records.
        if files::segments(&self.kafka_dir)?.keys().ne(files::segments(&self.our_dir)?.keys()) {
            self.restart()?;
        }
        Ok(())
    }

    /// Closes both logs and compares their files.
    pub(crate) fn end(&mut self) -> Result<(), Box<dyn Error>> {
        if let Some(id) =
            self.ours.log.earliest_snapshot().filter(|id| id.end_offset == self.ours.log.start_offset())
        {
            // Removes segments that have ended at the log start since the last cleaning.
            block_on(self.ours.log.delete_before(id))?;
        }
        self.kafka.must(&json!({"op": "close"}))?;
        self.ours.close()?;
        if self.has_kafka_replaced_empty_log()? {
            files::compare_snapshots(&self.kafka_dir, &self.our_dir)?;
            self.is_over = true;
            return self.differences.saw(EMPTY_LOG_REPLACED);
        }

        let ends = self.ours.log.ends();
        let (kafka, ours) = (files::segments(&self.kafka_dir)?, files::segments(&self.our_dir)?);
        for (base, len) in kafka.into_iter().filter(|(base, _)| !ours.contains_key(base)) {
            if base == ends.end.0 && len == 0 {
                self.differences.saw(EMPTY_SEGMENT)?;
            } else if base < ends.start.0 && ours.contains_key(&ends.start.0) {
                self.differences.saw(OLD_SEGMENT)?;
            } else {
                return Err(format!("only Kafka has a segment {base}, with {len} bytes").into());
            }
            files::remove_segment(&self.kafka_dir, base)?;
        }
        files::compare(&self.kafka_dir, &self.our_dir)
    }

    fn has_kafka_replaced_empty_log(&self) -> Result<bool, Box<dyn Error>> {
        let ends = self.ours.log.ends();
        let (kafka, ours) = (files::segments(&self.kafka_dir)?, files::segments(&self.our_dir)?);

        Ok(ends.start == ends.end && kafka.keys().eq([&ends.end.0]) && !ours.contains_key(&ends.end.0))
    }

    fn restart(&mut self) -> Result<(), Box<dyn Error>> {
        let now_ms = self.generator.now_ms();
        let committed = self.ours.log.high_watermark();
        self.end()?;
        if self.is_over {
            return Ok(());
        }

        self.generator.restarted();
        let mut kafka = self.kafka.must(&open_request(&self.kafka_dir, now_ms))?;
        self.ours.open_again()?;
        if kafka.state["highWatermark"] != self.ours.state()["highWatermark"] {
            self.differences.saw(HIGH_WATERMARK_AFTER_RESTART)?;
        }
        // The leader tells the node that this is committed.
        self.ours.log.update_high_watermark(committed);
        kafka = self.kafka.must(&high_watermark_request(&json!(committed.0)))?;
        let ours = self.ours.state();
        if kafka.state["start"].as_i64() < ours["start"].as_i64() {
            self.differences.saw(START_AFTER_RESTART)?;
            let id = self.ours.log.earliest_snapshot().ok_or("the log starts at a snapshot")?;
            let delete =
                json!({"op": "deleteBeforeSnapshot", "offset": id.end_offset.0, "epoch": id.epoch.0});
            kafka = self.kafka.must(&delete)?;
        }
        if kafka.state != ours {
            return Err(format!("after a restart\n  Kafka: {}\n  ours:  {ours}", kafka.state).into());
        }
        if self.has_kafka_replaced_empty_log()? {
            self.end()?;
        }
        Ok(())
    }
}

fn open_request(dir: &Path, now_ms: u64) -> Value {
    let config: serde_json::Map<String, Value> =
        CONFIG.iter().map(|(key, value)| ((*key).to_owned(), json!(value))).collect();
    json!({"op": "open", "dir": dir, "config": config, "now": now_ms})
}

fn high_watermark_request(offset: &Value) -> Value {
    json!({"op": "highWatermark", "offset": offset})
}

/// The texts of refusals differ.
fn is_same(kafka: &Answer, ours: &Answer) -> bool {
    let is_same_answer = match (&kafka.done, &ours.done) {
        (Ok(kafka), Ok(ours)) => kafka == ours,
        (Err(_), Err(_)) => true,
        _ => false,
    };
    is_same_answer && kafka.state == ours.state
}

/// The deliberate difference that explains the answers, and the request after which Kafka's log is equal to ours again.
fn difference(
    operation: &Operation,
    before: &Value,
    log: &MetadataLog,
    kafka: &Answer,
    ours: &Answer,
) -> Option<(&'static str, Option<Value>)> {
    let only_kafka = kafka.done.is_ok() && ours.done.is_err();
    let both = kafka.done.is_ok() && ours.done.is_ok();
    let before = |name: &str| before[name].as_i64().unwrap_or_default();
    let truncate = |end: &Value| Some(json!({"op": "truncate", "offset": end}));
    let high_watermark = Some(high_watermark_request(&ours.state["highWatermark"]));
    let newest_snapshot = log.snapshots().iter().map(|(id, _)| id.end_offset).max();
    let end_before = |epoch: Epoch| log.end_offset_for_epoch(Epoch(epoch.0 - 1)).end_offset;

    match operation {
        Operation::Append { base, .. } | Operation::Follow { base, .. }
            if only_kafka && base.0 > before("end") =>
        {
            Some((APPEND_AFTER_GAP, truncate(&ours.state["end"])))
        }
        Operation::Truncate(_) | Operation::TruncateToEndOffset(_)
            if both && kafka.state["end"].as_i64() > ours.state["end"].as_i64() =>
        {
            Some((CUT_INSIDE_BATCH, truncate(&ours.state["end"])))
        }
        Operation::HighWatermark(offset) if offset.0 < before("highWatermark") => {
            Some((LOWER_HIGH_WATERMARK, high_watermark))
        }
        Operation::Receive { id, .. }
            if kafka.done == ours.done && ours.state["highWatermark"] == id.end_offset.0 =>
        {
            Some((HIGH_WATERMARK_AFTER_SNAPSHOT, high_watermark))
        }
        Operation::Read { .. } if both && is_longer(&ours.done, &kafka.done) => {
            Some((READ_ACROSS_SEGMENTS, None))
        }
        Operation::Snapshot { id, .. } | Operation::Receive { id, .. }
            if only_kafka && Some(id.end_offset) < newest_snapshot =>
        {
            Some((OLDER_SNAPSHOT, None))
        }
        Operation::Snapshot { id, .. } if only_kafka && id.end_offset.0 == before("start") => {
            Some((SNAPSHOT_AT_START, None))
        }
        Operation::Snapshot { id, .. } if only_kafka && end_before(id.epoch) >= id.end_offset => {
            Some((SNAPSHOT_OF_LATER_EPOCH, None))
        }
        Operation::Receive { id, .. }
            if only_kafka && id.epoch < Epoch(i32::try_from(before("epoch")).ok()?) =>
        {
            Some((DIVERGING_SNAPSHOT, None))
        }
        _ => None,
    }
}

/// True if both reads begin with the same batches, and ours continues after Kafka's.
fn is_longer(ours: &Result<Value, String>, kafka: &Result<Value, String>) -> bool {
    let [ours, kafka] = [ours, kafka].map(|done| done.as_ref().ok()?["batches"].as_array());
    ours.zip(kafka).is_some_and(|(ours, kafka)| !kafka.is_empty() && ours.starts_with(kafka))
}
