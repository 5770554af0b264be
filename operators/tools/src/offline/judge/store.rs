//! The checks of a WAL or a Raft store.
//!
//! The rules of an open judge its bytes, and the values of its records are opaque. Whatever the next open corrects is a note,
//! because no repair changes a store. Purged records, and snapshots that the state record does not name, are not read.

use super::other_records::lacks_identity;
use super::reading::{Details, log_files, read_files, summarize};
use super::{log_end, refusal, snapshots};
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy, Verdict};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::offline::store::StoreSummary;
use kraftlog_codecs::names;
use kraftlog_core::bare_log::{LogKind, OpenError, StateFault};
use kraftlog_core::internal::{
    DAMAGED_RAFT_STORE, DAMAGED_WAL, DirKind, LogFiles, STATE_FILE, StoreState, check_not_vanished,
    checkpoint_path, config_for, file_changed_error,
};
use kraftlog_core::{LogConfig, SnapshotId};
use kraftlog_io::IoError;
use std::sync::LazyLock;

const NOT_OF_NODE: &str = "only its application can use it, so check the path, and which disk is mounted. To get it back from a \
    backup, unpack the archive with `tar`";
const AT_OPEN: &str = "the next open corrects this";
static DAMAGED_EITHER: LazyLock<String> =
    LazyLock::new(|| format!("if it is a WAL, {DAMAGED_WAL}.\nIf it is a Raft store, {DAMAGED_RAFT_STORE}"));

/// Checks the directory of a store. `refusals` are those of [`LogFiles::read`]. The report has the identity.
pub(super) async fn check(
    job: Job<'_>,
    found: &LogFiles,
    kind: DirKind,
    mut refusals: Vec<OpenError>,
    report: &mut NodeReport,
) -> Result<Details, IoError> {
    let part_dir = &job.place.part_dir;
    excuse_identity(job, report).await?;
    report.has_other_records = true;
    report.store = Some(StoreSummary { kind: kind.clone(), state: None });

    if refusals.is_empty() {
        refusals.extend(found.missing_state_record(&kind));
    }
    if found.segments().is_empty() && !found.is_resetting() {
        refusals.extend(check_not_vanished(job.disk, &job.place.home, &config_for(kind.fits[0])).await.err());
    }
    // Without the state record, nothing tells purged files from needed ones.
    let is_readable = !refusals
        .iter()
        .any(|error| matches!(error, OpenError::StateRecordLost { .. } | OpenError::LogVanished { .. }));
    for error in refusals {
        report.add_all(refusal::finding(part_dir, error)?);
    }

    let mut details =
        if is_readable { check_log(job, found, &kind, report).await? } else { Details::default() };
    check_small_files(job, found, report);
    advise(&kind, report);

    let name = report.store.as_ref().map(|store| format!("a {store}")).unwrap_or_default();
    let foreign =
        Finding::new(Kind::DirectoryHasData, &job.place.home, "the metadata log of a KRaft node", name);
    let foreign = Finding { remedy: Remedy::Operator(NOT_OF_NODE), ..foreign };
    report.add_all(job.place.config.is_some().then(|| foreign.clone()));

    details.own_records = Some(foreign);
    details.files = log_files(found.entries());
    Ok(details)
}

async fn check_log(
    job: Job<'_>,
    found: &LogFiles,
    kind: &DirKind,
    report: &mut NodeReport,
) -> Result<Details, IoError> {
    let absent = absent_snapshot(job, found).await?;
    let (mut log, mut read, bytes) = read_files(job, found, report).await?;
    read.report(job, true, report);

    let sound = report.map.snapshots.clone();
    let plan = log_end::check(job, found, &read.inspected, &sound, &mut log, report).await?;
    if log.is_whole && plan.is_some() {
        log.report_fixable(report);
        report.add_all(absent.map(|id| unneeded_snapshot(job, id)));
    }
    summarize(found, &log, plan.as_ref().and_then(|plan| plan.truncate_fully_to), bytes, report);

    let state = match found.store_of_any_release(job.disk, kind).await {
        Ok(state) => Some(state),
        Err(OpenError::Io(error)) => return Err(error),
        // The findings above have this damage.
        Err(_) => None,
    };
    if let Some(state) = state {
        add_state(found, state, report);
    }
    Ok(Details { damage: log.refusal, snapshots: read.inspected, ..Details::default() })
}

/// The snapshot that the state record names, if the listing lacks it.
async fn absent_snapshot(job: Job<'_>, found: &LogFiles) -> Result<Option<SnapshotId>, IoError> {
    let named = |files: &LogFiles| files.store().and_then(|state| state.snapshot);
    let absent = |files: &LogFiles| named(files).filter(|_| snapshots::in_use(files).is_empty());
    let Some(id) = absent(found) else { return Ok(None) };

    // A running store may have stored the snapshot between the listing and the read of the record.
    if job.options.live {
        let again = LogFiles::read(job.disk, &job.place.part_dir, &LogConfig::default()).await;
        if !again.is_ok_and(|(files, _)| absent(&files) == Some(id)) {
            return Err(file_changed_error(&checkpoint_path(&job.place.part_dir, id)));
        }
    }
    Ok(Some(id))
}

fn unneeded_snapshot(job: Job<'_>, id: SnapshotId) -> Finding {
    Finding::new(
        Kind::MissingSnapshot,
        checkpoint_path(&job.place.part_dir, id),
        "the newest snapshot",
        "no file",
    )
    .as_note("no record was purged, so the store opens without it")
}

fn add_state(found: &LogFiles, mut state: StoreState, report: &mut NodeReport) {
    let (Some(log), Some(store)) = (&mut report.log, &mut report.store) else { return };

    log.start = state.start;
    log.snapshots = snapshots::in_use(found).into_iter().map(|(id, _)| id).collect();
    if log.end == state.start {
        log.last_epoch = state.start_epoch;
    }
    if store.kind.fits == [LogKind::Wal] {
        // A WAL has no quorum, so each durable record is committed.
        state.committed = log.end;
    }
    store.state = Some(state);
}

/// A store needs no `meta.properties`.
async fn excuse_identity(job: Job<'_>, report: &mut NodeReport) -> Result<(), IoError> {
    let path = job.place.home.join(names::META_PROPERTIES);
    report.needs_no_identity = job.disk.stat(&path).await?.is_none();

    if report.needs_no_identity {
        report.findings.retain(|finding| !lacks_identity(finding) && finding.kind != Kind::NotFormatted);
        report.notes.retain(|note| note.path != path);
    }
    Ok(())
}

fn check_small_files(job: Job<'_>, found: &LogFiles, report: &mut NodeReport) {
    let part_dir = &job.place.part_dir;
    if let Some(fault) = found.state_fault() {
        let finding = Finding::new(
            Kind::StateInvalid,
            part_dir.join(STATE_FILE),
            "a state file of this release",
            fault,
        );
        report.add(match fault {
            StateFault::Version { .. } => Finding { verdict: Verdict::Newer, ..finding },
            _ => finding.as_note(AT_OPEN),
        });
    }

    let in_use = snapshots::in_use(found);
    let unnamed = found.snapshots().known().filter(|snapshot| !in_use.contains(snapshot));
    let paths = found.left_overs().map(|name| part_dir.join(name));
    for path in paths.chain(unnamed.map(|(id, _)| checkpoint_path(part_dir, id))) {
        let what = "a purged or temporary file, which the next open removes";
        report.add(Finding::new(Kind::LeftOver, path, "no such file", what));
    }
}

/// Adapts the findings to a store: drops or demotes those that its next open corrects, and replaces each next step that is for a KRaft node.
fn advise(kind: &DirKind, report: &mut NodeReport) {
    let damaged = match kind.fits[..] {
        [LogKind::Wal] => DAMAGED_WAL,
        [LogKind::RaftStore] => DAMAGED_RAFT_STORE,
        _ => DAMAGED_EITHER.as_str(),
    };

    let mut all = std::mem::take(&mut report.findings);
    all.append(&mut report.notes);
    for finding in all {
        let remedy = match (finding.kind, finding.remedy) {
            (Kind::DerivedFileOutdated | Kind::ZeroTail, _) => continue,
            (Kind::TornTail | Kind::IndexInvalid, _) if !finding.is_note() => {
                let is_index = finding.kind == Kind::IndexInvalid;
                let rebuild = "remove this file while the store is closed; the next open rebuilds it";
                report.add(finding.as_note(if is_index { rebuild } else { AT_OPEN }));
                continue;
            }
            (_, remedy) if finding.is_note() || finding.verdict == Verdict::Newer => remedy,
            (_, Remedy::Identity) => Remedy::Operator("get the file from a backup"),
            (Kind::OwnStateLost, _) => Remedy::Operator(damaged),
            (_, remedy @ Remedy::Operator(_)) => remedy,
            _ => Remedy::Operator(damaged),
        };
        report.add(Finding { remedy, fix: None, ..finding });
    }
}
