//! The options of a writer of backups.

use super::keep::Keep;
use super::store::{HEADING, failure};
use crate::base::exit::Failure;
use clap::Args;
use kraftlog_backup::{Location, Recipient};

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
            return Err(Failure::usage(sentence).with([next.to_owned()]));
        }
        self.recipient.iter().map(|text| text.parse().map_err(failure)).collect()
    }
}
