//! What a store is: a list of entries, one snapshot, and a small state.
//!
//! The rules are the documented ones of [`kraftlog::RaftStore`] and [`kraftlog::Wal`]. The model test uses them, too.

use bytes::Bytes;
use std::fmt;

const STATE_BYTES_MAX: usize = 1 << 20;

/// The type that opens a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Kind {
    /// [`kraftlog::RaftStore`].
    RaftStore,
    /// [`kraftlog::Wal`]. In the reference, its terms and its commit index are always 0.
    Wal,
}

/// Bytes that print as their length and their first byte.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Blob(pub Bytes);

impl Blob {
    /// Bytes that differ with the seed, and with their position.
    pub fn new(seed: u8, len: usize) -> Blob {
        let period = Vec::from_iter((0..251).map(|at| seed.wrapping_add(at)));
        Blob(Bytes::from(period.repeat(len.div_ceil(period.len()))).slice(..len))
    }
}

impl fmt::Debug for Blob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}B", self.0.len())?;
        self.0.first().map_or(Ok(()), |first| write!(f, "#{first}"))
    }
}

/// A term, and the bytes of the caller.
pub type Entry = (u64, Blob);

/// The index after an entry, and the term of that entry. In a Raft store, the first number is at least 1.
pub type Id = (u64, u64);

/// The new end after an append, the new start after a purge, or else 0. A refusal is the name of its `StoreError`.
pub type Answer = Result<u64, &'static str>;

/// One call of a store.
#[derive(Debug, Clone)]
pub enum Call {
    /// Appends from this index on, and waits until that is durable. A WAL ignores the index.
    Append(u64, Vec<Entry>),
    /// The same, with another call while the entries are queued.
    AppendAnd(u64, Vec<Entry>, Box<Call>),
    /// Commits the entries below this index, which is at least 1. Only for a Raft store.
    Commit(u64),
    /// `truncate_to`. Only for a Raft store.
    TruncateTo(u64),
    /// `purge`, or `purge_before`.
    Purge(Id),
    /// `purge_to_snapshot`.
    PurgeToSnapshot,
    /// `save_hard_state`, or `save_state`.
    SaveState(Blob),
    /// `create_snapshot` with this metadata, one `write_all` for each part, and `freeze`. A WAL has no metadata.
    WriteSnapshot(Id, Blob, Vec<Blob>),
    /// No call for so long that `kraftlog.state` is renewed. Only on a simulated machine.
    Rest,
    /// `close`, and the next open.
    Reopen,
}

/// The newest snapshot.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Snapshot {
    pub(super) id: Id,
    pub(super) metadata: Blob,
    pub(super) bytes: Blob,
}

/// Everything that a store shows.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Store {
    /// Its type.
    pub kind: Kind,
    /// The index of the first entry.
    pub start: u64,
    /// The term of the entry before the start, or 0.
    pub start_term: u64,
    /// From the start on.
    pub entries: Vec<Entry>,
    /// The newest one.
    pub snapshot: Option<Snapshot>,
    /// The hard state, or the state of a WAL.
    pub state: Option<Blob>,
    /// The entries below this index are committed.
    pub committed: u64,
    /// A crash leaves at least this value of `committed`. No call shows it.
    pub(super) durably_committed: u64,
}

impl Store {
    /// That of a new directory.
    pub fn new(kind: Kind) -> Store {
        let (entries, snapshot, state) = (Vec::new(), None, None);
        Store { kind, start: 0, start_term: 0, entries, snapshot, state, committed: 0, durably_committed: 0 }
    }

    /// The index after the last entry.
    pub fn end(&self) -> u64 {
        self.start + self.entries.len() as u64
    }

    /// The term of the entry before `end`, also of the last purged one.
    pub fn term_before(&self, end: u64) -> Option<u64> {
        match end.checked_sub(self.start)? {
            0 => (end > 0).then_some(self.start_term),
            count => self.entries.get(count as usize - 1).map(|(term, _)| *term),
        }
    }

    /// The term of the last entry, or 0.
    pub fn last_term(&self) -> u64 {
        self.term_before(self.end()).unwrap_or(0)
    }

    /// The id of the newest snapshot.
    pub fn snapshot_id(&self) -> Option<Id> {
        self.snapshot.as_ref().map(|snapshot| snapshot.id)
    }

    /// True if the two differ at most in their commit index.
    pub fn has_content_of(&self, other: &Store) -> bool {
        (self.start, self.start_term, &self.entries, &self.snapshot, &self.state)
            == (other.start, other.start_term, &other.entries, &other.snapshot, &other.state)
    }

    /// Makes a call. Returns its answer, and each store that a crash during it may leave. The first is the old one.
    pub fn apply(&mut self, call: &Call) -> (Answer, Vec<Store>) {
        let mut change = Change { passed: vec![self.clone()], store: self };
        let answer = change.apply(call);
        (answer, change.passed)
    }

    fn make_commit_durable(&mut self) {
        self.durably_committed = self.committed;
    }

    fn commit_durably(&mut self, end: u64) {
        if self.kind == Kind::RaftStore {
            self.committed = self.committed.max(end);
            self.durably_committed = self.durably_committed.max(end);
        }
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
            Call::Append(first, entries) => return self.append(*first, entries),
            Call::AppendAnd(first, entries, next) => {
                return self.append(*first, entries).and_then(|_| self.apply(next));
            }
            Call::Purge(id) => return self.purge(*id),
            Call::PurgeToSnapshot => {
                return Ok(self.purge_before(self.store.snapshot_id().unwrap_or_default().0));
            }
            Call::Commit(end) => {
                self.step(|store| store.committed = store.committed.max(store.end().min(*end)))
            }
            Call::TruncateTo(index) => self.truncate_to(*index)?,
            Call::SaveState(state) if state.0.len() > STATE_BYTES_MAX => return Err("StateTooLarge"),
            Call::SaveState(state) => self.step(|store| {
                store.state = Some(state.clone());
                store.make_commit_durable();
            }),
            Call::WriteSnapshot(id, metadata, parts) => {
                let bytes = Blob(Vec::from_iter(parts.iter().map(|part| &part.0[..])).concat().into());
                let metadata = if self.is_wal() { Blob::default() } else { metadata.clone() };
                self.write_snapshot(Snapshot { id: *id, metadata, bytes })?;
            }
            Call::Rest | Call::Reopen => self.step(Store::make_commit_durable),
        }
        Ok(0)
    }

    fn is_wal(&self) -> bool {
        self.store.kind == Kind::Wal
    }

    fn append(&mut self, first: u64, entries: &[Entry]) -> Answer {
        if self.is_wal() {
            self.step(|store| store.entries.extend_from_slice(entries));
            return Ok(self.store.end());
        }

        let Some((term, _)) = entries.first() else { return Ok(first) };
        if !entries.is_sorted_by_key(|(term, _)| *term) {
            return Err("TermDecreases");
        }
        if self.store.end() == 0 {
            self.purge((first, 0))?;
        }
        if first < self.store.start {
            return Err("Purged");
        }
        if first != self.store.end() {
            return Err("NotNextIndex");
        }
        if *term < self.store.last_term() {
            return Err("TermDecreases");
        }

        entries.iter().for_each(|entry| self.step(|store| store.entries.push(entry.clone())));
        Ok(self.store.end())
    }

    /// A crash can keep the first of the entries that go.
    fn truncate_to(&mut self, index: u64) -> Result<(), &'static str> {
        let index = index.max(self.store.start);
        if index < self.store.committed {
            return Err("ReplacesCommitted");
        }
        while self.store.end() > index {
            self.step(|store| drop(store.entries.pop()));
        }
        Ok(())
    }

    fn purge(&mut self, id @ (end, _): Id) -> Answer {
        if self.is_wal() && end > self.store.end() {
            return Err("BeyondEnd");
        }

        let snapshot_end = self.store.snapshot_id().map(|(end, _)| end);
        let limit = snapshot_end.filter(|limit| *limit >= self.store.start).unwrap_or(end);
        if end <= limit && self.lacks(id) {
            self.reset(id, None)?;
        }
        Ok(self.purge_before(end.min(limit)))
    }

    fn purge_before(&mut self, end: u64) -> u64 {
        if end > self.store.start {
            self.step(|store| {
                store.start_term = store.term_before(end).expect("the log has that entry");
                store.entries.drain(..(end - store.start) as usize);
                store.start = end;
                store.commit_durably(end);
                store.make_commit_durable();
            });
        }
        self.store.start
    }

    fn write_snapshot(&mut self, snapshot: Snapshot) -> Result<(), &'static str> {
        let id @ (end, _) = snapshot.id;
        if self.is_wal() && end < self.store.start {
            return Err("Purged");
        }
        if self.is_wal() && end > self.store.end() {
            return Err("BeyondEnd");
        }

        if self.store.snapshot_id().is_some_and(|(newest, _)| newest > end) {
            return Ok(());
        }
        if self.lacks(id) {
            return self.reset(id, Some(snapshot));
        }
        self.step(|store| {
            store.snapshot = Some(snapshot);
            store.commit_durably(end);
        });
        Ok(())
    }

    /// True if this entry is neither purged nor in the log.
    fn lacks(&self, (end, term): Id) -> bool {
        end > self.store.start && self.store.term_before(end) != Some(term)
    }

    /// Discards the whole log.
    fn reset(&mut self, (end, term): Id, snapshot: Option<Snapshot>) -> Result<(), &'static str> {
        let committed = self.store.committed;
        if end <= committed || self.store.term_before(committed) > Some(term) {
            return Err("ReplacesCommitted");
        }

        self.step(|store| {
            (store.start, store.start_term, store.entries) = (end, term, Vec::new());
            store.snapshot = snapshot.or(store.snapshot.take());
            store.commit_durably(end);
        });
        Ok(())
    }
}
