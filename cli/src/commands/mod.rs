//! The commands, one file or folder each: its arguments, its call of a library, and its printing. None imports another.

#[cfg(feature = "observe")]
mod backup;
mod bench;
mod check_start;
mod demo;
mod diff;
mod dump;
mod feature_dependencies;
mod format;
mod history;
mod info;
mod manual;
#[cfg(feature = "observe")]
mod observe;
mod random_uuid;
mod repair;
mod restore;
#[cfg(feature = "observe")]
mod revert;
mod shell;
mod verify;
mod version_mapping;

#[cfg(fuzzing)]
pub use dump::fuzzing::dump_for_fuzzing;

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::options::config;
use clap::Subcommand;
use std::path::PathBuf;

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Show the identity of a node, its metadata log, and problems with them.
    Info(info::InfoArgs),
    /// Format the log directories of a node before its first start.
    #[command(after_help = "@FILE is replaced by the lines of FILE: one argument per line, without quotes.")]
    Format(Box<format::FormatArgs>),
    /// Show the feature levels of a release.
    VersionMapping(version_mapping::VersionMappingArgs),
    /// Show which other features a feature level needs.
    FeatureDependencies(feature_dependencies::FeatureDependenciesArgs),
    /// Print a random id for a new cluster.
    RandomUuid,
    /// Show what a start of the node would find and do, and whether it would succeed. Run it as the user of the node.
    CheckStart(check_start::CheckStartArgs),
    /// Read every byte of metadata directories, and say what is wrong and whether their logs agree. Writes nothing.
    Verify(verify::VerifyArgs),
    /// Repair a metadata directory where that loses nothing, with an undo. Only prints a plan without --yes.
    Repair(repair::RepairArgs),
    /// Show the content of segments, snapshots, indexes, and the other files of a log directory.
    Dump(dump::DumpArgs),
    /// Explore the state of the cluster: topics, brokers, configs, and more. Also beside a running node.
    Shell(shell::ShellArgs),
    /// Show what differs between two snapshots or directories, or between two points of one log.
    Diff(diff::DiffArgs),
    /// Show each change of topics, configs, ACLs, quotas, and brokers, with its time and offset.
    History(history::HistoryArgs),
    /// Bring topics, configs, ACLs, and quotas of a running cluster back to an earlier state. Only prints a plan without --yes.
    #[cfg(feature = "observe")]
    Revert(Box<revert::RevertArgs>),
    /// Bring back a controller quorum that has lost its majority, or a deleted topic.
    Restore(Box<restore::RestoreArgs>),
    /// Keep a live copy of a cluster's metadata, as an observer of its quorum.
    #[cfg(feature = "observe")]
    Observe(Box<observe::ObserveArgs>),
    /// Write a checked backup of a metadata directory to a folder, a file, or S3. Also beside a running node.
    #[cfg(feature = "observe")]
    Backup(backup::BackupArgs),
    /// Measure whether a disk is good enough for a controller.
    #[command(after_long_help = bench::help())]
    Bench(bench::BenchArgs),
    /// Run a controller's storage in a temporary directory, kill it, recover it, and check the result.
    #[command(
        after_help = "Then it shows a start without `format`, a large bootstrap, the load of a checkpoint, and \
                      appends through the portable back end and through io_uring."
    )]
    Demo(demo::DemoArgs),
    /// Print a script with which a shell completes commands and options.
    Completions(manual::CompletionsArgs),
    /// Write a man page for each command.
    Man(manual::ManArgs),
    /// The child process of `demo`, which is killed.
    #[command(hide = true)]
    DemoChild(demo::DemoChildArgs),
}

impl Command {
    /// `program` gives the definition of the complete command line.
    pub(crate) fn run(&self, program: fn() -> clap::Command, out: &mut Output) -> Result<Exit, Failure> {
        match self {
            Command::Info(args) => info::run(args, out),
            Command::Format(args) => format::run(args, out),
            Command::VersionMapping(args) => version_mapping::run(args, out),
            Command::FeatureDependencies(args) => feature_dependencies::run(args, out),
            Command::RandomUuid => random_uuid::run(out),
            Command::CheckStart(args) => check_start::run(args, out),
            Command::Verify(args) => verify::run(args, out),
            Command::Repair(args) => repair::run(args, out),
            Command::Dump(args) => dump::run(args, out),
            Command::Shell(args) => shell::run(args, out),
            Command::Diff(args) => diff::run(args, out),
            Command::History(args) => history::run(args, out),
            #[cfg(feature = "observe")]
            Command::Revert(args) => revert::run(args, out),
            Command::Restore(args) => restore::run(args, out),
            #[cfg(feature = "observe")]
            Command::Observe(args) => observe::run(args, out),
            #[cfg(feature = "observe")]
            Command::Backup(args) => backup::run(args, out),
            Command::Bench(args) => bench::run(args, out),
            Command::Demo(args) => demo::run(args, out),
            Command::Completions(args) => manual::completions(args, &program(), out),
            Command::Man(args) => manual::man(args, program(), out),
            Command::DemoChild(args) => demo::run_child(args),
        }
    }

    /// The mistakes in its configuration and its directories that may be the reason why it has failed.
    pub(crate) fn suspects(&self) -> Vec<String> {
        let (config, dirs): (_, &[PathBuf]) = match self {
            Command::Info(args) => (args.config.as_deref(), args.dir.as_slice()),
            Command::Format(args) => (Some(&*args.config), &[]),
            Command::CheckStart(args) => (Some(&*args.config), &[]),
            Command::Verify(args) => (args.config.as_deref(), &args.dirs),
            Command::Repair(args) => (args.config.as_deref(), args.dir.as_slice()),
            Command::Restore(args) => (Some(&*args.config), &args.from),
            _ => (None, &[]),
        };
        config::suspects(config, dirs)
    }
}

/// The text for a usage error of a command, if it has a better one than clap.
pub(crate) fn usage_sentence(command: &str, error: &clap::Error) -> Option<String> {
    if command == "restore" { restore::usage_sentence(error) } else { None }
}
