//! The options of a writer of backups.

use super::keep::Keep;
use super::store::{HEADING, failure};
use crate::base::exit::Failure;
use crate::base::output::say;
use crate::base::quoting::absolute;
use clap::Args;
use kraftlog_backup::{Location, Recipient, Retention};
use std::num::NonZeroUsize;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct TargetArgs {
    /// Encrypt for this public key of age (age1...). Can be repeated.
    // Clap would repeat a refused value, which may be the secret key.
    #[arg(long, value_name = "KEY", help_heading = HEADING)]
    recipient: Vec<String>,
    /// Encrypt for the public keys in this file, one in each line. Can be repeated.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    recipients_file: Vec<PathBuf>,
    /// Send backups to S3 without encryption, although they contain credentials.
    #[arg(long, conflicts_with_all = ["recipient", "recipients_file"], help_heading = HEADING)]
    pub(crate) no_encryption: bool,
    /// Remove older backups of this cluster from the store, for example 30d, 12h, or 90min. The units are s, min, h, d, and w: write 180d for six months. See also --keep-at-least.
    #[arg(long, value_name = "AGE", help_heading = HEADING)]
    pub(crate) keep: Option<Keep>,
    /// With --keep, each line keeps this many backups, however old they are.
    #[arg(long, value_name = "COUNT", default_value_t = Retention::AT_LEAST, requires = "keep", help_heading = HEADING)]
    keep_at_least: NonZeroUsize,
}

impl TargetArgs {
    pub(crate) fn is_used(&self) -> bool {
        self.has_recipients() || self.no_encryption || self.keep.is_some()
    }

    pub(crate) fn retention(&self) -> Option<Retention> {
        self.keep.map(|keep| keep.retention(self.keep_at_least))
    }

    /// Who can read the backups in these places.
    pub(crate) fn recipients(&self, locations: &[Location]) -> Result<Vec<Recipient>, Failure> {
        let remote = locations.iter().find(|to| !matches!(to, Location::Local(_)));
        if let Some(to) = remote.filter(|_| !self.has_recipients() && !self.no_encryption) {
            let sentence = format!(
                "backups contain credentials, so they go to {to} only with --recipient KEY, or with --no-encryption"
            );
            let next = "this writes a secret key, and prints its public key: age-keygen -o key.txt";
            return Err(Failure::usage(sentence).with([next.to_owned()]));
        }

        let named = self.recipient.iter().map(|text| text.parse().map_err(failure));
        let mut recipients = named.collect::<Result<Vec<_>, _>>()?;
        for path in &self.recipients_file {
            if path.to_string_lossy().to_ascii_uppercase().contains("AGE-SECRET-KEY-") {
                return Err(Failure::usage(
                    "--recipients-file takes a file with public keys, not a secret key",
                ));
            }
            recipients.extend(Recipient::read_file(path).map_err(failure)?);
        }
        Ok(recipients)
    }

    fn has_recipients(&self) -> bool {
        !self.recipient.is_empty() || !self.recipients_file.is_empty()
    }
}

/// Checks the targets as the user has written them. One that is named twice counts once.
pub(crate) fn locations(names: &[PathBuf]) -> Result<Vec<Location>, Failure> {
    let mut locations = Vec::new();
    for name in names {
        let to = Location::parse(name).map_err(failure)?;
        to.refuse_if_mistaken_for_remote().map_err(failure)?;
        if to.looks_remote() {
            say(
                "warning: a target looks like a place on another machine, but is a folder on this one. If you mean that, write ./ before it",
            );
        }

        let is_same = |other: &Location| match (other, &to) {
            (Location::Local(other), Location::Local(path)) => absolute(other) == absolute(path),
            _ => *other == to,
        };
        if !locations.iter().any(is_same) {
            locations.push(to);
        }
    }
    Ok(locations)
}
