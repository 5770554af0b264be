//! The directory that is backed up. It is read as every other command reads it, also beside its node.
//!
//! Damage that `restore` would refuse does not prevent a backup if the state can be replayed to the end of the log. Examples are an empty
//! `quorum-state`, a changed byte before the newest snapshot, and a partition that the log does not know. Such a backup is not sound.

use crate::error::{BackupError, repeated};
use crate::manifest::Traces;
use crate::progress::OnProgress;
use crate::source::{FINDINGS_FILE, FINDINGS_MAX, Source};
use kraftlog_core::Offset;
use kraftlog_core::codecs::batch::BatchHeader;
use kraftlog_core::codecs::names::{METADATA_PARTITION_DIR, QUORUM_STATE};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::internal::STATE_RECORD_FILE;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{Disk, IoErrorKind};
use kraftlog_tools::offline::{
    Directory, Excerpt, ExcerptFile, Finding, Kind, NodeReport, Target, Verdict, VerifyOptions,
};
use kraftlog_tools::restore::{LogCopy, OBSERVER_MARKER};
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

const EPOCHS_KEPT: usize = 32;
const TOPIC_IDS_KEPT: usize = 200;
const CLUSTER_ID_BYTES_MAX: usize = 1 << 10;
/// It stands for the cluster id of a program's log without `meta.properties`.
pub(crate) const NO_CLUSTER: &str = "no-cluster";

pub(crate) struct Origin {
    disk: Arc<dyn Disk>,
    pub(crate) source: Source,
    pub(crate) directory: Directory,
    pub(crate) cluster_id: String,
    /// The ids in its newest snapshot and the log after it, with the name of each topic that was not removed.
    pub(crate) topics: HashMap<Uuid, Option<String>>,
    /// The part from its newest snapshot on.
    pub(crate) newest: Excerpt,
    /// See `Archive::origin_findings`.
    pub(crate) findings: Vec<String>,
    /// Why a restore would not take it. This is the error if the backup has the same damage.
    refusal: Option<BackupError>,
}

impl Origin {
    /// Reads the directory for `work`, and again if its node has changed a file meanwhile.
    pub(crate) fn with_retries<T>(
        source: &Source,
        progress: OnProgress<'_>,
        mut work: impl FnMut(&Origin) -> Result<T, BackupError>,
    ) -> Result<T, BackupError> {
        let may_have_changed = |error: &BackupError| match error {
            BackupError::Io(error) => error.kind() == IoErrorKind::NotFound,
            _ => matches!(error, BackupError::FailedCheck { .. }),
        };
        repeated(may_have_changed, || {
            let origin = Origin::read(source, progress)?;
            match (work(&origin), origin.refusal) {
                (Err(BackupError::FailedCheck { .. }), Some(refusal)) => Err(refusal),
                (result, _) => result,
            }
        })
    }

    /// Bytes that are not understood are backed up.
    fn read(source: &Source, progress: OnProgress<'_>) -> Result<Origin, BackupError> {
        let disk = source.disk();
        let path = source.path();
        let directory =
            block_on(Directory::read(&*disk, &Target::dir(path), VerifyOptions::default(), progress))?;

        let nothing = |what| BackupError::NothingToBackUp { dir: path.to_path_buf(), what };
        if directory.report.log.is_none() && directory.report.doubts().next().is_none() {
            return Err(nothing("metadata log"));
        }

        let refusal = refuse_if_unusable(&*disk, path, &directory).err();
        let newest = block_on(directory.excerpt(&*disk, Offset(i64::MAX), false));
        let is_readable = newest.as_ref().is_ok_and(|newest| has_whole_state(&directory.report, newest));

        let mut findings = source.unsound_origin()?.map(|origin| origin.findings).unwrap_or_default();
        if refusal.is_some() {
            findings.extend(damage(&directory.report));
        }
        let refusal = match refusal {
            Some(refusal) if !is_readable || findings.is_empty() => return Err(refusal),
            other => other,
        };
        let newest = newest?;

        let cluster_id = cluster_of(&directory.report).filter(|id| id.len() <= CLUSTER_ID_BYTES_MAX);
        let cluster_id = cluster_id.ok_or_else(|| nothing("cluster id in a meta.properties"))?.to_owned();

        if newest.end == Offset::ZERO {
            return Err(nothing("records"));
        }

        let topics = block_on(directory.topics(&*disk))?;
        Ok(Origin { disk, source: source.clone(), directory, cluster_id, topics, newest, findings, refusal })
    }

    /// See [`Directory::excerpt`]. The copy of an observer stays one.
    pub(crate) fn excerpt(&self, reach: Offset, adds_newest_snapshot: bool) -> Result<Excerpt, BackupError> {
        let mut excerpt = block_on(self.directory.excerpt(&*self.disk, reach, adds_newest_snapshot))?;
        if block_on(self.disk.stat(&self.directory.place.home.join(OBSERVER_MARKER)))?.is_some() {
            excerpt.files.insert(0, (OBSERVER_MARKER.into(), ExcerptFile::Bytes(Vec::new())));
        }

        // A restore refuses a vote that it cannot read, but needs none.
        let has_found = |kind| self.directory.report.findings.iter().any(|finding| finding.kind == kind);
        if has_found(Kind::QuorumStateInvalid) {
            excerpt.files.retain(|(path, _)| !path.ends_with(QUORUM_STATE));
        }
        // With an empty file, an open refuses the copy, too. Without one, it would begin with no vote.
        if has_found(Kind::OwnStateLost) {
            excerpt.files.retain(|(path, _)| !path.ends_with(STATE_RECORD_FILE));
            let path = Path::new(METADATA_PARTITION_DIR).join(STATE_RECORD_FILE);
            excerpt.files.push((path, ExcerptFile::Bytes(Vec::new())));
        }
        if !self.findings.is_empty() {
            let text = self.findings.join("\n") + "\n";
            excerpt.files.insert(0, (FINDINGS_FILE.into(), ExcerptFile::Bytes(text.into())));
        }
        Ok(excerpt)
    }

    pub(crate) fn batch_at(&self, offset: Offset) -> Result<Option<BatchHeader>, BackupError> {
        Ok(block_on(self.directory.batch_at(&*self.disk, offset))?)
    }

    pub(crate) fn topic_count(&self) -> u64 {
        self.topics.values().flatten().count() as u64
    }

    pub(crate) fn traces(&self) -> Result<Traces, BackupError> {
        let history = &self.directory.report.history;
        let starts = &history.starts[history.starts.len().saturating_sub(EPOCHS_KEPT)..];

        let existing = self.topics.iter().filter(|(_, name)| name.is_some());
        let mut topic_ids: Vec<String> = existing.map(|(id, _)| id.to_string()).collect();
        topic_ids.sort();
        topic_ids.truncate(TOPIC_IDS_KEPT);

        let starts = starts.iter().filter(|start| start.offset < self.newest.end);
        Ok(Traces {
            epochs: starts.map(|start| (start.epoch.0, start.offset.0, start.crc, start.is_first)).collect(),
            snapshot: history.snapshot.map(|id| (id.end_offset.0, id.epoch.0)),
            committed_end: self.directory.committed_end().0,
            last_batch_crc: self.batch_at(self.newest.end - 1)?.map(|header| header.crc),
            topic_ids,
        })
    }
}

pub(crate) fn refuse_if_unusable(
    disk: &dyn Disk,
    path: &Path,
    directory: &Directory,
) -> Result<(), BackupError> {
    if directory.report.verdict() == Verdict::Sound {
        return Ok(());
    }
    let dir = path.to_path_buf();
    match block_on(LogCopy::of_intact(disk, path, directory)) {
        Err(cause) => Err(BackupError::Unusable { dir, source: Box::new(cause) }),
        Ok(copy) => copy
            .loss()
            .map_or(Ok(()), |loss| Err(BackupError::Incomplete { dir, finding: Box::new(loss.clone()) })),
    }
}

/// `None` if the directory lacks an identity that it needs.
pub(crate) fn cluster_of(report: &NodeReport) -> Option<&str> {
    report.cluster_id.as_deref().or(report.needs_no_identity.then_some(NO_CLUSTER))
}

/// True if its cluster is known, and if `newest` has the state at the end of the log, as far as the files of that log show.
fn has_whole_state(report: &NodeReport, newest: &Excerpt) -> bool {
    let Some(log) = &report.log else { return false };

    let is_identified = cluster_of(report).is_some() && report.verdict() != Verdict::Foreign;
    let reaches_end = newest.end > Offset::ZERO
        && (log.last_epoch, log.end) == (newest.last_epoch, newest.end)
        && log.snapshots.iter().all(|id| id.end_offset <= newest.end);
    // A loss without an offset is only concluded from the partitions beside the log.
    let has_lost_end = report.lost_end().is_some_and(|loss| loss.offset.is_some());
    let is_damaged = report.doubts().any(|doubt| doubt.forbids_start() && doubt.offset >= Some(newest.start));

    is_identified && reaches_end && !has_lost_end && !is_damaged
}

/// The first findings, each in one line.
fn damage(report: &NodeReport) -> impl Iterator<Item = String> {
    let findings = report.findings.iter().filter(|finding| !finding.is_not_understood());

    findings.take(FINDINGS_MAX).map(|Finding { kind, path, offset, expected, found, .. }| {
        let offset = offset.map(|offset| format!(", offset {offset}")).unwrap_or_default();
        let text = format!("{}: {}{offset}: expected {expected}, found {found}", kind.name(), path.display());
        text.replace('\n', " ")
    })
}
