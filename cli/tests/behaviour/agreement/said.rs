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

    /// The lines of its output; of a line with JSON, the strings among its values.
    pub(super) fn texts(&self) -> Vec<String> {
        let mut texts = Vec::new();
        for line in self.out.lines().chain(self.err.lines()) {
            add_strings(serde_json::from_str(line).unwrap_or_else(|_| line.into()), &mut texts);
        }
        texts
    }

    pub(super) fn has(&self, text: &str) -> bool {
        self.out.contains(text) || self.err.contains(text)
    }
}

fn add_strings(value: Value, texts: &mut Vec<String>) {
    match value {
        Value::String(text) => texts.push(text),
        Value::Array(all) => all.into_iter().for_each(|value| add_strings(value, texts)),
        Value::Object(all) => all.into_iter().for_each(|(_, value)| add_strings(value, texts)),
        _ => {}
    }
}
