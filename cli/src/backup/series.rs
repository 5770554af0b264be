//! Unpacks the backups of a line one after the other. At most two are on the disk at a time.

use super::failure::failure;
use super::pick::{finished_lines, warn, warn_of_lines};
use super::unpacked::{temporary_dir, unpack_as};
use crate::exit::Failure;
use crate::state::point::Point;

use crate::verify::progress::with_bar;
use kraftlog::{ErrorKind, Offset};
use kraftlog_backup::{ArchiveFault, BackupError, BackupName, Identities, Line, Store};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

struct Series<'a> {
    store: &'a Store,
    line: &'a Line,
    keys: &'a Identities,
    since: Option<Point>,
    /// They take turns. Each new path would be one more that all output must replace.
    dirs: [PathBuf; 2],
    unusable: Vec<&'a BackupName>,
    /// Why the last of them cannot be used, if no warning has said it yet.
    failure: Option<BackupError>,
}

/// Visits the directory of each backup of the latest line from `since` on, with the offset at which the next one begins.
pub(super) fn each_backup(
    store: &Store,
    keys: &Identities,
    since: Option<Point>,
    mut visit: impl FnMut(&Path, Option<Offset>) -> Result<ControlFlow<()>, Failure>,
) -> Result<(), Failure> {
    let lines = finished_lines(store)?;
    warn_of_lines(&lines[0], lines.len());
    let temporary = temporary_dir()?;
    let dirs = ["0", "1"].map(|name| temporary.path().join(name));
    let mut series =
        Series { dirs, store, line: &lines[0], keys, since, unusable: Vec::new(), failure: None };
    let mut current = series.after(None)?;
    while let Some((name, dir)) = current {
        // The next one is better from its start on, because an election may have replaced the last records of this one.
        let next = series.after(Some(name))?;
        if visit(&dir, next.as_ref().map(|(next, _)| next.start))?.is_break() {
            return Ok(());
        }
        current = next;
    }
    series.failure.map_or(Ok(()), |error| Err(failure(error)))
}

impl<'a> Series<'a> {
    /// The next backup that can be read, and its directory.
    fn after(&mut self, last: Option<&BackupName>) -> Result<Option<(&'a BackupName, PathBuf)>, Failure> {
        self.dirs.swap(0, 1);
        let dir = self.dirs[0].clone();
        // If this fails, so does the rename to it.
        let _ = std::fs::remove_dir_all(&dir);
        while let Some(name) = self.next_name(last) {
            let key = self.line.key(name);
            let unpacked = unpack_as(&dir, &self.store.location().name_of(&key), |into| {
                with_bar(|bar| self.store.unpack(&key, None, self.keys, into, bar))
            });
            self.failure.take().inspect(warn);
            match unpacked {
                Ok(()) => return Ok(Some((name, dir))),
                Err(error @ BackupError::Archive { source: ArchiveFault::WrongKey, .. }) => {
                    self.failure = Some(error)
                }
                Err(error) if error.kind() == ErrorKind::Corrupt => self.failure = Some(error),
                Err(error) => return Err(failure(error)),
            }
            self.unusable.push(name);
        }
        Ok(None)
    }

    fn next_name(&self, last: Option<&BackupName>) -> Option<&'a BackupName> {
        // A backup is not needed if a newer one reaches back as far.
        let mut needed: Vec<&BackupName> = Vec::new();
        for name in self.line.backups.iter().rev().filter(|name| !self.unusable.contains(name)) {
            if last.is_some_and(|last| name <= last) {
                break;
            }
            if needed.last().is_none_or(|newer| name.start < newer.start) {
                needed.push(name);
            }
        }
        // One that ends before `since` comes first, so that a gap after it is seen.
        let ends_before = |name: &&BackupName| match self.since.filter(|_| last.is_none()) {
            Some(Point::Offset(offset)) => name.end.0 <= offset,
            Some(Point::Time(time_ms)) => name.time_s < time_ms.div_euclid(1000),
            None => false,
        };
        needed.iter().copied().find(ends_before).or(needed.last().copied())
    }
}
