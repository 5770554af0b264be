//! Parses the command line, and prints help and usage errors.
//!
//! The five commands of `kafka-storage` have its options and rules: `--opt value`, `--opt=value`, or
//! `-o value`; the last value of a repeated option is used; `@file` is replaced by the lines of the file;
//! a unique beginning of an option is enough.
//! Their usage errors have Kafka's text and exit status 1. Those of the other commands have the text of
//! clap and exit status 2.
//!
//! `overview` has the groups of `--help`, `exit_codes` its last section, and `left_out` what a build without all commands says.

pub(crate) mod exit_codes;
mod files;
mod kafka_usage;
pub(crate) mod left_out;
pub(crate) mod overview;

use super::exit::{Exit, Failure};
use super::output::{report, say};
use clap::error::ErrorKind;
use clap::{Command, Parser};
use files::Arguments;
use kafka_usage::kafka_sentence;
use std::ffi::OsString;

/// The commands of `kafka-storage`. Their usage errors have Kafka's texts.
const KAFKA_COMMANDS: [&str; 5] =
    ["info", "format", "version-mapping", "feature-dependencies", "random-uuid"];

/// The text for a usage error of the command with this name, if it has one of its own.
type OwnSentence = fn(&str, &clap::Error) -> Option<String>;

/// Parses the command line. Prints help, version, and usage errors.
///
/// # Errors
/// The exit status of the process, if there is no command to run.
pub(crate) fn parse<P: Parser>(
    typed: Vec<OsString>,
    own_sentence: OwnSentence,
) -> Result<(P, Arguments), Exit> {
    let of_kafka = command_name(&typed).is_some_and(|name| kafka_command(name).is_some());
    let args = Arguments::new(typed, of_kafka).map_err(|error| {
        say(format_args!("could not read the argument file {error}"));
        Exit::FINDINGS
    })?;

    let mut program = overview::by_task(P::command()).infer_long_args(of_kafka);
    let error =
        match program.try_get_matches_from_mut(&args.values).and_then(|found| P::from_arg_matches(&found)) {
            Ok(parsed) => return Ok((parsed, args)),
            Err(error) => error,
        };
    if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
        return Err(print_help(&error, of_kafka));
    }

    let lacks_command = matches!(
        error.kind(),
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
            | ErrorKind::MissingSubcommand
            | ErrorKind::InvalidSubcommand
    );
    let (exit, name, sentence) = if of_kafka || lacks_command {
        let name = args.values.iter().find_map(kafka_command);
        (Exit::FINDINGS, name, kafka_sentence(&program, name, &args, &error))
    } else {
        let name = command_name(&args.values).and_then(|name| name.to_str());
        (Exit::USAGE, name, name.and_then(|name| own_sentence(name, &error)))
    };

    // Writing to a closed standard error is not a reason to change the exit status.
    let _ = match (sentence, name.and_then(|name| program.find_subcommand_mut(name))) {
        (Some(sentence), Some(command)) => Command::error(command, error.kind(), sentence).print(),
        (Some(sentence), None) => P::command().error(error.kind(), sentence).print(),
        (None, _) => error.print(),
    };
    for note in left_out::note_for_error(&error).into_iter().chain(args.suspects()) {
        say(note);
    }
    Err(exit)
}

fn print_help(help: &clap::Error, of_kafka: bool) -> Exit {
    let Err(failure) = help.print().map_err(Failure::from) else { return Exit::SOUND };

    report(&failure, false);
    if of_kafka && failure.exit != Exit::SOUND { Exit::FINDINGS } else { failure.exit }
}

fn kafka_command(word: &OsString) -> Option<&'static str> {
    KAFKA_COMMANDS.into_iter().find(|known| word == known)
}

/// The first argument that is neither an option nor the value of one.
fn command_name(args: &[OsString]) -> Option<&OsString> {
    let mut args = args.iter().skip(1);
    loop {
        let arg = args.next()?;
        if arg == "--output" {
            // The only global option with a value.
            args.next();
        } else if !arg.as_encoded_bytes().starts_with(b"-") {
            return Some(arg);
        }
    }
}
