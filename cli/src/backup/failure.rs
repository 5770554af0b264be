//! The exit status and the next step for each error of a backup.

use crate::exit::{Exit, Failure, chain, io_cause, next_step};
use crate::restore::shell::{program, quote_absolute};
use crate::state::names::printable;
use kraftlog::ErrorKind;
use kraftlog_backup::{ArchiveFault, BackupError};
use std::io;

pub(crate) fn failure(error: BackupError) -> Failure {
    let (exit, name, next) = match &error {
        BackupError::Archive { source: ArchiveFault::NeedsKey | ArchiveFault::WrongKey, .. } => {
            (Exit::USAGE, "NoKey", Some("name the file with its secret key: --identity FILE".to_owned()))
        }
        BackupError::NoCredentials { .. } => {
            let next = "profiles in ~/.aws are not read. To use the role of this machine or container, add --aws-metadata-service";
            (Exit::USAGE, "NoCredentials", Some(next.to_owned()))
        }
        BackupError::Unusable { dir, .. } | BackupError::Incomplete { dir, .. } => (
            Exit::REFUSED,
            "Refused",
            Some(format!("see what helps: {} verify --live {}", program(), quote_absolute(dir))),
        ),
        BackupError::Request { .. } | BackupError::TooManyObjects { .. } => (Exit::IO, "StoreError", None),
        BackupError::Archive { .. }
        | BackupError::Damaged { .. }
        | BackupError::Missing { .. }
        | BackupError::Newer { .. } => (Exit::IO, "BackupNotReadable", None),
        BackupError::FailedCheck { .. } => {
            (Exit::IO, "FailedCheck", Some("run the command again".to_owned()))
        }
        BackupError::Io(_) | BackupError::KeyFile(_) => (Exit::IO, "IoError", next_step(&error)),
        _ if error.kind() == ErrorKind::Refused => (Exit::REFUSED, "Refused", None),
        _ => (Exit::USAGE, "UsageError", None),
    };
    let sentence = printable(&chain(&error));
    let is_full = io_cause(&error).is_some_and(|cause| cause.kind() == io::ErrorKind::StorageFull);
    let elsewhere = (is_full && sentence.contains(&*std::env::temp_dir().to_string_lossy()))
        .then(|| "TMPDIR names another place for temporary files".to_owned());
    Failure::new(exit, name, sentence).with(next).with(elsewhere)
}
