//! Mistakes that are injected on purpose. The explorations must find each one, or they prove nothing.
//!
//! These are the mistakes that a node can make in its use of the disk: a step left out, done too late, or
//! believed although it failed. A layer between the node and its disk makes them (`wrong_disk.rs`), so the
//! product code has none. Mistakes of another kind are patches of the source: see `tests/mistakes/`.
//!
//! The layer makes one mistake at a time. A run fails unless each mistake causes a violation, and the layer without a mistake
//! causes none.

use super::report::{Tally, Violation};
use super::store::Subject;
use super::wrong_disk::{names, wrong_rt};
use kraftlog_io::sim::Machine;
use kraftlog_io::{IoErrorKind, Op, Rt};
use std::cell::Cell;
use std::path::Path;
use std::sync::Arc;

/// One mistake: which steps are wrong, and what happens instead.
#[derive(Debug)]
pub struct Mistake {
    /// What goes wrong, in words.
    pub name: &'static str,
    op: Op,
    /// A part of the name of the file or directory.
    file: &'static str,
    /// Of a sync: only one that makes such a change durable is wrong.
    pub(super) covers: Covers,
    pub(super) wrong: Wrong,
}

/// A change that a sync makes durable.
#[derive(Debug, Clone, Copy)]
pub(super) enum Covers {
    Anything,
    /// This operation on a file whose name contains this text.
    Done(Op, &'static str),
    /// The same, of an operation that failed.
    Failed(Op, &'static str),
}

/// What happens instead of a step.
#[derive(Debug, Clone, Copy)]
pub(super) enum Wrong {
    /// The step is answered and never done.
    Skipped,
    /// The step is answered at once, and done after the next step with this operation. A late rename is
    /// followed by a sync of its directory.
    DoneAfter(Op),
    /// If the step fails in this way, the answer is success.
    FailureIgnored(IoErrorKind),
    /// If the step fails, it is done again, and the second answer counts.
    Retried,
    /// A write is left out if the file shows the same bytes already.
    SkippedIfSame,
    /// A read returns what was written, not what the disk has.
    ReadFromMemory,
    /// Zeros are written from this many bytes before their position.
    BeginsEarlier(u64),
}

use Wrong::{BeginsEarlier, DoneAfter, FailureIgnored, ReadFromMemory, Retried, Skipped, SkippedIfSame};

/// All of them.
pub const MISTAKES: &[Mistake] = &[
    Mistake::new("the log is not synced after a write", Op::Sync, ".log", Skipped),
    Mistake::new("an append is acknowledged before its sync", Op::Sync, ".log", DoneAfter(Op::Write)),
    Mistake::new("a failed sync is ignored", Op::Sync, ".log", FailureIgnored(IoErrorKind::Failed)),
    Mistake::new("a failed sync is retried and believed", Op::Sync, ".log", Retried),
    Mistake::new("a failed write is acknowledged", Op::Write, ".log", FailureIgnored(IoErrorKind::Failed)),
    // A full disk takes a part of a write; only the next write would return the error.
    Mistake::new(
        "a short write is taken for a complete one",
        Op::Write,
        ".log",
        FailureIgnored(IoErrorKind::NoSpace),
    ),
    Mistake::new("what a failed write left is truncated, but not durably", Op::Sync, ".log", Skipped)
        .covering(Covers::Failed(Op::Write, ".log")),
    Mistake::new("zeros are written over an append", Op::Allocate, ".log", BeginsEarlier(100)),
    Mistake::new("a full segment keeps its reserved space", Op::SetLen, ".log", Skipped),
    Mistake::new("the name of a new segment is not synced", Op::SyncDir, "", Skipped)
        .covering(Covers::Done(Op::Create, ".log")),
    Mistake::new("open trusts the page cache and does not write again", Op::Write, ".log", SkippedIfSame),
    Mistake::new("a vote is renamed and never synced", Op::Sync, "quorum-state.tmp", Skipped),
    Mistake::new("a vote is answered before it is durable", Op::SyncDir, "", DoneAfter(Op::Write))
        .covering(Covers::Done(Op::Rename, "quorum-state.tmp")),
    Mistake::new("the state file is renamed and never synced", Op::Sync, "kraftlog.state.tmp", Skipped),
    Mistake::new("a replaced file is renamed before its sync", Op::Sync, ".tmp", DoneAfter(Op::Rename)),
    Mistake::new("the name of a replaced file is not synced", Op::SyncDir, "", Skipped)
        .covering(Covers::Done(Op::Rename, ".tmp")),
    Mistake::new("a snapshot is renamed and never synced", Op::Sync, ".part", Skipped),
    Mistake::new("a snapshot is renamed before its sync", Op::Sync, ".part", DoneAfter(Op::Rename)),
    Mistake::new("the name of a snapshot is not synced", Op::SyncDir, "", Skipped)
        .covering(Covers::Done(Op::Rename, ".part")),
    Mistake::new("a snapshot is verified from memory, not from the disk", Op::Read, ".part", ReadFromMemory),
    Mistake::new("no name in the partition directory is synced", Op::SyncDir, PARTITION_DIR, Skipped),
    Mistake::new("the name of the partition directory is not synced", Op::SyncDir, "node", Skipped),
    Mistake::new("the name of a new directory is not synced", Op::SyncDir, "", Skipped)
        .covering(Covers::Done(Op::CreateDir, "")),
    Mistake::new(
        "format completes a directory without its zero checkpoint",
        Op::Rename,
        ZERO_CHECKPOINT_PART,
        Skipped,
    ),
];

/// The mistakes of a [store](super::store). Each is made only during its call.
pub const STORE_MISTAKES: &[(Subject, Mistake)] = &[
    (Subject::Append, Mistake::new("entries are not synced", Op::Sync, ".log", Skipped)),
    (
        Subject::Append,
        Mistake::new("the name of a new segment is not synced", Op::SyncDir, "", Skipped)
            .covering(Covers::Done(Op::Create, ".log")),
    ),
    (Subject::Append, RECORD_NOT_SYNCED),
    (
        Subject::Truncate,
        Mistake::new("a shortened segment is not synced", Op::Sync, ".log", Skipped)
            .covering(Covers::Done(Op::SetLen, ".log")),
    ),
    (Subject::Truncate, Mistake::new("the newer segments stay", Op::Remove, ".log", Skipped)),
    (Subject::Truncate, RECORD_NOT_SYNCED),
    (Subject::Purge, RECORD_NOT_SYNCED),
    (Subject::SaveState, RECORD_NOT_SYNCED),
    (Subject::SaveState, Mistake::new("a larger file is not synced", Op::Sync, STATE_RECORD_TMP, Skipped)),
    (
        Subject::SaveState,
        Mistake::new("the name of a larger file is not synced", Op::SyncDir, "", Skipped)
            .covering(Covers::Done(Op::Rename, STATE_RECORD_TMP)),
    ),
    (Subject::Snapshot, RECORD_NOT_SYNCED),
    (Subject::Snapshot, Mistake::new("the bytes are not synced", Op::Sync, ".part", Skipped)),
    (
        Subject::Snapshot,
        Mistake::new("the name is not synced", Op::SyncDir, "", Skipped)
            .covering(Covers::Done(Op::Rename, ".part")),
    ),
];

const RECORD_NOT_SYNCED: Mistake =
    Mistake::new("the state record is not synced", Op::Sync, "kraftlog.own-state", Skipped);

/// For comparison: the same layer, and no step is wrong. If the explorations find something here, the layer is
/// to blame, and what they find with a mistake proves nothing.
pub const NO_MISTAKE: Mistake = Mistake::new("no mistake", Op::Lock, "", Skipped);

const PARTITION_DIR: &str = "__cluster_metadata-0";
const STATE_RECORD_TMP: &str = "kraftlog.own-state.tmp";
/// How the file begins from which format makes the zero checkpoint.
const ZERO_CHECKPOINT_PART: &str = "00000000000000000000-0000000000-";

impl Mistake {
    const fn new(name: &'static str, op: Op, file: &'static str, wrong: Wrong) -> Mistake {
        Mistake { name, op, file, covers: Covers::Anything, wrong }
    }

    const fn covering(self, covers: Covers) -> Mistake {
        Mistake { covers, ..self }
    }

    pub(super) fn concerns(&self, op: Op, path: &Path) -> bool {
        self.op == op && names(path, self.file) && !IS_PAUSED.get()
    }
}

thread_local! {
    static INJECTED: Cell<Option<&'static Mistake>> = const { Cell::new(None) };
    static IS_PAUSED: Cell<bool> = const { Cell::new(false) };
}

/// Injects a mistake, or none, into every node that this thread starts from now on. That includes the nodes
/// that open what a crash left: a mistake in the code is there in recovery too.
pub fn inject(mistake: Option<&'static Mistake>) {
    INJECTED.set(mistake);
}

/// During a pause, the nodes of this thread do not make their mistake.
pub(super) fn pause(is_paused: bool) {
    IS_PAUSED.set(is_paused);
}

/// Does some work that begins with a [`pause`].
pub(super) fn paused<T>(work: impl FnOnce() -> T) -> T {
    pause(true);
    let done = work();
    pause(false);
    done
}

/// What a node on this machine gets from outside, with the injected mistake.
pub(super) fn rt(machine: &Machine) -> Arc<dyn Rt> {
    match INJECTED.get() {
        None => machine.rt(),
        Some(mistake) => wrong_rt(machine.rt(), mistake),
    }
}

/// Runs the [quick](super::quick) exploration with a mistake. Returns the first violation.
pub fn find(mistake: &'static Mistake, tally: &mut Tally) -> Option<Violation> {
    inject(Some(mistake));
    let found = super::quick(tally);
    inject(None);
    found
}
