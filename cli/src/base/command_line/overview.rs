//! The help of the program itself, with its commands in groups by task. clap has only one list of commands.

use crate::base::command_line::left_out;
use clap::Command;
use clap::builder::StyledStr;
use std::fmt::Write;

/// A build may lack some of these commands.
pub(crate) const TASKS: [(&str, &[&str]); 5] = [
    ("Look at a cluster's metadata", &["info", "shell", "history", "diff", "dump"]),
    ("Be prepared", &["observe", "backup", "verify"]),
    ("Rescue", &["check-start", "repair", "revert", "restore"]),
    ("Set up a node", &["format", "random-uuid", "version-mapping", "feature-dependencies", "bench"]),
    ("About this program", &["demo", "completions", "man", "help"]),
];

/// Gives `program` the help with groups.
pub(super) fn by_task(program: Command) -> Command {
    let header = *program.get_styles().get_header();
    let help = Command::new("help").about("Print this message, or the help of a command");

    let mut template = StyledStr::new();
    // A `StyledStr` takes every write.
    let _ = writeln!(
        template,
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{header}Commands:{header:#}"
    );

    // A script finds the commands in the lines that begin with two spaces, from "Commands:" to the next empty line.
    for (task, names) in TASKS {
        let commands = names.iter().filter_map(|name| match *name {
            "help" => Some(&help),
            name => program.find_subcommand(name),
        });
        let _ =
            writeln!(template, " {header}{task}{header:#}\n{}", list(commands).ansi().to_string().trim_end());
    }

    let _ = write!(template, "\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    if let Some(note) = left_out::note_for_help() {
        let _ = write!(template, "\n\n{note}");
    }
    program.help_template(template)
}

/// The commands in this order, aligned and wrapped by clap.
fn list<'a>(commands: impl Iterator<Item = &'a Command>) -> StyledStr {
    let rows = commands.enumerate().map(|(place, command)| command.clone().display_order(place));
    Command::new("")
        .disable_help_subcommand(true)
        .subcommands(rows)
        .help_template("{subcommands}")
        .render_help()
}
