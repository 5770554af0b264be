//! The directory that is backed up. It is read as every other command reads it, also beside its node.
//!
//! Damage that `restore` would refuse does not prevent a backup if the state can be replayed to the end of the log. Examples are an empty
//! `quorum-state`, a changed byte before the newest snapshot, and a partition that the log does not know. Such a backup is not sound.
//!
//! A WAL or a Raft store must be sound, because its copy would open although the original is refused.

use crate::error::{BackupError, repeated};
use crate::manifest::Traces;
use crate::progress::OnProgress;
use crate::source::{FINDINGS_FILE, FINDINGS_MAX, Source};
use kraftlog_core::Offset;
use kraftlog_core::codecs::batch::BatchHeader;
use kraftlog_core::codecs::names::QUORUM_STATE;
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::internal::STATE_RECORD_FILE;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{Disk, IoErrorKind};
use kraftlog_tools::offline::{
    Directory, Excerpt, ExcerptFile, Finding, Kind, NodeReport, Target, Verdict, VerifyOptions,
};
use kraftlog_tools::restore::{CopyError, LogCopy, OBSERVER_MARKER};
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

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

        let is_store = directory.report.store.is_some();
        if is_store {
            refuse_if_unusable(&*disk, path, &directory)?;
        }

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
        let mut newest = newest?;
        newest.end_time_ms = newest.end_time_ms.or_else(|| time_of_store(source, &directory));

        let cluster_id = cluster_of(&directory.report).filter(|id| id.len() <= CLUSTER_ID_BYTES_MAX);
        let cluster_id = cluster_id.ok_or_else(|| nothing("cluster id in a meta.properties"))?.to_owned();

        if newest.end == Offset::ZERO && !is_store {
            return Err(nothing("records"));
        }

        let topics = block_on(directory.topics(&*disk))?;
        Ok(Origin { disk, source: source.clone(), directory, cluster_id, topics, newest, findings, refusal })
    }

    /// See [`Directory::excerpt`]. The copy of an observer stays one.
    pub(crate) fn excerpt(&self, reach: Offset, adds_newest_snapshot: bool) -> Result<Excerpt, BackupError> {
        let mut excerpt = block_on(self.directory.excerpt(&*self.disk, reach, adds_newest_snapshot))?;
        excerpt.end_time_ms = excerpt.end_time_ms.or_else(|| time_of_store(&self.source, &self.directory));
        if block_on(self.disk.stat(&self.directory.place.home.join(OBSERVER_MARKER)))?.is_some() {
            excerpt.files.insert(0, (OBSERVER_MARKER.into(), ExcerptFile::Bytes(Vec::new())));
        }

        // A restore refuses a vote that it cannot read, but needs none.
        if self.directory.report.findings.iter().any(|finding| finding.kind == Kind::QuorumStateInvalid) {
            excerpt.files.retain(|(path, _)| !path.ends_with(QUORUM_STATE));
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

    /// `None` for a KRaft log.
    pub(crate) fn store_state_crc(&self) -> Option<u32> {
        self.directory.report.store.as_ref()?.state_crc()
    }

    /// `None` for a KRaft log, and for a WAL or a Raft store that this release has not opened yet.
    pub(crate) fn log_id(&self) -> Option<String> {
        Some(format!("{:016x}", self.directory.report.store.as_ref()?.log_id()?))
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
            // The snapshot of a WAL without records has the epoch of its next record.
            snapshot: history
                .snapshot
                .filter(|id| id.epoch <= self.newest.last_epoch)
                .map(|id| (id.end_offset.0, id.epoch.0)),
            committed_end: self.directory.committed_end().0,
            last_batch_crc: self.batch_at(self.newest.end - 1)?.map(|header| header.crc),
            topic_ids,
            store_state_crc: self.store_state_crc(),
            log_id: self.log_id(),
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
    if let (Some(_), Some(finding)) = (&directory.report.store, directory.report.findings.first()) {
        return Err(BackupError::Unusable {
            dir,
            source: Box::new(CopyError::Unsound(Box::new(finding.clone()))),
        });
    }

    match block_on(LogCopy::of_intact(disk, path, directory)) {
        Err(cause) => Err(BackupError::Unusable { dir, source: Box::new(cause) }),
        Ok(copy) => copy
            .loss()
            .map_or(Ok(()), |loss| Err(BackupError::Incomplete { dir, finding: Box::new(loss.clone()) })),
    }
}

/// When a WAL or a Raft store has last changed its state. If it has neither a record nor a snapshot, nothing else has a time.
fn time_of_store(source: &Source, directory: &Directory) -> Option<i64> {
    directory.report.store.as_ref()?;
    let record = source.local_path_of(&directory.place.part_dir.join(STATE_RECORD_FILE)).metadata().ok()?;
    record.modified().ok()?.duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok()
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
