//! The logs from which the exploration starts, and the calls that it interrupts in each.

use super::reference::{Blob, Call, Entry, Store};
use crate::crash::{LATENCIES, configs};
use kraftlog::LogConfig;
use kraftlog_io::sim::{FileSystem, Latency};

/// The call that a case interrupts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    /// `append_entries`.
    AppendEntries,
    /// `truncate_to`.
    TruncateTo,
    /// `free_before`.
    FreeBefore,
    /// `start_at`.
    StartAt,
    /// `store_own_state`.
    StoreOwnState,
    /// A snapshot of own bytes, written or received.
    Snapshot,
}

/// One call on one log.
#[derive(Debug, Clone)]
pub struct Case {
    /// Its place in [`Case::all`].
    pub number: usize,
    /// The call that it tests.
    pub subject: Subject,
    pub(super) before: Vec<Call>,
    pub(super) call: Call,
    pub(super) setting: usize,
    /// The disk has no free byte when the call begins.
    pub(super) is_disk_full: bool,
}

/// Each kind of preallocation, with and without latency. One setting writes and syncs in one step, and one has the rules of ext4.
const SETTINGS: usize = 8;

impl Case {
    /// Each call on each log that it changes. The first round gives the settings to the cases in turn. The later rounds give each case the others.
    pub fn all() -> Vec<Case> {
        let one = Case::first_round();
        let round = |round: usize| {
            one.iter().map(move |case| Case { setting: (case.setting + round) % SETTINGS, ..case.clone() })
        };
        (0..SETTINGS).flat_map(round).enumerate().map(|(number, case)| Case { number, ..case }).collect()
    }

    /// Each call on each log that it changes, with one setting.
    pub fn first_round() -> Vec<Case> {
        let mut cases = Vec::new();
        for before in logs() {
            let mut store = Store::default();
            before.iter().for_each(|call| assert!(store.apply(call).0.is_ok(), "{call:?} is refused"));

            for (subject, call) in calls(&store) {
                let mut after = store.clone();
                if after.apply(&call).0.is_err() || after == store {
                    continue;
                }

                let makes_room = matches!(call, Call::FreeBefore(_) | Call::WriteSnapshot(..));
                let also_full = (makes_room && store.start == 0).then_some(true);
                for is_disk_full in [false].into_iter().chain(also_full) {
                    let (number, before, call) = (cases.len(), before.clone(), call.clone());
                    cases.push(Case {
                        number,
                        subject,
                        before,
                        call,
                        setting: number % SETTINGS,
                        is_disk_full,
                    });
                }
            }
        }
        cases
    }

    /// Segments of a few entries.
    pub(super) fn config(&self) -> LogConfig {
        let mut config = LogConfig::for_own_records();
        config.segment_bytes_max = 1500;
        config.preallocation = configs()[self.setting % 4].preallocation;
        config
    }

    pub(super) fn latency(&self) -> Latency {
        LATENCIES[self.setting / 4]
    }

    pub(super) fn writes_in_one_step(&self) -> bool {
        self.setting == 0
    }

    pub(super) fn file_system(&self) -> FileSystem {
        if self.setting == 7 { FileSystem::Ext4 } else { FileSystem::Weak }
    }
}

fn entries(seed: u8, shapes: &[(i32, usize)]) -> Vec<Entry> {
    shapes.iter().zip(seed..).map(|((epoch, len), seed)| (*epoch, Blob::new(seed, *len))).collect()
}

/// The calls that make each log.
fn logs() -> [Vec<Call>; 5] {
    // Four segments of three entries.
    let long = [
        Call::Append(0, entries(10, &[(0, 0), (0, 500), (1, 500)])),
        Call::Append(3, entries(20, &[(1, 500), (1, 0), (1, 500)])),
        Call::StoreState(Blob::new(1, 20)),
        Call::Append(6, entries(30, &[(1, 500), (3, 500), (3, 0)])),
        Call::Append(9, entries(40, &[(3, 500), (5, 30), (5, 500)])),
    ];
    let own_snapshot = Call::WriteSnapshot(2, vec![Blob::new(2, 100)]);
    [
        Vec::new(),
        // It has begun above 0, and has only epoch 0.
        vec![Call::Append(7, entries(10, &[(0, 0), (0, 40), (0, 0)])), Call::Commit(10)],
        [&long[..], &[Call::Commit(4)]].concat(),
        [&long[..], &[Call::Commit(7), Call::FreeBefore(2)]].concat(),
        [&long[..], &[Call::Commit(7), own_snapshot, Call::WriteSnapshot(4, vec![Blob::new(3, 600)])]]
            .concat(),
    ]
}

/// The calls to try on a log. It may refuse some.
fn calls(store: &Store) -> Vec<(Subject, Call)> {
    let (end, epoch, committed) = (store.end(), store.last_epoch(), store.committed);
    let in_log = |end: i64| (end, store.epoch_at(end - 1).unwrap_or(0));
    let more = || entries(50, &[(epoch, 0), (epoch, 600), (epoch + 1, 0), (epoch + 2, 90)]);
    let queued = |call| Call::AppendAnd(end, more(), Box::new(call));

    vec![
        (Subject::AppendEntries, Call::Append(end, more())),
        (Subject::AppendEntries, Call::Append(end + 5, more())),
        (Subject::TruncateTo, Call::TruncateTo(end - 1)),
        (Subject::TruncateTo, Call::TruncateTo(committed)),
        (Subject::TruncateTo, queued(Call::TruncateTo(end + 1))),
        (Subject::FreeBefore, Call::FreeBefore(end)),
        // No segment goes.
        (Subject::FreeBefore, Call::FreeBefore(store.start + 1)),
        (Subject::StartAt, Call::StartAt(in_log(end))),
        (Subject::StartAt, Call::StartAt((end + 3, epoch))),
        // The log has an older epoch there, and a newer one later.
        (Subject::StartAt, Call::StartAt((9, 4))),
        // It has a newer epoch there.
        (Subject::StartAt, Call::StartAt((9, 2))),
        (Subject::StoreOwnState, Call::StoreState(Blob::new(60, 700))),
        (Subject::Snapshot, Call::WriteSnapshot(committed, vec![Blob::new(70, 900), Blob::new(71, 5)])),
        (Subject::Snapshot, Call::ReceiveSnapshot((end + 3, epoch + 1), 40)),
    ]
}

/// What a Raft library does next: it repeats the call that was interrupted, and then needs each of the others.
pub(super) fn afterwards(interrupted: &Call, found: &Store) -> Vec<Call> {
    let mut store = found.clone();
    let _ = store.apply(interrupted);
    let (end, epoch) = (store.end(), store.last_epoch());

    vec![
        interrupted.clone(),
        Call::Append(end, entries(80, &[(epoch, 30), (epoch + 1, 0), (epoch + 1, 200)])),
        Call::TruncateTo(end + 1),
        Call::StoreState(Blob::new(90, 10)),
        Call::Append(end + 1, entries(100, &[(epoch + 2, 0)])),
        Call::Commit(end + 1),
        Call::WriteSnapshot(end + 1, vec![Blob::new(110, 50)]),
        Call::FreeBefore(end + 1),
    ]
}
