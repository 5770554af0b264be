//! The committed records as one stream, without the transactions that were aborted.
//!
//! A transaction can be larger than the memory. So the subscription first reads it without delivering it, and keeps only a bookmark at its Begin record. At an
//! End record, it returns to the bookmark and delivers. At an Abort record, it goes on.
//!
//! The first offset may be inside a transaction. So the subscription begins at the end of the snapshot before that offset, where none is open,
//! and does not deliver the records in between.

use crate::bootstrap::HistoryError;
use crate::contents::marks::Mark;
use crate::error::EngineError;
use crate::log::replay::{Replay, ReplayBatch, ReplayError, Replayed};
use crate::quorum::member::Member;
use crate::values::ids::{Offset, SnapshotId};
use bytes::Bytes;
use kraftlog_codecs::metadata::MetadataRecord;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

/// One step of a [`Subscription`]. A program that keeps a state must handle each variant.
#[derive(Debug, Clone)]
pub enum Event {
    /// **Forget your state.** The log does not have the records that you need next, so those of this snapshot follow. With `None`, a snapshot was
    /// damaged, and the log follows from offset 0.
    Restart(Option<SnapshotId>),
    /// Committed records, at most one batch. They may be a part of a snapshot, or of a transaction whose end is committed, too.
    Records(Records),
    /// You have all records below this offset, and no part of a snapshot or transaction. Now you can show your state, or store it with this
    /// offset for a later subscription.
    Complete(Offset),
}

/// Records of a [`Subscription`]. They keep the buffer of their read, so copy what you keep for long.
#[derive(Clone)]
pub struct Records(Vec<Bytes>);

/// The committed records of a node, in their order; see [`Member::subscribe`]. It keeps two reads in memory, each of 1 MiB or one batch.
pub struct Subscription {
    cursor: Cursor,
    transaction: Transaction,
    /// The caller has what has taken effect below this offset.
    complete: Offset,
    ready: VecDeque<Event>,
    /// The replay has passed a record that cannot be delivered, so the subscription must not go on.
    broken: Option<HistoryError>,
}

/// A place in the log.
struct Cursor {
    replay: Replay,
    /// The records of the replay's last batch, and how many of them are passed.
    batch: Arc<[(Offset, Bytes)]>,
    passed: usize,
}

enum Transaction {
    None,
    /// Its end is not found yet. The bookmark is after its Begin record.
    Undecided {
        begin: Offset,
        bookmark: Box<Cursor>,
    },
    /// Its End record is committed, and its records are being delivered.
    Committed,
}

impl Member {
    /// The committed records from this offset on, and those that are committed later. Without a state of your own, begin at
    /// [`Offset::ZERO`].
    ///
    /// The records of a metadata transaction come only when its end is committed, and those of an aborted one never. If `from` is inside a
    /// transaction, you get that whole transaction. Control records and the markers of transactions are left out.
    ///
    /// After a start, the node knows as committed only what is in its newest snapshot. The rest follows when it hears from a leader.
    pub fn subscribe(&self, from: Offset) -> Subscription {
        let (log, from) = (self.log(), from.max(Offset::ZERO));
        let snapshot_ends = log.snapshots().into_iter().map(|(id, _)| id.end_offset);
        let first =
            snapshot_ends.chain([log.start_offset()]).filter(|end| *end <= from).max().unwrap_or(from);

        Subscription {
            cursor: Cursor { replay: log.replay(Some(first)), batch: Arc::default(), passed: 0 },
            transaction: Transaction::None,
            complete: from,
            ready: VecDeque::new(),
            broken: None,
        }
    }
}

impl Subscription {
    /// The next step. It waits if all committed records were delivered.
    ///
    /// # Errors
    /// The log is closed, or could not be read; the next call tries again. A record that cannot be decoded is never skipped.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing.
    pub async fn next(&mut self) -> Result<Event, EngineError> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                return Ok(event);
            }
            if let Some(error) = &self.broken {
                return Err(error.clone().into());
            }
            self.broken = self.step().await?.err();
        }
    }

    async fn step(&mut self) -> Result<Result<(), HistoryError>, ReplayError> {
        if self.cursor.passed < self.cursor.batch.len() {
            return Ok(self.pass_to_marker());
        }

        match self.cursor.replay.next().await? {
            Replayed::Batch(batch) => return Ok(self.take_batch(&batch)),
            Replayed::Snapshot { id, .. } => self.restart(Some(id)),
            Replayed::Restart { from: None | Some(SnapshotId::ZERO), .. } => self.restart(None),
            Replayed::SnapshotEnd { id } | Replayed::CaughtUp(id) => self.reach(id.end_offset),
            // The begin of the other snapshot follows. Bootstrap records count only when a leader has appended them.
            Replayed::Restart { .. } | Replayed::Bootstrap(_) => {}
        }
        Ok(Ok(()))
    }

    fn restart(&mut self, from: Option<SnapshotId>) {
        (self.transaction, self.complete) = (Transaction::None, Offset::ZERO);
        self.ready.push_back(Event::Restart(from));
    }

    fn reach(&mut self, end: Offset) {
        if matches!(self.transaction, Transaction::None) && end > self.complete {
            self.complete = end;
            self.ready.push_back(Event::Complete(end));
        }
    }

    fn take_batch(&mut self, batch: &ReplayBatch) -> Result<(), HistoryError> {
        let at = Offset(batch.header().base_offset);
        let values = batch.values().map_err(|cause| HistoryError::BadRecord { at, cause })?;

        if batch.snapshot().is_some() {
            return self.deliver(values.iter().filter(|(_, value)| marker(value).is_none()));
        }
        (self.cursor.batch, self.cursor.passed) = (values.into(), 0);
        Ok(())
    }

    /// Passes one marker, or the records up to the next marker or to the end of the batch.
    fn pass_to_marker(&mut self) -> Result<(), HistoryError> {
        let batch = Arc::clone(&self.cursor.batch);
        let rest = &batch[self.cursor.passed..];
        let (at, first) = &rest[0];
        if let Some(mark) = marker(first) {
            self.cursor.passed += 1;
            return self.pass_marker(*at, mark);
        }

        let records = &rest[..rest.iter().take_while(|(_, value)| marker(value).is_none()).count()];
        self.cursor.passed += records.len();

        let complete = self.complete;
        match self.transaction {
            Transaction::None => self.deliver(records.iter().filter(|(at, _)| *at >= complete))?,
            Transaction::Committed => self.deliver(records.iter())?,
            Transaction::Undecided { .. } => {}
        }
        self.reach(records[records.len() - 1].0 + 1);
        Ok(())
    }

    fn pass_marker(&mut self, at: Offset, mark: Mark) -> Result<(), HistoryError> {
        match (mark, std::mem::replace(&mut self.transaction, Transaction::None)) {
            (Mark::Begin, Transaction::Undecided { begin, .. }) => {
                return Err(HistoryError::BeginInside { at, open: begin });
            }
            (Mark::Begin, _) => {
                let Cursor { replay, batch, passed } = &self.cursor;
                let bookmark =
                    Cursor { replay: replay.bookmark(), batch: Arc::clone(batch), passed: *passed };
                self.transaction = Transaction::Undecided { begin: at, bookmark: Box::new(bookmark) };
            }
            (_, Transaction::None) => return Err(HistoryError::EndOutside { at }),
            (Mark::End, Transaction::Undecided { bookmark, .. }) if at >= self.complete => {
                (self.cursor, self.transaction) = (*bookmark, Transaction::Committed);
            }
            // It is delivered, aborted, or older than the first offset.
            _ => self.reach(at + 1),
        }
        Ok(())
    }

    fn deliver<'a>(
        &mut self,
        records: impl Iterator<Item = &'a (Offset, Bytes)>,
    ) -> Result<(), HistoryError> {
        let mut values = Vec::new();
        for (at, value) in records {
            MetadataRecord::decode(value).map_err(|cause| HistoryError::BadRecord { at: *at, cause })?;
            values.push(value.clone());
        }

        if !values.is_empty() {
            self.ready.push_back(Event::Records(Records(values)));
        }
        Ok(())
    }
}

impl Records {
    /// The records, at least one.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = MetadataRecord<'_>> {
        self.0.iter().map(|value| MetadataRecord::decode(value).expect("it was decoded before").record)
    }
}

/// Without the records, which may contain secrets.
impl fmt::Debug for Records {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Records").field("len", &self.0.len()).finish()
    }
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscription").field("complete", &self.complete).finish_non_exhaustive()
    }
}

fn marker(value: &[u8]) -> Option<Mark> {
    Mark::of_value(value).filter(|mark| mark.is_of_transaction())
}
