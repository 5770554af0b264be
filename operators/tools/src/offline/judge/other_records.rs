//! Recognizes a log whose records are not Kafka's, and gives their findings next steps that fit.
//!
//! Without `LogConfig::check_records`, a KRaft log can have any bytes, and no file says so. The sign is that the
//! checksums are right, that most records cannot be read, and that no record sets a metadata.version. A few bad records in
//! the log of a cluster never look like this.
//!
//! Such records are a finding, unless `program` makes a note of them.
//!
//! The other findings keep their kinds. No repair changes such a log, because only its program knows which records it needs.

use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy, Verdict};
use crate::offline::report::NodeReport;

/// What a finding about a record that cannot be decoded expects.
pub(super) const RECORDS_OF_KRAFT: &str = "records of KRaft";

pub(crate) const OTHER_RECORDS: &str = "the checksums are right, but the records are not Kafka's. If a program keeps its own \
    records here, keep the files, and open them only with that program. If you expect a KRaft node, check the path, and which \
    disk is mounted";
/// The program's open removes a torn write, so it comes before a backup.
const WITH_ITS_PROGRAM: &str = "`kraftlog repair` does not change a log whose records are not Kafka's. Keep a copy of the \
    directory, and open it with its program, which recovers from a crash. If the program cannot read it, give the program a \
    backup in a new directory. But a node of a Raft quorum must not return to an older vote: take it out of its quorum, and add \
    one with a new directory";

/// What the data records of a log and of its snapshots are. The zero checkpoint does not count.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) known: u64,
    /// Their type or frame version is not known.
    pub(super) unknown: u64,
    /// Only the first one of a batch is counted.
    pub(super) undecodable: u64,
    /// The batches with an undecodable record, and all others that cannot be read in spite of a right checksum.
    pub(super) bad_batches: u64,
}

impl Tally {
    pub(super) fn add(&mut self, other: Tally) {
        self.known += other.known;
        self.unknown += other.unknown;
        self.undecodable += other.undecodable;
        self.bad_batches += other.bad_batches;
    }

    /// `is_of_node` says that the directory has an identity or a vote. There, a newer Kafka explains unknown records.
    pub(super) fn shows_other_records(self, is_of_node: bool) -> bool {
        let is_mostly_unreadable = self.unknown + self.undecodable > self.known;
        let may_be_newer = is_of_node && self.undecodable == 0;

        is_mostly_unreadable && !may_be_newer && self.has_whole_batches()
    }

    /// True if each batch can be split into its records.
    pub(super) fn has_whole_batches(self) -> bool {
        self.bad_batches == self.undecodable
    }

    pub(super) fn is_empty(self) -> bool {
        self.known + self.unknown + self.bad_batches == 0
    }
}

/// True for what the bytes of a program cause if they are taken for Kafka's records.
pub(super) fn is_about_values(finding: &Finding) -> bool {
    finding.expected == RECORDS_OF_KRAFT
        || matches!(finding.kind, Kind::UnknownRecordType | Kind::UnknownField | Kind::UnsupportedFeature)
}

/// Replaces each next step that takes the directory for that of a KRaft node.
pub(super) fn advise(report: &mut NodeReport) {
    // Such a log has no vote. Its damage must not hide behind the words "the checksums are right".
    report.notes.retain(|note| note.kind != Kind::VoteMissing);
    if report.findings.iter().any(|finding| finding.verdict == Verdict::Corrupt && !is_of_sound_log(finding))
    {
        report.findings.retain(|finding| !is_of_sound_log(finding));
    }

    for finding in report.findings.iter_mut().chain(&mut report.notes) {
        let Some(remedy) = remedy(finding) else { continue };

        if finding.expected == RECORDS_OF_KRAFT {
            finding.verdict = Verdict::Foreign;
        }
        (finding.remedy, finding.fix) = (remedy, None);
    }
}

/// True for what each log of other records gets, because it is not that of a node.
fn is_of_sound_log(finding: &Finding) -> bool {
    let is_about_records = finding.expected == RECORDS_OF_KRAFT
        || matches!(finding.kind, Kind::UnknownRecordType | Kind::ReplayConflict | Kind::SnapshotContent);
    is_about_records || lacks_identity(finding)
}

pub(super) fn lacks_identity(finding: &Finding) -> bool {
    finding.kind == Kind::DirectoryHasData && finding.remedy == Remedy::Identity
}

/// `None` if its next step fits any log.
fn remedy(finding: &Finding) -> Option<Remedy> {
    if is_of_sound_log(finding) {
        return Some(Remedy::Operator(OTHER_RECORDS));
    }

    match finding.remedy {
        Remedy::Repair
        | Remedy::RepairLater
        | Remedy::Copy
        | Remedy::CopyOrSnapshot
        | Remedy::CopyOrLoss
        | Remedy::Replace
        | Remedy::Restore => Some(Remedy::Operator(WITH_ITS_PROGRAM)),
        Remedy::Identity | Remedy::Operator(_) | Remedy::Advice(_) | Remedy::Nothing => None,
    }
}
