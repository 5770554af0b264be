//! The directory that is backed up. It is read as every other command reads it, also beside its node.

use crate::OnProgress;
use crate::error::BackupError;
use crate::manifest::Traces;
use kraftlog::Offset;
use kraftlog::codecs::batch::BatchHeader;
use kraftlog::codecs::metadata::MetadataRecord;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::io::{Disk, IoErrorKind, PortableDisk, rt::block_on};
use kraftlog::offline::{Directory, Excerpt, ExcerptFile, Target, Verdict, VerifyOptions};
use kraftlog::restore::{LogCopy, OBSERVER_MARKER};
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const ATTEMPTS_MAX: usize = 3;
const EPOCHS_KEPT: usize = 32;
const TOPIC_IDS_KEPT: usize = 200;
const CLUSTER_ID_BYTES_MAX: usize = 1 << 10;

pub(crate) struct Source {
    disk: Arc<dyn Disk>,
    pub(crate) path: PathBuf,
    pub(crate) directory: Directory,
    pub(crate) cluster_id: String,
    /// The ids in its newest snapshot and the log after it. False for a topic that was removed.
    pub(crate) topics: HashMap<Uuid, bool>,
    /// The part from its newest snapshot on.
    pub(crate) newest: Excerpt,
}

impl Source {
    /// Reads the directory for `work`, and again if its node has changed a file meanwhile.
    pub(crate) fn with_retries<T>(
        path: &Path,
        progress: OnProgress<'_>,
        work: impl Fn(&Source) -> Result<T, BackupError>,
    ) -> Result<T, BackupError> {
        let attempt = || work(&Source::read(path, progress)?);
        for _ in 1..ATTEMPTS_MAX {
            match attempt() {
                Err(BackupError::Io(error)) if error.kind() == IoErrorKind::NotFound => {}
                Err(BackupError::FailedCheck { .. }) => {}
                done => return done,
            }
        }
        attempt()
    }

    /// Refuses what `restore` would refuse.
    fn read(path: &Path, progress: OnProgress<'_>) -> Result<Source, BackupError> {
        let disk: Arc<dyn Disk> = PortableDisk::new();
        let directory =
            block_on(Directory::read(&*disk, &Target::dir(path), VerifyOptions::default(), progress))?;
        let nothing = |what| BackupError::NothingToBackUp { dir: path.to_path_buf(), what };
        if directory.report.log.is_none() && directory.report.doubts().next().is_none() {
            return Err(nothing("metadata log"));
        }
        refuse_if_unusable(&*disk, path, &directory)?;
        let cluster_id = directory.report.cluster_id.clone().filter(|id| id.len() <= CLUSTER_ID_BYTES_MAX);
        let cluster_id = cluster_id.ok_or_else(|| nothing("cluster id in a meta.properties"))?;
        let newest = block_on(directory.excerpt(&*disk, Offset(i64::MAX), false))?;
        if newest.end == Offset::ZERO {
            return Err(nothing("records"));
        }
        let mut topics = HashMap::new();
        block_on(directory.records(&*disk, |_, record| match record {
            MetadataRecord::Topic(topic) => drop(topics.insert(topic.topic_id, true)),
            MetadataRecord::RemoveTopic(topic) => drop(topics.insert(topic.topic_id, false)),
            _ => {}
        }))?;
        Ok(Source { disk, path: path.to_path_buf(), directory, cluster_id, topics, newest })
    }

    /// See [`Directory::excerpt`]. The copy of an observer stays one.
    pub(crate) fn excerpt(&self, reach: Offset, adds_newest_snapshot: bool) -> Result<Excerpt, BackupError> {
        let mut excerpt = block_on(self.directory.excerpt(&*self.disk, reach, adds_newest_snapshot))?;
        if block_on(self.disk.stat(&self.directory.place.home.join(OBSERVER_MARKER)))?.is_some() {
            excerpt.files.insert(0, (OBSERVER_MARKER.into(), ExcerptFile::Bytes(Vec::new())));
        }
        Ok(excerpt)
    }

    pub(crate) fn batch_at(&self, offset: Offset) -> Result<Option<BatchHeader>, BackupError> {
        Ok(block_on(self.directory.batch_at(&*self.disk, offset))?)
    }

    pub(crate) fn topic_count(&self) -> u64 {
        self.topics.values().filter(|exists| **exists).count() as u64
    }

    pub(crate) fn traces(&self) -> Result<Traces, BackupError> {
        let history = &self.directory.report.history;
        let starts = &history.starts[history.starts.len().saturating_sub(EPOCHS_KEPT)..];
        let mut topic_ids =
            Vec::from_iter(self.topics.iter().filter(|(_, exists)| **exists).map(|(id, _)| id.to_string()));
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
    match block_on(LogCopy::of(disk, path, directory)) {
        Err(cause) => Err(BackupError::Unusable { dir, source: Box::new(cause) }),
        Ok(copy) => copy
            .loss()
            .map_or(Ok(()), |loss| Err(BackupError::Incomplete { dir, finding: Box::new(loss.clone()) })),
    }
}
