//! The state of the log compared with a plain list of batches, after random operations.

use super::*;
use crate::log_state::checked::Reading;
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use proptest::prelude::*;

/// The log as a list.
#[derive(Debug, Clone, Default)]
struct Plain {
    batches: Vec<PlainBatch>,
    /// Base offsets of the segments.
    segments: Vec<i64>,
    start: i64,
    end: i64,
    durable_end: i64,
    high_watermark: i64,
    committed: i64,
    generation: u64,
    epoch: i32,
}

#[derive(Debug, Clone, Copy)]
struct PlainBatch {
    base: i64,
    next: i64,
    epoch: i32,
    bytes: u64,
}

#[derive(Debug, Clone)]
enum Change {
    Append { records: u8, newer_epoch: bool },
    Sync,
    RaiseHighWatermark { by: u8 },
    Roll,
    Truncate { batches: usize },
    Snapshot,
    RemoveBefore { batches: usize },
    Restart { ahead: u8 },
}

fn change() -> impl Strategy<Value = Change> {
    prop_oneof![
        8 => (1..5_u8, prop::bool::weighted(0.2)).prop_map(|(records, newer_epoch)| Change::Append { records, newer_epoch }),
        4 => Just(Change::Sync),
        3 => (0..20_u8).prop_map(|by| Change::RaiseHighWatermark { by }),
        2 => Just(Change::Roll),
        2 => (0..6_usize).prop_map(|batches| Change::Truncate { batches }),
        1 => Just(Change::Snapshot),
        2 => (0..6_usize).prop_map(|batches| Change::RemoveBefore { batches }),
        1 => (0..9_u8).prop_map(|ahead| Change::Restart { ahead }),
    ]
}

impl Plain {
    fn find_segment(&self, offset: i64) -> Option<i64> {
        self.segments.iter().copied().filter(|base| *base <= offset).max()
    }

    fn segment_of(&self, offset: i64) -> i64 {
        self.find_segment(offset).expect("the log has the offset")
    }

    /// Bytes of the batches in `[from, to)`.
    fn bytes(&self, from: i64, to: i64) -> u64 {
        self.batches
            .iter()
            .filter(|batch| batch.base >= from && batch.next <= to)
            .map(|batch| batch.bytes)
            .sum()
    }

    /// What must not be truncated.
    fn lowest_end(&self, log_state: &LogState) -> i64 {
        let snapshot = log_state.snapshots().latest().map_or(0, |id| id.end_offset.0);
        self.high_watermark.max(self.committed).max(snapshot.min(self.end))
    }

    fn last_before(&self, end: i64) -> Option<LastBatch> {
        let batch = self.batches.iter().rfind(|batch| batch.next <= end)?;
        let segment = self.find_segment(batch.base)?;
        Some(LastBatch {
            segment: Offset(segment),
            position: self.bytes(segment, batch.base),
            base: Offset(batch.base),
            epoch: Epoch(batch.epoch),
            crc: 0,
        })
    }
}

fn empty() -> (LogState, Plain) {
    let recovered = Recovered {
        marks: Marks::default(),
        start: Offset(0),
        store_start: None,
        end: Offset(0),
        committed: Offset(0),
        segments: vec![Segment::new(Offset(0))],
        last: None,
        epochs: EpochCache::default(),
        control: ControlHistory::new(None),
        snapshots: Catalog::default(),
    };
    let plain = Plain { segments: vec![0], ..Plain::default() };
    (LogState::new(recovered, 1000, Arc::new(Fence::new())), plain)
}

/// Makes the same change in both. One that is not allowed now does nothing.
fn apply(log_state: &mut LogState, plain: &mut Plain, change: &Change) {
    match *change {
        Change::Append { records, newer_epoch } => {
            plain.epoch += i32::from(newer_epoch);
            let mut bytes = Vec::new();
            let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(plain.end, plain.epoch, 5));
            for _ in 0..records {
                builder.append(None, &[1, 20, 0, 0]).expect("a small record");
            }
            builder.finish();
            let summary = BatchSummary::check(&Batch::check(&bytes).expect("valid"), 0, Reading::AsLeader);
            let (next, size) = (plain.end + i64::from(records), bytes.len() as u64);
            log_state.append(Bytes::from(bytes), &[summary.expect("valid")]);
            plain.batches.push(PlainBatch { base: plain.end, next, epoch: plain.epoch, bytes: size });
            plain.end = next;
        }
        Change::Sync => {
            log_state.synced(Offset(plain.end));
            plain.durable_end = plain.end;
        }
        Change::RaiseHighWatermark { by } => {
            let to = plain.high_watermark + i64::from(by);
            log_state.raise_high_watermark(Offset(to));
            plain.high_watermark = to.min(plain.end);
        }
        Change::Roll if plain.segments.last() != Some(&plain.end) => {
            log_state.roll();
            plain.segments.push(plain.end);
        }
        Change::Truncate { batches } => {
            let kept = plain.batches.len().saturating_sub(batches);
            let end = plain.batches.get(kept).map_or(plain.end, |batch| batch.base);
            if end < plain.lowest_end(log_state) || end < plain.start {
                return;
            }
            let segment = plain.segments.iter().copied().filter(|base| *base < end).max();
            let segment = segment.unwrap_or(plain.segments[0]);
            let last = plain.last_before(end);
            let segment_bytes = plain.bytes(segment, end);
            log_state.truncate(NewEnd { offset: Offset(end), segment_bytes, last });
            plain.batches.retain(|batch| batch.next <= end);
            plain.segments.retain(|base| *base <= segment);
            plain.end = end;
            plain.durable_end = plain.durable_end.min(end);
            plain.generation += 1;
        }
        Change::Snapshot => {
            let end = plain.high_watermark.min(plain.durable_end);
            if plain.batches.iter().any(|batch| batch.next == end) {
                log_state.add_snapshot(SnapshotId::new(end, plain.epoch), 100);
            }
        }
        Change::RemoveBefore { batches } => {
            let Some(start) = plain.batches.get(batches).map(|batch| batch.base) else { return };
            if start < plain.start || start > plain.committed.max(plain.high_watermark.min(plain.durable_end))
            {
                return;
            }
            let removed = log_state.remove_before(Offset(start));
            let first = plain.segment_of(start);
            let expected: Vec<i64> = plain.segments.iter().copied().filter(|base| *base < first).collect();
            assert_eq!(removed.iter().map(|base| base.0).collect::<Vec<_>>(), expected);
            plain.segments.retain(|base| *base >= first);
            plain.start = start;
            plain.generation += 1;
        }
        Change::Restart { ahead } => {
            let end = plain.end + i64::from(ahead);
            plain.epoch += 1;
            let id = SnapshotId::new(end, plain.epoch);
            log_state.add_snapshot(id, 100);
            log_state.replace_by(id, Some(1), None).expect("a known kraft.version");
            let Plain { generation, epoch, committed, .. } = *plain;
            *plain = Plain {
                segments: vec![end],
                start: end,
                end,
                durable_end: end,
                high_watermark: end,
                generation: generation + 1,
                epoch,
                committed,
                batches: Vec::new(),
            };
        }
        Change::Roll => {}
    }
    plain.committed = plain.committed.max(plain.high_watermark.min(plain.durable_end));
}

fn compare(log_state: &mut LogState, plain: &Plain) {
    log_state.check();
    let ends = log_state.ends();
    let found = (ends.start.0, ends.end.0, ends.durable_end.0, ends.high_watermark.0, ends.generation);
    let Plain { start, end, durable_end, high_watermark, generation, .. } = *plain;
    assert_eq!(found, (start, end, durable_end, high_watermark, generation));
    assert_eq!(log_state.segments().map(|segment| segment.base.0).collect::<Vec<_>>(), plain.segments);
    assert!(log_state.place(Offset(start - 1)).is_none() && log_state.place(Offset(end)).is_none());
    for batch in plain.batches.iter().filter(|batch| batch.base >= start) {
        for offset in batch.base..batch.next {
            assert_eq!(log_state.epochs().at(Offset(offset)), Some(Epoch(batch.epoch)), "epoch of {offset}");
            let placed = log_state.place(Offset(offset)).expect("it is in the log");
            let segment = plain.segment_of(offset);
            let next = plain.segments.iter().copied().find(|base| *base > segment).unwrap_or(end);
            assert_eq!((placed.base.0, placed.end.0), (segment, next));
            assert_eq!(placed.bytes, plain.bytes(segment, next));
            assert!(placed.floor.position <= plain.bytes(segment, batch.base));
        }
        if let Some(recent) = log_state.recent_mut().read(Offset(batch.base), Offset(end), 1) {
            assert_eq!((recent[0].start.0, recent[0].next.0), (batch.base, batch.next));
        }
    }
    let last = log_state.state(Offset::ZERO).last.map(|last| LastBatch { crc: 0, ..last });
    assert_eq!(last, plain.last_before(end));
}

proptest! {
    #[test]
    fn the_contents_agree_with_a_plain_list_of_batches(changes in prop::collection::vec(change(), 1..60)) {
        let (mut log_state, mut plain) = empty();
        for change in &changes {
            apply(&mut log_state, &mut plain, change);
            compare(&mut log_state, &plain);
        }
    }
}

#[test]
fn a_truncation_followed_by_an_append_is_not_the_log_of_before() {
    let (mut log_state, mut plain) = empty();
    let append = Change::Append { records: 2, newer_epoch: true };
    for change in [append.clone(), append.clone()] {
        apply(&mut log_state, &mut plain, &change);
    }
    let before = log_state.ends();
    apply(&mut log_state, &mut plain, &Change::Truncate { batches: 1 });
    apply(&mut log_state, &mut plain, &append);
    let after = log_state.ends();
    assert_eq!((before.start, before.end), (after.start, after.end));
    assert_ne!(before, after);
}
