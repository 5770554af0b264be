//! Lists a store of which some lines cannot be listed, so that they do not stop the work on the others.

use super::Store;
use crate::error::BackupError;
use crate::line::Line;

/// What a store has.
#[derive(Debug)]
#[non_exhaustive]
pub struct Listing {
    /// As [`Store::lines`] gives them.
    pub lines: Vec<Line>,
    /// The name of each further line whose folder cannot be listed, and why. It may have the newest backup, so tell the user.
    pub unlisted: Vec<(String, BackupError)>,
    /// The names of foreign files that look like those of lines. A new line cannot have one of them.
    pub taken_names: Vec<String>,
}

impl Store {
    /// As [`lines`](Store::lines), but a line whose folder cannot be listed is no error.
    ///
    /// # Errors
    /// The store itself cannot be listed.
    pub fn listing(&self) -> Result<Listing, BackupError> {
        let found = super::transfer(|| self.objects.list_readable())?;

        Ok(Listing {
            lines: Line::all(&found.keys),
            unlisted: found.unlisted,
            taken_names: found.taken_names,
        })
    }
}
