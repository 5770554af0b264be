//! The exit status and the lines for each error of a restore.
//!
//! The message and the advice come from the library, so an error that is not named here is printed with both.

use super::doubts;
use super::loss::missing_lines;
use crate::base::exit::{Exit, Failure, chain, io_cause, next_step};
use crate::views::findings::fact;
use crate::views::lists::topics_line;
use crate::views::report_file;
use kraftlog_core::ErrorKind;
use kraftlog_tools::restore::RestoreError;

impl From<RestoreError> for Failure {
    fn from(error: RestoreError) -> Failure {
        failure(&error)
    }
}

/// The exit status follows from what the operator can do.
pub(crate) fn failure(error: &RestoreError) -> Failure {
    let (exit, name) = match error {
        RestoreError::Report { path, cause } => return report_file::failure("--from", path, cause),
        RestoreError::CopyInRebuild { dir } => {
            let why = "--rebuild takes only surveys. A copy brings back more: leave out --rebuild";
            return report_file::unusable("--from", dir, why);
        }
        RestoreError::NoCopy
        | RestoreError::NotOneCopy
        | RestoreError::NoClusterId { .. }
        | RestoreError::NoSuchPoint { .. }
        | RestoreError::Rebuild(_)
        | RestoreError::NoOlderCopy { .. }
            if io_cause(error).is_none() =>
        {
            (Exit::USAGE, "UsageError")
        }
        error if error.kind() == ErrorKind::Locked => (Exit::LOCKED, "Locked"),
        error if io_cause(error).is_some() => (Exit::IO, "IoError"),
        _ => (Exit::REFUSED, "Refused"),
    };

    let facts = match error {
        RestoreError::NewerOwnLog { missing } => missing_lines(missing),
        RestoreError::OtherHistory { here, name, other: Some(_), own_topics, .. } => {
            vec![topics_line(&here.display().to_string(), &own_topics[0]), topics_line(name, &own_topics[1])]
        }
        RestoreError::Fit(refusal) => doubts::lines(&refusal.doubts),
        RestoreError::NotUnderstood { finding, .. } => vec![fact(finding)],
        _ => Vec::new(),
    };

    let sentence = match error {
        RestoreError::Fit(_) => "the metadata cannot be made to fit the disks of the brokers yet:".to_owned(),
        _ => chain(error),
    };
    Failure::new(exit, name, sentence).with(facts).with(error.advice()).with(next_step(error))
}
