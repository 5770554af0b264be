//! How a store is reached, and the exit status and the next step for each error of a backup.

use super::permission::next_step_in_store;
use crate::base::exit::{Exit, Failure, chain, io_cause, next_step};
use crate::base::output::say;
use crate::base::quoting::{absolute, printable, program, quote_absolute};
use clap::Args;
use kraftlog_backup::{ArchiveFault, BackupError, Location, Store, StoreOptions, unused_settings};
use kraftlog_core::ErrorKind;
use kraftlog_io::DirLock;
use std::io;
use std::sync::Once;

pub(crate) const HEADING: &str = "Backups and stores";

#[derive(Args, Clone, Copy)]
pub(crate) struct StoreArgs {
    /// Without keys in the AWS_ variables, get credentials from the metadata service of this machine or container.
    #[arg(long, help_heading = HEADING)]
    pub(super) aws_metadata_service: bool,
}

impl StoreArgs {
    pub(super) fn options(self) -> StoreOptions {
        let mut options = StoreOptions::default();
        options.asks_metadata_service = self.aws_metadata_service;
        options
    }

    /// A store to which backups are written.
    pub(crate) fn open(self, location: Location) -> Result<Store, Failure> {
        warn_of_unused_settings(&location);

        let location = match location {
            Location::Local(path) => Location::Local(absolute(&path)),
            remote => remote,
        };
        Store::open(location, &self.options()).map_err(failure)
    }
}

/// All buckets have the same settings, so a command warns once.
pub(super) fn warn_of_unused_settings(location: &Location) {
    static WARNED: Once = Once::new();

    let warnings = unused_settings(location);
    if !warnings.is_empty() {
        WARNED.call_once(|| warnings.iter().for_each(|warning| say(format_args!("warning: {warning}"))));
    }
}

pub(crate) fn failure(error: BackupError) -> Failure {
    let (exit, name, next) = match &error {
        BackupError::Archive { source: ArchiveFault::NeedsKey | ArchiveFault::WrongKey, .. } => {
            (Exit::USAGE, "NoKey", Some("name the file with its secret key: --identity FILE".to_owned()))
        }
        BackupError::NoCredentials { .. } => {
            let next = "profiles in ~/.aws are not read. To use the role of this machine or container, add --aws-metadata-service";
            (Exit::USAGE, "NoCredentials", Some(next.to_owned()))
        }
        // With --live, `verify` does not look for all signs of a loss.
        BackupError::Incomplete { dir, .. } if matches!(DirLock::probe(dir), Ok(None)) => (
            Exit::REFUSED,
            "Refused",
            Some(format!("see what helps: {} verify {}", program(), quote_absolute(dir))),
        ),
        BackupError::Unusable { dir, .. } | BackupError::Incomplete { dir, .. } => (
            Exit::REFUSED,
            "Refused",
            Some(format!("see what helps: {} verify --live {}", program(), quote_absolute(dir))),
        ),
        BackupError::Request { .. }
        | BackupError::TooManyObjects { .. }
        | BackupError::BucketFull { .. }
        | BackupError::ColdStorage { .. } => (Exit::IO, "StoreError", None),
        _ if error.is_damaged_or_newer() => (Exit::IO, "BackupNotReadable", None),
        BackupError::FailedCheck { .. } => {
            (Exit::IO, "FailedCheck", Some("run the command again".to_owned()))
        }
        BackupError::Io(denied) if denied.cause.kind() == io::ErrorKind::PermissionDenied => {
            (Exit::IO, "IoError", next_step_in_store(&denied.path).or_else(|| next_step(&error)))
        }
        BackupError::Io(_) | BackupError::KeyFile(_) => (Exit::IO, "IoError", next_step(&error)),
        _ if error.kind() == ErrorKind::Refused => (Exit::REFUSED, "Refused", None),
        _ => (Exit::USAGE, "UsageError", None),
    };

    // The text of a request ends with its step, and a finding can have several lines.
    let text = chain(&error);
    let rows = match error {
        BackupError::Request { .. } => {
            text.rsplit_once("; ").map_or(vec![&*text], |(fact, step)| vec![fact, step])
        }
        _ => text.lines().map(str::trim).collect(),
    };
    let mut rows = rows.into_iter().map(printable);
    let sentence = rows.next().unwrap_or_default();

    let is_full = io_cause(&error).is_some_and(|cause| cause.kind() == io::ErrorKind::StorageFull);
    let elsewhere = (is_full && sentence.contains(&*std::env::temp_dir().to_string_lossy()))
        .then(|| "TMPDIR names another place for temporary files".to_owned());
    Failure::new(exit, name, sentence).with(rows).with(next).with(elsewhere)
}
