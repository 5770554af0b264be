//! The sentences of `kafka-storage` for mistakes on the command line.

use super::files::Arguments;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use std::ffi::OsString;

/// The text of `kafka-storage` for the same mistake, if it has one.
pub(super) fn kafka_sentence(
    command: &clap::Command,
    name: Option<&str>,
    args: &Arguments,
    error: &clap::Error,
) -> Option<String> {
    // clap gives the name as in the usage text: `--cluster-id <ID>`.
    let argument = |kind: ContextKind| -> Option<String> {
        let text = match error.get(kind)? {
            ContextValue::String(text) => text.clone(),
            ContextValue::Strings(texts) => {
                // Kafka names the last of its required options first.
                texts.iter().find(|t| t.starts_with("--cluster-id")).or(texts.first())?.clone()
            }
            _ => return None,
        };
        let long = text.split([' ', '=']).next()?.trim_start_matches("--").to_owned();
        let short = command
            .find_subcommand(name?)?
            .get_arguments()
            .find(|arg| arg.get_long() == Some(long.as_str()))
            .and_then(clap::Arg::get_short);
        Some(match short {
            Some(short) => format!("--{long}/-{short}"),
            None => format!("--{long}"),
        })
    };
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => Some(text.clone()),
        _ => None,
    };
    match error.kind() {
        ErrorKind::MissingSubcommand | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            Some("too few arguments".to_owned())
        }
        ErrorKind::InvalidSubcommand => Some(format!(
            "invalid choice: {} (choose from {})",
            shown(args, &text(ContextKind::InvalidSubcommand)?),
            choices(command)
        )),
        ErrorKind::MissingRequiredArgument => {
            let name = argument(ContextKind::InvalidArg)?;
            let tip = match name.starts_with("--cluster-id") {
                true => {
                    "\n\n  tip: all nodes of a cluster need the same id; `kraftlog random-uuid` prints a new one"
                }
                false => "",
            };
            Some(format!("argument {name} is required{tip}"))
        }
        ErrorKind::InvalidValue if text(ContextKind::InvalidValue).is_none_or(|value| value.is_empty()) => {
            Some(format!("argument {}: expected one argument", argument(ContextKind::InvalidArg)?))
        }
        ErrorKind::UnknownArgument => {
            Some(format!("unrecognized arguments: {}", shown(args, &text(ContextKind::InvalidArg)?)))
        }
        ErrorKind::ArgumentConflict => {
            let mut late = argument(ContextKind::InvalidArg)?;
            let mut early = argument(ContextKind::PriorArg)?;
            // Kafka names first the one that comes later on the command line.
            if last_place(args, &late) < last_place(args, &early) {
                std::mem::swap(&mut late, &mut early);
            }
            Some(format!("argument {late}: not allowed with argument {early}"))
        }
        _ => None,
    }
}

/// An argument in quotes, or only its position if the command line has passwords.
fn shown(args: &Arguments, text: &str) -> String {
    // clap gives an unknown option without its value.
    let is_it = |arg: &OsString| {
        let arg = arg.to_string_lossy();
        arg == text || arg.split('=').next() == Some(text)
    };
    let index = args.values.iter().rposition(is_it);
    if args.values.iter().any(|arg| arg.to_string_lossy().contains("SCRAM-")) {
        let place = index.map_or_else(|| "argument".to_owned(), |index| args.place(index));
        return format!("{place} (not shown, because it may contain a password)");
    }
    let line = index.and_then(|index| args.line(index)).map(|line| format!(" in {line}"));
    format!("'{}'{}", text.escape_debug(), line.unwrap_or_default())
}

/// Position of the last use of an option, given as `--long/-s`.
fn last_place(args: &Arguments, option: &str) -> Option<usize> {
    let names: Vec<&str> = option.split('/').collect();
    args.values.iter().rposition(|arg| {
        let name = arg.to_str().and_then(|arg| arg.split('=').next()).unwrap_or_default();
        names.contains(&name)
    })
}

fn choices(command: &clap::Command) -> String {
    let names = command
        .get_subcommands()
        .filter(|c| !c.is_hide_set() && c.get_name() != "help")
        .map(|c| format!("'{}'", c.get_name()));
    names.collect::<Vec<_>>().join(", ")
}
