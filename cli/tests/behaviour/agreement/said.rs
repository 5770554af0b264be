//! One run of the binary.

use crate::support::Ran;
use serde_json::Value;
use std::path::Path;
use std::process::{Command, Stdio};

/// The output of a command.
pub(super) struct Said {
    pub(super) command: String,
    pub(super) code: i32,
    /// The first line of standard output, if it is JSON.
    pub(super) json: Value,
    pub(super) out: String,
    pub(super) err: String,
}

impl Said {
    /// Runs `command` with these arguments in the directory `root`.
    pub(super) fn of(mut command: Command, root: &Path, args: &[&str]) -> Said {
        command.args(args).current_dir(root).env("KRAFTLOG_IO", "portable").stdin(Stdio::null());
        let Ran { code, out, err } = command.output().unwrap().into();

        let json = serde_json::from_str(out.lines().next().unwrap_or_default()).unwrap_or_default();
        let command = args.join(" ").replace(root.join("").to_str().unwrap(), "");
        Said { command, code, json, out, err }
    }

    pub(super) fn has(&self, text: &str) -> bool {
        self.out.contains(text) || self.err.contains(text)
    }
}
