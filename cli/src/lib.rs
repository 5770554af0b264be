//! The program `kraftlog`, which inspects, backs up, and rescues the metadata of an Apache Kafka cluster.
//!
//! This crate has no types for other programs. `kraftlog --help` lists the commands. To do in a program what a command does, use a library:
//!
//! | crate | begin with |
//! | --- | --- |
//! | `kraftlog` | `Member` to run a node; `offline::Directory` to read a directory |
//! | `kraftlog-backup` | `Store` to write backups; `Reader` to read them |
//! | `kraftlog-replica` | `Observer` to follow a running cluster |
//!
//! The program parses and prints, and the libraries decide. Each folder of its source imports only from those after it: `commands`, `views`,
//! `options`, `base`.
#![forbid(unsafe_code)]

mod base;
mod commands;
mod options;
mod views;

#[cfg(fuzzing)]
#[doc(hidden)]
pub use commands::dump_for_fuzzing;

use base::command_line::{self, exit_codes};
use base::exit::Exit;
use base::output::{self, Output, OutputFormat};
use clap::{CommandFactory, Parser};
use commands::Command;
use std::process::ExitCode;

const AFTER_HELP: &str = "Environment:\n  KRAFTLOG_IO  The back end: auto (default), portable, or uring\n\n\
                          The manual begins with README.md, in the archive or in /usr/share/doc/kraftlog.";

/// Inspects, backs up, and rescues the metadata of an Apache Kafka cluster in KRaft mode. Needs no JVM.
#[derive(Parser)]
#[command(name = "kraftlog", version, args_override_self = true)]
#[command(after_help = AFTER_HELP, after_long_help = format!("{}\n\n{AFTER_HELP}", exit_codes::USUAL))]
#[command(mut_subcommands = exit_codes::add_to_help)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    /// Format of the result.
    #[arg(long, global = true, value_enum, default_value_t = OutputFormat::Human, value_name = "FORMAT")]
    output: OutputFormat,
}

/// Runs the command line of this process. It is only for the binary, and no part of the promised API.
#[doc(hidden)]
pub fn run() -> ExitCode {
    base::signals::survive_file_size_limit();

    let (cli, arguments) =
        match command_line::parse::<Cli>(std::env::args_os().collect(), commands::usage_sentence) {
            Ok(parsed) => parsed,
            Err(exit) => return exit.into(),
        };

    let mut out = Output::new(cli.output);
    let result = cli.command.run(Cli::command, &mut out).and_then(|exit| exit.after(out.flush()));

    // A mistake in a file that the user has typed may be the reason.
    let suspects = || [arguments.suspects(), cli.command.suspects()].concat();
    match result {
        Ok(Exit::SOUND) => Exit::SOUND.into(),
        Ok(exit) => {
            for line in suspects() {
                output::say(format_args!("note: {line}"));
            }
            exit.into()
        }
        Err(failure) => {
            let line = failure.value.as_deref().and_then(|value| arguments.line_with(value));
            let failure = failure.with(line.map(|line| format!("in {line}"))).with(suspects());

            output::report(&failure, out.is_json());
            failure.exit.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group_of_the_help() {
        let program = Cli::command();

        for command in program.get_subcommands().filter(|command| !command.is_hide_set()) {
            let name = command.get_name();
            let groups = command_line::overview::TASKS.iter().filter(|(_, names)| names.contains(&name));
            assert_eq!(groups.count(), 1, "{name}");
        }
    }
}
