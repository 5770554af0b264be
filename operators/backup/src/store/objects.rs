//! What a store needs from its medium. A key is a file name, or a folder and a file name with a slash between them.

use crate::error::BackupError;
use crate::line::Line;
use std::io::Read;

/// More objects would need too much memory.
pub(super) const OBJECTS_MAX: usize = 2_000_000;

/// What happens to an object that has the name already.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Existing {
    Replace,
    /// Only a folder of this machine can do that. The caller also looks first.
    Refuse,
}

/// Gets the bytes of an object, in their order.
pub(super) type Sink<'a> = &'a mut dyn FnMut(&[u8]) -> Result<(), BackupError>;

/// What a store has.
#[derive(Debug)]
pub struct Listing {
    /// As [`Store::lines`](crate::Store::lines) gives them.
    pub lines: Vec<Line>,
    /// The name of each further line whose folder cannot be listed, and why. It may have the newest backup, so tell the user.
    pub unlisted: Vec<(String, BackupError)>,
    /// The names of foreign files that look like those of lines. A new line cannot have one of them.
    pub taken_names: Vec<String>,
}

/// A [`Listing`] whose keys are not yet sorted into lines.
#[derive(Default)]
pub(super) struct Found {
    pub(super) keys: Vec<String>,
    pub(super) unlisted: Vec<(String, BackupError)>,
    pub(super) taken_names: Vec<String>,
}

/// Each call makes one attempt, apart from the repetitions of single requests.
pub(super) trait Objects: Send + Sync {
    /// A place that does not exist yet has no objects. A line that cannot be listed is no error; only a folder has such lines.
    fn list(&self) -> Result<Found, BackupError>;

    /// Calls `begin` with the size first.
    fn get(&self, key: &str, begin: &dyn Fn(u64), sink: Sink<'_>) -> Result<(), BackupError>;

    /// The object appears complete or not at all, and is durable on return. `sent` gets the number of further bytes.
    fn put(
        &self,
        key: &str,
        existing: Existing,
        content: &mut dyn Read,
        sent: &dyn Fn(u64),
    ) -> Result<(), BackupError>;

    /// Makes the names in a folder durable. Their writer may have ended before that.
    fn sync(&self, folder: &str) -> Result<(), BackupError>;

    /// An object that does not exist is no error.
    fn remove(&self, key: &str) -> Result<(), BackupError>;
}
