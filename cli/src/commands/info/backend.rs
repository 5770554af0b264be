//! The back end that a node would choose for its metadata log, and the reason. This writes nothing.

use crate::base::exit::chain;
use kraftlog_io::{BackendChoice, BackendError, BackendReport};
use serde::Serialize;
use std::path::Path;

#[derive(Serialize)]
pub(super) struct BackendView {
    backend: Option<&'static str>,
    reason: Option<String>,
    pub(super) text: String,
}

impl BackendView {
    /// `None` for a directory that cannot be read. That is reported with the identity.
    pub(super) fn of(dir: &Path) -> Option<BackendView> {
        let choice = BackendChoice::from_env_or(BackendChoice::Auto);

        match choice.and_then(|choice| BackendReport::expected(dir, choice)) {
            Ok(report) => Some(BackendView {
                backend: Some(report.backend),
                text: report.to_string(),
                reason: report.reason,
            }),
            Err(BackendError::Io(_)) => None,
            Err(error) => {
                let reason = chain(&error);
                Some(BackendView { backend: None, text: format!("none: {reason}"), reason: Some(reason) })
            }
        }
    }
}
