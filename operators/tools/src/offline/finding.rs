//! One finding, with the changes of files that remove it without a loss.

use super::kind::{Kind, Remedy, Verdict};
use bytes::Bytes;
use kraftlog_core::Offset;
use std::fmt;
use std::path::{Path, PathBuf};

/// Something that is wrong with a file. With the verdict [`Sound`](Verdict::Sound), it is only a note.
///
/// The texts contain no values of records. Names and ids in them come from files: escape them for a terminal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    /// What it is.
    pub kind: Kind,
    /// What it means for the directory.
    pub verdict: Verdict,
    /// The file or directory.
    pub path: PathBuf,
    /// The byte at which it begins; 0 if it is about the complete file.
    pub position: u64,
    /// The offset in the log, if it has one.
    pub offset: Option<Offset>,
    /// What belongs there.
    pub expected: String,
    /// What is there.
    pub found: String,
    /// The likeliest cause, if the rest does not say it.
    pub cause: Option<&'static str>,
    /// The next step.
    pub remedy: Remedy,
    pub(crate) fix: Option<Fix>,
    /// True if it comes from a comparison with the partitions. The log itself can be intact.
    pub(crate) is_partition_mismatch: bool,
}

/// A change of the file of a finding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Fix {
    /// It ends at the position of the finding.
    Cut,
    Write(Bytes),
    Remove,
}

impl Finding {
    pub(crate) fn new(
        kind: Kind,
        path: impl Into<PathBuf>,
        expected: impl fmt::Display,
        found: impl fmt::Display,
    ) -> Finding {
        let (verdict, remedy) = kind.usual();
        let (expected, found) = (expected.to_string(), found.to_string());
        Finding {
            kind,
            verdict,
            path: path.into(),
            position: 0,
            offset: None,
            expected,
            found,
            cause: None,
            remedy,
            fix: None,
            is_partition_mismatch: false,
        }
    }

    pub(super) fn at(self, position: u64, offset: impl Into<Option<Offset>>) -> Finding {
        Finding { position, offset: offset.into(), ..self }
    }

    pub(super) fn fixed_by(self, fix: Fix) -> Finding {
        let remedy = if self.is_note() { self.remedy } else { Remedy::Repair };
        Finding { fix: Some(fix), remedy, ..self }
    }

    /// Makes it a note with this next step.
    pub(super) fn as_note(&self, advice: &'static str) -> Finding {
        Finding { verdict: Verdict::Sound, remedy: Remedy::Advice(advice), fix: None, ..self.clone() }
    }

    /// Returns true if a sound directory can have it, too.
    pub fn is_note(&self) -> bool {
        self.verdict == Verdict::Sound
    }

    /// Returns true if it is about intact bytes that this build cannot interpret: those of a newer Kafka, of another distribution, or
    /// of a cluster without a metadata.version. That is no damage. The [`remedy`](Finding::remedy) says what works, and what does not.
    /// It can be a finding with the verdict [`Newer`](Verdict::Newer), or a note.
    pub fn is_not_understood(&self) -> bool {
        // In `bootstrap.checkpoint`, a kind with the usual verdict `Newer` can be a note.
        self.verdict == Verdict::Newer
            || self.kind.verdict() == Verdict::Newer
            || matches!(self.kind, Kind::UnknownField | Kind::UnknownControlRecord | Kind::NoMetadataVersion)
    }

    /// Returns true if no node should start before the operator has taken the next step.
    pub fn forbids_start(&self) -> bool {
        match self.remedy {
            Remedy::Copy
            | Remedy::CopyOrSnapshot
            | Remedy::Replace
            | Remedy::Restore
            | Remedy::Operator(_) => true,
            // A start does what such a repair would do, or it fails before it changes anything.
            Remedy::Repair | Remedy::RepairLater | Remedy::CopyOrLoss | Remedy::Identity => false,
            Remedy::Advice(_) | Remedy::Nothing => false,
        }
    }

    /// Returns true if it is not understood, but a repair can still mend other files: it only copies batches and reads their headers.
    pub fn is_left_by_repair(&self) -> bool {
        use Kind::{OtherDistribution, UnknownRecordType, UnsupportedFeature, UnsupportedMetadataVersion};
        matches!(
            self.kind,
            UnknownRecordType | UnsupportedMetadataVersion | UnsupportedFeature | OtherDistribution
        )
    }

    /// Returns the text that follows what was found: the cause and the next step. If it has more than one line, it begins with a line end.
    pub fn advice(&self) -> String {
        let steps = self.remedy.to_string().replace('\n', "\n    ");

        match self.cause {
            Some(cause) => format!("\n  likely cause: {cause}\n  next step: {steps}"),
            None if steps.contains('\n') => format!("\n  next step: {steps}"),
            None if self.remedy == Remedy::Nothing => String::new(),
            None => format!("; {steps}"),
        }
    }

    /// Two findings with the same place are about the same damage.
    pub(super) fn place(&self) -> (&'static str, &Path, u64) {
        (self.kind.name(), &self.path, self.position)
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Finding { path, position, offset, expected, found, .. } = self;

        write!(f, "{}", path.display())?;
        if *position > 0 || offset.is_some() {
            write!(f, ", byte {position}")?;
        }
        write!(f, ": expected {expected}, found {found}{}", self.advice())
    }
}

impl std::error::Error for Finding {}
