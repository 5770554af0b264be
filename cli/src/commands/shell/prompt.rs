//! Reads commands from a terminal or a script. The history is not stored.

use super::completion::Completion;
use super::session::Session;
use crate::base::exit::{Exit, Failure};
use crate::base::output::say;
use kraftlog_core::internal::SavedText;
use rustyline::error::ReadlineError;
use rustyline::history::DefaultHistory;
use rustyline::{CompletionType, Config, Editor};
use std::fmt::Display;
use std::io::{self, BufRead, IsTerminal, Read};
use std::rc::Rc;
use std::sync::Arc;

const LINE_BYTES_MAX: usize = 1 << 20;

/// Runs commands until `exit` or the end of the input. In a terminal, a failed command does not change the exit status.
pub(crate) fn read_commands(session: Session<'_>) -> Result<Exit, Failure> {
    if io::stdin().is_terminal() && io::stdout().is_terminal() { terminal(session) } else { script(session) }
}

fn script(mut session: Session<'_>) -> Result<Exit, Failure> {
    while !session.has_ended {
        let mut bytes = Vec::new();
        match io::stdin()
            .lock()
            .take(LINE_BYTES_MAX as u64)
            .read_until(b'\n', &mut bytes)
            .map_err(unreadable)?
        {
            0 => break,
            LINE_BYTES_MAX => return Err(unreadable("a line must be shorter than 1 MiB")),
            _ => {
                let line = SavedText::decode(&bytes).tolerant().map_err(unreadable)?;
                session.run_typed(line.trim_end_matches(['\r', '\n']))?;
            }
        }
    }
    Ok(session.exit)
}

fn terminal(mut session: Session<'_>) -> Result<Exit, Failure> {
    let config = Config::builder().completion_type(CompletionType::List).auto_add_history(true).build();
    let mut editor = Editor::<Completion<'_>, DefaultHistory>::with_config(config).map_err(unreadable)?;
    signal_hook::flag::register(signal_hook::consts::SIGINT, Arc::clone(&session.interrupted))
        .map_err(unreadable)?;

    say("`help` lists the commands, Tab completes names, and Ctrl-D leaves the shell.");
    while !session.has_ended {
        editor.set_helper(Some(Completion(Rc::clone(&session.current))));
        match editor.readline(">> ") {
            Ok(text) => {
                session.width = editor.dimensions().map_or(0, |(columns, _)| columns.into());
                // Pasted text can have several lines.
                text.lines().try_for_each(|text| session.run_typed(text))?;
            }
            Err(ReadlineError::Interrupted) => {}
            Err(ReadlineError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
                say("this line is not UTF-8; set the terminal to UTF-8, and type it again");
            }
            Err(ReadlineError::Eof) => break,
            Err(error) => return Err(unreadable(error)),
        }
    }
    Ok(Exit::SOUND)
}

fn unreadable(cause: impl Display) -> Failure {
    Failure::new(Exit::IO, "IoError", format!("could not read a command from standard input: {cause}"))
}
