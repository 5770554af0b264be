//! Names of earlier releases, in terms of today's API. The note of each one says what to use instead.
#![allow(deprecated, reason = "this file defines them")]
#![allow(non_upper_case_globals, reason = "constants stand for renamed variants")]

use crate::bootstrap::FileFault;
use crate::files::dir::MetadataDir;
use crate::format::{EntryPart, Layout};
use crate::log::handle::MetadataLog;
use crate::metrics::Metrics;
use crate::node::Ensemble;
use crate::scram::ScramProblem;
use crate::values::error::ErrorKind;
use crate::values::ids::Offset;
use crate::values::outcome::close::WaitError;
use crate::values::outcome::open_error::ValidAfter;
use crate::values::outcome::open_report::TornTail;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::SnapshotHead;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::uuid::Uuid;

/// What open removed from the end of the log.
#[deprecated(note = "use `TornTail`")]
pub type Cut = TornTail;

/// Valid batches after a damaged one.
#[deprecated(note = "use `ValidAfter`")]
pub type ValidBehind = ValidAfter;

/// Why a flush failed.
#[deprecated(note = "use `WaitError`")]
pub type FlushError = WaitError;

/// A high watermark outside of the log. No function returns it.
#[deprecated(note = "`update_high_watermark` cannot fail; compare its result with the argument")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("high watermark {offset} is outside of the log, which goes from {start} to {end}")]
pub struct HighWatermarkError {
    /// The offset asked for.
    pub offset: Offset,
    /// Where the log starts.
    pub start: Offset,
    /// Where it ends.
    pub end: Offset,
}

impl HighWatermarkError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

impl MetadataLog {
    /// The directory of the log. After this call it stays locked until the last handle of the log is dropped, also after
    /// a close. If a close has freed it before the first call, no log can be opened with the result.
    #[deprecated(note = "use `path`, `rt`, and `metrics().backend()`, or keep a clone of the `MetadataDir`")]
    pub fn dir(&self) -> &MetadataDir {
        self.dir_in_use().get(self.path(), self.rt(), self.metrics().backend())
    }
}

impl Metrics {
    /// Nanoseconds spent in write and sync of group commits.
    #[deprecated(note = "use `sync_latency().sum()`")]
    pub fn commit_nanos(&self) -> u64 {
        u64::try_from(self.sync_latency().sum().as_nanos()).unwrap_or(u64::MAX)
    }

    /// Name and value of each counter, then `kraftlog_commit_nanoseconds_total` and `kraftlog_uring`.
    #[deprecated(note = "use `counters`, `latencies`, and `backend`")]
    pub fn snapshot(&self) -> Vec<(&'static str, u64)> {
        let mut all = self.counters();
        all.push(("kraftlog_commit_nanoseconds_total", self.commit_nanos()));
        all.push(("kraftlog_uring", u64::from(self.backend().backend == "uring")));
        all
    }
}

impl Ensemble {
    /// A random directory id that none of these directories has.
    #[deprecated(note = "a format and a start create the ids; for other uses there is `Uuid::random`")]
    pub fn fresh_directory_id(&self, random: &mut dyn FnMut() -> u64) -> Uuid {
        self.new_directory_id(&[], random)
    }
}

impl SnapshotHead {
    /// Reads the first batch of a snapshot.
    ///
    /// # Errors
    /// [`SnapshotFault`] if it is not a valid header batch.
    #[deprecated(note = "use `SnapshotFile::head` or `SnapshotReader::head`")]
    pub fn from_batch(batch: &Batch<'_>) -> Result<SnapshotHead, SnapshotFault> {
        SnapshotHead::read(batch, batch.bytes().len() as u64, crate::values::snapshot::head::Quorums::Known)
    }
}

impl EntryPart {
    /// The form of the complete entry.
    #[deprecated(note = "use `EntryPart::Form`")]
    pub const Whole: EntryPart = EntryPart::Form;
}

impl FileFault {
    /// There are bytes after the footer.
    #[deprecated(note = "use `FileFault::BytesAfterFooter`")]
    pub const BehindFooter: FileFault = FileFault::BytesAfterFooter;
}

impl ScramProblem {
    /// There is text after a closing quote.
    #[deprecated(note = "use `ScramProblem::TextAfterQuote`")]
    pub const BehindQuote: ScramProblem = ScramProblem::TextAfterQuote;
}

/// The layout of Kafka 4.4. A format without a layout does not use this, but chooses by the metadata.version.
#[allow(clippy::derivable_impls, reason = "only programs of earlier releases need it")]
impl Default for Layout {
    fn default() -> Layout {
        Layout::V4_4
    }
}
