//! Lists a store of which some lines cannot be listed, so that they do not stop the work on the others.

use super::Store;
use super::objects::Listing;
use crate::error::BackupError;
use crate::line::Line;

impl Store {
    /// As [`lines`](Store::lines), but a line whose folder cannot be listed is no error.
    ///
    /// # Errors
    /// The store itself cannot be listed.
    pub fn listing(&self) -> Result<Listing, BackupError> {
        let found = super::transfer(|| self.objects.list())?;

        Ok(Listing {
            lines: Line::all(&found.keys),
            unlisted: found.unlisted,
            taken_names: found.taken_names,
        })
    }
}
