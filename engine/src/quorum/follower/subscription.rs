//! The committed records as one stream, without the transactions that were aborted.
//!
//! A transaction can be larger than the memory. So the subscription first reads it without delivering it, and keeps only a bookmark at its Begin record. At an
//! End record, it returns to the bookmark and delivers. At an Abort record, it goes on.
//!
//! The first offset may be inside a transaction. So the subscription begins at the end of the snapshot before that offset, where none is open,
//! and does not deliver the records in between.

use crate::bootstrap::HistoryError;
use crate::log::replay::{Replay, ReplayBatch, Replayed};
use crate::log_state::marks::Mark;
use crate::quorum::member::Member;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use bytes::Bytes;
use kraftlog_codecs::batch::{Batch, RecordPosition};
use kraftlog_codecs::metadata::MetadataRecord;
use std::collections::VecDeque;
use std::fmt;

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
pub struct Records {
    /// A batch without compression.
    batch: Bytes,
    first: RecordPosition,
    len: usize,
}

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
    /// The replay's last batch and the place in it, if a marker has interrupted it.
    rest: Option<(ReplayBatch, RecordPosition)>,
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
            cursor: Cursor { replay: log.replay(Some(first)), rest: None },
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

            let passed = if let Some((batch, position)) = self.cursor.rest.take() {
                self.pass_to_marker(&batch, position)
            } else if let Some(batch) = self.cursor.replay.next_in_memory() {
                self.pass_to_marker(&batch, RecordPosition::default())
            } else {
                self.step().await?;
                continue;
            };
            if let Err(error) = passed {
                self.broken = Some(error);
            }
        }
    }

    async fn step(&mut self) -> Result<(), LogError> {
        match self.cursor.replay.next().await? {
            Replayed::Batch(batch) => self.cursor.rest = Some((batch, RecordPosition::default())),
            Replayed::Snapshot { id, .. } => self.restart(Some(id)),
            Replayed::Restart { from: None | Some(SnapshotId::ZERO), .. } => self.restart(None),
            Replayed::SnapshotEnd { id } | Replayed::CaughtUp(id) => self.reach(id.end_offset),
            // The begin of the other snapshot follows. Bootstrap records count only when a leader has appended them.
            Replayed::Restart { .. } | Replayed::Bootstrap(_) => {}
        }
        Ok(())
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

    /// Passes the records from `position` up to the end of the batch, or up to and including the next marker.
    fn pass_to_marker(&mut self, batch: &ReplayBatch, position: RecordPosition) -> Result<(), HistoryError> {
        let bad_batch = |cause| HistoryError::BadRecord { at: Offset(batch.header().base_offset), cause };
        let mut records = batch.plain().and_then(|plain| plain.records()).map_err(bad_batch)?;
        records.skip_to(position);

        let delivered_from = match self.transaction {
            Transaction::None => self.complete,
            Transaction::Committed => Offset::ZERO,
            Transaction::Undecided { .. } => Offset(i64::MAX),
        };
        let (mut first, mut len, mut end, mut found) = (position, 0, None, None);
        while let Some(record) = records.next() {
            let record = record.map_err(bad_batch)?;
            let (at, value) = (Offset(record.offset), record.payload());
            if at < batch.first_new_offset() {
                first = records.position();
                continue;
            }
            if let Some(mark) = marker(value) {
                found = Some((at, mark));
                break;
            }

            if at < delivered_from {
                first = records.position();
            } else if let Err(cause) = MetadataRecord::decode(value) {
                return Err(HistoryError::BadRecord { at, cause });
            } else {
                len += 1;
            }
            end = Some(at + 1);
        }

        if len > 0 {
            self.ready.push_back(Event::Records(Records { batch: batch.plain_bytes().clone(), first, len }));
        }
        if found.is_some() {
            self.cursor.rest = Some((batch.clone(), records.position()));
        }
        // The offsets in a snapshot are not those of the log, and its markers mean nothing.
        if batch.snapshot().is_some() {
            return Ok(());
        }

        if let Some(end) = end {
            self.reach(end);
        }
        found.map_or(Ok(()), |(at, mark)| self.pass_marker(at, mark))
    }

    fn pass_marker(&mut self, at: Offset, mark: Mark) -> Result<(), HistoryError> {
        match (mark, std::mem::replace(&mut self.transaction, Transaction::None)) {
            (Mark::Begin, Transaction::Undecided { begin, .. }) => {
                return Err(HistoryError::BeginInside { at, open: begin });
            }
            (Mark::Begin, _) => {
                let bookmark =
                    Cursor { replay: self.cursor.replay.bookmark(), rest: self.cursor.rest.clone() };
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
}

impl Records {
    /// The records, at least one.
    #[inline]
    pub fn iter(&self) -> impl ExactSizeIterator<Item = MetadataRecord<'_>> {
        const CHECKED: &str = "the subscription has decoded it before";

        let mut records = Batch::parse(&self.batch).and_then(|batch| batch.records()).expect(CHECKED);
        records.skip_to(self.first);
        (0..self.len).map(move |_| {
            let record = records.next().and_then(Result::ok).expect(CHECKED);
            // `expect` would copy the large record once more.
            match MetadataRecord::decode(record.payload()) {
                Ok(framed) => framed.record,
                Err(_) => unreachable!("{CHECKED}"),
            }
        })
    }
}

/// Without the records, which may contain secrets.
impl fmt::Debug for Records {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Records").field("len", &self.len).finish()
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
