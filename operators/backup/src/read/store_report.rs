//! What was found in a store, and its verdict.

use super::event::StoredArchive;
use super::summary::LineSummary;
use crate::error::{BackupError, Obstacle};
use crate::line::Line;
use crate::source::UnsoundOrigin;
use crate::store::{Location, MixedLine};
use kraftlog_core::Offset;
use kraftlog_tools::offline::{Age, Finding};
use std::cmp::Ordering;
use std::fmt;
use std::ops::Range;

/// The result for one store.
#[derive(Debug)]
pub struct StoreReport {
    /// Where it is.
    pub location: Location,
    /// The latest line comes first.
    pub lines: Vec<LineReport>,
    /// True if all backups were read. Otherwise only the newest one of each line was.
    pub is_deep: bool,
}

/// The result for one line.
#[derive(Debug)]
pub struct LineReport {
    /// Its files.
    pub line: Line,
    /// `None` if it has no finished backup, cannot be listed, or has the backups of several clusters.
    pub summary: Option<LineSummary>,
    /// The number of backups whose records were replayed.
    pub replayed: usize,
    /// The number of encrypted backups that were only compared with their hashes.
    pub only_hashed: usize,
    /// What is wrong.
    pub problems: Vec<Problem>,
    /// What the newest replay with such a part did not understand, and what that prevents. Findings are among the problems, too.
    pub not_understood: Vec<Finding>,
    /// True if a backup that was checked has a part that its writer or this build does not understand.
    pub has_unknown_parts: bool,
}

/// Something that is wrong in a line.
#[derive(Debug)]
pub enum Problem {
    /// A backup or its manifest is damaged, has a newer format, or needs another key.
    Unreadable(BackupError),
    /// Only the manifest of this backup is left.
    Missing(StoredArchive),
    /// No backup that can be read has these offsets.
    Gap(Range<Offset>),
    /// The replay of one backup has found this.
    Findings(Vec<Finding>),
    /// The writer of this backup had findings. Without its key, they are not known.
    WrittenUnsound(StoredArchive),
    /// It is the latest line of its cluster, and is not recent.
    TooOld(Age),
    /// The writer of this backup did not understand all records, and found nothing else. Without its key, they are not known.
    WrittenNewer(StoredArchive),
    /// A gap that the request has accepted.
    AcceptedGap(Range<Offset>),
    /// This backup was not checked, because it is in cold storage. It is not the newest one of its cluster.
    InColdStorage(BackupError),
    /// The newest backup of a cluster is in cold storage, or another line cannot be listed or read.
    OutOfReach(BackupError),
    /// It has the backups of several clusters. None of them was checked.
    MixedLine(MixedLine),
    /// The directory of this backup was not sound.
    UnsoundOrigin(UnsoundOrigin),
}

/// The greater one is worse. `Display` has the words of `kraftlog verify`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreVerdict {
    /// Nothing is wrong.
    Sound,
    /// Nothing wrong was found, but backups were not replayed: there is no key for them, or they are in cold storage.
    NotReplayed,
    /// A line has a gap.
    Incomplete,
    /// The backups have stopped.
    TooOld,
    /// A backup is encrypted for another key.
    WrongKey,
    /// A backup has findings or a newer format, or is out of reach; or a line has the backups of several clusters.
    NotSound,
    /// A backup or a manifest is damaged or missing.
    Corrupt,
    /// There is no finished backup.
    Empty,
    /// A backup is intact, but has records that this build does not understand. It ranks just above `NotReplayed`, so it hides no fault.
    Newer,
}

impl StoreReport {
    /// The worst verdict of the lines with a backup.
    pub fn verdict(&self) -> StoreVerdict {
        let verdicts = self.lines.iter().map(LineReport::verdict);
        verdicts.filter(|verdict| *verdict != StoreVerdict::Empty).max().unwrap_or(StoreVerdict::Empty)
    }
}

impl LineReport {
    pub(super) fn new(line: Line, summary: Option<LineSummary>) -> LineReport {
        LineReport {
            line,
            summary,
            replayed: 0,
            only_hashed: 0,
            problems: Vec::new(),
            not_understood: Vec::new(),
            has_unknown_parts: false,
        }
    }

    /// The worst verdict of its problems.
    pub fn verdict(&self) -> StoreVerdict {
        if self.summary.is_none() && self.problems.is_empty() {
            return StoreVerdict::Empty;
        }

        let checked = if self.only_hashed > 0 { StoreVerdict::NotReplayed } else { StoreVerdict::Sound };
        self.problems.iter().map(Problem::verdict).fold(checked, Ord::max)
    }
}

impl Problem {
    /// What it means for the store.
    pub fn verdict(&self) -> StoreVerdict {
        match self {
            Problem::Unreadable(error) => match error.obstacle() {
                Some(Obstacle::NoKey | Obstacle::WrongKey) => StoreVerdict::WrongKey,
                Some(Obstacle::NewerFormat) => StoreVerdict::NotSound,
                Some(Obstacle::Damage) | None => StoreVerdict::Corrupt,
            },
            Problem::Missing(_) => StoreVerdict::Corrupt,
            Problem::Gap(_) => StoreVerdict::Incomplete,
            Problem::Findings(findings) if findings.iter().all(Finding::is_not_understood) => {
                StoreVerdict::Newer
            }
            Problem::WrittenNewer(_) => StoreVerdict::Newer,
            Problem::AcceptedGap(_) => StoreVerdict::Sound,
            Problem::InColdStorage(_) => StoreVerdict::NotReplayed,
            Problem::Findings(_)
            | Problem::WrittenUnsound(_)
            | Problem::UnsoundOrigin(_)
            | Problem::OutOfReach(_)
            | Problem::MixedLine(_) => StoreVerdict::NotSound,
            Problem::TooOld(_) => StoreVerdict::TooOld,
        }
    }
}

impl StoreVerdict {
    /// True if nothing wrong was found, with or without a replay.
    pub fn is_sound(self) -> bool {
        self <= StoreVerdict::NotReplayed
    }

    fn rank(self) -> (u8, bool) {
        match self {
            StoreVerdict::Newer => (StoreVerdict::NotReplayed as u8, true),
            other => (other as u8, false),
        }
    }
}

impl Ord for StoreVerdict {
    fn cmp(&self, other: &StoreVerdict) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for StoreVerdict {
    fn partial_cmp(&self, other: &StoreVerdict) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for StoreVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            StoreVerdict::Sound => "sound",
            StoreVerdict::NotReplayed => "not replayed",
            StoreVerdict::Incomplete => "incomplete",
            StoreVerdict::TooOld => "too old",
            StoreVerdict::WrongKey => "wrong key",
            StoreVerdict::NotSound => "not sound",
            StoreVerdict::Corrupt => "corrupt",
            StoreVerdict::Empty => "no backup",
            StoreVerdict::Newer => "newer",
        })
    }
}
