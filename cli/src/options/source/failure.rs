//! The exit status and the next step if a name gives no log.

use super::lines::{choices, mixed_line, mixed_line_choices, without_manifest};
use crate::base::exit::{Exit, Failure};
use crate::base::quoting::quote;
use crate::options::point::{Point, name_or_end};
use crate::options::store;
use kraftlog_backup::ReadError;

/// `at` is the point that was asked for.
pub(crate) fn failure(error: ReadError, at: Option<Point>) -> Failure {
    match error {
        ReadError::Backup(cause) => store::failure(cause),
        ReadError::OnlyOlderBackup { older, cause, .. } => {
            let next = format!(
                "the backup before it lacks the records from offset {} on. To use it, name it in the place of the store: {}",
                older.end,
                quote(&older.name)
            );
            store::failure(*cause).with([next])
        }
        ReadError::NoBackup { ref unfinished, .. } => {
            Failure::new(Exit::IO, "NoBackup", &error).with(unfinished.iter().map(without_manifest))
        }
        ReadError::SeveralLines { store, lines, .. } => {
            let sentence = format!(
                "{store} has {} lines of backups, each with another history. The latest one may be an empty cluster. \
                Name one of them in the place of the store:",
                lines.len()
            );
            Failure::new(Exit::REFUSED, "SeveralLines", sentence).with(choices(&lines))
        }
        ReadError::MixedLine(line) => {
            Failure::new(Exit::REFUSED, "MixedLine", mixed_line(&line)).with(mixed_line_choices(&line))
        }
        ReadError::NoSuchPoint { store, lines, .. } => {
            let at = name_or_end(at);
            let sentence = format!(
                "no backup in {store} has the state at {at}; `kraftlog verify` shows its gaps. It has:"
            );
            Failure::new(Exit::USAGE, "PointNotAvailable", sentence).with(choices(&lines))
        }
        other => Failure::of(Exit::IO, "IoError", &other),
    }
}
