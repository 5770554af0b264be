//! What the store of a Raft library is: a list of entries, some snapshots, and a small state.
//!
//! The rules are the documented ones of [`kraftlog::MetadataLog`]. The model test of the log uses them, too.

use crate::support::snapshots::numbered;
use bytes::Bytes;
use std::fmt;

/// Bytes that print as their length and their first byte.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Blob(pub Bytes);

impl Blob {
    /// Bytes that differ with the seed, and with their position.
    pub fn new(seed: u8, len: usize) -> Blob {
        Blob((0..251).map(|at| seed.wrapping_add(at)).cycle().take(len).collect())
    }
}

impl fmt::Debug for Blob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}B", self.0.len())?;
        self.0.first().map_or(Ok(()), |first| write!(f, "#{first}"))
    }
}

/// An epoch, and the bytes of the caller.
pub type Entry = (i32, Blob);

/// The end offset of a snapshot, and its epoch.
pub type Id = (i64, i32);

/// The offset that a call returns, or 0. A refusal is the name of the error, or of its kind.
pub type Answer = Result<i64, &'static str>;

/// One call of the log.
#[derive(Debug, Clone)]
pub enum Call {
    /// `append_entries` from this offset on, until they are durable.
    Append(i64, Vec<Entry>),
    /// The same, with another call while the entries are queued.
    AppendAnd(i64, Vec<Entry>, Box<Call>),
    /// `update_high_watermark`.
    Commit(i64),
    /// `truncate_to`.
    TruncateTo(i64),
    /// `free_before`.
    FreeBefore(i64),
    /// `start_at`.
    StartAt(Id),
    /// `store_own_state`.
    StoreState(Blob),
    /// `create_snapshot` at this offset, with one `write_all` for each part. At least one part has bytes.
    WriteSnapshot(i64, Vec<Blob>),
    /// `store_snapshot` without a leader, of a file with this many records, at least one.
    ReceiveSnapshot(Id, u16),
}

/// Everything that a log shows to a Raft library.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Store {
    /// The offset of the first entry.
    pub start: i64,
    /// From the start on.
    pub entries: Vec<Entry>,
    /// With their bytes, oldest first. Unless the log starts at 0, the first one ends at its start.
    pub snapshots: Vec<(Id, Blob)>,
    /// The state of the caller.
    pub state: Option<Blob>,
    /// The high watermark.
    pub committed: i64,
}

impl Store {
    /// The offset after the last entry.
    pub fn end(&self) -> i64 {
        self.start + self.entries.len() as i64
    }

    /// The epoch of an entry, also of the last one before the start.
    pub fn epoch_at(&self, offset: i64) -> Option<i32> {
        match usize::try_from(offset - self.start) {
            Ok(at) => self.entries.get(at).map(|(epoch, _)| *epoch),
            Err(_) => self.ids().find(|(end, _)| *end == self.start && *end == offset + 1).map(|id| id.1),
        }
    }

    /// The epoch of the last entry, or 0.
    pub fn last_epoch(&self) -> i32 {
        self.epoch_at(self.end() - 1).unwrap_or(0)
    }

    /// The end of the newest snapshot, or 0.
    pub(super) fn snapshot_end(&self) -> i64 {
        self.ids().next_back().map_or(0, |(end, _)| end)
    }

    fn ids(&self) -> impl DoubleEndedIterator<Item = Id> {
        self.snapshots.iter().map(|(id, _)| *id)
    }

    fn has_own_snapshot(&self) -> bool {
        self.snapshots.iter().any(|(_, bytes)| !bytes.0.is_empty())
    }

    /// Makes a call. Returns its answer, and each store that a crash during it may leave. The first is the old one.
    pub fn apply(&mut self, call: &Call) -> (Answer, Vec<Store>) {
        let mut change = Change { passed: vec![self.clone()], store: self };
        let answer = change.apply(call);
        (answer, change.passed)
    }
}

/// A call that runs.
struct Change<'a> {
    store: &'a mut Store,
    passed: Vec<Store>,
}

impl Change<'_> {
    /// A change that no crash tears.
    fn step(&mut self, change: impl FnOnce(&mut Store)) {
        change(self.store);
        self.passed.push(self.store.clone());
    }

    fn apply(&mut self, call: &Call) -> Answer {
        match call {
            Call::Append(first, entries) => self.append(*first, entries),
            Call::AppendAnd(first, entries, next) => {
                self.append(*first, entries).and_then(|_| self.apply(next))
            }
            Call::Commit(offset) => Ok(self.commit(*offset)),
            Call::TruncateTo(offset) => self.truncate_to(*offset),
            Call::FreeBefore(offset) => Ok(self.free_before(*offset)),
            Call::StartAt(id) => self.start_at(*id),
            Call::StoreState(state) if state.0.len() > 1 << 20 => Err("StateTooLarge"),
            Call::StoreState(state) => {
                self.step(|store| store.state = Some(state.clone()));
                Ok(0)
            }
            Call::WriteSnapshot(end, parts) => {
                let parts = Vec::from_iter(parts.iter().map(|part| &part.0[..]));
                self.write_snapshot(*end, Blob(parts.concat().into()))
            }
            Call::ReceiveSnapshot(id, records) => {
                self.receive_snapshot(*id, Blob((0..*records).flat_map(numbered).collect()))
            }
        }
    }

    fn append(&mut self, first: i64, entries: &[Entry]) -> Answer {
        let Some((epoch, _)) = entries.first() else { return Err("Empty") };
        if *epoch < 0 || !entries.is_sorted_by_key(|(epoch, _)| *epoch) {
            return Err("EpochGoesDown");
        }
        if self.store.end() == 0 {
            self.start_at((first, 0))?;
        }
        if first != self.store.end() {
            return Err(if first > self.store.end() { "Gap" } else { "Overlap" });
        }
        if *epoch < self.store.last_epoch() {
            return Err("EpochGoesDown");
        }

        entries.iter().for_each(|entry| self.step(|store| store.entries.push(entry.clone())));
        Ok(self.store.end())
    }

    fn commit(&mut self, offset: i64) -> i64 {
        self.step(|store| store.committed = store.committed.max(offset.min(store.end())));
        self.store.committed
    }

    /// A crash can keep the first of the entries that go.
    fn truncate_to(&mut self, offset: i64) -> Answer {
        if offset < self.store.committed {
            return Err("Committed");
        }
        while self.store.end() > offset {
            self.step(|store| drop(store.entries.pop()));
        }
        Ok(self.store.end())
    }

    fn free_before(&mut self, offset: i64) -> i64 {
        let offset = offset.min(self.store.committed);
        if !self.store.has_own_snapshot() {
            // It is refused if the log has such a snapshot, or a newer one.
            let _ = self.write_snapshot(offset, Blob::default());
        }

        let newest = self.store.ids().rfind(|(end, _)| *end <= offset);
        if let Some((end, _)) = newest {
            self.step(|store| {
                store.entries.drain(..(end - store.start) as usize);
                store.snapshots.retain(|((other, _), _)| *other >= end);
                store.start = end;
            });
        }
        self.store.start
    }

    fn start_at(&mut self, (end, epoch): Id) -> Answer {
        let store = &*self.store;
        if end <= store.start {
            return Ok(store.start);
        }
        if store.epoch_at(end - 1) == Some(epoch) {
            self.commit(end);
            return Ok(self.free_before(end));
        }
        if store.has_own_snapshot() {
            return Err("WouldLoseState");
        }

        let contradicts = end <= store.committed || store.epoch_at(store.committed - 1) > Some(epoch);
        // No Raft has this: one leader would have written two different logs.
        let has_epoch_later = (end..store.end()).any(|offset| store.epoch_at(offset) == Some(epoch));
        if contradicts || has_epoch_later {
            return Err("Refused");
        }

        let kept = store.entries.iter().filter(|(other, _)| *other <= epoch).count();
        self.truncate_to(store.start + kept as i64)?;
        Ok(self.replace((end, epoch), Blob::default()))
    }

    fn replace(&mut self, id: Id, bytes: Blob) -> i64 {
        self.step(|store| {
            (store.start, store.committed) = (id.0, id.0);
            (store.entries, store.snapshots) = (Vec::new(), vec![(id, bytes)]);
        });
        id.0
    }

    fn write_snapshot(&mut self, end: i64, bytes: Blob) -> Answer {
        let store = &*self.store;
        match store.epoch_at(end - 1) {
            _ if end <= 0 && store.snapshots.is_empty() => Err("BelowLogStart"),
            _ if end < store.snapshot_end() => Err("Outdated"),
            _ if end == store.snapshot_end() => Err("AlreadyKnown"),
            Some(epoch) if end <= store.committed => {
                self.step(|store| store.snapshots.push(((end, epoch), bytes)));
                Ok(end)
            }
            _ => Err("AboveHighWatermark"),
        }
    }

    /// Returns the log start.
    fn receive_snapshot(&mut self, (end, epoch): Id, bytes: Blob) -> Answer {
        let store = &*self.store;
        if end <= 0 {
            return Err("InvalidId");
        }
        if store.ids().any(|id| id == (end, epoch)) {
            return Err("AlreadyKnown");
        }

        let kept = store.start + store.entries.iter().filter(|(other, _)| *other <= epoch).count() as i64;
        if store.committed <= kept.min(end - 1)
            && (epoch, end) > (store.epoch_at(kept - 1).unwrap_or(0), kept)
        {
            self.truncate_to(kept)?;
        }

        let store = &*self.store;
        if (epoch, end) > (store.last_epoch(), store.end()) {
            return if end <= store.committed {
                Err("Committed")
            } else {
                Ok(self.replace((end, epoch), bytes))
            };
        }
        if store.epoch_at(end - 1) != Some(epoch) {
            return Err("Diverged");
        }
        if end < store.snapshot_end() {
            return Err("Outdated");
        }

        self.step(|store| {
            store.snapshots.push(((end, epoch), bytes));
            store.committed = store.committed.max(end);
        });
        Ok(self.store.start)
    }
}
