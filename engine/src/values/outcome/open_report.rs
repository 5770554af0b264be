//! What open found in the directory, and what it changed.

use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::open_error::Evidence;
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_io::{BackendReport, IoError};
use std::fmt;
use std::path::PathBuf;

/// How much of the log open had to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scanned {
    /// Only the last batch: the log was closed.
    Tail,
    /// From the last batch that was known to be durable.
    SinceDurable,
    /// Everything.
    All,
}

/// What open removed from the end of the log: an interrupted write, or, on an observer, everything from the
/// first damaged batch on.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct TornTail {
    /// The segment.
    pub path: PathBuf,
    /// Its length now.
    pub position: u64,
    /// How many bytes were removed, including later segments.
    pub bytes: u64,
    /// Where the log ends now.
    pub end: Offset,
    /// What was wrong at the position.
    pub reason: String,
    /// Copies of the first 64 MiB of the removed bytes, one file for each segment; none if the disk was too full.
    pub kept: Vec<PathBuf>,
}

/// A file that named an offset after the end of the log. Open has corrected or removed it, so only this report shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct LostEnd {
    /// Where the log ended.
    pub end: Offset,
    /// The end offset that it had reached, as the file said.
    pub reached: Offset,
    /// The kind of that file.
    pub evidence: Evidence,
    /// Records are lost. Only an [observer](crate::bare_log::Role::Observer) opens such a log, and it fetches them again. If this is false, a
    /// crash can leave the same files without the loss of an acknowledged record.
    pub is_proved: bool,
}

/// `quorum-state` is missing, or older than the records, as in a copy that was made during an election. The node may have voted in
/// the epochs that the file lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct OutdatedVote {
    /// The epoch in the file; `None` if there is no file.
    pub stored: Option<Epoch>,
    /// The newest epoch of the log or of its snapshot.
    pub of_log: Epoch,
}

/// Files that open could not write, because the disk is full.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct NoSpace {
    /// The files.
    pub files: Vec<PathBuf>,
    /// How much free space they need, at least.
    pub bytes: u64,
    /// The first error.
    pub cause: IoError,
}

/// What [`MetadataLog::open`](crate::MetadataLog::open) found and did. `Display` is a text for operators.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct OpenReport {
    /// The partition directory.
    pub path: PathBuf,
    /// The back end, and why it was chosen.
    pub backend: BackendReport,
    /// Log start offset.
    pub start: Offset,
    /// Log end offset.
    pub end: Offset,
    /// Newest leader epoch of a batch.
    pub last_epoch: Epoch,
    /// Number of segments.
    pub segments: usize,
    /// How much was read.
    pub scanned: Scanned,
    /// Number of batches that were checked.
    pub batches: u64,
    /// Newest usable snapshot.
    pub snapshot: Option<SnapshotId>,
    /// Kafka has used the directory since kraftlog did.
    pub kafka_was_here: bool,
    /// The end of the log was removed.
    pub torn_tail: Option<TornTail>,
    /// Length of the zeros after the data, which were reserved space, and were removed.
    pub zero_tail_bytes: u64,
    /// Bytes that were written again, because they may not be on the disk.
    pub rewritten_bytes: u64,
    /// Index files that were rebuilt, and why.
    pub indexes_rebuilt: Vec<(PathBuf, String)>,
    /// Why `leader-epoch-checkpoint` was rebuilt.
    pub epochs_rebuilt: Option<String>,
    /// Why `kraftlog.state` was ignored.
    pub state_fault: Option<StateFault>,
    /// The log is not empty, but there is no `quorum-state`.
    pub quorum_state_missing: bool,
    /// `quorum-state` has a lower epoch than the log or its newest snapshot, or is missing.
    pub outdated_vote: Option<OutdatedVote>,
    /// The log has lost its end, or may have.
    pub lost_end: Option<LostEnd>,
    /// The log is empty, although `quorum-state` has this epoch. That is normal for a node that never had a record. Otherwise
    /// the log was lost.
    pub vote_without_log: Option<Epoch>,
    /// The log was replaced by this snapshot.
    pub truncated_to: Option<SnapshotId>,
    /// Damaged snapshots, which were renamed.
    pub set_aside: Vec<(PathBuf, SnapshotFault)>,
    /// Temporary and unused files that were removed.
    pub removed: Vec<String>,
    /// Files with one of Kafka's suffixes that Kafka does not write. They were not changed.
    pub malformed: Vec<String>,
    /// The disk is full. The log can be read.
    pub no_space: Option<NoSpace>,
}

impl OpenReport {
    /// True if there is nothing that an operator should know.
    pub fn is_quiet(&self) -> bool {
        self.torn_tail.is_none()
            && self.indexes_rebuilt.is_empty()
            && self.epochs_rebuilt.is_none()
            && self.state_fault.is_none()
            && self.truncated_to.is_none()
            && self.set_aside.is_empty()
            && self.outdated_vote.is_none()
            && self.lost_end.is_none()
            && self.no_space.is_none()
    }
}

impl fmt::Display for OpenReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}: offsets {} to {}, epoch {}, {} segment(s), back end {}",
            self.path.display(),
            self.start,
            self.end,
            self.last_epoch,
            self.segments,
            self.backend
        )?;
        match self.scanned {
            Scanned::Tail => write!(f, "\nclosed cleanly, {} batch(es) checked", self.batches)?,
            Scanned::SinceDurable => write!(f, "\nnot closed cleanly, {} batch(es) checked", self.batches)?,
            Scanned::All => write!(f, "\nall {} batch(es) checked", self.batches)?,
        }
        if self.kafka_was_here {
            f.write_str("\nKafka has used the directory since the last open")?;
        }
        if let Some(torn) = &self.torn_tail {
            write!(f, "\n{torn}")?;
        }
        if let Some(missing) = &self.no_space {
            write!(f, "\n{missing}")?;
        }
        if let Some(fault) = &self.state_fault {
            write!(f, "\nkraftlog.state was ignored: {fault}")?;
        }
        if let Some(id) = self.truncated_to {
            write!(f, "\nthe log was replaced by snapshot {id}")?;
        }
        for (path, why) in &self.indexes_rebuilt {
            write!(f, "\n{} was rebuilt: {why}", path.display())?;
        }
        if let Some(why) = &self.epochs_rebuilt {
            write!(f, "\nleader-epoch-checkpoint was rebuilt: {why}")?;
        }
        for (path, fault) in &self.set_aside {
            write!(f, "\na damaged snapshot was renamed to {}: {fault}", path.display())?;
        }
        for name in &self.removed {
            write!(f, "\nunused file removed: {name}")?;
        }
        if let Some(epoch) = self.vote_without_log {
            write!(
                f,
                "\nthe log is empty, but quorum-state has epoch {epoch}; if this node had records, its log was lost"
            )?;
        }
        if let Some(lost) = self.lost_end {
            write!(f, "\n{lost}")?;
        }
        if let Some(vote) = self.outdated_vote {
            write!(f, "\n{vote}")?;
        }
        Ok(())
    }
}

impl fmt::Display for LostEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the log ended at offset {}, but {}; ", self.end, self.evidence.claim(self.reached))?;
        f.write_str(if self.is_proved {
            "records were lost, and the node must fetch them again"
        } else {
            "after a crash or a truncation this is normal; otherwise compare this log with that of another node"
        })
    }
}

impl fmt::Display for OutdatedVote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.stored {
            None => f.write_str("quorum-state is missing, but the log is not empty"),
            Some(stored) => write!(
                f,
                "quorum-state has epoch {stored}, but the log has epoch {}; if this node is one of several voters, let it run only \
                 after the others have a leader",
                self.of_log
            ),
        }
    }
}

impl TornTail {
    /// The size of all copies of removed bytes together.
    pub(crate) const KEPT_BYTES_MAX: u64 = 64 << 20;
}

impl fmt::Display for TornTail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TornTail { path, position, bytes, end, reason, kept } = self;
        write!(
            f,
            "{} was truncated at byte {position}, offset {end}, and {bytes} bytes were removed: {reason}",
            path.display()
        )?;
        for kept in kept {
            write!(f, "; they were copied to {}", kept.display())?;
        }
        if !kept.is_empty() && *bytes > TornTail::KEPT_BYTES_MAX {
            write!(f, "; the copies have only the first {} MiB", TornTail::KEPT_BYTES_MAX >> 20)?;
        }
        if kept.is_empty() && *bytes > 0 {
            f.write_str("; the disk is full, so there is no copy of them")?;
        }
        Ok(())
    }
}

impl fmt::Display for NoSpace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let NoSpace { files, bytes, .. } = self;
        write!(f, "the disk is full, and at least {bytes} bytes of free space are needed for")?;
        for (at, path) in files.iter().enumerate() {
            write!(f, "{} {}", if at > 0 { "," } else { "" }, path.display())?;
        }
        f.write_str("; the log can be read and cleaned")
    }
}

/// Why a state file counts as missing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StateFault {
    /// Not UTF-8.
    #[error("it is not UTF-8 text")]
    NotText,
    /// No CRC line at the end.
    #[error("it does not end with a CRC")]
    Short,
    /// The CRC does not match.
    #[error("stored CRC {stored:08x}, computed {computed:08x}")]
    Crc {
        /// In the file.
        stored: u32,
        /// Over the lines before.
        computed: u32,
    },
    /// Another first line.
    #[error("its first line is `{first}`, not `{FIRST_LINE}`")]
    Version {
        /// The line found.
        first: String,
    },
    /// A line that is not valid, although the CRC is correct.
    #[error("line `{line}` is not valid")]
    Line {
        /// The line found.
        line: String,
    },
}

/// The first line of `kraftlog.state`, with the version of its format.
pub(crate) const FIRST_LINE: &str = "kraftlog.state 1";
