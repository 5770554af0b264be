//! Adds a backup to a store.
//!
//! Order: find the line; pack and check the archive; upload it; download it and compare the hash; upload the manifest; read that back; see
//! that the archive is still there. Only the manifest makes a backup count, so an interruption leaves the store as it was, with an
//! unfinished file. Nothing is overwritten with other bytes, and no request depends on a condition.
//!
//! In a folder, each of the two files is written under a temporary name, synced, and renamed, and then the folder is synced. In
//! S3, the order is the same, and an object becomes durable and visible in one step. Different archives never get the same
//! name, so two writers need no lock and no conditional write.
//!
//! If the archive is gone at the end, the backup begins again, at most twice. `removal.rs` says how that can happen.
//!
//! The first backup of a line begins at offset 0, or at the oldest snapshot that the log continues. Each later one begins where the previous
//! one ends, or earlier. If two writers begin a line at the same moment, the store can get two folders for one history. Both writers then
//! continue in one of them, and the other stays.

use super::inventory::Inventory;
use super::previous::{Previous, Search};
use crate::archive::Archive;
use crate::error::{BackupError, repeated};
use crate::line::Line;
use crate::manifest::{FORMAT, Manifest};
use crate::name::{BackupName, MANIFEST_SUFFIX, cluster_word, line_name};
use crate::options::BackupOptions;
use crate::origin::Origin;
use crate::progress::OnProgress;
use crate::store::{Existing, Store};
use kraftlog_core::io::IoErrorKind;
use kraftlog_core::{ErrorKind, Offset};
use kraftlog_tools::offline::Finding;
use std::ops::Range;

/// A running node is not so far behind the others.
const LAG_MAX_S: i64 = 60 * 60;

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
    /// The offsets since the previous backup that the directory no longer has. `None` for a WAL or a Raft store.
    pub gap: Option<Range<Offset>>,
    /// See [`Archive::findings`].
    pub findings: Vec<Finding>,
    /// See [`Archive::not_understood`].
    pub not_understood: Vec<Finding>,
    /// The newest backup of its line, if that is more than an hour later. The node of this directory may have stopped.
    pub much_newer: Option<BackupName>,
    /// True if the store had no backup before.
    pub is_first: bool,
    /// True if it is new and not encrypted, although the store has encrypted backups.
    pub is_plain_beside_encrypted: bool,
    /// See [`Archive::origin_findings`]. With these, the retention removes nothing. A backup that is not new is still sound.
    pub origin_findings: Vec<String>,
    /// See [`Archive::lacks_state_before`]. `None` if it is not new.
    pub lacks_state_before: Option<Offset>,
}

/// One attempt at a backup.
pub(super) struct Addition<'a> {
    pub(super) store: &'a Store,
    pub(super) origin: &'a Origin,
    pub(super) options: &'a BackupOptions,
    pub(super) progress: OnProgress<'a>,
}

/// Gets the inventory, the line, and the name of a backup for which the store has no room. Returns true if it has removed something.
pub(super) type MakeRoom<'a> = &'a mut dyn FnMut(&mut Inventory, &str, &BackupName) -> bool;

impl Backup {
    /// True if neither the backup nor its directory has findings.
    pub fn is_sound(&self) -> bool {
        self.manifest.is_sound && self.origin_findings.is_empty()
    }

    /// One about which there is nothing to report, not even that it is new.
    fn without_remarks(line: &Line, name: &BackupName, manifest: Manifest) -> Backup {
        Backup {
            key: line.key(name),
            name: name.clone(),
            manifest,
            is_new: false,
            other_lines: Vec::new(),
            gap: None,
            findings: Vec::new(),
            not_understood: Vec::new(),
            much_newer: None,
            is_first: false,
            is_plain_beside_encrypted: false,
            origin_findings: Vec::new(),
            lacks_state_before: None,
        }
    }

    /// The name of its line.
    pub(super) fn line(&self) -> &str {
        self.key.split_once('/').map_or("", |(line, _)| line)
    }
}

impl Addition<'_> {
    pub(super) fn run(
        &self,
        inventory: &mut Inventory,
        make_room: MakeRoom<'_>,
    ) -> Result<Backup, BackupError> {
        let Addition { origin, options, progress, .. } = *self;
        let Search { previous, passed_over, .. } = self.search(inventory)?;
        inventory.passed_over = passed_over;
        if inventory.is_one_line {
            let why = "it has the files of one line; name a store, or another folder";
            return Err(BackupError::Location { name: self.store.location().to_string(), why });
        }

        let mut reach = previous.as_ref().map_or(Offset::ZERO, Previous::reach);
        if let Some(previous) = &previous {
            let line = &inventory.lines[previous.line];
            if let Some(gap) = gap_to_fill(origin, line)? {
                reach = reach.min(gap.start);
            } else if let Some(backup) = self.unchanged(line, previous)? {
                return Ok(Backup { origin_findings: origin.findings.clone(), ..backup });
            }
        }

        let traces = origin.traces()?;
        let line = match &previous {
            Some(previous) => Line { name: inventory.lines[previous.line].name.clone(), ..Line::default() },
            None => new_line(origin, traces.topic_ids.first(), inventory),
        };
        let others = inventory.lines.iter().filter(|other| previous.is_none() && !other.backups.is_empty());
        let other_lines: Vec<String> = others.map(|other| other.name.clone()).collect();

        let mut archive = Archive::of(origin, reach, options, progress)?;
        if let Some(previous) = previous.as_ref().filter(|_| traces.store_state_crc.is_some()) {
            archive.order_after(&previous.name);
        }
        let name = archive.name().clone();
        let is_sound = archive.is_sound();
        let manifest = Manifest {
            format: FORMAT,
            archive: name.to_string(),
            bytes: archive.sum.bytes,
            sha256: archive.sum.sha256.clone(),
            recipients: options.recipient_texts(),
            cluster_id: origin.cluster_id.clone(),
            start_time_ms: archive.content.start_time_ms,
            end_time_ms: archive.content.end_time_ms.unwrap_or(0),
            is_sound,
            is_otherwise_sound: !is_sound && archive.is_intact(),
            has_unknown_parts: !archive.not_understood().is_empty(),
            topics: origin.topic_count(),
            traces,
        };

        let manifest = loop {
            match repeated(was_removed, || self.upload(&line, &archive, &manifest)) {
                Err(error)
                    if error.is_full()
                        && origin.findings.is_empty()
                        && make_room(inventory, &line.name, &name) => {}
                uploaded => break uploaded?,
            }
        };
        inventory.add(&line.name, &name);

        let stored_end = previous.as_ref().and_then(|previous| previous.stored_end);
        let gap = stored_end.filter(|_| manifest.must_have_all_records()).map(|end| end..name.start);
        Ok(Backup {
            is_new: true,
            much_newer: previous
                .as_ref()
                .map(|previous| previous.name.clone())
                .filter(|other| *other > name && other.time_s - name.time_s > LAG_MAX_S),
            is_first: previous.is_none() && other_lines.is_empty() && inventory.unlisted.is_empty(),
            is_plain_beside_encrypted: is_plain_beside_encrypted(inventory, &name),
            other_lines,
            gap: gap.filter(|gap| !gap.is_empty()),
            findings: archive.findings().to_vec(),
            not_understood: archive.not_understood().to_vec(),
            origin_findings: origin.findings.clone(),
            lacks_state_before: archive.lacks_state_before(),
            ..Backup::without_remarks(&line, &name, manifest)
        })
    }

    /// Only a fresh listing can show that a new line must begin, or that no other writer has the records that this log has lost.
    fn search(&self, inventory: &mut Inventory) -> Result<Search, BackupError> {
        if !inventory.is_fresh {
            let search = Search::run(self.store, self.origin, inventory)?;
            if let Some(previous) = search.previous.as_ref().filter(|_| !search.has_missed)
                && self.origin.excerpt(previous.reach(), false)?.start <= previous.reach()
            {
                return Ok(search);
            }
            inventory.renew(self.store)?;
        }

        Search::run(self.store, self.origin, inventory)
    }

    /// Returns the manifest that the store has. Another writer may have stored the same archive, with the traces of its own directory.
    fn upload(&self, line: &Line, archive: &Archive, manifest: &Manifest) -> Result<Manifest, BackupError> {
        let store = self.store;
        let key = line.key(archive.name());
        store.put_archive(&key, archive, Existing::Replace, self.progress)?;
        store.put_bytes(&format!("{key}{MANIFEST_SUFFIX}"), &manifest.encode())?;

        let stored = store.manifest(line, archive.name())?;
        if !store.has(&key)? {
            return Err(BackupError::Missing { name: store.location().name_of(&key) });
        }
        Ok(stored)
    }

    /// The previous backup, if a new one would add nothing, and would have nothing to report.
    fn unchanged(&self, line: &Line, previous: &Previous) -> Result<Option<Backup>, BackupError> {
        let Previous { name, manifest, .. } = previous;
        let log = &self.origin.newest;
        if name.position() != (log.last_epoch, log.end)
            || manifest.recipients != self.options.recipient_texts()
            || manifest.traces.store_state_crc != self.origin.store_state_crc()
            || !manifest.is_sound
            || manifest.has_unknown_parts
        {
            return Ok(None);
        }

        self.store.sync(line)?;
        match self.store.compare_hash(line, manifest, self.progress) {
            Err(error) if error.kind() == ErrorKind::Corrupt || error.is_in_cold_storage() => Ok(None),
            compared => compared.map(|()| Some(Backup::without_remarks(line, name, manifest.clone()))),
        }
    }
}

fn is_plain_beside_encrypted(inventory: &Inventory, name: &BackupName) -> bool {
    !name.is_encrypted
        && inventory.lines.iter().flat_map(|line| &line.backups).any(|other| other.is_encrypted)
}

/// Until its manifest is there, the retention of another writer can take an old backup for the rest of an interrupted upload.
fn was_removed(error: &BackupError) -> bool {
    match error {
        BackupError::Io(cause) => cause.kind() == IoErrorKind::NotFound,
        _ => matches!(error, BackupError::Missing { .. }),
    }
}

/// The first gap of a line of which the directory has records.
fn gap_to_fill(origin: &Origin, line: &Line) -> Result<Option<Range<Offset>>, BackupError> {
    let cluster = cluster_word(&origin.cluster_id);
    let gaps = line.gaps(|backup| backup.cluster == cluster);
    if gaps.is_empty() {
        return Ok(None);
    }
    let oldest = origin.excerpt(Offset::ZERO, false)?.start;
    Ok(gaps.into_iter().find(|gap| oldest < gap.end && gap.start < origin.newest.end))
}

/// Writers of one cluster that begin a line at the same time nearly always have the same epoch and the same first topic id, and so choose
/// the same name.
fn new_line(origin: &Origin, first_topic: Option<&String>, inventory: &Inventory) -> Line {
    let start = origin.directory.report.history.starts.last().map(|start| start.crc.to_string());
    let mark = first_topic.cloned().or(start).unwrap_or_default();
    let names = (0..).map(|count| {
        line_name(&format!("{} {} {mark} {count}", origin.cluster_id, origin.newest.last_epoch))
    });
    let mut free = names.filter(|name| inventory.is_free(name));
    Line { name: free.next().expect("the names have no end"), ..Line::default() }
}
