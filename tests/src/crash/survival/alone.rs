//! A program with a log of `open_alone`.

use super::history::Running;
use super::records::{LogEnd, Record};
use super::setup::{Setup, dir};
use crate::support::chain;
use kraftlog::bare_log::Replayed;
use kraftlog::{EngineError, LogConfig, MetadataLog, NodeId, Offset, SnapshotId, internal};
use kraftlog_io::sim::Machine;
use std::collections::BTreeMap;

/// Such a log has no node id. This one names its directory.
pub(super) const NODE: NodeId = NodeId(1);

pub(super) struct Alone<'a> {
    machine: &'a Machine,
    log: MetadataLog,
    keeps_state: bool,
}

impl<'a> Alone<'a> {
    pub(super) fn open(machine: &'a Machine, setup: Setup) -> Result<Alone<'a>, String> {
        let (mut options, path) = (LogConfig::for_own_records(), dir(NODE));
        setup.change_options(&mut options);

        let opening = internal::open_alone_with_rt(&path, options, machine.rt(), machine.backend());
        let (log, _) = machine.block_on(opening).map_err(|error| chain(&error))?;
        Ok(Alone { machine, log, keeps_state: setup.keeps_state })
    }

    /// Each value of a replay, with the offset after it. Those of a snapshot have none.
    pub(super) fn replay(&self) -> Result<BTreeMap<Vec<u8>, Option<Offset>>, String> {
        self.run(async {
            let (mut replay, mut found) = (self.log.replay(None), BTreeMap::new());
            loop {
                match replay.next().await? {
                    Replayed::Batch(batch) => {
                        for record in batch.records()? {
                            let record = record?;
                            let end = batch.snapshot().is_none().then_some(Offset(record.offset + 1));
                            found.insert(record.payload().to_vec(), end);
                        }
                    }
                    Replayed::Snapshot { .. } | Replayed::Restart { .. } => found.clear(),
                    Replayed::CaughtUp(_) => return Ok(found),
                    _ => {}
                }
            }
        })
    }

    fn run<T>(&self, work: impl Future<Output = Result<T, EngineError>>) -> Result<T, String> {
        self.machine.block_on(work).map_err(|error| chain(&error))
    }
}

impl Running for Alone<'_> {
    fn writer(&self) -> Result<(NodeId, LogEnd), String> {
        Ok((NODE, LogEnd { offset: self.log.end_offset(), epoch: self.log.last_epoch() }))
    }

    fn append(&self, records: &[Record], acknowledge: &mut dyn FnMut(Offset)) -> Result<(), String> {
        self.run(async {
            let append = |record: &Record| self.log.append_records(self.log.last_epoch(), [&record.0]);
            for ticket in records.iter().map(append).collect::<Result<Vec<_>, _>>()? {
                acknowledge(ticket.durable().await?.end());
            }
            Ok(())
        })
    }

    fn begin_append(&self, record: &Record) -> Result<(), String> {
        self.run(async { Ok(self.log.append_records(self.log.last_epoch(), [&record.0]).map(drop)?) })
    }

    fn compact(&self, end: Offset, state: &[Record]) -> Result<(), String> {
        self.run(async {
            if !self.keeps_state {
                return self.log.free_before(end).await.map(drop);
            }

            let epoch = self.log.epoch_at(end - 1).expect("the log has its last acknowledged record");
            let id = SnapshotId { end_offset: end, epoch };
            let mut writer = self.log.create_snapshot(id).await?;
            writer.append(&Vec::from_iter(state.iter().map(|record| &record.0))).await?;
            writer.freeze().await?;

            // The log must stop at the snapshot.
            self.log.free_before(self.log.end_offset()).await.map(drop)
        })
    }

    fn close(&self) -> Result<(), String> {
        self.run(async { Ok(self.log.clone().close().await.map(drop)?) })
    }

    fn cut_off(&self, _: NodeId) {
        unreachable!("only one of three voters lags");
    }
}
