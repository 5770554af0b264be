//! kraftlog, driven by the operations of a script through its public functions.

use super::clock::ScriptClock;
use super::kafka::Answer;
use super::operation::Operation;
use kraftlog::bare_log::{Isolation, MetadataDir, Validity};
use kraftlog::codecs::batch::Batches;
use kraftlog::codecs::properties::Properties;
use kraftlog::snapshot::SnapshotBytes;
use kraftlog::{Epoch, EpochEnd, ErrorKind, Leader, LogConfig, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, ThreadRt};
use serde_json::{Value, json};
use std::error::Error;
use std::path::Path;
use std::sync::Arc;

pub(crate) struct Ours {
    pub(crate) log: MetadataLog,
    dir: MetadataDir,
    config: LogConfig,
    clock: Arc<ScriptClock>,
}

/// The answer of an operation, or why it was refused. The outer error is a fault.
type Done = Result<Result<Value, String>, Box<dyn Error>>;

impl Ours {
    /// Opens the log with the same configuration as Kafka.
    pub(crate) fn open(dir: &Path, properties: &Properties, now_ms: u64) -> Result<Ours, Box<dyn Error>> {
        let (rt, backend) = ThreadRt::open(dir, BackendChoice::from_env_or(BackendChoice::Auto)?)?;
        let clock = Arc::new(ScriptClock::new(rt));
        clock.set(now_ms);
        let dir = block_on(MetadataDir::with_rt(dir, clock.clone(), backend))?;
        let (mut config, _) = LogConfig::from_properties(properties)?;
        // Only the script cleans.
        config.clean_every_ms = 0;
        let (log, _report) = MetadataLog::open_blocking(dir.clone(), config.clone())?;
        Ok(Ours { log, dir, config, clock })
    }

    pub(crate) fn close(&self) -> Result<(), Box<dyn Error>> {
        self.log.clone().close_blocking()?;
        Ok(())
    }

    /// Opens the closed log again, as after a restart.
    pub(crate) fn open_again(&mut self) -> Result<(), Box<dyn Error>> {
        (self.log, _) = MetadataLog::open_blocking(self.dir.clone(), self.config.clone())?;
        Ok(())
    }

    pub(crate) fn run(&self, operation: &Operation, now_ms: u64) -> Result<Answer, Box<dyn Error>> {
        self.clock.set(now_ms);
        let done = self.done(operation)?;
        Ok(Answer { done, state: self.state() })
    }

    /// With the names of `KafkaLog.java`.
    pub(crate) fn state(&self) -> Value {
        let ends = self.log.ends();
        json!({
            "start": ends.start.0, "end": ends.end.0, "highWatermark": ends.high_watermark.0,
            "epoch": self.log.last_epoch().0,
            "earliest": self.log.earliest_snapshot().map(|id| id.to_string()),
            "latest": self.log.latest_snapshot().map(|id| id.to_string()),
        })
    }

    fn done(&self, operation: &Operation) -> Done {
        let log = &self.log;
        let nothing = || json!({});
        match operation {
            Operation::Lead(epoch) => {
                answer(block_on(log.initialize_leader_epoch(*epoch)).map(|()| nothing()), |error| {
                    error.kind()
                })
            }
            Operation::Append { base, epoch, batch } => {
                let appended = if *base == log.end_offset() {
                    log.append_as_leader(*epoch, batch.clone())
                } else {
                    log.append_at(*base, *epoch, batch.clone())
                };
                let appended = appended.and_then(|ticket| ticket.durable_blocking());
                answer(appended.map(|at| json!({"first": at.first.0, "last": at.last.0})), |error| {
                    error.kind()
                })
            }
            Operation::Follow { epoch, bytes, .. } => {
                let appended = log.append_as_follower(*epoch, bytes.clone());
                let appended = appended
                    .and_then(|queued| queued.ticket().map(|ticket| ticket.durable_blocking()).transpose());
                match answer(appended, |error| error.kind())? {
                    Ok(Some(at)) => Ok(Ok(json!({"first": at.first.0, "last": at.last.0}))),
                    Ok(None) => Ok(Err("no complete batch of this epoch".to_owned())),
                    Err(reason) => Ok(Err(reason)),
                }
            }
            Operation::Flush => answer(block_on(log.flush()).map(|()| nothing()), |error| error.kind()),
            Operation::HighWatermark(offset) => {
                log.update_high_watermark(*offset);
                Ok(Ok(nothing()))
            }
            Operation::Truncate(offset) => {
                log.resign();
                answer(block_on(log.truncate_to(*offset)).map(|_| nothing()), |error| error.kind())
            }
            Operation::TruncateToEndOffset(end) => {
                log.resign();
                answer(block_on(log.truncate_to_end_offset(*end)).map(|_| nothing()), |error| error.kind())
            }
            Operation::TruncateToLatestSnapshot => {
                log.resign();
                let truncated = block_on(log.truncate_to_latest_snapshot());
                answer(truncated.map(|truncated| json!({"truncated": truncated})), |error| error.kind())
            }
            Operation::EndOffsetForEpoch(epoch) => Ok(Ok(epoch_end(log.end_offset_for_epoch(*epoch)))),
            Operation::Validate(end) => Ok(Ok(match log.validate(end.end_offset, end.epoch) {
                Validity::Valid => json!({"kind": "VALID"}),
                Validity::Diverging(end) => with_kind(epoch_end(end), "DIVERGING"),
                Validity::Snapshot(id) => {
                    with_kind(json!({"offset": id.end_offset.0, "epoch": id.epoch.0}), "SNAPSHOT")
                }
            })),
            Operation::Read { from, committed, bytes_max } => self.read(*from, *committed, *bytes_max),
            Operation::Snapshot { id, records, .. } => {
                let written = log.create_snapshot_blocking(*id).and_then(|mut writer| {
                    writer.append_blocking(records)?;
                    writer.freeze_blocking()
                });
                answer(written.map(|_| json!({"isNew": true})), |error| error.kind())
            }
            Operation::Receive { id, epoch, bytes } => self.receive(*id, *epoch, bytes),
            Operation::DeleteBefore(id) => {
                answer(block_on(log.delete_before(*id)).map(|_| nothing()), |error| error.kind())
            }
            Operation::Clean => answer(block_on(log.clean()).map(|_| nothing()), |error| error.kind()),
        }
    }

    fn read(&self, from: Offset, committed: bool, bytes_max: usize) -> Done {
        let isolation = if committed { Isolation::Committed } else { Isolation::Uncommitted };
        let fetched = match answer(block_on(self.log.read(from, isolation, bytes_max)), |error| error.kind())?
        {
            Ok(fetched) => fetched,
            Err(reason) => return Ok(Err(reason)),
        };
        let mut batches = Vec::new();
        for batch in Batches::new(&fetched.bytes) {
            let batch = batch.1?;
            let header = batch.header();
            batches.push(json!({
                "base": header.base_offset, "last": header.last_offset(), "epoch": header.leader_epoch, "crc": header.crc,
            }));
        }
        Ok(Ok(json!({"batches": batches})))
    }

    fn receive(&self, id: SnapshotId, epoch: Epoch, bytes: &[u8]) -> Done {
        self.log.resign();
        let leader = Leader { node: NodeId(2), epoch };
        let stored = block_on(self.log.store_snapshot(id, leader)).and_then(|mut receiver| {
            for part in bytes.chunks(1000) {
                let part =
                    SnapshotBytes::new(id, bytes.len() as u64, receiver.position(), part.to_vec().into());
                block_on(receiver.write(leader, part))?;
            }
            block_on(receiver.finish())
        });
        let stored = stored.map(|stored| json!({"isNew": true, "replaced": stored.has_replaced_log}));
        answer(stored, |error| error.kind())
    }
}

/// Splits refusals from faults.
fn answer<T, E: Error + 'static>(
    result: Result<T, E>,
    kind: impl Fn(&E) -> ErrorKind,
) -> Result<Result<T, String>, Box<dyn Error>> {
    match result {
        Ok(done) => Ok(Ok(done)),
        Err(error) if matches!(kind(&error), ErrorKind::Fenced | ErrorKind::Locked) => Err(error.into()),
        Err(error) => Ok(Err(crate::with_causes(&error))),
    }
}

fn epoch_end(end: EpochEnd) -> Value {
    json!({"offset": end.end_offset.0, "epoch": end.epoch.0})
}

fn with_kind(mut value: Value, kind: &str) -> Value {
    value["kind"] = json!(kind);
    value
}
