//! The few records of the log that decide where a snapshot may end and what it must contain. No I/O.
//!
//! Appends and recovery add marks, and `kraftlog.state` keeps them for an open that does not read the log. They are complete
//! from the end of the newest snapshot on. Invariant: they are in the order of the log.

use crate::values::ids::Offset;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::METADATA_VERSION;
use kraftlog_codecs::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, FeatureLevelRecord, MetadataRecord,
};
use std::ops::Range;

/// With more marks, `kraftlog.state` has none, and open searches the log after the newest snapshot.
const STORED_MAX: usize = 1000;

/// A record that matters for snapshots.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mark {
    Begin,
    End,
    Abort,
    MetadataVersion,
    ClusterId,
}

impl Mark {
    const ALL: [Mark; 5] = [Mark::Begin, Mark::End, Mark::Abort, Mark::MetadataVersion, Mark::ClusterId];

    /// The mark of an encoded record. For almost all records, two bytes decide.
    #[inline]
    pub(crate) fn of_value(value: &[u8]) -> Option<Mark> {
        Mark::read(value).ok().flatten()
    }

    /// As [`of_value`](Mark::of_value), with an error for a record that may be a mark and cannot be decoded.
    #[inline]
    pub(crate) fn read(value: &[u8]) -> Result<Option<Mark>, DecodeError> {
        const SHORT_KEYS: u64 = 1 << FeatureLevelRecord::API_KEY
            | 1 << BeginTransactionRecord::API_KEY
            | 1 << EndTransactionRecord::API_KEY
            | 1 << AbortTransactionRecord::API_KEY;
        match value {
            [1, key @ ..64, ..] if SHORT_KEYS >> key & 1 == 0 => Ok(None),
            _ => Mark::decode(value),
        }
    }

    #[cold]
    #[inline(never)]
    fn decode(value: &[u8]) -> Result<Option<Mark>, DecodeError> {
        Ok(match MetadataRecord::decode(value)?.record {
            MetadataRecord::BeginTransaction(_) => Some(Mark::Begin),
            MetadataRecord::EndTransaction(_) => Some(Mark::End),
            MetadataRecord::AbortTransaction(_) => Some(Mark::Abort),
            MetadataRecord::FeatureLevel(feature) if feature.name == METADATA_VERSION => {
                Some(Mark::MetadataVersion)
            }
            MetadataRecord::ClusterId(_) => Some(Mark::ClusterId),
            _ => None,
        })
    }

    /// The marks of the records that can be read.
    pub(crate) fn of_batch<'a>(batch: &Batch<'a>) -> impl Iterator<Item = Mark> + use<'a> {
        let records = batch.records().ok().filter(|_| !batch.header().is_control());
        records.into_iter().flatten().filter_map(|record| Mark::of_value(record.ok()?.payload()))
    }

    pub(crate) fn is_of_transaction(self) -> bool {
        matches!(self, Mark::Begin | Mark::End | Mark::Abort)
    }

    fn name(self) -> &'static str {
        match self {
            Mark::Begin => "begin",
            Mark::End => "end",
            Mark::Abort => "abort",
            Mark::MetadataVersion => "metadata-version",
            Mark::ClusterId => "cluster-id",
        }
    }
}

/// The records that no snapshot may lose after the state had them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Essentials {
    pub(crate) metadata_version: bool,
    pub(crate) cluster_id: bool,
}

impl Essentials {
    pub(crate) fn with(self, mark: Mark) -> Essentials {
        Essentials {
            metadata_version: self.metadata_version || mark == Mark::MetadataVersion,
            cluster_id: self.cluster_id || mark == Mark::ClusterId,
        }
    }

    pub(crate) fn marks(self) -> impl Iterator<Item = Mark> {
        let version = self.metadata_version.then_some(Mark::MetadataVersion);
        version.into_iter().chain(self.cluster_id.then_some(Mark::ClusterId))
    }
}

/// A mark in the batch with the offsets `[base, next)`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Entry {
    mark: Mark,
    base: Offset,
    next: Offset,
}

/// The marks of a log.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Marks(Vec<Entry>);

impl Marks {
    /// Adds marks of the last batch.
    pub(crate) fn extend(&mut self, batch: &BatchHeader, marks: impl IntoIterator<Item = Mark>) {
        for mark in marks {
            let (base, next) = (Offset(batch.base_offset), Offset(batch.next_offset()));
            let last = self.0.last().map(|last| last.base);
            assert!(last <= Some(base), "a mark at {base} after one at {last:?}");
            self.0.push(Entry { mark, base, next });
        }
    }

    pub(crate) fn truncate_to(&mut self, end: Offset) {
        self.0.truncate(self.below(end).len());
    }

    /// Of the marks below `start`, only the essentials stay, at offset 0.
    pub(crate) fn remove_before(&mut self, start: Offset) {
        let kept = self.essentials_at(start).marks();
        let kept = kept.map(|mark| Entry { mark, base: Offset::ZERO, next: Offset::ZERO });
        self.0.splice(..self.below(start).len(), kept);
    }

    /// What the state below `end` has, without open and aborted transactions.
    pub(crate) fn essentials_at(&self, end: Offset) -> Essentials {
        let (mut now, mut before_transaction) = (Essentials::default(), None);
        for entry in self.below(end) {
            match entry.mark {
                Mark::Begin => before_transaction = Some(now),
                Mark::End => before_transaction = None,
                Mark::Abort => now = before_transaction.take().unwrap_or(now),
                mark => now = now.with(mark),
            }
        }
        before_transaction.unwrap_or(now)
    }

    /// The highest offset up to `end` at which no transaction is open. A replay begins at `from`, so it knows no earlier
    /// transaction, and no leader would ever end one.
    pub(crate) fn outside_transaction(&self, Range { start: from, mut end }: Range<Offset>) -> Offset {
        for entry in self.below(end).iter().rev().take_while(|entry| entry.base >= from) {
            if !entry.mark.is_of_transaction() {
                continue;
            }
            if entry.mark != Mark::Begin && entry.next <= end {
                break;
            }
            end = entry.base;
        }
        end
    }

    /// True if the batch at `base` has a Begin marker.
    pub(crate) fn begins_at(&self, base: Offset) -> bool {
        self.0[self.below(base).len()..]
            .iter()
            .take_while(|entry| entry.base == base)
            .any(|entry| entry.mark == Mark::Begin)
    }

    /// What `kraftlog.state` keeps.
    pub(crate) fn to_store(&self) -> Option<Marks> {
        (self.0.len() <= STORED_MAX).then(|| self.clone())
    }

    /// The words of a line, each after a space.
    pub(crate) fn encode(&self) -> String {
        self.0.iter().map(|entry| format!(" {}:{}:{}", entry.mark.name(), entry.base, entry.next)).collect()
    }

    pub(crate) fn decode<'a>(words: impl Iterator<Item = &'a str>) -> Option<Marks> {
        let entry = |word: &str| {
            let (name, offsets) = word.split_once(':')?;
            let (base, next) = offsets.split_once(':')?;
            let mark = Mark::ALL.into_iter().find(|mark| mark.name() == name)?;
            Some(Entry { mark, base: Offset(base.parse().ok()?), next: Offset(next.parse().ok()?) })
        };
        let entries: Vec<Entry> = words.map(entry).collect::<Option<_>>()?;
        entries.is_sorted_by_key(|entry| entry.base).then_some(Marks(entries))
    }

    fn below(&self, end: Offset) -> &[Entry] {
        &self.0[..self.0.partition_point(|entry| entry.base < end)]
    }
}
