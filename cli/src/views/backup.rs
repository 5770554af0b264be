//! What `backup` and `observe` say about a backup that they have written.

use super::findings::{fact, first_ones};
use crate::base::clock::utc;
use crate::base::quoting::quote;
use indicatif::HumanBytes;
use kraftlog::verify::Finding;
use kraftlog_backup::{Backup, BackupName, Store};
use serde::Serialize;
use std::fmt;

/// `Display` is its sentence.
#[derive(Serialize)]
#[serde(tag = "kind", rename = "backup", rename_all = "camelCase")]
pub(crate) struct BackupView {
    /// Its path or URL.
    file: String,
    is_new: bool,
    bytes: u64,
    encrypted: bool,
    start_offset: i64,
    end_offset: i64,
    epoch: i32,
    #[serde(skip)]
    time_ms: i64,
}

impl BackupView {
    /// A new archive with the path or URL `file`.
    pub(crate) fn new(file: String, name: &BackupName, bytes: u64) -> BackupView {
        BackupView {
            file,
            is_new: true,
            bytes,
            encrypted: name.is_encrypted,
            start_offset: name.start.0,
            end_offset: name.end.0,
            epoch: name.epoch.0,
            time_ms: name.time_s * 1000,
        }
    }

    pub(crate) fn in_store(store: &Store, backup: &Backup) -> BackupView {
        let file = store.location().name_of(&backup.key);
        BackupView { is_new: backup.is_new, ..BackupView::new(file, &backup.name, backup.manifest.bytes) }
    }
}

impl fmt::Display for BackupView {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.is_new { "backed up" } else { "the store already has" };
        let kind = if self.encrypted { "encrypted" } else { "not encrypted" };

        write!(
            f,
            "{verb} offsets {} to {}, up to {}, in {} ({}, {kind}, checked)",
            self.start_offset,
            self.end_offset,
            utc(self.time_ms),
            quote(&self.file),
            HumanBytes(self.bytes)
        )
    }
}

pub(crate) fn warnings(backup: &Backup) -> Vec<String> {
    let line = (!backup.other_lines.is_empty()).then(|| {
        format!(
            "this log continues no backup in the store, as after a restore or a new format, so a new line begins. The other lines stay: {}",
            backup.other_lines.join(", ")
        )
    });
    let gap = backup.gap.as_ref().map(|gap| {
        format!(
            "no backup has offsets {} to {}, because the log no longer has them. The new backup has the complete state",
            gap.start,
            gap.end - 1
        )
    });

    line.into_iter().chain(gap).chain(finding_warnings(&backup.findings)).collect()
}

pub(crate) fn finding_warnings(findings: &[Finding]) -> Vec<String> {
    first_ones(
        findings
            .iter()
            .map(|finding| format!("the backup has every record, but is not sound: {}", fact(finding))),
    )
}
