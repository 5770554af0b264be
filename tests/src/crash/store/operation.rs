//! Random calls, for the model test and for the histories with several lives.

use super::reference::{Blob, Call, Entry, Id, Kind, Store};
use fastrand::Rng;

/// A call whose numbers are relative to the store of the moment, so that a shorter sequence still makes sense.
#[derive(Debug, Clone)]
pub struct Operation(Shape);

#[derive(Debug, Clone)]
enum Shape {
    Append(Entries),
    AppendAnd(Entries, Box<Operation>),
    Commit { by: i64 },
    TruncateTo { back: i64 },
    Purge(End),
    SaveState { len: usize },
    WriteSnapshot { end: End, metadata: usize, parts: Vec<usize> },
    Fixed(Call),
}

/// `gap` indexes after the log end. Each has a length, and a term that is so much newer than the one before it.
#[derive(Debug, Clone)]
struct Entries {
    gap: i64,
    shapes: Vec<(usize, i64)>,
}

/// An id that is `ahead` of a base. Its term is `newer` than that of the log there, or at its end.
#[derive(Debug, Clone, Copy)]
struct End {
    base: Base,
    ahead: i64,
    newer: i64,
}

#[derive(Debug, Clone, Copy)]
enum Base {
    Start,
    Snapshot,
    End,
}

/// What the operations of one sequence have in common.
#[derive(Debug, Clone, Copy)]
pub struct Mix {
    /// The type that gets the calls.
    pub kind: Kind,
    /// The length of the longest entry.
    pub entry_bytes_max: usize,
    /// Once a store has a snapshot, no purge passes it.
    pub has_snapshots: bool,
    /// Some states and snapshots have about 1 MiB.
    pub has_large_values: bool,
    /// The sequence contains [`Call::Rest`].
    pub has_rests: bool,
}

impl Mix {
    /// The next operation of a sequence.
    pub fn any(self, rng: &mut Rng) -> Operation {
        Operation(match rng.u8(..100) {
            0..12 => Shape::AppendAnd(self.entries(rng), Box::new(self.one_call(rng))),
            12..17 => Shape::Fixed(Call::Reopen),
            17..25 if self.has_rests => Shape::Fixed(Call::Rest),
            _ => return self.one_call(rng),
        })
    }

    fn one_call(self, rng: &mut Rng) -> Operation {
        let is_raft = self.kind == Kind::RaftStore;
        Operation(match rng.u8(..100) {
            0..10 if is_raft => Shape::Commit { by: rng.i64(-1..6) },
            10..26 if is_raft => Shape::TruncateTo { back: rng.i64(-1..10) },
            26..38 => Shape::Purge(end(rng)),
            38..48 => Shape::SaveState { len: self.len(rng) },
            48..58 if self.has_snapshots => Shape::WriteSnapshot {
                end: end(rng),
                metadata: rng.usize(..3) * 20,
                parts: (0..rng.u8(..3)).map(|_| self.len(rng)).collect(),
            },
            58..61 => Shape::Fixed(Call::PurgeToSnapshot),
            _ => Shape::Append(self.entries(rng)),
        })
    }

    fn entries(self, rng: &mut Rng) -> Entries {
        let gap = if rng.u8(..8) == 0 { rng.i64(-2..4) } else { 0 };
        let shapes = (0..rng.u8(..7)).map(|_| {
            let len_max = [0, 40, self.entry_bytes_max, self.entry_bytes_max][rng.usize(..4)];
            let newer = match rng.u8(..40) {
                0 => -1,
                1..9 => rng.i64(1..3),
                _ => 0,
            };
            (rng.usize(..=len_max), newer)
        });
        Entries { gap, shapes: shapes.collect() }
    }

    /// The limit of a state, and the size of a batch of a snapshot, are 1 MiB. A new state record has room for about 4 KiB.
    fn len(self, rng: &mut Rng) -> usize {
        match rng.u8(..40) {
            0 if self.has_large_values => (1 << 20) + rng.usize(..3) - 1,
            1..5 => 0,
            5..9 => rng.usize(3500..9000),
            _ => rng.usize(1..900),
        }
    }
}

fn end(rng: &mut Rng) -> End {
    let (base, ahead) = match rng.u8(..8) {
        0..3 => (Base::Start, rng.i64(-1..5)),
        3 | 4 => (Base::Snapshot, rng.i64(-1..2)),
        _ => (Base::End, rng.i64(-8..3)),
    };
    End { base, ahead, newer: if rng.u8(..4) == 0 { rng.i64(-2..3) } else { 0 } }
}

impl Operation {
    /// The first append of a Raft store that begins at this index.
    pub fn begin_at(index: u64) -> Operation {
        Operation(Shape::Fixed(Call::Append(index, vec![(0, Blob::default())])))
    }

    /// The call for this store. The seed makes the bytes.
    pub fn call(&self, store: &Store, seed: u8) -> Call {
        match &self.0 {
            Shape::Append(entries) => Call::Append(entries.first(store), entries.after(store, seed)),
            Shape::AppendAnd(entries, next) => {
                let (first, entries) = (entries.first(store), entries.after(store, seed));
                let mut longer = store.clone();
                let _ = longer.apply(&Call::Append(first, entries.clone()));
                Call::AppendAnd(first, entries, Box::new(next.call(&longer, !seed)))
            }
            Shape::Commit { by } => Call::Commit(store.committed.saturating_add_signed(*by).max(1)),
            Shape::TruncateTo { back } => Call::TruncateTo(store.end().saturating_add_signed(-back)),
            Shape::Purge(end) => Call::Purge(end.id(store)),
            Shape::SaveState { len } => Call::SaveState(Blob::new(seed, *len)),
            Shape::WriteSnapshot { end, metadata, parts } => {
                let parts = parts.iter().map(|len| Blob::new(seed, *len)).collect();
                Call::WriteSnapshot(end.id(store), Blob::new(!seed, *metadata), parts)
            }
            Shape::Fixed(call) => call.clone(),
        }
    }
}

impl Entries {
    fn first(&self, store: &Store) -> u64 {
        store.end().saturating_add_signed(self.gap)
    }

    fn after(&self, store: &Store, seed: u8) -> Vec<Entry> {
        let mut term = store.last_term();
        let entry = |((len, newer), at): (&(usize, i64), u8)| {
            if store.kind == Kind::RaftStore {
                term = term.saturating_add_signed(*newer);
            }
            (term, Blob::new(seed.wrapping_add(at), *len))
        };
        self.shapes.iter().zip(0..).map(entry).collect()
    }
}

impl End {
    fn id(self, store: &Store) -> Id {
        let base = match self.base {
            Base::Start => store.start,
            Base::Snapshot => store.snapshot_id().map_or(store.committed, |(end, _)| end),
            Base::End => store.end(),
        };
        let end = base.saturating_add_signed(self.ahead);
        if store.kind == Kind::Wal {
            return (end, 0);
        }

        let term = store.term_before(end.max(1)).unwrap_or(store.last_term());
        (end.max(1), term.saturating_add_signed(self.newer))
    }
}
