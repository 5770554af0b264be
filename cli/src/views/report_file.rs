//! What `restore` and `info` say about the saved output of `info` that an option names.

use crate::base::exit::{Exit, Failure};
use crate::base::output::say;
use kraftlog_tools::restore::{ReportError, ReportFile};
use std::fmt::Display;
use std::path::Path;

pub(crate) fn failure(option: &str, path: &Path, error: &ReportError) -> Failure {
    let failure = unusable(option, path, error);
    if matches!(error, ReportError::Io(_)) {
        Failure::new(Exit::IO, "IoError", failure.sentence)
    } else {
        failure
    }
}

pub(crate) fn unusable(option: &str, path: &Path, why: impl Display) -> Failure {
    Failure::usage(format_args!("{option} {} cannot be used: {why}", path.display()))
}

pub(crate) fn warn_if_running(file: &ReportFile) {
    if let Some(broker) = file.running_broker {
        let path = file.path.display();
        say(format_args!(
            "warning: {path} is no survey, because broker {broker} was running; only its metadata log is compared"
        ));
    }
}
