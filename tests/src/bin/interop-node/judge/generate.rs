//! Chooses the next operation from the state of the log: mostly what a node does, and sometimes what it must not do.

use super::kafka::Kafka;
use super::operation::{Operation, from_hex, hex};
use kraftlog::codecs::batch::{BatchBuilder, BatchOptions, Batches};
use kraftlog::codecs::metadata::{ConfigRecord, MetadataRecord};
use kraftlog::{Epoch, EpochEnd, MetadataLog, Offset, SnapshotId};
use serde_json::json;
use std::error::Error;

/// A batch of the log.
struct Written {
    end: SnapshotId,
    timestamp: i64,
}

pub(crate) struct Generator {
    random: fastrand::Rng,
    now_ms: u64,
    /// The batches between start and end of the log.
    batches: Vec<Written>,
    /// The newest epoch that the node has seen.
    newest: Epoch,
    leads: Option<Epoch>,
    /// The newest epoch has no batch yet.
    is_epoch_empty: bool,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Generator {
        Generator {
            random: fastrand::Rng::with_seed(seed),
            now_ms: 1_700_000_000_000,
            batches: Vec::new(),
            newest: Epoch::ZERO,
            leads: None,
            is_epoch_empty: false,
        }
    }

    pub(crate) fn now_ms(&self) -> u64 {
        self.now_ms
    }

    /// True if the node restarts before the next operation.
    pub(crate) fn restarts(&mut self) -> bool {
        self.random.u8(0..50) == 0
    }

    /// The node has restarted.
    pub(crate) fn restarted(&mut self) {
        (self.leads, self.is_epoch_empty) = (None, false);
    }

    pub(crate) fn next(&mut self, log: &MetadataLog, kafka: &mut Kafka) -> Result<Operation, Box<dyn Error>> {
        self.now_ms += match self.random.u8(0..40) {
            0 => 86_400_000,
            1 => 3_600_000,
            _ => self.random.u64(0..2000),
        };
        let ends = log.ends();
        Ok(match self.random.u8(0..100) {
            0..30 => match self.leads {
                Some(epoch) => self.append(log, epoch)?,
                None if self.random.bool() => Operation::Lead(next_epoch(self.newest)),
                None => self.follow(log)?,
            },
            30..38 => self.follow(log)?,
            38..52 => Operation::HighWatermark(match self.random.u8(0..12) {
                0 => ends.end + 3,
                1 => self.boundary(ends.start, ends.end),
                _ => self.boundary(ends.high_watermark, ends.end),
            }),
            52..58 => Operation::Read {
                from: self.offset(ends.start - 1, ends.end + 1),
                committed: self.random.bool(),
                bytes_max: self.random.usize(1..4000),
            },
            58..63 => Operation::EndOffsetForEpoch(self.epoch()),
            63..69 => Operation::Validate(if self.batches.is_empty() || self.random.bool() {
                EpochEnd { epoch: self.epoch(), end_offset: self.offset(Offset(0), ends.end + 2) }
            } else {
                let end = self.batches[self.random.usize(..self.batches.len())].end;
                EpochEnd { epoch: end.epoch, end_offset: end.end_offset }
            }),
            69..73 => Operation::Truncate(self.cut(log)),
            73..77 => {
                Operation::TruncateToEndOffset(EpochEnd { epoch: self.epoch(), end_offset: self.cut(log) })
            }
            77..79 => Operation::TruncateToLatestSnapshot,
            79..88 => self.snapshot(log)?,
            // A leader begins its epoch with a batch, so a follower has no empty epoch.
            88..91 if !self.is_epoch_empty => self.receive(log, kafka)?,
            91..94 => Operation::DeleteBefore(match log.snapshots().as_slice() {
                [] => SnapshotId::new(ends.end.0 + 7, self.newest.0),
                known => known[self.random.usize(..known.len())].0,
            }),
            94..97 => Operation::Clean,
            _ => Operation::Flush,
        })
    }

    /// Follows what the operation has changed.
    pub(crate) fn applied(
        &mut self,
        operation: &Operation,
        is_done: bool,
        log: &MetadataLog,
    ) -> Result<(), Box<dyn Error>> {
        match operation {
            Operation::Lead(epoch) if is_done => {
                (self.newest, self.leads, self.is_epoch_empty) = (*epoch, Some(*epoch), true);
            }
            Operation::Append { batch: bytes, .. } | Operation::Follow { bytes, .. } if is_done => {
                self.is_epoch_empty = false;
                for batch in Batches::new(bytes) {
                    let Ok(batch) = batch.1 else { break };
                    let header = batch.header();
                    let end = SnapshotId::new(header.next_offset(), header.leader_epoch);
                    self.batches.push(Written { end, timestamp: header.max_timestamp });
                }
            }
            Operation::TruncateToLatestSnapshot => self.leads = None,
            Operation::Truncate(_) | Operation::TruncateToEndOffset(_) | Operation::Receive { .. } => {
                self.leads = None;
                self.is_epoch_empty &= !is_done;
            }
            _ => {}
        }
        if let Operation::Follow { epoch, .. } | Operation::Receive { epoch, .. } = operation {
            (self.newest, self.leads) = (*epoch, None);
        }
        let ends = log.ends();
        self.batches.retain(|batch| batch.end.end_offset > ends.start && batch.end.end_offset <= ends.end);
        Ok(())
    }

    fn append(&mut self, log: &MetadataLog, epoch: Epoch) -> Result<Operation, Box<dyn Error>> {
        let (base, mut batch) = (self.base(log), Vec::new());
        self.batch(base, epoch, &mut batch)?;
        Ok(Operation::Append { base, epoch, batch })
    }

    /// Up to three batches, of which the last one may be damaged, incomplete, or too new.
    fn follow(&mut self, log: &MetadataLog) -> Result<Operation, Box<dyn Error>> {
        let epoch = self.epoch_of_leader();
        let (base, mut bytes) = (self.base(log), Vec::new());
        let (mut next, mut last_epoch) = (base, log.last_epoch());
        let mut last = 0;
        for _ in 0..self.random.u8(1..4) {
            last_epoch = Epoch(self.random.i32(last_epoch.0..=epoch.0));
            last = bytes.len();
            next = self.batch(next, last_epoch, &mut bytes)?;
        }
        match self.random.u8(0..12) {
            0 => bytes.truncate(self.random.usize(last + 1..bytes.len())),
            1 => {
                let damaged = bytes.len() - 1;
                bytes[damaged] ^= 1;
            }
            2 => drop(self.batch(next, next_epoch(epoch), &mut bytes)?),
            _ => {}
        }
        Ok(Operation::Follow { base, epoch, bytes })
    }

    fn snapshot(&mut self, log: &MetadataLog) -> Result<Operation, Box<dyn Error>> {
        let ends = log.ends();
        let committed = self.batches.partition_point(|batch| batch.end.end_offset <= ends.high_watermark);
        let (id, timestamp) = match self.random.u8(0..10) {
            0 => {
                let id = SnapshotId { end_offset: self.offset(Offset(1), ends.end + 1), epoch: self.epoch() };
                // By chance, it can be the end of a batch.
                let batch = self.batches.iter().find(|batch| batch.end == id);
                (id, batch.map_or(0, |batch| batch.timestamp))
            }
            _ if committed == 0 => return Ok(Operation::Flush),
            chosen => {
                let chosen = if chosen < 3 { self.random.usize(..committed) } else { committed - 1 };
                (self.batches[chosen].end, self.batches[chosen].timestamp)
            }
        };
        Ok(Operation::Snapshot { id, records: self.records()?, timestamp })
    }

    /// A snapshot that Kafka's classes write, as another node.
    fn receive(&mut self, log: &MetadataLog, kafka: &mut Kafka) -> Result<Operation, Box<dyn Error>> {
        let (end, last_epoch, leader_epoch) = (log.end_offset(), log.last_epoch(), self.epoch_of_leader());
        let ahead = end + self.random.i64(1..50);
        let id = match self.random.u8(0..6) {
            0 if last_epoch.0 > 1 => SnapshotId { end_offset: ahead, epoch: Epoch(last_epoch.0 - 1) },
            1 if !self.batches.is_empty() => self.batches[self.random.usize(..self.batches.len())].end,
            _ => {
                // No leader has epoch 0.
                let epoch = Epoch(self.random.i32(last_epoch.0..=leader_epoch.0).max(1));
                SnapshotId { end_offset: ahead, epoch }
            }
        };
        let records: Vec<String> = self.records()?.iter().map(|record| hex(record)).collect();
        let written = kafka.must(&json!({
            "op": "snapshotOfLeader", "offset": id.end_offset.0, "epoch": id.epoch.0, "records": records,
            "timestamp": self.now_ms, "now": self.now_ms,
        }))?;
        let bytes = written.done?["hex"].as_str().and_then(from_hex).ok_or("Kafka answers with the file")?;
        Ok(Operation::Receive { id, epoch: leader_epoch, bytes })
    }

    /// Where the next batch begins: at the log end, or wrongly before or after it.
    fn base(&mut self, log: &MetadataLog) -> Offset {
        let ends = log.ends();
        match self.random.u8(0..30) {
            0 if ends.end > ends.start => ends.end - 1,
            // Afterwards Kafka's log is truncated, which would forget an epoch without batches.
            1 if !self.is_epoch_empty => ends.end + self.random.i64(1..5),
            _ => ends.end,
        }
    }

    /// Where a truncation begins: mostly above the high watermark and at the end of a batch.
    fn cut(&mut self, log: &MetadataLog) -> Offset {
        let ends = log.ends();
        match self.random.u8(0..8) {
            0 => self.offset(ends.start, ends.high_watermark),
            1 => self.offset(ends.high_watermark, ends.end + 2),
            _ => self.boundary(ends.high_watermark, ends.end),
        }
    }

    /// The end of a batch.
    fn boundary(&mut self, from: Offset, to: Offset) -> Offset {
        let within =
            self.batches.iter().map(|batch| batch.end.end_offset).filter(|end| (from..=to).contains(end));
        let within: Vec<Offset> = within.collect();
        self.random.choice(&within).copied().unwrap_or(to)
    }

    fn offset(&mut self, from: Offset, to: Offset) -> Offset {
        Offset(self.random.i64(from.0.max(0)..=to.0.max(0)))
    }

    fn epoch(&mut self) -> Epoch {
        Epoch(self.random.i32(0..=self.newest.0 + 1))
    }

    /// The epoch of another leader, which this node follows.
    fn epoch_of_leader(&mut self) -> Epoch {
        let is_new = self.leads.is_some() || self.newest == Epoch::ZERO || self.random.u8(0..4) == 0;
        if is_new { next_epoch(self.newest) } else { self.newest }
    }

    /// Adds a batch of up to five records. Returns the offset after it.
    fn batch(&mut self, base: Offset, epoch: Epoch, bytes: &mut Vec<u8>) -> Result<Offset, Box<dyn Error>> {
        let timestamp = i64::try_from(self.now_ms)?;
        let mut batch = BatchBuilder::new(bytes, BatchOptions::data(base.0, epoch.0, timestamp));
        for record in self.records()? {
            batch.append(None, &record)?;
        }
        Ok(Offset(batch.finish().next_offset()))
    }

    fn records(&mut self) -> Result<Vec<Vec<u8>>, Box<dyn Error>> {
        let mut records = Vec::new();
        for _ in 0..self.random.u8(1..6) {
            let value = "v".repeat(self.random.usize(0..300));
            let config = ConfigRecord { name: "key", value: Some(&value), ..ConfigRecord::default() };
            let mut record = Vec::new();
            MetadataRecord::Config(config).encode(0, &mut record)?;
            records.push(record);
        }
        Ok(records)
    }
}

fn next_epoch(epoch: Epoch) -> Epoch {
    Epoch(epoch.0 + 1)
}
