//! The options of a writer.

use crate::keys::Recipient;
use std::path::PathBuf;

/// How a backup is made.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct BackupOptions {
    /// Who can read it. Without one, it is not encrypted.
    pub recipients: Vec<Recipient>,
    /// An existing directory for temporary files, which have the content without encryption. Only this user can read them.
    pub scratch: PathBuf,
}

impl BackupOptions {
    /// Without encryption.
    pub fn new(scratch: impl Into<PathBuf>) -> BackupOptions {
        BackupOptions { recipients: Vec::new(), scratch: scratch.into() }
    }

    pub(crate) fn recipient_texts(&self) -> Vec<String> {
        self.recipients.iter().map(Recipient::to_string).collect()
    }
}
