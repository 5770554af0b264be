//! What a script says, and the parts of its text that its writer and its reader must agree on.

use super::super::fit::EarlierSettings;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The name of the script beside a restored log that ends the suspension of settings.
pub const SETTINGS_SCRIPT: &str = "kraftlog.settings.sh";

/// The JSON of a [`Header`] follows it.
pub(super) const HEADER_START: &str = "# kraftlog_restore ";
/// The lines of the topics are between these two.
pub(super) const LINES_START: &str = "cat <<'END_OF_TOPICS'";
pub(super) const LINES_END: &str = "END_OF_TOPICS";

/// What a script says.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SettingsScript {
    /// The cluster that was restored. A script of 0.1.1 does not tell it.
    pub cluster_id: Option<String>,
    /// The epoch of the restore. A script of 0.1.1 does not tell it.
    pub epoch: Option<i32>,
    /// The producer id with which the restore has ended. It is random, and so tells one restore from another. A script of 0.1.1 or 0.1.2
    /// does not tell it.
    pub next_producer_id: Option<i64>,
    /// True for the code of 0.1.2. If its call of `kraftlog revert` ends with status 2 or 3, it applies all lines without any check.
    pub has_unchecked_fallback: bool,
    /// The settings of each topic, by its name.
    pub topics: BTreeMap<String, EarlierSettings>,
}

/// Why a script cannot be used. No message quotes a line, because the file may be another one, with secrets.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ScriptError {
    #[error("it is not the script of a restore; name {SETTINGS_SCRIPT}, or a copy of it in UTF-8")]
    NoScript,
    #[error("it ends in the middle of its topics; copy it again")]
    Truncated,
    /// The first line has the number 1.
    #[error(
        "line {line} {fault}; a line is such as: --topic NAME --add-config KEY=VALUE,KEY=[A,B] --delete-config KEY,KEY"
    )]
    BadLine { line: usize, fault: &'static str },
    #[error("it does not tell its cluster; name the id of that cluster")]
    NoClusterId,
    #[error("it is of the cluster {cluster_id:?}; check the id")]
    OtherCluster { cluster_id: String },
    #[error(
        "it was written by the restore with epoch {epoch}, but the cluster, which is in epoch {cluster_epoch}, comes from another one; use the script beside the log of the cluster's last restore"
    )]
    OtherRestore { epoch: i32, cluster_epoch: i32 },
    #[error("its settings do not fit into the log; make the names and the values shorter")]
    TooLarge,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Header {
    pub(super) cluster_id: Option<String>,
    pub(super) epoch: i32,
    pub(super) next_producer_id: Option<i64>,
}

impl Header {
    pub(super) fn line(&self) -> String {
        let json = serde_json::to_string(self).expect("a text and numbers are valid JSON");
        format!("{HEADER_START}{json}")
    }
}

/// True for a word in which no shell, `xargs`, or `kafka-configs.sh` sees a special character.
pub(super) fn is_plain(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-+".contains(&byte))
}
