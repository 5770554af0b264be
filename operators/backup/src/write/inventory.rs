//! What a writer knows of its store.
//!
//! A listing of a large store takes many requests. So the writer enters its own changes, and lists again only after a number of backups
//! that grows with the store. Until then it does not see those of other writers. That is safe: its own backups leave no gap between them.
//!
//! For example, a store of 50,000 backups is listed once in 500 backups. A new writer always lists, which in S3 takes one request for each 500
//! backups.

use crate::error::BackupError;
use crate::line::Line;
use crate::name::BackupName;
use crate::store::{Listing, Store};
use std::sync::Arc;

/// Each backup pays for the listing of this many objects. S3 gives 1,000 with one request.
const OBJECTS_PER_BACKUP: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Inventory {
    pub(super) lines: Vec<Line>,
    /// True if the place is one line, and no store. Beside lines, backups outside of them are foreign, and are left alone.
    pub(super) is_one_line: bool,
    /// The further lines, whose folders cannot be listed.
    pub(super) unlisted: Vec<(String, Arc<BackupError>)>,
    /// What the last search for a line could not read.
    pub(super) passed_over: Vec<Arc<BackupError>>,
    /// Foreign files with the names of lines.
    taken_names: Vec<String>,
    /// True if the store was listed for the backup that is being written.
    pub(super) is_fresh: bool,
    /// The next listing is due after this many attempts at a backup.
    uses_left: usize,
}

impl Inventory {
    /// To be called before each backup.
    pub(super) fn begin(&mut self, store: &Store) -> Result<(), BackupError> {
        self.is_fresh = false;
        self.uses_left = self.uses_left.saturating_sub(1);
        if self.uses_left == 0 { self.renew(store) } else { Ok(()) }
    }

    pub(super) fn renew(&mut self, store: &Store) -> Result<(), BackupError> {
        let Listing { lines, unlisted, taken_names } = store.listing()?;
        let (loose, lines): (Vec<_>, Vec<_>) = lines.into_iter().partition(|line| line.name.is_empty());
        self.is_one_line = lines.is_empty() && loose.iter().any(|line| !line.backups.is_empty());
        self.lines = lines;
        self.unlisted = unlisted.into_iter().map(|(name, error)| (name, Arc::new(error))).collect();
        self.taken_names = taken_names;

        self.is_fresh = true;
        self.uses_left = self.objects() / OBJECTS_PER_BACKUP;
        Ok(())
    }

    /// True if a new line can have this name.
    pub(super) fn is_free(&self, name: &str) -> bool {
        let lines = self.lines.iter().filter(|line| !line.backups.is_empty()).map(|line| &line.name);
        let unlisted = self.unlisted.iter().map(|(name, _)| name);
        !lines.chain(unlisted).chain(&self.taken_names).any(|taken| taken == name)
    }

    /// The number of its files.
    pub(super) fn objects(&self) -> usize {
        let files = |line: &Line| 2 * line.backups.len() - line.missing.len() + line.unfinished.len();
        self.lines.iter().map(files).sum()
    }

    /// Enters a backup. Its line comes first, so that the next backup tries no other.
    pub(super) fn add(&mut self, line_name: &str, backup: &BackupName) {
        let mut line = match self.lines.iter().position(|line| line.name == line_name) {
            Some(place) => self.lines.remove(place),
            None => Line { name: line_name.to_owned(), ..Line::default() },
        };
        line.add(backup);
        self.lines.insert(0, line);
    }
}
