//! `info`: prints the identity in the directories of a node, whether the directories agree, and what its
//! metadata log contains.
//!
//! In addition to Kafka's checks, it reports a node id that differs from the configuration, reserved and
//! duplicate directory ids, a running node, and a log that is damaged or has lost records. It writes nothing, not even a
//! lock file.

mod args;
mod backend;
mod identity;
mod log_lines;
mod log_section;
mod survey_section;

pub(crate) use args::InfoArgs;

use crate::base::exit::{Exit, Failure, chain};
use crate::base::output::{Output, say, sorted};
use crate::base::quoting::printable;
use crate::options::config::read_config;
use crate::options::source::{Purpose, Source};
use crate::views::lists::count;
use crate::views::log_dir::{LogDirView, Properties, properties};
use crate::views::store::StoreStateView;
use backend::BackendView;
use identity::Named;
use kraftlog_codecs::meta_properties::MetaVersion;
use kraftlog_core::internal::Ensemble;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{Disk, PortableDisk, rt};
use kraftlog_tools::check::odd_cluster_id;
use kraftlog_tools::offline::{self, Place, Survey};
use kraftlog_tools::restore::{BrokerJoin, JoinState, LogReport};
use log_section::LogSection;
use serde::Serialize;
use serde_json::Value;
use std::path::PathBuf;

/// The directories to show.
struct Target {
    dirs: Vec<PathBuf>,
    metadata_dir: PathBuf,
    log: offline::Target,
    config: Option<NodeConfig>,
}

/// All but the survey.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct InfoView<'a> {
    log_directories: Vec<String>,
    metadata: Option<Properties>,
    directories: Vec<LogDirView>,
    problems: Vec<String>,
    backend: Option<BackendView>,
    metadata_log: Option<&'a LogReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    store: Option<&'a StoreStateView>,
    old_files: &'a [String],
    interrupted_restore: bool,
    joined_restore_epoch: Option<i32>,
}

/// `restore` reads it again, with [`ReportFile`](kraftlog_tools::restore::ReportFile).
#[derive(Serialize)]
struct ReportView<'a> {
    #[serde(flatten)]
    info: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    survey: Option<&'a Survey>,
}

pub(crate) fn run(args: &InfoArgs, out: &mut Output) -> Result<Exit, Failure> {
    let opened = args.pick.open(args.dir.as_slice(), Purpose::Show).map_err(Failure::with_kafka_status)?;
    let source = opened.sources.first();
    let disk = &*opened.on(PortableDisk::new());
    let target = Target::of(disk, args, source)?;
    let config = target.config.as_ref();

    let ensemble = rt::block_on(Ensemble::load(disk, &target.dirs, &target.metadata_dir));
    let log = LogSection::read(disk, &target.metadata_dir, &target.log);
    let named = match config {
        Some(config) => Named::Node(config.node_id()),
        None if log.store.is_some() => Named::Store,
        None => Named::Directory { has_log: log.report.is_some() || log.is_unreadable },
    };
    let mut problems = identity::problems(disk, &ensemble, named);
    problems.extend(log.problems.clone());

    let survey = match config.filter(|_| args.partitions) {
        Some(config) => Some(survey_section::read(disk, config, &args.compare_with, out.is_json())?),
        None => None,
    };
    problems.extend(survey.iter().flat_map(|survey| survey.problems.clone()));

    // A backup is on the disk of its temporary directory.
    let unpacked = source.filter(|source| source.is_backup());
    let existing = ensemble.dirs().iter().filter(|dir| identity::exists(dir));
    let view = InfoView {
        log_directories: existing.map(|dir| dir.path.display().to_string()).collect(),
        metadata: identity::first(&ensemble).map(properties),
        directories: ensemble.dirs().iter().map(LogDirView::of).collect(),
        problems,
        backend: BackendView::of(unpacked.map_or(&target.metadata_dir, |source| source.local_path())),
        metadata_log: log.report.as_ref(),
        store: log.store.as_ref(),
        old_files: &log.old_files,
        interrupted_restore: log.is_interrupted,
        joined_restore_epoch: config.and_then(|config| joined_epoch(disk, config)),
    };

    print_notes(&view, &ensemble, &log);
    let printed = print_text(&view, &log, survey.as_ref(), out);
    if let Some(backend) = view.backend.as_ref().filter(|_| config.is_some()) {
        say(format_args!("note: back end of the metadata log: {}", backend.text));
    }
    let report = ReportView { info: sorted(&view)?, survey: survey.as_ref() };

    let (exit, note) = conclude(&view.problems, &log, survey.as_ref());
    exit.after(printed.and_then(|()| out.object_as_it_is(&report)))?;
    if let Some(note) = note {
        say(format_args!("note: {note}"));
    }
    Ok(exit)
}

/// A survey is made for a node that has lost its metadata log, so that loss alone does not fail it. The output is usually in a file,
/// so a note tells whether it can be used.
fn conclude(problems: &[String], log: &LogSection, survey: Option<&Survey>) -> (Exit, Option<String>) {
    let Some(first) = problems.first() else { return (Exit::SOUND, None) };
    if survey.is_none_or(|survey| survey.running || !survey.problems.is_empty()) {
        return (Exit::FINDINGS, None);
    }

    if log.is_only_lost && problems == log.problems {
        let note =
            "the survey is complete. This node has lost its metadata log, which a survey does not need";
        return (Exit::SOUND, Some(note.to_owned()));
    }

    let note = format!(
        "the survey is complete. The exit status is 1 for {} beside it: {}{}",
        count(problems.len(), "problem"),
        printable(first.lines().next().unwrap_or_default()),
        if problems.len() > 1 { " (the report has the others)" } else { "" }
    );
    (Exit::FINDINGS, Some(note))
}

impl Target {
    fn of(disk: &dyn Disk, args: &InfoArgs, source: Option<&Source>) -> Result<Target, Failure> {
        if let Some(path) = &args.config {
            let config = read_config(path).map_err(Failure::with_kafka_status)?;
            return Ok(Target {
                dirs: config.all_dirs(),
                metadata_dir: config.metadata_dir().to_path_buf(),
                config: Some(config.clone()),
                log: offline::Target::metadata_dir(config),
            });
        }
        if args.partitions {
            let sentence =
                "--partitions reads all log directories of a broker; name its configuration with -c FILE";
            return Err(Failure::usage(sentence).with_kafka_status());
        }

        let path = source.expect("one of the two arguments is required").path();
        let log = offline::Target::dir(path);
        // What is wrong with the path is reported with the identity.
        let dir = rt::block_on(Place::of(disk, &log)).map_or_else(|_| path.to_path_buf(), |place| place.home);
        Ok(Target { dirs: vec![dir.clone()], metadata_dir: dir, log, config: None })
    }
}

/// The epoch of the restore that this broker has joined.
fn joined_epoch(disk: &dyn Disk, config: &NodeConfig) -> Option<i32> {
    let join = rt::block_on(BrokerJoin::last(disk, config)).ok()??;
    (join.state() == JoinState::Done).then(|| join.epoch().0)
}

fn print_notes(view: &InfoView<'_>, ensemble: &Ensemble, log: &LogSection) {
    if let Some(epoch) = view.joined_restore_epoch {
        say(format_args!("note: this broker has joined the restore of epoch {epoch}"));
    }

    let odd_id = odd_cluster_id(ensemble).map(|finding| chain(&finding.cause));
    for warning in log.warnings.iter().chain(&odd_id) {
        say(format_args!("warning: {warning}"));
    }

    if identity::first(ensemble)
        .is_some_and(|props| props.cluster_id.is_none() && props.version == MetaVersion::V2)
    {
        say("note: cluster id not yet known; the node gets it from the cluster");
    }
}

fn print_text(
    view: &InfoView<'_>,
    log: &LogSection,
    survey: Option<&Survey>,
    out: &mut Output,
) -> Result<(), Failure> {
    section(out, "Found log director", "y", "ies", &view.log_directories)?;
    if let Some(properties) = &view.metadata {
        let pairs: Vec<String> = properties.iter().map(|(key, value)| format!("{key}={value}")).collect();
        out.line(format_args!("Found metadata: {{{}}}", pairs.join(", ")))?;
        out.line("")?;
    }

    section(out, "Found problem", "", "s", &view.problems)?;
    if let Some(store) = &log.store {
        section(out, &format!("Found {}", store.name), "", "", &store.lines())?;
    }
    section(out, "Found metadata log", "", "", &log.lines())?;
    section(out, "Found replicas", "", "", &survey.map(survey_section::lines).unwrap_or_default())
}

/// Prints a heading, a list, and an empty line. Prints nothing if the list is empty.
fn section(out: &mut Output, head: &str, one: &str, many: &str, lines: &[String]) -> Result<(), Failure> {
    if lines.is_empty() {
        return Ok(());
    }
    out.line(format_args!("{head}{}:", if lines.len() == 1 { one } else { many }))?;
    for line in lines {
        out.line(format_args!("  {line}"))?;
    }
    out.line("")
}
