//! The stores from which the exploration starts, and the calls that it interrupts in each.

use super::reference::{Blob, Call, Entry, Kind, Store};
use super::run::{Setting, VARIANTS};

/// A few entries, and no index entry.
pub(super) const SMALL_SEGMENT: u64 = 1500;
/// Several index entries.
pub(super) const LARGE_SEGMENT: u64 = 20_000;

/// The call that a case interrupts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    /// An append.
    Append,
    /// `truncate_to`.
    Truncate,
    /// A purge.
    Purge,
    /// A hard state, or the state of a WAL.
    SaveState,
    /// A snapshot.
    Snapshot,
    /// `close`, and the next open.
    Reopen,
}

/// One call on one store.
#[derive(Debug, Clone)]
pub struct Case {
    /// Its place in [`Case::all`].
    pub number: usize,
    /// The call that it tests.
    pub subject: Subject,
    pub(super) before: Vec<Call>,
    pub(super) call: Call,
    pub(super) setting: Setting,
    /// The disk has no free byte when the call begins.
    pub(super) is_disk_full: bool,
}

impl Case {
    /// Each call on each store that it changes. The first round gives the variants to the cases in turn. The later rounds give each
    /// case the others. Every second round lets the store rest before the call if the first one does not, and the other way round.
    pub fn all() -> Vec<Case> {
        let cases = (0..VARIANTS).flat_map(Case::round);
        cases.enumerate().map(|(number, case)| Case { number, ..case }).collect()
    }

    /// Each call on each store that it changes, with one variant.
    pub fn first_round() -> Vec<Case> {
        Case::round(0)
    }

    fn round(round: usize) -> Vec<Case> {
        let mut cases = Vec::new();
        for (kind, segment_bytes, before) in stores() {
            let mut store = Store::new(kind);
            before.iter().for_each(|call| assert!(store.apply(call).0.is_ok(), "{call:?} is refused"));

            for (subject, call) in calls(&store) {
                let mut after = store.clone();
                if after.apply(&call).0.is_err() || (after == store && subject != Subject::Reopen) {
                    continue;
                }

                let also_full =
                    (works_on_full_disk(&call) && store.start == 0 && store.end() > 0).then_some(true);
                for is_disk_full in [false].into_iter().chain(also_full) {
                    let number = cases.len();
                    let setting = Setting { kind, segment_bytes, variant: (number + round) % VARIANTS };
                    let rest = (number / 3 + round).is_multiple_of(2).then_some(Call::Rest);
                    let before = before.iter().cloned().chain(rest).collect();
                    cases.push(Case { number, subject, before, call: call.clone(), setting, is_disk_full });
                }
            }
        }
        cases
    }
}

fn works_on_full_disk(call: &Call) -> bool {
    !matches!(call, Call::Append(..) | Call::AppendAnd(..) | Call::Reopen)
}

fn entries(kind: Kind, seed: u8, shapes: &[(u64, usize)]) -> Vec<Entry> {
    let term = |term: u64| if kind == Kind::Wal { 0 } else { term };
    shapes.iter().zip(seed..).map(|((given, len), seed)| (term(*given), Blob::new(seed, *len))).collect()
}

/// Four appends of three entries, each of which fills a small segment if `len` is 500.
fn long(kind: Kind, len: usize, then: &[Call]) -> Vec<Call> {
    let appends = [
        Call::Append(0, entries(kind, 10, &[(0, 0), (0, len), (1, len)])),
        Call::Append(3, entries(kind, 20, &[(1, len), (1, 0), (1, len)])),
        Call::SaveState(Blob::new(1, 20)),
        Call::Append(6, entries(kind, 30, &[(1, len), (3, len), (3, 0)])),
        Call::Append(9, entries(kind, 40, &[(3, len), (5, 30), (5, len)])),
    ];
    [&appends[..], then].concat()
}

/// The size of the segments of each store, and the calls that make it.
fn stores() -> Vec<(Kind, u64, Vec<Call>)> {
    use Kind::{RaftStore, Wal};
    let snapshot = |id| Call::WriteSnapshot(id, Blob::new(2, 10), vec![Blob::new(3, 600)]);
    let above_zero = Call::Append(7, entries(RaftStore, 10, &[(0, 0), (0, 40), (0, 0)]));

    vec![
        (RaftStore, SMALL_SEGMENT, Vec::new()),
        (RaftStore, SMALL_SEGMENT, vec![above_zero, Call::Commit(8)]),
        (RaftStore, SMALL_SEGMENT, long(RaftStore, 500, &[Call::Commit(4)])),
        (
            RaftStore,
            SMALL_SEGMENT,
            long(RaftStore, 500, &[snapshot((4, 1)), Call::Purge((2, 0)), Call::Commit(7)]),
        ),
        // The close writes the index entries.
        (
            RaftStore,
            LARGE_SEGMENT,
            long(RaftStore, 2200, &[Call::Purge((1, 0)), Call::Reopen, Call::Commit(4)]),
        ),
        (Wal, SMALL_SEGMENT, Vec::new()),
        (Wal, SMALL_SEGMENT, long(Wal, 500, &[])),
        (Wal, SMALL_SEGMENT, long(Wal, 500, &[snapshot((7, 0)), Call::Purge((2, 0))])),
    ]
}

/// The calls to try on a store. It may refuse some.
fn calls(store: &Store) -> Vec<(Subject, Call)> {
    let (kind, end, term) = (store.kind, store.end(), store.last_term());
    let in_log = |end: u64| (end.max(1), store.term_before(end).unwrap_or(0));
    let more = || entries(kind, 50, &[(term, 0), (term, 600), (term + 1, 0), (term + 2, 90)]);
    let queued = |call| Call::AppendAnd(end, more(), Box::new(call));
    let snapshot =
        |id| Call::WriteSnapshot(id, Blob::new(72, 30), vec![Blob::new(70, 900), Blob::new(71, 5)]);

    let mut calls = vec![
        (Subject::Append, Call::Append(end, more())),
        // With a snapshot, it stops there.
        (Subject::Purge, Call::Purge(in_log(end))),
        // No segment goes. In a WAL, the new start is inside a batch.
        (Subject::Purge, Call::Purge(in_log(store.start + 1))),
        (Subject::SaveState, Call::SaveState(Blob::new(60, 700))),
        // It outgrows the file of the state record.
        (Subject::SaveState, Call::SaveState(Blob::new(61, 5000))),
        (Subject::SaveState, queued(Call::SaveState(Blob::new(62, 10)))),
        (Subject::Snapshot, snapshot(in_log(end.min(8)))),
        (Subject::Reopen, Call::Reopen),
    ];
    if let Some(id) = store.snapshot_id() {
        calls.push((Subject::Snapshot, snapshot(id)));
        calls.push((Subject::Snapshot, Call::WriteSnapshot(in_log(end), Blob::default(), Vec::new())));
    }

    if kind == Kind::RaftStore {
        calls.extend([
            (Subject::Append, Call::Append(end + 5, more())),
            (Subject::Truncate, Call::TruncateTo(end.saturating_sub(1))),
            (Subject::Truncate, Call::TruncateTo(store.committed)),
            (Subject::Truncate, queued(Call::TruncateTo(end + 1))),
            // These discard the log: it is too short, or has an older or a newer term there.
            (Subject::Purge, Call::Purge((end + 3, term))),
            (Subject::Purge, Call::Purge((9, 4))),
            (Subject::Snapshot, snapshot((end + 3, term + 1))),
            (Subject::Snapshot, snapshot((10, 3))),
            (Subject::Snapshot, snapshot((11, 4))),
        ]);
    }
    calls
}

/// What a program does next: it repeats the call that was interrupted, and then needs each of the others.
pub(super) fn afterwards(interrupted: &Call, found: &Store) -> Vec<Call> {
    let mut store = found.clone();
    let _ = store.apply(interrupted);
    let (kind, end, term) = (store.kind, store.end(), store.last_term());

    let mut calls = vec![
        interrupted.clone(),
        Call::Append(end, entries(kind, 80, &[(term, 4200), (term + 1, 0), (term + 1, 200)])),
        Call::TruncateTo(end + 1),
        Call::SaveState(Blob::new(90, 10)),
        Call::Append(end + 1, entries(kind, 100, &[(term + 2, 0)])),
        Call::Commit(end + 1),
        Call::WriteSnapshot((end + 1, term), Blob::new(111, 5), vec![Blob::new(110, 50)]),
        Call::PurgeToSnapshot,
    ];
    calls.retain(|call| kind == Kind::RaftStore || !matches!(call, Call::TruncateTo(_) | Call::Commit(_)));
    calls
}
