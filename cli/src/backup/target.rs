//! What `backup` and `observe` share: the options of a writer, and what it says about a backup.

use super::failure::failure;
use super::keep::Keep;
use super::sources::HEADING;
use crate::exit::{Exit, Failure};
use crate::restore::shell::quote;
use crate::state::point::utc;
use crate::verify::findings::{fact, first_ones};
use clap::Args;
use indicatif::HumanBytes;
use kraftlog::verify::Finding;
use kraftlog_backup::{Backup, BackupName, Location, Recipient};
use serde_json::{Value, json};

#[derive(Args)]
pub(crate) struct TargetArgs {
    /// Encrypt for this public key of age (age1...). Can be repeated.
    // Clap would repeat a refused value, which may be the secret key.
    #[arg(long, value_name = "KEY", help_heading = HEADING)]
    recipient: Vec<String>,
    /// Send backups to S3 without encryption, although they contain credentials.
    #[arg(long, conflicts_with = "recipient", help_heading = HEADING)]
    no_encryption: bool,
    /// Remove older backups of this cluster from the store, for example 30d, 12h, or 90min. The newest sound one of each line stays.
    #[arg(long, value_name = "AGE", help_heading = HEADING)]
    pub(crate) keep: Option<Keep>,
}

impl TargetArgs {
    pub(crate) fn is_used(&self) -> bool {
        !self.recipient.is_empty() || self.no_encryption || self.keep.is_some()
    }

    pub(crate) fn recipients(&self, to: &Location) -> Result<Vec<Recipient>, Failure> {
        if self.recipient.is_empty() && !self.no_encryption && !matches!(to, Location::Local(_)) {
            let sentence = format!(
                "backups contain credentials, so they go to {to} only with --recipient KEY, or with --no-encryption"
            );
            let next = "this writes a secret key, and prints its public key: age-keygen -o key.txt";
            return Err(Failure::new(Exit::USAGE, "UsageError", sentence).with([next.to_owned()]));
        }
        self.recipient.iter().map(|text| text.parse().map_err(failure)).collect()
    }
}

/// The sentence and the object for a backup that has the path or URL `file`.
pub(crate) fn describe(file: &str, name: &BackupName, bytes: u64, is_new: bool) -> (String, Value) {
    let (verb, kind) = (
        if is_new { "backed up" } else { "the store already has" },
        if name.is_encrypted { "encrypted" } else { "not encrypted" },
    );
    let text = format!(
        "{verb} offsets {} to {}, up to {}, in {} ({}, {kind}, checked)",
        name.start,
        name.end,
        utc(name.time_s * 1000),
        quote(file),
        HumanBytes(bytes)
    );
    let object = json!({
        "kind": "backup",
        "file": file,
        "isNew": is_new,
        "bytes": bytes,
        "encrypted": name.is_encrypted,
        "startOffset": name.start.0,
        "endOffset": name.end.0,
        "epoch": name.epoch.0,
    });
    (text, object)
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
