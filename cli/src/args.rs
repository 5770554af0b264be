//! The command line: commands, options, and usage errors.
//!
//! The five commands of `kafka-storage` have its options and rules: `--opt value`, `--opt=value`, or
//! `-o value`; the last value of a repeated option is used; `@file` is replaced by the lines of the file;
//! a unique beginning of an option is enough.
//! Their usage errors have Kafka's text and exit status 1. Those of the other commands have the text of
//! clap and exit status 2.

mod files;
mod kafka_usage;
mod overview;
mod restore_usage;

use crate::backup::sources::PickArgs;
use crate::commands::diff::DiffArgs;
use crate::commands::dump::DumpArgs;
use crate::commands::history::HistoryArgs;
use crate::commands::manual::{CompletionsArgs, ManArgs};
use crate::commands::repair::RepairArgs;
use crate::commands::shell::ShellArgs;
use crate::commands::verify::VerifyArgs;
use crate::exit::{Exit, Failure};
use crate::left_out;
use crate::output::{OutputFormat, report, say};
use crate::restore::args::RestoreArgs;
use clap::builder::ValueParser;
use clap::error::ErrorKind;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use files::Arguments;
use kafka_usage::kafka_sentence;
use restore_usage::restore_sentence;
use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

/// Inspects, backs up, and rescues the metadata of an Apache Kafka cluster in KRaft mode. Needs no JVM.
#[derive(Parser)]
#[command(name = "kraftlog", version, args_override_self = true)]
#[command(after_help = "Environment:\n  KRAFTLOG_IO  The back end: auto (default), portable, or uring\n\n\
                        The manual begins with README.md, in the archive or in /usr/share/doc/kraftlog.")]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Format of the result.
    #[arg(long, global = true, value_enum, default_value_t = OutputFormat::Human, value_name = "FORMAT")]
    pub(crate) output: OutputFormat,
    #[arg(skip)]
    arguments: Arguments,
}

impl Cli {
    /// The mistakes in typed files that may be the reason why the command failed.
    pub(crate) fn suspects(&self, refused_value: Option<&str>) -> Vec<String> {
        let (config, dirs): (_, &[PathBuf]) = match &self.command {
            Command::Info(args) => (args.config.as_deref(), args.dir.as_slice()),
            Command::Format(args) => (Some(&*args.config), &[]),
            Command::CheckStart(args) => (Some(&*args.config), &[]),
            Command::Verify(args) => (args.config.as_deref(), &args.dirs),
            Command::Repair(args) => (args.config.as_deref(), args.dir.as_slice()),
            Command::Restore(args) => (Some(&*args.config), &args.from),
            _ => (None, &[]),
        };
        let line =
            refused_value.and_then(|value| self.arguments.line_with(value)).map(|line| format!("in {line}"));
        [Vec::from_iter(line), self.arguments.suspects(), crate::input::suspects(config, dirs)].concat()
    }
}

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Show the identity of a node, its metadata log, and problems with them.
    Info(InfoArgs),
    /// Format the log directories of a node before its first start.
    #[command(after_help = "@FILE is replaced by the lines of FILE: one argument per line, without quotes.")]
    Format(Box<FormatArgs>),
    /// Show the feature levels of a release.
    VersionMapping(VersionMappingArgs),
    /// Show which other features a feature level needs.
    FeatureDependencies(FeatureDependenciesArgs),
    /// Print a random id for a new cluster.
    RandomUuid,
    /// Show what a start of the node would find and do, and whether it would succeed. Run it as the user of the node.
    CheckStart(CheckStartArgs),
    /// Read every byte of metadata directories, and say what is wrong and whether their logs agree. Writes nothing.
    Verify(VerifyArgs),
    /// Repair a metadata directory where that loses nothing, with an undo. Only prints a plan without --yes.
    Repair(RepairArgs),
    /// Show the content of segments, snapshots, indexes, and the other files of a log directory.
    Dump(DumpArgs),
    /// Explore the state of the cluster: topics, brokers, configs, and more. Also beside a running node.
    Shell(ShellArgs),
    /// Show what differs between two snapshots or directories, or between two points of one log.
    Diff(DiffArgs),
    /// Show each change of topics, configs, ACLs, quotas, and brokers, with its time and offset.
    History(HistoryArgs),
    /// Bring topics, configs, ACLs, and quotas of a running cluster back to an earlier state. Only prints a plan without --yes.
    #[cfg(feature = "observe")]
    Revert(Box<crate::revert::args::RevertArgs>),
    /// Bring back a controller quorum that has lost its majority, from any copy of the metadata log.
    Restore(Box<RestoreArgs>),
    /// Keep a live copy of a cluster's metadata, as an observer of its quorum.
    #[cfg(feature = "observe")]
    Observe(Box<crate::observe::args::ObserveArgs>),
    /// Write a checked backup of a metadata directory to a folder, a file, or S3. Also beside a running node.
    #[cfg(feature = "backup")]
    Backup(crate::commands::backup::BackupArgs),
    /// Measure whether a disk is good enough for a controller.
    #[command(after_long_help = crate::bench::help())]
    Bench(BenchArgs),
    /// Run a controller's storage in a temporary directory, kill it, recover it, and check the result.
    #[command(
        after_help = "Then it shows a start without `format`, a large bootstrap, and the load of a checkpoint."
    )]
    Demo(DemoArgs),
    /// Print a script with which a shell completes commands and options.
    Completions(CompletionsArgs),
    /// Write a man page for each command.
    Man(ManArgs),
    /// The child process of `demo`, which is killed.
    #[command(hide = true)]
    DemoChild(DemoChildArgs),
}

#[derive(Args)]
pub(crate) struct InfoArgs {
    /// A log directory, a copy of its __cluster_metadata-0, a backup, or a store, if there is no configuration.
    #[arg(value_name = "DIR", value_parser = ValueParser::path_buf(), conflicts_with = "config")]
    pub(crate) dir: Option<PathBuf>,
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf(), required_unless_present = "dir")]
    pub(crate) config: Option<PathBuf>,
    /// Also list the replicas in all log directories. For a stopped broker, the JSON output is the survey that `restore` takes.
    #[arg(long)]
    pub(crate) partitions: bool,
    /// The surveys of the other brokers. Reads all records, so that `restore` can compare the replicas completely. It asks for this
    /// after an earlier restore without surveys.
    #[arg(long, value_name = "FILE", num_args = 1.., requires = "partitions", value_parser = ValueParser::path_buf())]
    pub(crate) compare_with: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) pick: PickArgs,
}

#[derive(Args)]
pub(crate) struct FormatArgs {
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf())]
    pub(crate) config: PathBuf,
    /// Id of the cluster. All nodes need the same id. `kraftlog random-uuid` prints a new one.
    #[arg(long, short = 't', value_name = "ID")]
    pub(crate) cluster_id: String,
    /// Add a SCRAM user, for example 'SCRAM-SHA-256=[name=alice,password=alice-secret]'. Can be repeated.
    // For Kafka, `--a` is a unique beginning.
    #[arg(long, short = 'S', alias = "a", value_name = "USER")]
    pub(crate) add_scram: Vec<String>,
    /// Skip directories that are already formatted. Without this option, they are an error.
    #[arg(long, short = 'g')]
    pub(crate) ignore_formatted: bool,
    /// Start the cluster with the metadata.version of this release, for example 4.0 or 3.9-IV0.
    #[arg(long, short, value_name = "RELEASE")]
    pub(crate) release_version: Option<String>,
    /// Level of a feature, for example group.version=1. Can be repeated.
    #[arg(long, short, value_name = "FEATURE=LEVEL")]
    pub(crate) feature: Vec<String>,
    /// Start this controller as the only voter.
    #[arg(long, short, conflicts_with_all = ["no_initial_controllers", "initial_controllers"])]
    pub(crate) standalone: bool,
    /// Start this controller without voters. It joins the voters of an existing cluster later.
    #[arg(long, short = 'N', conflicts_with = "initial_controllers")]
    pub(crate) no_initial_controllers: bool,
    /// Start with these voters: id@host:port:directory-id, separated by commas.
    #[arg(long, short = 'I', value_name = "VOTERS")]
    pub(crate) initial_controllers: Option<String>,
    /// Check everything and print what would be written, but write nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Use the file layout of this Kafka release. Default: 4.3 if the metadata.version is older than 4.4, otherwise 4.4. Kafka
    /// 4.0 to 4.3 need 4.3.
    #[arg(long, value_enum, value_name = "RELEASE")]
    pub(crate) layout: Option<LayoutArg>,
    /// Allow SCRAM users that no Kafka controller can write to its log. The first controller of the cluster must then run
    /// kraftlog.
    #[arg(long)]
    pub(crate) allow_kraftlog_only: bool,
    /// Write the cluster id into the metadata log (KIP-1262). No release of Kafka can read such a cluster.
    #[arg(long)]
    pub(crate) experimental_cluster_id_record: bool,
}

#[derive(Args)]
pub(crate) struct CheckStartArgs {
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf())]
    pub(crate) config: PathBuf,
    /// The cluster id that the node is expected to have.
    #[arg(long, short = 't', value_name = "ID")]
    pub(crate) cluster_id: Option<String>,
    /// The program that will start. Without this option, a problem of either one counts.
    #[arg(long = "for", value_name = "SERVER")]
    pub(crate) server: Option<ServerArg>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ServerArg {
    Kafka,
    Kraftlog,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LayoutArg {
    #[value(name = "4.3")]
    V4_3,
    #[value(name = "4.4")]
    V4_4,
}

#[derive(Args)]
pub(crate) struct VersionMappingArgs {
    /// The release, for example 4.0 or 3.9-IV0. The default is the latest release.
    #[arg(long, short, value_name = "RELEASE")]
    pub(crate) release_version: Option<String>,
}

#[derive(Args)]
pub(crate) struct FeatureDependenciesArgs {
    /// Level of a feature, for example group.version=1. Can be repeated.
    #[arg(long, short, required = true, value_name = "FEATURE=LEVEL")]
    pub(crate) feature: Vec<String>,
}

#[derive(Args)]
pub(crate) struct BenchArgs {
    /// A directory on the disk. The command uses a temporary directory in it.
    #[arg(value_name = "DIR", value_parser = ValueParser::path_buf())]
    pub(crate) dir: PathBuf,
    /// How long to measure. On a fast disk, it ends earlier.
    #[arg(long, default_value_t = 10, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) seconds: u64,
}

#[derive(Args)]
pub(crate) struct DemoArgs {
    /// Use this directory and keep the files of the first controller. It must be empty or new.
    #[arg(long, value_name = "DIR", value_parser = ValueParser::path_buf())]
    pub(crate) dir: Option<PathBuf>,
    /// Number of metadata records to append.
    #[arg(long, default_value_t = 100_000, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1_000..))]
    pub(crate) records: u64,
    /// Number of tasks that append at the same time.
    #[arg(long, default_value_t = 64, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..=4096))]
    pub(crate) tasks: u64,
}

#[derive(Args)]
pub(crate) struct DemoChildArgs {
    #[arg(long, value_parser = ValueParser::path_buf())]
    pub(crate) dir: PathBuf,
    #[arg(long)]
    pub(crate) epoch: i32,
    #[arg(long)]
    pub(crate) tasks: u64,
    #[arg(long)]
    pub(crate) directory_id: String,
}

/// The commands of `kafka-storage`. Their usage errors have Kafka's texts.
const KAFKA_COMMANDS: [&str; 5] =
    ["info", "format", "version-mapping", "feature-dependencies", "random-uuid"];

/// Parses the command line. Prints help, version, and usage errors.
///
/// # Errors
/// The exit status of the process, if there is no command to run.
pub(crate) fn parse(args: impl Iterator<Item = OsString>) -> Result<Cli, Exit> {
    let args: Vec<OsString> = args.collect();
    let of_kafka = match command_name(&args) {
        Some(command) => KAFKA_COMMANDS.iter().any(|known| OsStr::new(known) == command),
        None => false,
    };
    let args = Arguments::new(args, of_kafka).map_err(|error| {
        say(format_args!("could not read the argument file {error}"));
        Exit::FINDINGS
    })?;
    let mut command = overview::by_task(Cli::command()).infer_long_args(of_kafka);
    let parsed = command.try_get_matches_from_mut(&args.values).and_then(|m| Cli::from_arg_matches(&m));
    let cli = parsed.map_err(|error| {
        if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
            let Err(failure) = error.print().map_err(Failure::from) else { return Exit::SOUND };
            report(&failure, false);
            return if of_kafka && failure.exit != Exit::SOUND { Exit::FINDINGS } else { failure.exit };
        }
        let name =
            args.values.iter().find_map(|arg| KAFKA_COMMANDS.iter().find(|known| OsStr::new(known) == arg));
        let status = match (of_kafka, error.kind()) {
            (true, _) | (_, ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand) => Exit::FINDINGS,
            (_, ErrorKind::MissingSubcommand | ErrorKind::InvalidSubcommand) => Exit::FINDINGS,
            _ => Exit::USAGE,
        };
        let (name, sentence) = if status == Exit::FINDINGS {
            (name.copied(), kafka_sentence(&command, name.copied(), &args, &error))
        } else if command_name(&args.values).is_some_and(|name| name == "restore") {
            (Some("restore"), restore_sentence(&error))
        } else {
            (None, None)
        };
        // Writing to a closed standard error is not a reason to change the exit status.
        let _ = match sentence {
            Some(sentence) => match name.and_then(|name| command.find_subcommand_mut(name)) {
                Some(about) => about.error(error.kind(), sentence).print(),
                None => Cli::command().error(error.kind(), sentence).print(),
            },
            None => error.print(),
        };
        if let Some(note) = left_out::note_for_error(&error) {
            say(note);
        }
        args.suspects().iter().for_each(say);
        status
    })?;
    Ok(Cli { arguments: args, ..cli })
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
