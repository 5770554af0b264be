//! Chooses the line and the backup of a store. It never takes an older state in the place of one that cannot be read.

use super::failure::failure;
use super::lines::choices;
use crate::commands::now_ms;
use crate::exit::{Exit, Failure, chain};
use crate::output::say;
use crate::restore::shell::quote;
use crate::state::point::Point;
use kraftlog::{ErrorKind, offline};
use kraftlog_backup::{ArchiveFault, BackupError, BackupName, Line, Manifest, Store};
use std::path::PathBuf;

/// Gives `unpack` the keys of the backups that have the point, until one can be read.
pub(super) fn pick(
    store: &Store,
    at: Option<Point>,
    needs_choice: bool,
    mut unpack: impl FnMut(&str, Option<&Manifest>) -> Result<PathBuf, BackupError>,
) -> Result<PathBuf, Failure> {
    let (name, mut lines) = (store.location(), finished_lines(store)?);
    if lines.len() > 1 && needs_choice {
        let sentence = format!(
            "{name} has {} lines of backups, each with another history. The latest one may be an empty cluster. \
            Name one of them in the place of the store:",
            lines.len()
        );
        return Err(Failure::new(Exit::REFUSED, "SeveralLines", sentence).with(choices(
            store,
            &lines,
            now_ms()?,
        )));
    }
    if let Some(Point::Offset(offset)) = at {
        lines.sort_by_key(|line| line.backups.last().is_none_or(|newest| newest.end.0 <= offset));
    }
    for line in &lines {
        let (mut unread, mut lacks_keys) = (None, false);
        for (backup, manifest) in store.backups_at(line, at.map_or(offline::Point::End, offline::Point::from))
        {
            let manifest = match manifest {
                // The name has a part of the hash.
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    warn(&error);
                    None
                }
                read => Some(read.map_err(failure)?),
            };
            // Without a key, no further encrypted backup is downloaded.
            if lacks_keys && backup.is_encrypted {
                continue;
            }
            unread.take().inspect(|(_, error)| warn(error));
            match unpack(&line.key(backup), manifest.as_ref()) {
                Err(error) if error.kind() == ErrorKind::Corrupt || needs_other_key(&error) => {
                    lacks_keys |=
                        matches!(error, BackupError::Archive { source: ArchiveFault::NeedsKey, .. });
                    unread = Some((backup, error));
                }
                unpacked => {
                    let dir = unpacked.map_err(failure)?;
                    say(format_args!("note: reading {}", name.name_of(&line.key(backup))));
                    warn_of_others(store, line, lines.len(), backup, at);
                    return Ok(dir);
                }
            }
        }
        if let Some((backup, error)) = unread {
            let older = line.present().rfind(|older| older.end < backup.end && !needs_other_key(&error)).map(|older| {
                let file = quote(&name.name_of(&line.key(older)));
                format!("the backup before it lacks the records from offset {} on. To use it, name it in the place of the store: {file}", older.end)
            });
            return Err(failure(error).with(older));
        }
    }
    let at = at.map_or("its end".to_owned(), |at| at.to_string());
    let sentence =
        format!("no backup in {name} has the state at {at}; `kraftlog verify` shows its gaps. It has:");
    Err(Failure::new(Exit::USAGE, "PointNotAvailable", sentence).with(choices(store, &lines, now_ms()?)))
}

pub(super) fn finished_lines(store: &Store) -> Result<Vec<Line>, Failure> {
    let lines = store.lines().map_err(failure)?;
    let (finished, others): (Vec<_>, Vec<_>) = lines.into_iter().partition(|line| !line.backups.is_empty());
    let unfinished = others.iter().filter_map(|line| without_manifest(store, line, None));
    if finished.is_empty() {
        let sentence = format!("{} has no backup; check the name of the store", store.location());
        return Err(Failure::new(Exit::IO, "NoBackup", sentence).with(unfinished));
    }
    unfinished.for_each(|text| say(format_args!("warning: {text}")));
    Ok(finished)
}

/// Names the newest archive of a line that has no manifest, if it is newer than `backup`.
fn without_manifest(store: &Store, line: &Line, backup: Option<&BackupName>) -> Option<String> {
    let newest = line.unfinished.iter().filter_map(|file| BackupName::parse(file)).max()?;
    backup.is_none_or(|backup| backup.position() < newest.position()).then(|| {
        let file = quote(&store.location().name_of(&line.key(&newest)));
        format!("an archive that ends at offset {} does not count, because it has no manifest. To use it, name it in the place of the store: {file}", newest.end)
    })
}

fn warn_of_others(store: &Store, line: &Line, lines: usize, backup: &BackupName, at: Option<Point>) {
    warn_of_lines(line, lines);
    without_manifest(store, line, Some(backup))
        .filter(|_| at.is_none())
        .inspect(|text| say(format_args!("warning: {text}")));
}

pub(super) fn warn_of_lines(line: &Line, lines: usize) {
    if lines > 1 {
        say(format_args!(
            "warning: the store has {lines} lines, each with another history, and this is {}; `kraftlog verify` lists them",
            line.name
        ));
    }
}

fn needs_other_key(error: &BackupError) -> bool {
    matches!(error, BackupError::Archive { source: ArchiveFault::NeedsKey | ArchiveFault::WrongKey, .. })
}

pub(super) fn warn(error: &BackupError) {
    say(format_args!("warning: {}", chain(error)));
}
