//! Recognizes the log of a program other than Kafka where the engine sees no store: no KRaft node is expected, and none has left
//! traces. That is a bare log without `check_records`, or a backup that 0.2.0 made of a store without a hard state.
//!
//! The rules of an open judge its bytes. What an open does not ask for is a note.

use super::no_log::has_partitions;
use super::other_records::{is_about_values, lacks_identity};
use super::records::Records;
use super::snapshots::Snapshots;
use crate::offline::finding::Finding;
use crate::offline::kind::Kind;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_codecs::names;
use kraftlog_core::Offset;
use kraftlog_core::internal::{DirKind, LogFiles};
use kraftlog_io::IoError;

const OF_PROGRAM: &str = "the records are not Kafka's, so only that program can check what they say. To get the directory back from \
    a backup, unpack the archive with `tar`";

/// Reports the snapshots, and makes notes of what the log of a program may lack. If it has records of its own, returns the one note that
/// stands for all of them.
pub(super) async fn judge(
    job: Job<'_>,
    found: &LogFiles,
    kind: &DirKind,
    records: &mut Records,
    snapshots: &mut Snapshots,
    report: &mut NodeReport,
) -> Result<Option<Finding>, IoError> {
    if !is_of_program(job, found, kind, records, snapshots, report).await? {
        snapshots.report(job, false, report);
        return Ok(None);
    }

    excuse_identity(job, report).await?;
    let own_records = records.take_for_own().then(|| note(job));
    if let Some(note) = &own_records {
        report.has_other_records = true;
        report.findings.retain(|finding| !is_about_values(finding));
        report.notes.retain(|note| !is_about_values(note));
        report.add(note.clone());
        snapshots.accept_any_values();
    }
    snapshots.report(job, true, report);
    Ok(own_records)
}

/// True if a program with a consensus of its own, or without one, has written the log. A KRaft node that has lost files never looks like
/// this. The report has the identity and `has_other_records`.
async fn is_of_program(
    job: Job<'_>,
    found: &LogFiles,
    kind: &DirKind,
    records: &Records,
    snapshots: &Snapshots,
    report: &NodeReport,
) -> Result<bool, IoError> {
    let Job { disk, place, .. } = job;
    if place.config.is_some() {
        return Ok(false);
    }

    // Each snapshot of a cluster has records. And kraftlog opens the log of a node only after it has an identity.
    let is_bare = report.cluster_id.is_none() && found.current_state().is_some();
    let is_purged_store = !kind.is_stored && snapshots.has_complete_one();
    let is_empty_log = records.are_none() && found.vote().is_none() && (is_bare || is_purged_store);
    let has_zero_checkpoint = found.snapshots().known().any(|(id, _)| id.end_offset == Offset::ZERO);

    Ok((report.has_other_records || is_empty_log)
        && !records.has_leader_change
        && !has_zero_checkpoint
        && disk.stat(&place.home.join(names::BOOTSTRAP_CHECKPOINT)).await?.is_none()
        && !has_partitions(disk, &place.home).await?)
}

/// Makes a note of the missing `meta.properties` of a program's log.
async fn excuse_identity(job: Job<'_>, report: &mut NodeReport) -> Result<(), IoError> {
    let path = job.place.home.join(names::META_PROPERTIES);
    report.needs_no_identity = job.disk.stat(&path).await?.is_none();

    if let Some(at) = report.findings.iter().position(lacks_identity).filter(|_| report.needs_no_identity) {
        let expected = report.findings.remove(at).expected;
        report.add(Finding::new(
            Kind::NotChecked,
            path,
            expected,
            "no file, so node and cluster are not known",
        ));
    }
    Ok(())
}

fn note(job: Job<'_>) -> Finding {
    Finding::new(
        Kind::NotChecked,
        &job.place.part_dir,
        "the metadata of a cluster",
        "the log of another program",
    )
    .as_note(OF_PROGRAM)
}
