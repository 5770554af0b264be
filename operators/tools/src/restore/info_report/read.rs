//! Reads the saved output of `kraftlog info --output json`. Such a file may come from anywhere, so its size, texts, and numbers are checked.

use super::error::{BYTES_MAX, ReportError};
use super::fields::LogReport;
use super::{find_report, problems};
use crate::offline::{Survey, SurveyError, SurveyPool};
use kraftlog_codecs::names::{METADATA_PARTITION_DIR, Name};
use kraftlog_core::NodeId;
use kraftlog_core::internal::read_file;
use kraftlog_core::settings::FileFault;
use serde::Deserialize;
use std::fs::DirEntry;
use std::path::{Path, PathBuf};

/// What one file has: the report of a metadata log, a survey, or both.
#[derive(Debug, Clone)]
pub struct ReportFile {
    /// The file.
    pub path: PathBuf,
    /// The metadata log of its node.
    pub log: Option<LogReport>,
    /// Why `log` is `None` although the node has a metadata log, which may be newer than all others. It has no control characters.
    pub log_problem: Option<String>,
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
    /// The file may be in UTF-16 with a byte-order mark, and have other text before and after the report, as PowerShell, `2>&1`, and `ssh -t` save it.
    ///
    /// # Errors
    /// [`ReportError`], also if it has neither a log nor the survey of a stopped broker.
    pub fn read(path: &Path, pool: &mut SurveyPool) -> Result<ReportFile, ReportError> {
        let file = read_bytes(path)?;
        let json = find_report::report_in(&file)?;
        let content: Content = serde_json::from_str(&json)
            .map_err(|error| ReportError::Syntax { text: find_report::wrong_field(&error.to_string()) })?;
        if let Some(log) = &content.metadata_log {
            check(log)?;
        }

        let mut survey = Survey::from_report(json.as_bytes()).map_err(|error| match error {
            SurveyError::Syntax { text } => SurveyError::Syntax { text: find_report::wrong_field(&text) },
            other => other,
        })?;
        let running_broker = survey.take_if(|survey| survey.running).map(|survey| NodeId(survey.node_id));
        match &mut survey {
            Some(survey) => pool.share(survey),
            None if content.metadata_log.is_some() => {}
            None => {
                let problem = content.problems.first().map(|problem| problems::printable(problem));
                return Err(ReportError::NoLog { problem });
            }
        }

        let log = content.metadata_log;
        let log_problem = problems::of_unread_log(&content.problems).filter(|_| log.is_none());
        Ok(ReportFile { path: path.to_path_buf(), log, log_problem, survey, running_broker })
    }

    /// The files `*.json` of a folder of this machine, in the order of their names. Hidden files are left out, as a shell does.
    ///
    /// It is empty if the folder has a metadata log, if it cannot be listed, or if `path` is no folder.
    pub fn paths_in(path: &Path) -> Vec<PathBuf> {
        let Ok(mut entries) = std::fs::read_dir(path).and_then(Iterator::collect::<Result<Vec<_>, _>>) else {
            return Vec::new();
        };
        entries.sort_by_key(DirEntry::file_name);

        let mut reports = Vec::new();
        for entry in entries {
            let name = entry.file_name().to_string_lossy().into_owned();
            let is_of_log =
                matches!(Name::parse(&name), Name::Segment(_) | Name::Checkpoint { .. } | Name::QuorumState);
            if is_of_log || name == METADATA_PARTITION_DIR {
                return Vec::new();
            }
            if name.to_ascii_lowercase().ends_with(".json") && !name.starts_with('.') {
                reports.push(entry.path());
            }
        }
        reports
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
