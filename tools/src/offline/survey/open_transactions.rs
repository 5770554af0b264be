//! Finds the transactions that are open at the end of a replica, as Kafka does: from a producer snapshot, and the batches after it.

use super::segment::{Files, OpenSegment, Segment};
use super::transactions::{OpenTransaction, ReplicaTransactions};
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::producer_snapshot::Producer;
use kraftlog_io::{Disk, IoError};
use std::collections::HashMap;

#[derive(Default)]
pub(super) struct OpenTransactions {
    by_producer: HashMap<i64, OpenTransaction>,
    /// The snapshot has the batches before this offset.
    from: i64,
    pub(super) has_torn_end: bool,
}

impl OpenTransactions {
    /// Begins with the snapshot at `offset`.
    pub(super) fn at(offset: i64, producers: &[Producer]) -> OpenTransactions {
        let open =
            producers.iter().filter(|one| one.transaction_first_offset >= 0).map(|one| OpenTransaction {
                producer_id: one.id,
                producer_epoch: one.epoch,
                first_offset: one.transaction_first_offset,
                last_batch_ms: one.timestamp,
            });
        let by_producer = open.map(|one| (one.producer_id, one)).collect();

        OpenTransactions { by_producer, from: offset, has_torn_end: false }
    }

    /// Adds the batches of these segments that come after the snapshot. They end at `end`.
    pub(super) async fn read(
        &mut self,
        disk: &dyn Disk,
        files: &Files,
        segments: &[Segment],
        end: i64,
    ) -> Result<(), IoError> {
        if self.from >= end {
            return Ok(());
        }

        for segment in segments.iter().skip(files.segment_of(self.from)) {
            let open = OpenSegment::open(disk, &files.dir, *segment).await?;
            let valid = open.check(|batch| self.add(batch.header())).await?;
            self.has_torn_end |= valid < segment.len;
        }
        Ok(())
    }

    pub(super) fn add(&mut self, header: &BatchHeader) {
        if header.base_offset < self.from || !header.is_transactional() {
            return;
        }
        if header.is_control() {
            self.by_producer.remove(&header.producer_id);
            return;
        }

        let first = OpenTransaction {
            producer_id: header.producer_id,
            first_offset: header.base_offset,
            ..OpenTransaction::default()
        };
        let open = self.by_producer.entry(header.producer_id).or_insert(first);
        open.producer_epoch = header.producer_epoch;
        open.last_batch_ms = header.max_timestamp;
    }

    /// `None` if no transaction is open in the replica, which ends at `end`.
    pub(super) fn finish(self, end: i64) -> Option<Box<ReplicaTransactions>> {
        let mut open: Vec<_> = self.by_producer.into_values().filter(|one| one.is_possible(end)).collect();
        open.sort_by_key(|one| (one.first_offset, one.producer_id));

        let has_torn_end = self.has_torn_end;
        (!open.is_empty())
            .then(|| Box::new(ReplicaTransactions { open, has_torn_end, coordinated: Vec::new() }))
    }
}
