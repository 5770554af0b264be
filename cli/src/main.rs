//! The `kraftlog` binary: see `kraftlog --help`.
#![forbid(unsafe_code)]

mod args;
#[cfg_attr(not(feature = "backup"), path = "no_backup.rs")]
mod backup;
mod bench;
mod commands;
mod demo;
mod dump;
mod exit;
mod history;
mod input;
mod left_out;
mod log_report;
mod log_section;
#[cfg(feature = "observe")]
mod observe;
mod output;
mod restore;
#[cfg(feature = "observe")]
mod revert;
mod secrets;
mod shell;
mod signals;
mod state;
mod survey_section;
mod temporary_dir;
mod verify;

use args::{Cli, Command};
use clap::CommandFactory;
use exit::{Exit, Failure};
use output::Output;
use std::process::ExitCode;

fn main() -> ExitCode {
    let cli = match args::parse(std::env::args_os()) {
        Ok(cli) => cli,
        Err(exit) => return exit.into(),
    };
    let mut out = Output::new(cli.output);
    let run = run(&cli.command, &mut out).and_then(|exit| out.flush().map(|()| exit));
    match run {
        Ok(exit) => {
            if exit != Exit::SOUND {
                cli.suspects(None).iter().for_each(|line| output::say(format_args!("note: {line}")));
            }
            exit.into()
        }
        Err(failure) => {
            let suspects = cli.suspects(failure.value.as_deref());
            let failure = failure.with(suspects);
            output::report(&failure, out.is_json());
            failure.exit.into()
        }
    }
}

fn run(command: &Command, out: &mut Output) -> Result<Exit, Failure> {
    match command {
        Command::Info(args) => commands::info::run(args, out),
        Command::Format(args) => commands::format::run(args, out),
        Command::VersionMapping(args) => commands::version_mapping::run(args, out),
        Command::FeatureDependencies(args) => commands::feature_dependencies::run(args, out),
        Command::RandomUuid => commands::random_uuid::run(out),
        Command::CheckStart(args) => commands::check_start::run(args, out),
        Command::Verify(args) => commands::verify::run(args, out),
        Command::Repair(args) => commands::repair::run(args, out),
        Command::Dump(args) => commands::dump::run(args, out),
        Command::Shell(args) => commands::shell::run(args, out),
        Command::Diff(args) => commands::diff::run(args, out),
        Command::History(args) => commands::history::run(args, out),
        #[cfg(feature = "observe")]
        Command::Revert(args) => commands::revert::run(args, out),
        Command::Restore(args) => commands::restore::run(args, out),
        #[cfg(feature = "observe")]
        Command::Observe(args) => commands::observe::run(args, out),
        #[cfg(feature = "backup")]
        Command::Backup(args) => commands::backup::run(args, out),
        Command::Bench(args) => commands::bench::run(args, out),
        Command::Demo(args) => commands::demo::run(args, out),
        Command::Completions(args) => commands::manual::completions(args, &Cli::command(), out),
        Command::Man(args) => commands::manual::man(args, Cli::command(), out),
        Command::DemoChild(args) => commands::demo::run_child(args),
    }
}
