//! Replaces `@FILE` with the lines of the file, and remembers where each argument is from.
//!
//! The files hold passwords, so no text of this module repeats a line.

use kraftlog_core::internal::{UnreadableFile, read_text};
use std::ffi::OsString;

/// Largest number of suspect lines that are reported.
const SUSPECTS_MAX: usize = 10;

/// The arguments of the process.
pub(crate) struct Arguments {
    pub(super) values: Vec<OsString>,
    /// For each value: its position on the command line, and its line if it is from a file.
    origins: Vec<(usize, Option<usize>)>,
    typed: Vec<OsString>,
}

impl Arguments {
    /// Reads the files, if `with_files`. Empty lines are skipped.
    pub(super) fn new(typed: Vec<OsString>, with_files: bool) -> Result<Arguments, UnreadableFile> {
        let mut values = Vec::new();
        let mut origins = Vec::new();
        for (position, arg) in typed.iter().enumerate() {
            let Some(path) = file_of(arg).filter(|_| with_files) else {
                values.push(arg.clone());
                origins.push((position, None));
                continue;
            };
            let text = read_text(path.as_ref())?;
            let lines = text.lines().flat_map(|line| line.split('\r'));
            for (line, number) in lines.zip(1..).filter(|(line, _)| !line.trim().is_empty()) {
                values.push(line.into());
                origins.push((position, Some(number)));
            }
        }
        Ok(Arguments { values, origins, typed })
    }

    /// `FILE, line N`, if the value at this index is from a file.
    pub(super) fn line(&self, index: usize) -> Option<String> {
        let (position, line) = self.origins[index];
        Some(format!("{}, line {}", file_of(&self.typed[position])?, line?))
    }

    /// The line with this value of an option, which may follow the option in the same line.
    pub(crate) fn line_with(&self, value: &str) -> Option<String> {
        let has_value = |arg: &str| {
            arg == value
                || (arg.starts_with('-')
                    && [arg.get(2..), arg.split_once('=').map(|(_, rest)| rest)].contains(&Some(value)))
        };
        self.line(self.values.iter().rposition(|arg| arg.to_str().is_some_and(has_value))?)
    }

    /// Where the user finds the value at this index.
    pub(super) fn place(&self, index: usize) -> String {
        self.line(index).unwrap_or_else(|| format!("argument {}", self.origins[index].0))
    }

    /// The lines that are written as for a shell. Some of them are accepted, so this only explains a failure.
    pub(crate) fn suspects(&self) -> Vec<String> {
        let suspect = |(index, value): (usize, &OsString)| {
            let mistake = mistake(value.to_str()?)?;
            Some(format!("{}: {mistake}", self.line(index)?))
        };
        self.values.iter().enumerate().filter_map(suspect).take(SUSPECTS_MAX).collect()
    }
}

fn file_of(arg: &OsString) -> Option<&str> {
    arg.to_str()?.strip_prefix('@')
}

fn mistake(line: &str) -> Option<&'static str> {
    let (option, value) =
        if line.starts_with('-') { line.split_once('=').unwrap_or((line, "")) } else { ("", line) };
    if option.trim_end().contains(char::is_whitespace) || line.contains(" --") || line.ends_with(" \\") {
        Some("write one argument per line: the option, then its value in the next line, or --option=value")
    } else if line.trim() != line {
        Some("the blank at the beginning or end of the line is a part of the argument; remove it")
    } else if value.starts_with(['"', '\'']) {
        Some("the quotes are a part of the argument; remove them")
    } else if line.starts_with('#') {
        Some("an argument file has no comments; remove the line")
    } else {
        None
    }
}
