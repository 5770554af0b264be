//! The disks of one broker, and what a stop and a start do to them.

use super::log::{Key, Log};
use fastrand::Rng;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;

/// The number of log directories of each broker.
pub(super) const DIRECTORIES: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    Clean,
    Kill,
    PowerLoss,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Broker {
    /// `None` while it runs.
    pub(super) stop: Option<Stop>,
    /// True if it will not start again.
    pub(super) stays_down: bool,
    pub(super) is_lost: bool,
    pub(super) logs: Vec<Log>,
    /// `replication-offset-checkpoint`, by directory, name, and partition. It has no topic ids.
    checkpoint: BTreeMap<(usize, &'static str, i32), i64>,
}

pub(super) fn directory_id(broker: i32, directory: usize) -> Uuid {
    Uuid::from_halves(1000 + u64::from(broker.cast_unsigned()), directory as u64)
}

impl Broker {
    pub(super) fn is_up(&self) -> bool {
        self.stop.is_none()
    }

    pub(super) fn log(&self, key: Key, state: PartitionDirState) -> Option<&Log> {
        self.logs.iter().find(|log| log.state == state && log.key == key)
    }

    pub(super) fn log_mut(&mut self, key: Key, state: PartitionDirState) -> Option<&mut Log> {
        self.logs.iter_mut().find(|log| log.state == state && log.key == key)
    }

    pub(super) fn write_checkpoint(&mut self) {
        let used = self.logs.iter().filter(|log| log.is_in_use());
        self.checkpoint =
            used.map(|log| ((log.directory, log.key.name, log.key.partition), log.high_watermark)).collect();
    }

    pub(super) fn checkpointed(&self, log: &Log) -> Option<i64> {
        let offset = self.checkpoint.get(&(log.directory, log.key.name, log.key.partition));
        offset.copied().filter(|_| log.is_in_use())
    }

    pub(super) fn sync(&mut self) {
        self.logs.iter_mut().for_each(|log| log.synced = log.end);
    }

    pub(super) fn stop(&mut self, how: Stop, rng: &mut Rng) {
        self.stop = Some(how);
        if how == Stop::Clean {
            self.write_checkpoint();
            self.sync();
        }
        // The file of epochs was synced, so it keeps its entries.
        for log in self.logs.iter_mut().filter(|log| how == Stop::PowerLoss && log.synced < log.end) {
            let end = rng.i64(log.synced..=log.end);
            if log.is_in_use() && end + 1 < log.end && log.at(end).is_some() && rng.u8(..8) == 0 {
                let (next, second) = (rng.i64(end + 1..log.end), rng.i64(end..log.end - 1));
                log.records.retain(|record| !(end..next).contains(&record.offset) && record.offset != second);
                // After a start, nothing would tell this gap from one of compaction.
                (log.gap, self.stays_down) = (Some(end), true);
            } else {
                log.records.retain(|record| record.offset < end);
                (log.is_torn, log.end) = (end < log.end && rng.bool(), end);
            }
        }
    }

    /// Recovery also drops the epochs without records. Kafka writes the high watermarks at once, while the broker is still fenced.
    pub(super) fn start(&mut self) {
        self.stop = None;
        let checkpointed = Vec::from_iter(self.logs.iter().map(|log| self.checkpointed(log)));
        for (log, offset) in self.logs.iter_mut().zip(checkpointed) {
            log.synced = log.end;
            if log.is_in_use() {
                log.truncate(log.end);
                (log.is_torn, log.high_watermark) = (false, offset.unwrap_or(0).clamp(log.start, log.end));
            }
        }
        self.write_checkpoint();
    }
}
