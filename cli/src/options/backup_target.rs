//! The options of a writer of backups.

use super::keep::Keep;
use super::store::{HEADING, failure};
use crate::base::exit::Failure;
use crate::base::output::say;
use clap::Args;
use kraftlog_backup::{Location, Recipient};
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
    no_encryption: bool,
    /// Remove older backups of this cluster from the store, for example 30d, 12h, or 90min. The newest sound one of each line stays.
    #[arg(long, value_name = "AGE", help_heading = HEADING)]
    pub(crate) keep: Option<Keep>,
}

impl TargetArgs {
    pub(crate) fn is_used(&self) -> bool {
        self.has_recipients() || self.no_encryption || self.keep.is_some()
    }

    /// Checks a target as the user has written it, and returns who can read its backups.
    pub(crate) fn recipients(&self, to: &Location) -> Result<Vec<Recipient>, Failure> {
        to.refuse_if_mistaken_for_remote().map_err(failure)?;
        if to.looks_remote() {
            say(
                "warning: a target looks like a place on another machine, but is a folder on this one. If you mean that, write ./ before it",
            );
        }

        if !self.has_recipients() && !self.no_encryption && !matches!(to, Location::Local(_)) {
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
