//! `shell`: shows the state of a cluster as the tree of kafka-metadata-shell.
//!
//! `prompt` reads its commands, `line` parses them, `place` resolves their paths, and `session` runs them.

mod completion;
mod line;
mod place;
mod prompt;
mod session;

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::base::quoting::quote_path;
use crate::options::point::{self, Point};
use crate::options::secrets::SecretArgs;
use crate::options::source::{Purpose, ReadArgs};
use crate::options::threads::Threads;
use crate::views::state::load::{load, require_whole};
use crate::views::state::tree::Node;
use clap::Args;
use line::Line;
use prompt::read_commands;
use session::Session;
use std::ffi::OsString;
use std::path::Path;

const JSON: &str = "With --output json, each line is one object. cat and tree print `path` and `value` for each file. ls and find print \
    `path` and `directory`, which is true or false.";

#[derive(Args)]
#[command(after_help = point::HELP, after_long_help = format!("{}\n\n{JSON}", point::long_help()))]
pub(crate) struct ShellArgs {
    /// A log directory, its __cluster_metadata-0, a snapshot, a backup, or a store.
    ///
    /// Of a directory, the shell reads the newest snapshot and the log after it. A single file can also be a segment that begins at offset 0.
    /// If its name is not that of a segment or a snapshot, its first batch decides what it is. A node that has never run has no log yet: name
    /// its bootstrap.checkpoint or its zero checkpoint.
    #[arg(value_name = "DIR|FILE", required_unless_present = "snapshot")]
    path: Option<OsString>,
    /// One command with its arguments: cat, find, help, ls, man, tree. Without it, commands are read from standard input.
    ///
    /// The command `help` lists all commands. A path can contain the wildcards *, ?, and {a,b}. If a name contains a slash, write ? in the
    /// place of that slash. In a terminal, Tab completes names, Ctrl-C ends the running command, and Ctrl-D ends the shell.
    command: Vec<OsString>,
    /// Instead of DIR|FILE, as for the kafka-metadata-shell of Apache Kafka and of Confluent.
    #[arg(long, short, visible_alias = "directory", value_name = "DIR|FILE")]
    snapshot: Option<OsString>,
    /// Show the state at this point instead of the end of the log.
    ///
    /// `cat /image/provenance` shows the offset of the last record in that state.
    #[arg(long, value_name = "OFFSET|TIME")]
    at: Option<Point>,
    #[command(flatten)]
    secrets: SecretArgs,
    #[command(flatten)]
    threads: Threads,
    #[command(flatten)]
    read: ReadArgs,
}

pub(crate) fn run(args: &ShellArgs, out: &mut Output) -> Result<Exit, Failure> {
    // With --snapshot, the first positional argument belongs to the command.
    let mut words = args.snapshot.iter().chain(&args.path).chain(&args.command);
    let path = words.next().expect("one of the two arguments is required");
    let words: Vec<_> = words.map(|word| word.to_string_lossy().into_owned()).collect();
    refuse_second_path(Path::new(path), &words)?;
    let line = Line::of(words)?;

    // The unpacked files of a backup are removed before the prompt.
    let opened = args.read.open(&[path.into()], args.at, Purpose::Show)?;
    let state = load(&opened.sources[0], args.at, args.threads)?;
    drop(opened);

    let exit = {
        let mut session = Session::new(Node::root(&state.image, args.secrets.get()), out);
        match line {
            Some(line) => session.run(line).map(|()| session.exit)?,
            None => read_commands(session)?,
        }
    };

    exit.after(out.flush())?;
    require_whole(state.damaged_end()).map(|()| exit)
}

/// A pattern such as `*.log` puts its second file in the place of the command.
fn refuse_second_path(first: &Path, words: &[String]) -> Result<(), Failure> {
    let Some(second) = words.first().filter(|word| Line::manual(word).is_err() && Path::new(word).exists())
    else {
        return Ok(());
    };

    let sentence = format!(
        "the shell reads one file or one directory, but {} follows {}; name only one",
        quote_path(Path::new(second)),
        quote_path(first)
    );
    let all = first.is_file().then(|| {
        format!(
            "for the newest state in these files, run: kraftlog shell {}",
            quote_path(&kraftlog_io::disk::parent(first))
        )
    });
    Err(Failure::usage(sentence).with(all))
}
