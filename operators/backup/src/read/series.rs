//! The backups of a line, unpacked one after the other. At most two are on the disk at a time.

use super::damage_rules::{Attempts, Candidate};
use super::error::ReadError;
use super::event::{OnRead, ReadEvent, tell_of_origin};
use super::kind::Kind;
use super::lines::{readable_lines, tell_of_newer_archive, tell_of_other_lines};
use super::open::Reader;
use super::options::ReadOptions;
use super::wrong_clock::tell_of_log;
use crate::error::BackupError;
use crate::line::Line;
use crate::name::BackupName;
use crate::source::Source;
use crate::store::Store;
use kraftlog_core::Offset;
use kraftlog_tools::offline::Point;
use std::collections::BTreeSet;
use std::path::Path;

/// The logs of one history, oldest first. See [`Reader::series`].
#[derive(Debug)]
pub struct Series<'a> {
    /// The log that is returned next.
    next: Option<Source>,
    /// `None` for a directory or an archive, and after the end of a line.
    line: Option<LineCursor<'a>>,
    /// Why no part follows the one that was returned last.
    failure: Option<BackupError>,
}

/// One log of a [`Series`]. These are the arguments of [`ChangeReader::read`](kraftlog_tools::offline::ChangeReader::read).
#[derive(Debug)]
pub struct SeriesPart {
    /// Its files.
    pub source: Source,
    /// Where the next part begins. That one is better from there on: an election may have replaced the last records of this one.
    pub end: Option<Offset>,
}

#[derive(Debug)]
struct LineCursor<'a> {
    options: &'a ReadOptions,
    store: Store,
    line: Line,
    since: Option<Point>,
    /// The last backup that was unpacked.
    last: Option<BackupName>,
    unusable: BTreeSet<BackupName>,
    attempts: Attempts,
}

impl Reader {
    /// Of a store, the backups that have the changes from `since` on. Every other name gives the one log of [`open`](Reader::open).
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn series(
        &mut self,
        name: &Path,
        since: Option<Point>,
        on: OnRead<'_>,
    ) -> Result<Series<'_>, ReadError> {
        let Kind::Store(store) = Kind::of(name, &self.options)? else {
            let source = self.open(name, Point::End, on)?;
            tell_of_log(&source, since, on);
            return Ok(Series { next: Some(source), line: None, failure: None });
        };

        let mut lines = readable_lines(&store, &self.options, on)?;
        tell_of_other_lines(&lines[0], &lines, on);
        if let Some(Point::TimeMs(time_ms)) = since
            && let Some(jump) = lines[0].jump_at(time_ms)
        {
            on(ReadEvent::UnsureTime(jump));
        }

        let mut cursor = LineCursor {
            options: &self.options,
            store,
            line: lines.swap_remove(0),
            since,
            last: None,
            unusable: BTreeSet::new(),
            attempts: Attempts::default(),
        };
        Ok(Series { next: cursor.advance(on)?, line: Some(cursor), failure: None })
    }
}

impl Series<'_> {
    /// Returns `None` after the last part. Drop each part before the next call, so that its files are removed.
    ///
    /// # Errors
    /// [`ReadError`], also if the newest backup cannot be read. The parts before it are valid.
    pub fn next_part(&mut self, on: OnRead<'_>) -> Result<Option<SeriesPart>, ReadError> {
        if let Some(error) = self.failure.take() {
            self.line = None;
            return Err(error.into());
        }
        let Some(source) = self.next.take() else {
            self.line.take().map_or(Ok(()), |cursor| cursor.finish(on))?;
            return Ok(None);
        };

        let mut end = None;
        if let Some(cursor) = &mut self.line {
            match cursor.advance(on) {
                Ok(next) => self.next = next,
                Err(error) => self.failure = Some(error),
            }
            end = cursor.last.as_ref().filter(|_| self.next.is_some()).map(|next| next.start);
        }
        Ok(Some(SeriesPart { source, end }))
    }
}

impl LineCursor<'_> {
    /// Unpacks the next backup that can be read.
    fn advance(&mut self, on: OnRead<'_>) -> Result<Option<Source>, BackupError> {
        while let Some(backup) = self.next_backup().cloned() {
            let candidate = Candidate { store: &self.store, line: &self.line, backup: &backup };
            if let Some(source) = self.attempts.unpack(candidate, candidate.manifest(), self.options, on)? {
                tell_of_origin(&source, on)?;
                self.last = Some(backup);
                return Ok(Some(source));
            }

            if self.attempts.lacks_key
                && let Some((_, error)) = self.attempts.failure.take()
            {
                return Err(error);
            }
            self.unusable.insert(backup);
        }
        Ok(None)
    }

    fn finish(self, on: OnRead<'_>) -> Result<(), BackupError> {
        if let Some((_, error)) = self.attempts.failure {
            return Err(error);
        }

        tell_of_newer_archive(&self.store, &self.line, on);
        Ok(())
    }

    fn next_backup(&self) -> Option<&BackupName> {
        let later = self.line.backups.iter().rev().take_while(|backup| Some(*backup) > self.last.as_ref());

        // A backup is not needed if a newer one reaches back as far.
        let mut needed: Vec<&BackupName> = Vec::new();
        for backup in later.filter(|backup| !self.unusable.contains(backup)) {
            if needed.last().is_none_or(|newer| backup.start < newer.start) {
                needed.push(backup);
            }
        }

        // After a wrong clock, a later backup can have an earlier time.
        let first_since = self.line.backups.iter().find(|backup| match self.since {
            Some(Point::TimeMs(time_ms)) => backup.time_s >= time_ms.div_euclid(1000),
            _ => true,
        });

        // One that ends before `since` comes first, so that a gap after it is seen.
        let ends_before = |backup: &&BackupName| match self.since.filter(|_| self.last.is_none()) {
            Some(Point::Offset(offset)) => backup.end <= offset,
            Some(Point::TimeMs(_)) => first_since.is_none_or(|first| *backup < first),
            _ => false,
        };
        needed.iter().copied().find(ends_before).or(needed.last().copied())
    }
}
