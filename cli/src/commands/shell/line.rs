//! The commands of the shell and their arguments.

use crate::base::exit::Failure;
use crate::base::quoting::printable;
use clap::{CommandFactory, Parser};

/// A command.
#[derive(Parser)]
#[command(multicall = true, disable_help_subcommand = true, disable_help_flag = true)]
#[command(help_template = "{all-args}\n\nPaths can contain *, ?, and {a,b}. Tab completes names.")]
pub(crate) enum Line {
    /// Show the content of files.
    Cat {
        #[arg(required = true, allow_hyphen_values = true)]
        paths: Vec<String>,
    },
    /// Change the current directory.
    Cd {
        #[arg(default_value = "/", allow_hyphen_values = true)]
        path: String,
    },
    /// Leave the shell.
    #[command(alias = "quit")]
    Exit,
    /// List all paths below directories.
    Find {
        #[arg(default_value = ".", allow_hyphen_values = true)]
        paths: Vec<String>,
    },
    /// List the commands.
    Help,
    /// Show the last commands.
    History { count: Option<usize> },
    /// List directories.
    Ls {
        #[arg(default_value = ".", allow_hyphen_values = true)]
        paths: Vec<String>,
    },
    /// Show the arguments of a command.
    Man { command: String },
    /// Show the current directory.
    Pwd,
    /// Show all names and contents below directories.
    Tree {
        #[arg(default_value = ".", allow_hyphen_values = true)]
        paths: Vec<String>,
    },
}

impl Line {
    /// The command of these words, if there are any.
    pub(crate) fn of(words: Vec<String>) -> Result<Option<Line>, Failure> {
        let Some(name) = words.first() else { return Ok(None) };
        Line::manual(name)?;
        Line::try_parse_from(words).map(Some).map_err(|error| Failure::usage(error.to_string().trim_end()))
    }

    /// The command of a line with the quotes of a POSIX shell.
    pub(super) fn typed(text: &str) -> Result<Option<Line>, Failure> {
        Line::of(
            shlex::split(text)
                .ok_or_else(|| Failure::usage("the line ends inside quotes or after a backslash"))?,
        )
    }

    /// The help text of a command.
    pub(crate) fn manual(name: &str) -> Result<String, Failure> {
        let help = Line::command()
            .find_subcommand(name)
            .map(|command| command.clone().disable_help_flag(true).render_help());
        let unknown =
            || Failure::usage(format!("unknown command {}; `help` lists the commands", printable(name)));
        help.map(|help| help.to_string()).ok_or_else(unknown)
    }
}
