//! Why a file is not the saved output of `kraftlog info`.

use crate::offline::SurveyError;
use kraftlog_core::settings::FileFault;
use std::io;
use std::sync::Arc;

/// The survey of a broker needs about 500 bytes for each replica.
pub(super) const BYTES_MAX: u64 = 1 << 30;

/// Why a file is no report. The text follows the name of the file.
#[derive(Debug, Clone, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ReportError {
    /// It does not exist, or cannot be reached.
    #[error(transparent)]
    Io(Arc<io::Error>),
    #[error(transparent)]
    File(FileFault),
    #[error("it is larger than {} GiB", BYTES_MAX >> 30)]
    TooLarge,
    #[error(
        "it is not a report: {text}. Save the standard output of `kraftlog info -c FILE --partitions --output json`; on a node that is no broker, leave out --partitions"
    )]
    Syntax { text: String },
    #[error("`kraftlog info` found no metadata log on that machine{}", problem.as_ref().map_or(String::new(), |text| format!(": {text}")))]
    NoLog { problem: Option<String> },
    #[error("it has a control character in a name")]
    ControlCharacter,
    #[error("it has the offset or epoch {number}")]
    NegativeNumber { number: i64 },
    #[error(transparent)]
    Survey(#[from] SurveyError),
}
