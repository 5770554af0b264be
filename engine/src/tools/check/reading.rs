//! Reads the newest snapshot and the log, and says what a fault in them does to each server.
//!
//! Every batch of every segment is checked, because Kafka does that at each start. Memory is that of the metadata image.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::snapshots::{can_start_without, effect_on_kafka};
use crate::bootstrap::HistoryError;
use crate::contents::catalog::checkpoint_path;
use crate::files::snapshot::inspect::verify;
use crate::offline::content::Content;
use crate::offline::content::RecordFault;
use crate::recover::batch_reader::BatchReader;
use crate::recover::survey::Survey;
use crate::values::decompress::with_decompressed;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::batch::Batch;
use kraftlog_image::{Conflict, SnapshotLoader};
use kraftlog_io::{Disk, IoError, OpenHow};
use std::path::Path;

const CHUNK_BYTES: u64 = 1 << 20;

/// The files to read.
pub(super) struct Reading<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) part_dir: &'a Path,
    pub(super) survey: &'a Survey,
    pub(super) is_controller: bool,
    pub(super) progress: &'a (dyn Fn(u64) + Sync),
}

/// The first fault, which ends the reading.
type Read<T> = Result<T, Box<Finding>>;

impl Reading<'_> {
    /// `findings` gets what does not end the reading.
    pub(super) async fn read(&self, findings: &mut Vec<Finding>) -> Read<Content> {
        let mut content = Content::default();
        let Survey { plan, segments, .. } = self.survey;
        if let Some(id) = plan.latest {
            self.read_snapshot(id, &mut content).await?;
        }
        let snapshot = plan.latest.filter(|id| id.end_offset > Offset::ZERO);
        for segment in segments.iter().filter(|_| plan.truncate_fully_to.is_none()) {
            let visit = |position, expected, batch: &Batch<'_>| {
                let found = Offset(batch.header().base_offset);
                if found != expected {
                    return Err(corrupt(OpenError::MisplacedBatch {
                        path: segment.path.clone(),
                        position,
                        expected,
                        found,
                    }));
                }
                match (content.add_log_batch(batch), snapshot) {
                    (Ok(()), _) => Ok(()),
                    (Err(RecordFault::History(HistoryError::EndOutside { at })), Some(id))
                        if content.first_transaction.is_none() =>
                    {
                        Err(self.bad_snapshot(id, RecordFault::InsideTransaction { end: at }))
                    }
                    (Err(fault), _) => {
                        let kafka = self.on_fault(&fault);
                        let cause = Cause::LogContent { path: segment.path.clone(), position, fault };
                        Err(Box::new(Finding { cause, kafka, kraftlog: Effect::Unsafe }))
                    }
                }
            };
            self.batches(&segment.path, segment.valid, segment.base, visit).await?;
        }
        if let Some(id) =
            snapshot.filter(|id| self.is_controller && content.first_transaction == Some(id.end_offset))
        {
            findings.push(*self.bad_snapshot(id, RecordFault::BeforeTransaction));
        }
        Ok(content)
    }

    async fn read_snapshot(&self, id: SnapshotId, content: &mut Content) -> Read<()> {
        let path = checkpoint_path(self.part_dir, id);
        let file = self.disk.open(&path, OpenHow::Read).await.map_err(unreadable)?;
        let len = file.len().await.map_err(unreadable)?;
        if let Err(fault) = verify(&*file, len).await.map_err(unreadable)? {
            let kafka = effect_on_kafka(&fault);
            let is_redundant = can_start_without(self.survey, id, Some(&fault));
            let cause = Cause::SnapshotDamaged { path, fault, is_redundant };
            return Err(Box::new(Finding { cause, kafka, kraftlog: Effect::Unsafe }));
        }
        // The records of the zero checkpoint count only when a leader has written them to the log.
        if id.end_offset == Offset::ZERO {
            return Ok(());
        }
        let bad = |fault| self.bad_snapshot(id, fault);
        let mut loader = SnapshotLoader::new(id.end_offset.0, id.epoch.0);
        self.batches(&path, len, Offset::ZERO, |_, _, batch| {
            content.add_snapshot_batch(&mut loader, batch).map_err(bad)
        })
        .await?;
        content.end_snapshot(loader, id.end_offset).map_err(bad)
    }

    /// What the fault does to Kafka.
    fn on_fault(&self, fault: &RecordFault) -> Effect {
        match fault {
            // Kafka accepts these, although no controller writes them.
            RecordFault::Conflict {
                conflict: Conflict::TooManyReplicas { .. } | Conflict::BadField { field: "partitionId", .. },
                ..
            } => Effect::Warning,
            RecordFault::NoMetadataVersion => Effect::Unsafe,
            _ if self.is_controller => Effect::Stops,
            // A broker continues without the record, or replaces the topic that exists twice.
            _ => Effect::Unsafe,
        }
    }

    fn bad_snapshot(&self, id: SnapshotId, fault: RecordFault) -> Box<Finding> {
        let kafka = self.on_fault(&fault);
        let kraftlog = if fault == RecordFault::BeforeTransaction { Effect::None } else { Effect::Unsafe };
        let (path, is_redundant) =
            (checkpoint_path(self.part_dir, id), can_start_without(self.survey, id, None));
        Box::new(Finding { cause: Cause::SnapshotContent { path, fault, is_redundant }, kafka, kraftlog })
    }

    /// Visits the batches in the first `len` bytes, each with its position and the offset after the batch before it.
    async fn batches(
        &self,
        path: &Path,
        len: u64,
        mut offset: Offset,
        mut visit: impl FnMut(u64, Offset, &Batch<'_>) -> Read<()>,
    ) -> Read<()> {
        let file = self.disk.open(path, OpenHow::Read).await.map_err(unreadable)?;
        let mut reader = BatchReader::new(&*file, len, 0, CHUNK_BYTES);
        while let Some(header) = reader.next().await.map_err(unreadable)? {
            let position = reader.position;
            let damaged = |cause| {
                let (path, stored_crc, computed_crc, valid_after) = (path.to_path_buf(), None, None, None);
                corrupt(OpenError::CorruptBatch {
                    path,
                    position,
                    offset,
                    cause,
                    stored_crc,
                    computed_crc,
                    valid_after,
                })
            };
            let header = header.map_err(damaged)?;
            let batch = Batch::check(reader.bytes(&header)).map_err(damaged)?;
            with_decompressed(&batch, |batch| visit(position, offset, batch))?;
            offset = Offset(header.next_offset());
            (self.progress)(header.size() as u64);
            reader.advance(&header);
        }
        Ok(())
    }
}

fn unreadable(error: IoError) -> Box<Finding> {
    Box::new(Finding::both(Effect::Stops, error))
}

/// Damage in a part that recovery does not read again. A read of kraftlog fails there, and Kafka truncates the log.
fn corrupt(error: OpenError) -> Box<Finding> {
    Box::new(Finding::both(Effect::Unsafe, error))
}
