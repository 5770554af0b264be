//! The calls that write and read the node's own snapshots, and remove old records.

use super::caller::{Caller, Rules};
use super::history::{data_batch, numbered_record};
use super::quorum::VERSION_LEVEL;
use crate::support::records;
use kraftlog::snapshot::{SnapshotError, SnapshotWriter};
use kraftlog::{Epoch, Offset, SnapshotId};

/// For a call of a writer or a reader, which may only use its buffer.
const BUFFERED: Rules = Rules { outlives_log: true, waits: false, has_steps: false, must_finish: false };

impl Caller<'_> {
    /// Mostly the newest snapshot, and sometimes one that does not exist.
    fn any_snapshot(&self) -> SnapshotId {
        let ids: Vec<SnapshotId> = self.log.snapshots().into_iter().map(|(id, _)| id).collect();
        let known = self.recent(&ids).filter(|_| !self.one_in(8));
        known.unwrap_or_else(|| SnapshotId { end_offset: self.any_offset(), epoch: self.any_epoch() })
    }

    /// Begins a snapshot at the high watermark, or at any offset: inside a batch or a transaction, or not committed.
    pub(super) async fn create_snapshot(&self) {
        let end_offset = if self.one_in(3) { self.any_offset() } else { self.log.high_watermark() };
        let epoch = self.log.epoch_at(end_offset - 1).unwrap_or_else(|| self.any_epoch());
        let id = SnapshotId { end_offset, epoch };

        // The content is the duty of the caller, and here it always has a metadata.version.
        if !self.quorum().committed.before(end_offset).state().has_version {
            return;
        }
        let Ok(writer) = self.call("create_snapshot", id, self.log.create_snapshot(id)).await else { return };

        if self.one_in(4) {
            self.held().writers.push(writer);
        } else {
            self.write_snapshot(writer).await;
        }
    }

    pub(super) async fn continue_snapshot(&self) {
        let writer = self.take_any(&mut self.held().writers);
        if let Some(writer) = writer {
            self.write_snapshot(writer).await;
        }
    }

    /// Freezes the snapshot also if its records were not added.
    async fn write_snapshot(&self, mut writer: SnapshotWriter) {
        let id = writer.id();
        let records = [records::version(VERSION_LEVEL), numbered_record(0, 200)];

        match self.below(9) {
            0 => {}
            1..5 => drop(self.call_with(BUFFERED, "writer.append", id, writer.append(&records)).await),
            _ => {
                let batch = data_batch(Offset::ZERO, Epoch::ZERO, &records);
                let _ = self.call_with(BUFFERED, "writer.append_batch", id, writer.append_batch(batch)).await;
            }
        }

        let frozen = self.call_with(BUFFERED, "writer.freeze", id, writer.freeze()).await;
        if frozen.is_ok() && self.one_in(2) {
            let _ = self.call("delete_before", id, self.log.delete_before(id)).await;
        }
    }

    pub(super) async fn remove_old_records(&self) {
        let id = self.any_snapshot();
        match self.below(3) {
            0 => drop(self.call("delete_before", id, self.log.delete_before(id)).await),
            1 => drop(self.call("clean", (), self.log.clean()).await),
            _ => drop(
                self.call("truncate_to_latest_snapshot", (), self.log.truncate_to_latest_snapshot()).await,
            ),
        }
    }

    pub(super) async fn read_snapshot(&self) {
        let id = self.any_snapshot();
        if self.one_in(2) {
            let position = self.below(600) as u64;
            let _ =
                self.call("snapshot_bytes", (id, position), self.log.snapshot_bytes(id, position, 100)).await;
            return;
        }

        let Ok(mut reader) = self.call("open_snapshot", id, self.log.open_snapshot(id)).await else { return };
        self.pause().await;
        let reading = async {
            while reader.next_batch().await?.is_some() {}
            Ok::<_, SnapshotError>(())
        };
        let _ = self.call_with(BUFFERED, "reader.next_batch", id, reading).await;
    }
}
