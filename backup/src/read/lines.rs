//! The lines of a store that can be read, and what a reader of one of them leaves out.

use super::error::ReadError;
use super::event::{OnRead, ReadEvent, StoredArchive};
use super::options::ReadOptions;
use super::summary::LineSummary;
use crate::line::Line;
use crate::name::BackupName;
use crate::store::{Listing, Store};

/// The lines with a finished backup, the latest first. There is at least one, and only one if the caller must choose.
pub(super) fn readable_lines(
    store: &Store,
    options: &ReadOptions,
    on: OnRead<'_>,
) -> Result<Vec<Line>, ReadError> {
    let Listing { lines, unlisted, .. } = store.listing()?;
    let (finished, others): (Vec<_>, Vec<_>) = lines.into_iter().partition(|line| !line.backups.is_empty());
    // Also a reader that takes the latest line stops here: a foreign backup can make this line look older or newer than it is.
    if let Some(mixed) = finished.iter().find_map(|line| store.mixed_line(line)) {
        return Err(ReadError::MixedLine(mixed));
    }

    for (_, error) in unlisted {
        // It may be the latest line.
        if finished.is_empty() || !options.takes_latest_line {
            return Err(error.into());
        }
        on(ReadEvent::PassedOver(&error));
    }

    let unfinished: Vec<_> = others.iter().filter_map(|line| without_manifest(store, line)).collect();
    let name = store.location().to_string();

    if finished.is_empty() {
        return Err(ReadError::NoBackup { store: name, unfinished });
    }
    for archive in &unfinished {
        on(ReadEvent::WithoutManifest(archive));
    }

    if finished.len() > 1 && !options.takes_latest_line {
        return Err(ReadError::SeveralLines { store: name, lines: LineSummary::of_all(store, &finished) });
    }
    Ok(finished)
}

/// `line` is the one of `lines` that is read.
pub(super) fn tell_of_other_lines(line: &Line, lines: &[Line], on: OnRead<'_>) {
    if lines.len() > 1 {
        on(ReadEvent::OneOfSeveralLines { line: &line.name, lines: lines.len() });
    }
}

/// For a reader that has reached the end of a line.
pub(super) fn tell_of_newer_archive(store: &Store, line: &Line, on: OnRead<'_>) {
    if let Some(archive) = without_manifest(store, line) {
        on(ReadEvent::WithoutManifest(&archive));
    }
}

pub(super) fn stored(store: &Store, line: &Line, backup: &BackupName) -> StoredArchive {
    StoredArchive { name: store.location().name_of(&line.key(backup)), end: backup.end }
}

/// The newest archive of a line, if it has no manifest. That of another cluster is no later state of this line.
fn without_manifest(store: &Store, line: &Line) -> Option<StoredArchive> {
    let is_own = |name: &BackupName| line.backups.last().is_none_or(|last| last.cluster == name.cluster);
    let newest = line.unfinished.iter().filter_map(|file| BackupName::parse(file)).filter(is_own).max()?;
    let is_newer = line.backups.last().is_none_or(|last| last.position() < newest.position());

    is_newer.then(|| stored(store, line, &newest))
}
