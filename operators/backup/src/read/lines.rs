//! The lines of a store that can be read, and what a reader of one of them leaves out.

use super::error::ReadError;
use super::event::{OnRead, ReadEvent, StoredArchive};
use super::options::ReadOptions;
use super::summary::LineSummary;
use crate::line::Line;
use crate::name::BackupName;
use crate::store::{Listing, Store};

/// The lines with a finished backup, the latest first. There is at least one, and only one if the caller must choose. The first
/// one is not mixed.
pub(super) fn readable_lines(
    store: &Store,
    options: &ReadOptions,
    on: OnRead<'_>,
) -> Result<Vec<Line>, ReadError> {
    let Listing { lines, unlisted, .. } = store.listing()?;
    let (mut finished, others): (Vec<_>, Vec<_>) =
        lines.into_iter().partition(|line| !line.backups.is_empty());

    let latest_s = finished.first().and_then(|line| line.backups.last()).map(|newest| newest.time_s);
    for line in &mut finished {
        let Some(mixed) = store.mixed_line(line) else { continue };
        line.leave_out_other_clusters();

        // A foreign backup can make the latest line look older than it is.
        let may_be_latest = line.backups.iter().any(|backup| Some(backup.time_s) >= latest_s);
        if line.is_mixed() && (may_be_latest || !options.takes_latest_line) {
            return Err(ReadError::MixedLine(mixed));
        }
        let newest = line.backups.last().filter(|_| !line.is_mixed());
        on(ReadEvent::MixedLine { line: &mixed, cluster: newest.map(|name| name.cluster.as_str()) });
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
