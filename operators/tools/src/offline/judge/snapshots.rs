//! Reads every snapshot completely, and decides which of the unusable ones the log does not need.

use super::other_records::is_about_values;
use super::records::{Records, Source};
use super::segments::Log;
use crate::offline::chain::content_of;
use crate::offline::finding::{Finding, Fix};
use crate::offline::kind::{Kind, Remedy};
use crate::offline::progress::Progress;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_core::internal::{
    Inspected, LogExtent, LogFiles, SPARE_FILE, checkpoint_path, epoch_at, is_in_place, is_redundant,
    with_causes,
};
use kraftlog_core::snapshot::{SnapshotFault, read_batches};
use kraftlog_core::{Epoch, Offset, SnapshotId, VoterSet};
use kraftlog_io::IoError;
use std::collections::BTreeSet;
use std::path::Path;

/// What the snapshots contain.
pub(super) struct Snapshots {
    pub(super) inspected: Vec<Inspected>,
    /// Those that can be used, unless they are misplaced. Oldest first.
    pub(super) sound: Vec<SnapshotId>,
    /// Those whose batches have other offsets or epochs than Kafka gives them.
    pub(super) misplaced: Vec<Misplaced>,
    /// Those without a data record.
    empty: Vec<SnapshotId>,
    pub(super) findings: Vec<Finding>,
    pub(super) records: Records,
}

/// No reader uses these fields. In a snapshot of Kafka, they show that a batch is missing, or that the file was renamed.
pub(super) struct Misplaced {
    pub(super) id: SnapshotId,
    finding: Finding,
    /// All batches have epoch 0, and its id has not. So its writer does not fill these fields as Kafka does.
    has_no_epochs: bool,
}

impl Snapshots {
    /// True if one of them has no fault at all, or lacks only its epochs.
    pub(super) fn has_complete_one(&self) -> bool {
        self.sound.iter().any(|id| self.misplaced.iter().all(|one| one.id != *id || one.has_no_epochs))
    }

    /// For the log of a program with records of its own.
    pub(super) fn accept_any_values(&mut self) {
        self.findings.retain(|finding| !is_about_values(finding));
        self.sound = self.inspected.iter().filter(|one| one.content.is_ok()).map(|one| one.id).collect();
    }

    /// Rejects the empty snapshots of a KRaft node: each state of a cluster has records. 0.2.0 wrote such a snapshot, and a spare
    /// file, if an application opened the directory of a node by mistake and purged its log.
    pub(super) fn reject_empty(&self, part_dir: &Path, found: &LogFiles, report: &mut NodeReport) {
        let has_spare = found.entries().iter().any(|entry| entry.name == SPARE_FILE);
        if report.has_other_records || (report.cluster_id.is_none() && !has_spare) {
            return;
        }

        for id in self.empty.iter().filter(|id| id.end_offset > Offset::ZERO) {
            if report.map.snapshots.contains(id) {
                let expected = format!("the metadata before offset {}", id.end_offset);
                let finding = Finding::new(
                    Kind::SnapshotContent,
                    checkpoint_path(part_dir, *id),
                    expected,
                    "no records",
                );
                let cause = Some("an application has opened this directory as its own log, and purged it");
                reject(report, *id, Finding { cause, ..finding });
            }
        }
    }

    /// Adds the findings or notes about [`misplaced`](Snapshots::misplaced), and the others. Sets the snapshots of the report.
    pub(super) fn report(&mut self, job: Job<'_>, is_of_program: bool, report: &mut NodeReport) {
        report.map.snapshots = std::mem::take(&mut self.sound);
        report.add_all(self.findings.drain(..));

        for Misplaced { id, finding, has_no_epochs } in &self.misplaced {
            if is_of_program || (*has_no_epochs && job.place.config.is_none()) {
                let note = Finding { kind: Kind::NotChecked, ..finding.clone() };
                report.add(note.as_note("an open accepts that, but a missing batch would not be noticed"));
            } else {
                reject(report, *id, finding.clone());
            }
        }
    }
}

/// The snapshots with their lengths. A store uses only the one that its state record names.
pub(super) fn in_use(found: &LogFiles) -> Vec<(SnapshotId, u64)> {
    let store = found.store();
    let is_used = |id| store.as_ref().is_none_or(|store| store.snapshot == Some(id));
    found.snapshots().known().filter(|(id, _)| is_used(*id)).collect()
}

/// One file is open at a time.
pub(super) async fn read_all(job: Job<'_>, found: &LogFiles, records: Records) -> Result<Snapshots, IoError> {
    let mut all = Snapshots {
        inspected: Vec::new(),
        sound: Vec::new(),
        misplaced: Vec::new(),
        empty: Vec::new(),
        findings: Vec::new(),
        records,
    };
    let records = &mut all.records;
    for (id, len) in in_use(found) {
        let path = &checkpoint_path(&job.place.part_dir, id);
        let (mut next, mut misplaced, mut has_no_epochs) = (0, None, id.epoch != Epoch::ZERO);
        let mut is_empty = true;
        let read = read_batches(job.disk, path, |position, batch| {
            (job.progress)(Progress::Bytes(batch.bytes().len() as u64));
            records.check(Source { path, position, snapshot: Some(id.end_offset) }, batch);
            if !is_in_place(batch.header(), id, next) && misplaced.is_none() {
                let (base, epoch) = (batch.header().base_offset, batch.header().leader_epoch);
                let expected = format!("a batch with base offset {next} and epoch {}", id.epoch);
                let found = format!("base offset {base} and epoch {epoch}");
                misplaced =
                    Some(Finding::new(Kind::SnapshotInvalid, path, expected, found).at(position, None));
            }
            next = batch.header().next_offset();
            is_empty &= batch.header().is_control();
            has_no_epochs &= batch.header().leader_epoch == 0;
        });
        let content = content_of(read.await)?;
        let mut findings = std::mem::take(&mut records.findings);
        findings.extend(content.as_ref().err().map(|fault| damaged(path, fault)));
        let misplaced = misplaced.filter(|_| content.is_ok());
        let may_lack_batch = misplaced.is_some() && !has_no_epochs;
        all.misplaced.extend(misplaced.map(|finding| Misplaced { id, finding, has_no_epochs }));
        if content.is_ok() && findings.iter().all(Finding::is_not_understood) {
            all.sound.push(id);
            if !may_lack_batch {
                records.forget_migration_before(id.end_offset);
            }
        }
        all.empty.extend(is_empty.then_some(id));
        all.findings.extend(findings);
        all.inspected.push(Inspected { id, len, content });
    }
    Ok(all)
}

pub(crate) fn damaged(path: &Path, fault: &SnapshotFault) -> Finding {
    Finding::new(Kind::SnapshotInvalid, path, "a header, valid batches, and a footer", with_causes(fault))
        .at(fault.position(), None)
}

/// Compares the epoch and the voters of each snapshot with those of the log at its end.
pub(super) fn compare_heads(part_dir: &Path, snapshots: &[Inspected], log: &Log, report: &mut NodeReport) {
    let ids = |set: &VoterSet| BTreeSet::from_iter(set.voters.iter().map(|voter| voter.id));
    for Inspected { id, content, .. } in snapshots.iter().filter(|one| one.id.end_offset <= log.extent.end) {
        let (Ok(head), true) = (content, report.map.snapshots.contains(id)) else { continue };
        let epoch = epoch_at(&log.read.epochs, id.end_offset - 1).unwrap_or(id.epoch);
        let next_epoch = epoch_at(&log.read.epochs, id.end_offset).unwrap_or(id.epoch);
        let voters =
            log.records.voters.iter().rfind(|set| set.offset < id.end_offset).map(|set| ids(&set.value));
        let own = head.voters.as_ref().map(ids).unwrap_or_default();
        let (expected, found) = if epoch.min(next_epoch) != id.epoch {
            (
                format!("epoch {}, as in the log at its end", epoch.min(next_epoch)),
                format!("epoch {}", id.epoch),
            )
        } else if let Some(voters) = voters.filter(|voters| *voters != own) {
            (format!("the voters {voters:?}, as in the log at its end"), format!("the voters {own:?}"))
        } else {
            continue;
        };
        reject(
            report,
            *id,
            Finding::new(Kind::SnapshotDiffers, checkpoint_path(part_dir, *id), expected, found),
        );
    }
}

pub(super) fn reject(report: &mut NodeReport, id: SnapshotId, finding: Finding) {
    report.map.snapshots.retain(|sound| *sound != id);
    report.add(finding);
}

/// Lets a repair set aside each unusable snapshot whose state the other snapshots and the log have.
pub(super) fn offer_redundant(part_dir: &Path, found: &LogFiles, log: LogExtent, report: &mut NodeReport) {
    let latest = report.map.snapshots.iter().rfind(|id| log.reaches(**id)).copied();
    // A snapshot of another epoch was fetched because the log has diverged. The log does not have its state.
    let fits = |id: SnapshotId| {
        latest > Some(id) || epoch_at(&report.map.epochs, id.end_offset - 1) == Some(id.epoch)
    };
    for (id, _) in
        found.snapshots().known().filter(|(id, _)| is_redundant(*id, None, log, latest) && fits(*id))
    {
        let path = checkpoint_path(part_dir, id);
        let of_file = |finding: &Finding| finding.path == path && !finding.is_not_understood();
        let is_unusable = |finding: &Finding| finding.remedy == Remedy::Copy;
        if report.findings.iter().all(|finding| !of_file(finding) || is_unusable(finding)) {
            for finding in report.findings.iter_mut().filter(|finding| of_file(finding)) {
                *finding = finding.clone().fixed_by(Fix::Remove);
            }
        }
    }
}
