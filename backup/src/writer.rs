//! Adds a backup to a store.
//!
//! Order: find the line; pack and check the archive; upload it; download it and compare the hash; upload the manifest; read that back. Only
//! the manifest makes a backup count, so an interruption leaves the store as it was, with an unfinished file. Nothing is overwritten with
//! other bytes, and no request depends on a condition.

use crate::archive::Archive;
use crate::continuation::{Continuation, continuation, is_overtaken};
use crate::error::BackupError;
use crate::line::Line;
use crate::manifest::{FORMAT, Manifest};
use crate::name::{BackupName, MANIFEST_SUFFIX, cluster_word, line_name};
use crate::options::BackupOptions;
use crate::origin::Origin;
use crate::progress::OnProgress;
use crate::source::Source;
use crate::store::{Existing, Store};
use kraftlog::offline::Finding;
use kraftlog::{ErrorKind, Offset};
use std::ops::Range;
use std::path::Path;

/// A backup that counts.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Backup {
    /// Its name in the store, with its line.
    pub key: String,
    /// What that name says.
    pub name: BackupName,
    /// What was stored beside it.
    pub manifest: Manifest,
    /// False if the store had it already.
    pub is_new: bool,
    /// If it begins a line: the other lines of the store.
    pub other_lines: Vec<String>,
    /// The offsets since the previous backup that the directory no longer has.
    pub gap: Option<Range<Offset>>,
    /// See [`Archive::findings`].
    pub findings: Vec<Finding>,
}

/// The newest backup of the line that a log continues.
struct Previous<'a> {
    line: &'a Line,
    name: &'a BackupName,
    manifest: Manifest,
    continuation: Continuation,
}

impl Store {
    /// Backs up a log directory, also beside its node. The backup reaches back to the end of the previous one of its line. The first one
    /// reaches as far back as the directory does.
    ///
    /// On return, archive and manifest are durable, and were read back.
    ///
    /// # Errors
    /// [`BackupError`]. The store then has the same backups as before, or the new one, too.
    pub fn back_up(
        &self,
        dir: &Path,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Backup, BackupError> {
        self.back_up_source(&Source::files(dir), options, progress)
    }

    /// As [`back_up`](Store::back_up), also for an archive or a backup of another store.
    ///
    /// # Errors
    /// Those of `back_up`.
    pub fn back_up_source(
        &self,
        source: &Source,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Backup, BackupError> {
        self.location().refuse_as_target(source.local_path())?;
        Origin::with_retries(source, progress, |origin| self.add(origin, options, progress))
    }

    fn add(
        &self,
        origin: &Origin,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Backup, BackupError> {
        let lines = self.lines()?;
        if lines.iter().any(|line| line.name.is_empty() && !line.backups.is_empty()) {
            let why = "it has the files of one line; name a store, or another folder";
            return Err(BackupError::Location { name: self.location().to_string(), why });
        }
        let previous = self.previous(origin, &lines)?;
        let stored_end = previous.as_ref().and_then(|previous| Some(previous.line.present().last()?.end));
        let mut reach = previous.as_ref().map_or(Offset::ZERO, |previous| {
            previous.continuation.common_end.min(stored_end.unwrap_or_default())
        });
        if let Some(previous) = &previous {
            if let Some(gap) = gap_to_fill(origin, previous.line)? {
                reach = reach.min(gap.start);
            } else if let Some(backup) = self.unchanged(origin, previous, options, progress)? {
                return Ok(backup);
            }
        }
        let traces = origin.traces()?;
        let line = match &previous {
            Some(previous) => Line { name: previous.line.name.clone(), ..Line::default() },
            None => new_line(origin, traces.topic_ids.first(), &lines),
        };
        let archive = Archive::of(origin, reach, options, progress)?;
        let name = archive.name().clone();
        let key = line.key(archive.name());
        let manifest = Manifest {
            format: FORMAT,
            archive: name.to_string(),
            bytes: archive.sum.bytes,
            sha256: archive.sum.sha256.clone(),
            recipients: options.recipient_texts(),
            cluster_id: origin.cluster_id.clone(),
            start_time_ms: archive.content.start_time_ms,
            end_time_ms: archive.content.end_time_ms.unwrap_or(0),
            is_sound: archive.findings().is_empty(),
            topics: origin.topic_count(),
            traces,
        };
        self.put_archive(&key, &archive, Existing::Replace, progress)?;
        self.put_bytes(&format!("{key}{MANIFEST_SUFFIX}"), &manifest.encode())?;
        // Another writer may have stored the same archive, with the traces of its own directory.
        let manifest = self.manifest(&line, &name)?;
        let others = lines.iter().filter(|other| previous.is_none() && !other.backups.is_empty());
        Ok(Backup {
            key,
            manifest,
            is_new: true,
            other_lines: others.map(|other| other.name.clone()).collect(),
            gap: stored_end.map(|end| end..name.start).filter(|gap| !gap.is_empty()),
            findings: archive.findings().to_vec(),
            name,
        })
    }

    /// Of several lines, the one with the best evidence, and then the latest.
    fn previous<'a>(&self, origin: &Origin, lines: &'a [Line]) -> Result<Option<Previous<'a>>, BackupError> {
        let cluster = cluster_word(&origin.cluster_id);
        let mut best = None::<Previous<'_>>;
        for line in lines
            .iter()
            .filter(|line| !line.backups.last().is_some_and(|newest| is_overtaken(origin, newest)))
        {
            // The manifest of a missing archive still shows the history.
            for name in line.backups.iter().rev().filter(|name| name.cluster == cluster) {
                let manifest = match self.manifest(line, name) {
                    Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Unsupported) => {
                        continue;
                    }
                    read => read?,
                };
                let continuation = continuation(origin, name, &manifest)?;
                if let Some(continuation) = continuation.filter(|continuation| {
                    best.as_ref().is_none_or(|best| continuation.evidence > best.continuation.evidence)
                }) {
                    best = Some(Previous { line, name, manifest, continuation });
                }
                break;
            }
        }
        Ok(best)
    }

    /// The previous backup, if a new one would add nothing.
    fn unchanged(
        &self,
        origin: &Origin,
        Previous { line, name, manifest, .. }: &Previous<'_>,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Option<Backup>, BackupError> {
        if name.position() != (origin.newest.last_epoch, origin.newest.end)
            || manifest.recipients != options.recipient_texts()
            || !manifest.is_sound
        {
            return Ok(None);
        }
        self.sync(line)?;
        match self.compare_hash(line, manifest, progress) {
            Err(error) if error.kind() == ErrorKind::Corrupt => Ok(None),
            compared => compared.map(|()| {
                Some(Backup {
                    key: line.key(name),
                    name: (*name).clone(),
                    manifest: manifest.clone(),
                    is_new: false,
                    other_lines: Vec::new(),
                    gap: None,
                    findings: Vec::new(),
                })
            }),
        }
    }
}

/// The first gap of a line of which the directory has records.
fn gap_to_fill(origin: &Origin, line: &Line) -> Result<Option<Range<Offset>>, BackupError> {
    let gaps = line.gaps(|_| true);
    if gaps.is_empty() {
        return Ok(None);
    }
    let oldest = origin.excerpt(Offset::ZERO, false)?.start;
    Ok(gaps.into_iter().find(|gap| oldest < gap.end && gap.start < origin.newest.end))
}

/// Writers of one cluster that begin a line at the same time nearly always have the same epoch and the same first topic id, and so choose
/// the same name.
fn new_line(origin: &Origin, first_topic: Option<&String>, lines: &[Line]) -> Line {
    let start = origin.directory.report.history.starts.last().map(|start| start.crc.to_string());
    let mark = first_topic.cloned().or(start).unwrap_or_default();
    let names = (0..).map(|count| {
        line_name(&format!("{} {} {mark} {count}", origin.cluster_id, origin.newest.last_epoch))
    });
    let mut free =
        names.filter(|name| lines.iter().all(|line| line.name != *name || line.backups.is_empty()));
    Line { name: free.next().expect("the names have no end"), ..Line::default() }
}
