//! What was wrong with the directory of which a backup was made.
//!
//! The backup leaves the damaged parts out, so its replay does not show this. The archive has a file with one finding in each line instead.
//! That file also gives it another name than a sound backup of the same records.

use super::named_disk::NamedDir;
use crate::error::{BackupError, at};
use kraftlog_core::io::Op;
use std::fs::File;
use std::io::{ErrorKind, Read};

pub(crate) const FINDINGS_FILE: &str = "kraftlog.findings";
pub(crate) const FINDINGS_MAX: usize = 10;
const BYTES_MAX: u64 = 64 << 10;

/// A backup of a directory that was not sound.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsoundOrigin {
    /// The path or URL of the backup.
    pub name: String,
    /// See [`Archive::origin_findings`](crate::Archive::origin_findings). There is at least one.
    pub findings: Vec<String>,
}

impl UnsoundOrigin {
    /// `None` if this unpacked backup is of a sound directory.
    pub(super) fn read(dir: &NamedDir) -> Result<Option<UnsoundOrigin>, BackupError> {
        let path = dir.local.join(FINDINGS_FILE);

        let mut bytes = Vec::new();
        match File::open(&path).and_then(|file| file.take(BYTES_MAX).read_to_end(&mut bytes)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(at(Op::Read, &path))?,
        };

        let text = String::from_utf8_lossy(&bytes);
        let findings = Vec::from_iter(text.lines().take(FINDINGS_MAX).map(str::to_owned));
        Ok((!findings.is_empty()).then(|| UnsoundOrigin { name: dir.name.display().to_string(), findings }))
    }
}
