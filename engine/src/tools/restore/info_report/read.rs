//! Reads the saved output of `kraftlog info --output json`. Such a file may come from anywhere, so its size, texts, and numbers are checked.

use super::error::{BYTES_MAX, ReportError};
use super::fields::LogReport;
use crate::offline::{Survey, SurveyPool};
use crate::settings::{FileFault, read_file};
use crate::values::ids::NodeId;
use serde::Deserialize;
use std::path::{Path, PathBuf};

/// What one file has: the report of a metadata log, a survey, or both.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ReportFile {
    /// The file.
    pub path: PathBuf,
    /// The metadata log of its node.
    pub log: Option<LogReport>,
    /// The disks of a stopped broker.
    pub survey: Option<Survey>,
    /// The broker whose survey is left out, because it was running.
    pub running_broker: Option<NodeId>,
}

/// The keys beside the survey.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Content {
    metadata_log: Option<LogReport>,
    #[serde(default)]
    problems: Vec<String>,
}

impl ReportFile {
    /// Reads a file or a pipe of this machine. Its survey shares memory with the others of `pool`.
    ///
    /// # Errors
    /// [`ReportError`], also if it has neither a log nor the survey of a stopped broker.
    pub fn read(path: &Path, pool: &mut SurveyPool) -> Result<ReportFile, ReportError> {
        let bytes = read_bytes(path)?;
        let content: Content = serde_json::from_slice(&bytes)
            .map_err(|error| ReportError::Syntax { text: error.to_string() })?;
        if let Some(log) = &content.metadata_log {
            check(log)?;
        }

        let mut survey = Survey::from_report(&bytes)?;
        let running_broker = survey.take_if(|survey| survey.running).map(|survey| NodeId(survey.node_id));
        match &mut survey {
            Some(survey) => pool.share(survey),
            None if content.metadata_log.is_some() => {}
            None => return Err(ReportError::NoLog { problem: content.problems.into_iter().next() }),
        }

        Ok(ReportFile { path: path.to_path_buf(), log: content.metadata_log, survey, running_broker })
    }
}

fn check(log: &LogReport) -> Result<(), ReportError> {
    if log.has_control_character() {
        return Err(ReportError::ControlCharacter);
    }
    log.negative_number().map_or(Ok(()), |number| Err(ReportError::NegativeNumber { number }))
}

/// Only a regular file may be larger than a file of settings: its size is known before it is read.
fn read_bytes(path: &Path) -> Result<Vec<u8>, ReportError> {
    let about = std::fs::metadata(path).map_err(|error| ReportError::Io(error.into()))?;

    match read_file(path).map_err(|error| error.fault) {
        Err(FileFault::TooLarge) if about.len() > BYTES_MAX => Err(ReportError::TooLarge),
        Err(FileFault::TooLarge) if about.is_file() => {
            std::fs::read(path).map_err(|error| ReportError::Io(error.into()))
        }
        read => read.map_err(ReportError::File),
    }
}
