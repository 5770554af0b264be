//! `completions` and `man`: what a shell and `man` need to know about the command line.

use crate::base::exit::{Exit, Failure, next_step};
use crate::base::output::Output;
use clap::{Args, Command};
use clap_complete::Shell;
use serde::Serialize;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct CompletionsArgs {
    /// The shell that will read the script.
    shell: Shell,
}

#[derive(Args)]
pub(crate) struct ManArgs {
    /// The directory for the pages, for example /usr/local/share/man/man1. Older pages of kraftlog are replaced.
    dir: PathBuf,
}

#[derive(Serialize)]
struct ScriptView<'a> {
    shell: String,
    script: &'a str,
}

#[derive(Serialize)]
struct PagesView {
    dir: String,
}

pub(crate) fn completions(args: &CompletionsArgs, cli: &Command, out: &mut Output) -> Result<Exit, Failure> {
    // The generators would offer hidden commands, too.
    let visible = cli.get_subcommands().filter(|command| !command.is_hide_set());
    let mut offered = Command::new("kraftlog")
        .version(env!("CARGO_PKG_VERSION"))
        .args(cli.get_arguments())
        .subcommands(visible);
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut offered, cli.get_name(), &mut script);
    let script = String::from_utf8_lossy(&script);
    out.line(script.trim_end())?;
    out.object(&ScriptView { shell: args.shell.to_string(), script: &script })?;
    Ok(Exit::SOUND)
}

pub(crate) fn man(args: &ManArgs, cli: Command, out: &mut Output) -> Result<Exit, Failure> {
    let dir = args.dir.display();
    std::fs::create_dir_all(&args.dir).and_then(|()| clap_mangen::generate_to(cli, &args.dir)).map_err(
        |error| {
            Failure::new(Exit::IO, "IoError", format!("could not write the man pages to {dir}: {error}"))
                .with(next_step(&error))
        },
    )?;
    out.line(format_args!("Wrote the man pages to {dir}."))?;
    out.object(&PagesView { dir: dir.to_string() })?;
    Ok(Exit::SOUND)
}
