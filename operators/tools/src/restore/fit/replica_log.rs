//! A replica of a survey, as the fit sees it. The JSON of a survey has -1 for what is not known; here that is `None`.

use crate::offline::{OpenTransaction, Replica, ReplicaEpoch, ReplicaTransactions};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::{Epoch, Offset};

/// [`Survey::check`](crate::offline::Survey::check) has accepted it: `0 <= start <= end`, and its epochs and their offsets rise.
#[derive(Clone, Copy)]
pub(super) struct ReplicaLog<'a>(&'a Replica);

/// Where a leader epoch begins. See [`ReplicaEpoch`].
#[derive(Clone, Copy)]
pub(super) struct EpochEntry {
    pub(super) epoch: Epoch,
    pub(super) offset: Offset,
    pub(super) crc: Option<u32>,
    pub(super) crc_before: Option<u32>,
    pub(super) is_first: bool,
}

impl EpochEntry {
    fn of(entry: ReplicaEpoch) -> EpochEntry {
        let ReplicaEpoch { epoch, offset, crc, crc_before, is_first } = entry;
        EpochEntry { epoch: Epoch(epoch), offset: Offset(offset), crc, crc_before, is_first }
    }
}

impl<'a> ReplicaLog<'a> {
    pub(super) fn new(replica: &'a Replica) -> ReplicaLog<'a> {
        let Replica { name, log_start, end, .. } = replica;
        assert!((0..=*end).contains(log_start), "{name} has the offsets {log_start} to {end}");
        ReplicaLog(replica)
    }

    /// For a refusal that shows it to the operator.
    pub(super) fn to_replica(self) -> Replica {
        self.0.clone()
    }

    /// True for the same directory of the same survey.
    pub(super) fn is(self, other: ReplicaLog<'_>) -> bool {
        std::ptr::eq(self.0, other.0)
    }

    pub(super) fn name(self) -> &'a str {
        &self.0.name
    }

    pub(super) fn topic_id(self) -> Uuid {
        self.0.topic_id
    }

    pub(super) fn start(self) -> Offset {
        Offset(self.0.log_start)
    }

    pub(super) fn end(self) -> Offset {
        Offset(self.0.end)
    }

    /// The number of its offsets.
    pub(super) fn records(self) -> i64 {
        self.0.records()
    }

    pub(super) fn bytes(self) -> u64 {
        self.0.bytes
    }

    pub(super) fn invalid_bytes(self) -> u64 {
        self.0.invalid_bytes
    }

    /// It can be above the end, if the replica has lost records.
    pub(super) fn high_watermark(self) -> Option<Offset> {
        known(self.0.high_watermark).map(Offset)
    }

    /// The first offset that is missing between two segments.
    pub(super) fn gap(self) -> Option<Offset> {
        known(self.0.gap).map(Offset)
    }

    pub(super) fn last_batch_ms(self) -> Option<i64> {
        known(self.0.last_batch_ms)
    }

    pub(super) fn last_batch_crc(self) -> Option<u32> {
        self.0.last_batch_crc
    }

    pub(super) fn producer_id_max(self) -> Option<i64> {
        known(self.0.producer_id_max)
    }

    pub(super) fn coordinator_epoch_max(self) -> Option<Epoch> {
        (self.0.coordinator_epoch_max >= 0).then_some(Epoch(self.0.coordinator_epoch_max))
    }

    pub(super) fn transactions(self) -> Option<&'a ReplicaTransactions> {
        self.0.transactions.as_deref()
    }

    pub(super) fn open_transactions(self) -> &'a [OpenTransaction] {
        self.0.open_transactions()
    }

    /// The newest epoch that it has seen, with or without records.
    pub(super) fn newest_epoch(self) -> Option<Epoch> {
        self.0.epochs.last().map(|last| Epoch(last.epoch))
    }

    /// The epoch of its last record.
    pub(super) fn last_epoch(self) -> Option<Epoch> {
        self.0.written_epochs().last().map(|last| Epoch(last.epoch))
    }

    pub(super) fn has_lost_epochs(self) -> bool {
        self.0.has_lost_epochs
    }

    pub(super) fn has_same_epochs(self, other: ReplicaLog<'_>) -> bool {
        self.0.epochs == other.0.epochs
    }

    /// Those of the epochs that have records. The next four functions search them.
    pub(super) fn entries(self) -> impl Iterator<Item = EpochEntry> + 'a {
        self.0.written_epochs().iter().copied().map(EpochEntry::of)
    }

    /// See [`ReplicaEpoch::at`].
    pub(super) fn entry_at(self, offset: Offset) -> Option<EpochEntry> {
        ReplicaEpoch::at(self.0.written_epochs(), offset.0).map(EpochEntry::of)
    }

    /// See [`ReplicaEpoch::counting_for`].
    pub(super) fn entry_counting_for(self, offset: Offset) -> Option<EpochEntry> {
        ReplicaEpoch::counting_for(self.0.written_epochs(), offset.0).map(EpochEntry::of)
    }

    pub(super) fn entry_beginning_at(self, offset: Offset) -> Option<EpochEntry> {
        self.entry_at(offset).filter(|entry| entry.offset == offset)
    }

    pub(super) fn entry_of(self, epoch: Epoch) -> Option<EpochEntry> {
        let entries = self.0.written_epochs();
        let at = entries.binary_search_by_key(&epoch.0, |one| one.epoch).ok()?;
        Some(EpochEntry::of(entries[at]))
    }

    /// True if its survey was made for a comparison.
    pub(super) fn has_sums(self) -> bool {
        self.0.has_sums()
    }

    /// True if it lacks a sum at an offset where another one of `all` begins or ends.
    pub(super) fn lacks_a_sum(self, all: impl Iterator<Item = ReplicaLog<'a>>) -> bool {
        let offsets = self.0.offsets_to_compare(all.map(|other| other.0));
        offsets.into_iter().any(|offset| self.0.sum_at(offset).is_none())
    }

    /// The checksum of the batches between two offsets, if its sums show it.
    pub(super) fn sum_between(self, from: Offset, to: Offset) -> Option<u32> {
        let sum_at = |offset: Offset| self.0.sum_at(offset.0)?.sum;
        Some(sum_at(to)?.wrapping_sub(sum_at(from)?))
    }

    /// See [`Replica::is_damaged`].
    pub(super) fn is_damaged(self) -> bool {
        self.0.is_damaged()
    }
}

fn known(number: i64) -> Option<i64> {
    (number >= 0).then_some(number)
}
