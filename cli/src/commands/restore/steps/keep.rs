//! Commands that keep files for the operator.
//!
//! None of them overwrites a file, also if it is repeated, or if one of its variables is not set.

use super::situation::Situation;
use kraftlog_codecs::names::{META_PROPERTIES, METADATA_PARTITION_DIR};

/// Sets the variable of [`save`].
pub(crate) const SET_SAVE_IN: &str = "SAVE_IN=/PATH/OUTSIDE/OF/log.dirs";
/// Explains it.
pub(crate) const ABOUT_SAVE_IN: &str = "Set SAVE_IN to a directory outside of log.dirs with enough free space. Each run creates a new folder there.";

/// Copies `files`, a word of the shell, into a new folder whose name begins with `name`.
pub(crate) fn save(files: &str, name: &str) -> String {
    format!(r#"cp -rp {files} "$(mktemp -d "${{SAVE_IN:?}}/{name}-XXXXXX")""#)
}

/// Copies a file to a new name beside it. The path is a word of the shell.
pub(crate) fn copy_beside(file: &str) -> String {
    format!(r#"cp -p {file} "$(mktemp {file}.old-XXXXXX)""#)
}

/// Succeeds if the `meta.properties` in `dir` has this node id. Both are words of the shell. The machine may not have kraftlog.
///
/// As in Kafka, a line may end with CR, `:` or a blank may follow a key, the last line with a key counts, and a file of version 0 or
/// without a version has `broker.id`.
fn belongs_to(id: &str, dir: &str) -> String {
    let program = r#"{v[$1]=$2} END {n=v[v["version"]+0 ? "node.id" : "broker.id"]; exit (n=="" || n!=id)}"#;
    format!(r"tr '\r\f:=' '\n   ' < {dir}/{META_PROPERTIES} | awk -v id={id} '{program}'")
}

impl Situation<'_> {
    /// Where another node keeps its old metadata log, from its log directory.
    ///
    /// Kafka ignores a folder in this place, but not in the log directory itself. It is on the same disk, and the user of Kafka can
    /// write there. The name is the same in each plan for one copy, so a repeated command does not take away the new log.
    fn folder_of_old_log(&self) -> String {
        format!("{METADATA_PARTITION_DIR}/kraftlog.before-restore-{}-{}", self.epoch, self.end)
    }

    /// Moves the metadata log of a log directory away, but only if it belongs to this node. Both are words of the shell. With the
    /// identity in it, the folder is a copy that `--from` accepts. If it moves nothing, it says so and fails.
    pub(crate) fn set_log_aside(&self, id: &str, dir: &str) -> String {
        let folder = self.folder_of_old_log();
        format!(
            "{} && (cd {dir} && OLD={folder} && mkdir $OLD && chmod o= $OLD && cp -p {META_PROPERTIES} $OLD \
             && find {METADATA_PARTITION_DIR}/ -maxdepth 1 ! -type d -exec mv -t $OLD {{}} + && ls $OLD | grep -qvx {META_PROPERTIES}) \
             || {{ echo The log of node {id} was not moved. >&2; false; }}",
            belongs_to(id, dir)
        )
    }

    /// Explains [`set_log_aside`](Self::set_log_aside).
    pub(crate) fn about_log_aside(&self) -> String {
        format!(
            "The old files stay in {}, which Kafka ignores. The command says so if it moves nothing: the directory has no log, or belongs to another node, or this folder exists. Rename the folder first if it is from an earlier restore.",
            self.folder_of_old_log()
        )
    }
}
