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
    /// By producer: an epoch that is not below that of its last marker.
    marked: HashMap<i64, i16>,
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
                is_first: false,
            });
        let by_producer = open.map(|one| (one.producer_id, one)).collect();
        let marked = producers
            .iter()
            .filter(|one| one.coordinator_epoch >= 0)
            .map(|one| (one.id, one.epoch))
            .collect();

        OpenTransactions { by_producer, marked, from: offset, has_torn_end: false }
    }

    /// Adds the batches of these trusted segments that come after the snapshot. They end at `end`. Returns the first segment in which damage
    /// hides some of them.
    pub(super) async fn read(
        &mut self,
        disk: &dyn Disk,
        files: &Files,
        segments: &[Segment],
        end: i64,
    ) -> Result<Option<Segment>, IoError> {
        if self.from >= end {
            return Ok(None);
        }

        for segment in segments.iter().skip(files.segment_of(self.from)) {
            let open = OpenSegment::open(disk, &files.dir, *segment).await?;
            let valid = open.headers_from(self.from, |header| self.add(header)).await?;
            if !open.is_zero_from(valid).await? {
                return Ok(Some(*segment));
            }
            self.has_torn_end |= valid < segment.len;
        }
        Ok(None)
    }

    pub(super) fn add(&mut self, header: &BatchHeader) {
        if header.base_offset < self.from || !header.is_transactional() {
            return;
        }
        if header.is_control() {
            self.by_producer.remove(&header.producer_id);
            self.marked.insert(header.producer_id, header.producer_epoch);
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
    pub(super) async fn finish(
        self,
        disk: &dyn Disk,
        files: &Files,
        end: i64,
    ) -> Result<Option<Box<ReplicaTransactions>>, IoError> {
        let mut open: Vec<_> = self.by_producer.into_values().filter(|one| one.is_possible(end)).collect();
        open.sort_by_key(|one| (one.first_offset, one.producer_id));

        // The sequence numbers of an epoch continue from one transaction to the next. One without records here has left only its marker.
        for one in &mut open {
            if self.marked.get(&one.producer_id).is_none_or(|epoch| *epoch < one.producer_epoch) {
                let first = files.batch_with(disk, one.first_offset).await?;
                one.is_first = first.is_some_and(|header| {
                    (header.producer_id, header.producer_epoch, header.base_sequence)
                        == (one.producer_id, one.producer_epoch, 0)
                });
            }
        }

        let all =
            ReplicaTransactions { open, has_torn_end: self.has_torn_end, ..ReplicaTransactions::default() };
        Ok((!all.open.is_empty()).then(|| Box::new(all)))
    }
}
