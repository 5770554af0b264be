//! `shell`: shows the state of a cluster as the tree of kafka-metadata-shell.

use crate::exit::{Exit, Failure};
use crate::output::Output;
use crate::secrets::Secrets;
use crate::shell::{Line, Session, read_commands};
use crate::state::load::load;
use crate::state::point::{self, Point};
use crate::state::tree::Node;
use clap::Args;
use std::ffi::OsString;
use std::path::Path;

#[derive(Args)]
#[command(after_help = point::HELP)]
pub(crate) struct ShellArgs {
    /// A log directory, its __cluster_metadata-0, or a snapshot.
    #[arg(value_name = "DIR|FILE", required_unless_present = "snapshot")]
    path: Option<OsString>,
    /// One command with its arguments: cat, find, help, ls, man, tree. Without it, commands are read from standard input.
    command: Vec<OsString>,
    /// Instead of DIR|FILE, as for kafka-metadata-shell.
    #[arg(long, short, value_name = "FILE")]
    snapshot: Option<OsString>,
    /// Show the state at this point instead of the end of the log.
    #[arg(long, value_name = "OFFSET|TIME")]
    at: Option<Point>,
    /// Also print passwords and keys.
    #[arg(long)]
    show_secrets: bool,
}

pub(crate) fn run(args: &ShellArgs, out: &mut Output) -> Result<Exit, Failure> {
    // With --snapshot, the first positional argument belongs to the command.
    let mut words = args.snapshot.iter().chain(&args.path).chain(&args.command);
    let path = words.next().expect("one of the two arguments is required");
    let line = Line::of(words.map(|word| word.to_string_lossy().into_owned()).collect())?;
    let image = load(Path::new(path), args.at)?;
    let mut session = Session::new(Node::root(&image, Secrets::shown_if(args.show_secrets)), out);
    match line {
        Some(line) => session.run(line).map(|()| session.exit),
        None => read_commands(session),
    }
}
