//! `info`: prints the identity in the directories of a node, whether the directories agree, and what its
//! metadata log contains.
//!
//! In addition to Kafka's checks, it reports a node id that differs from the configuration, reserved and
//! duplicate directory ids, a running node, and a log that is damaged or has lost records. It writes nothing, not even a
//! lock file.

use super::{now_ms, read_config};
use crate::args::InfoArgs;
use crate::exit::{Exit, Failure, chain};
use crate::log_section::LogSection;
use crate::output::{Output, say};
use crate::restore::names::counted;
use crate::restore::sources;
use crate::survey_section;
use crate::verify::findings::first_ones;
use crate::verify::progress::with_bar;
use kraftlog::NodeId;
use kraftlog::check::odd_cluster_id;
use kraftlog::node::{DirState, Ensemble, IdentityError, LogDir, LogDirError, NodeConfig};
use kraftlog::offline::{self, Place, Survey};
use kraftlog::restore::{BrokerJoin, JoinState};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_io::{BackendChoice, BackendError, BackendReport, DirLock, Disk, PortableDisk, rt};
use serde::Serialize;
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};

/// The directories to show.
struct Target {
    dirs: Vec<PathBuf>,
    metadata_dir: PathBuf,
    /// The configured id.
    node_id: Option<NodeId>,
    log: offline::Target,

    config: Option<NodeConfig>,
}

/// The JSON output.
#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    rest: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    survey: Option<Survey>,
}

pub(crate) fn run(args: &InfoArgs, out: &mut Output) -> Result<Exit, Failure> {
    let disk = PortableDisk::new();
    let (_sources, dirs) = args.pick.to_show(args.dir.as_slice()).map_err(Failure::with_kafka_status)?;
    let target = target(&*disk, args, dirs.into_iter().next())?;
    let ensemble = rt::block_on(Ensemble::load(&*disk, &target.dirs, &target.metadata_dir));
    let log = LogSection::read(&*disk, &target.metadata_dir, &target.log);
    let mut problems = Vec::new();

    let found: Vec<&Path> = ensemble.dirs().iter().filter(|d| exists(d)).map(|d| d.path.as_path()).collect();
    for dir in ensemble.dirs() {
        match &dir.state {
            DirState::Missing => problems.push(format!("{} does not exist", dir.path.display())),
            DirState::Blank if args.dir.is_some() && log.report.is_some() => {
                say(format_args!(
                    "note: {} has no meta.properties; its node is not known",
                    dir.path.display()
                ));
            }
            DirState::Blank => problems.push(format!("{} is not formatted.", dir.path.display())),
            DirState::Interrupted(_) => problems.push(format!(
                "{} is not formatted: a format was interrupted; run it again",
                dir.path.display()
            )),
            DirState::Error(error) => problems.push(problem(dir, error)),
            DirState::Props(_) => {}
        }
        if exists(dir) {
            note_if_running(&dir.path, args.dir.is_some());
        }
    }
    let first = ensemble.formatted().next().map(|(_, props)| props);
    problems.extend(disagreements(&ensemble, target.node_id));
    if first.is_some_and(|props| props.version == MetaVersion::V0) {
        problems.push(
            "The kafka configuration file appears to be for a cluster in KRaft mode, but the directories are \
             formatted for legacy mode."
                .to_owned(),
        );
    }
    problems.extend(log.problems.clone());
    let survey = target
        .config
        .as_ref()
        .filter(|_| args.partitions)
        .map(|config| survey(&*disk, config, &args.compare_with, out.is_json()))
        .transpose()?;
    let join =
        target.config.as_ref().and_then(|config| rt::block_on(BrokerJoin::last(&*disk, config)).ok()?);
    let joined = join.filter(|join| join.state() == JoinState::Done).map(|join| join.epoch().0);
    joined.inspect(|epoch| say(format_args!("note: this broker has joined the restore of epoch {epoch}")));
    problems.extend(survey.iter().flat_map(|survey| survey.problems.clone()));
    let odd_id = odd_cluster_id(&ensemble).map(|finding| chain(&finding.cause));
    log.warnings.iter().chain(&odd_id).for_each(|warning| say(format_args!("warning: {warning}")));
    if first.is_some_and(|props| props.cluster_id.is_none() && props.version == MetaVersion::V2) {
        say("note: cluster id not yet known; the node gets it from the cluster");
    }

    section(
        out,
        "Found log director",
        "y",
        "ies",
        &found.iter().map(|d| d.display().to_string()).collect::<Vec<_>>(),
    )?;
    if let Some(props) = first {
        let pairs: Vec<String> = metadata(props).into_iter().map(|(k, v)| format!("{k}={v}")).collect();
        out.line(format_args!("Found metadata: {{{}}}", pairs.join(", ")))?;
        out.line("")?;
    }
    section(out, "Found problem", "", "s", &problems)?;
    section(out, "Found metadata log", "", "", &log.lines(now_ms()?))?;
    section(out, "Found replicas", "", "", &survey.as_ref().map(survey_section::lines).unwrap_or_default())?;
    let metadata: Option<Map<String, Value>> =
        first.map(|props| metadata(props).into_iter().map(|(k, v)| (k.to_owned(), Value::from(v))).collect());
    let all: Vec<Value> = ensemble.dirs().iter().map(describe).collect();
    let backend = backend(&target.metadata_dir);
    if args.config.is_some()
        && let Some(text) = backend.get("text").and_then(Value::as_str)
    {
        say(format_args!("note: back end of the metadata log: {text}"));
    }
    let rest = json!({
        "logDirectories": found,
        "metadata": metadata,
        "directories": all,
        "problems": problems,
        "backend": backend,
        "metadataLog": log.report,
        "oldFiles": log.old_files,
        "interruptedRestore": log.is_interrupted,
        "joinedRestoreEpoch": joined,
    });
    out.object(&Report { rest, survey })?;
    Ok(if problems.is_empty() { Exit::SOUND } else { Exit::FINDINGS })
}

fn survey(disk: &dyn Disk, config: &NodeConfig, files: &[PathBuf], is_json: bool) -> Result<Survey, Failure> {
    let others = sources::surveys(files)?;
    let mut survey = with_bar(|bar| rt::block_on(Survey::read(disk, config, bar)));
    if !others.is_empty() && survey.problems.is_empty() && !survey.running {
        with_bar(|bar| rt::block_on(survey.add_sums(disk, &others, bar)));
    }
    survey.time_ms = now_ms()?;
    // The output goes into a file, where nobody would see them.
    first_ones(survey.problems.iter().filter(|_| is_json).cloned())
        .iter()
        .for_each(|problem| say(format_args!("problem: {problem}")));
    let damaged = Vec::from_iter(survey.replicas().filter(|one| one.is_damaged()).map(|one| &one.name));
    if !damaged.is_empty() {
        say(format_args!("warning: a batch is damaged in {}", counted(&damaged, "replica")));
    }
    if survey.running {
        say("warning: the broker runs, so `restore` does not take this report for a survey; stop it first");
    }
    Ok(survey)
}

fn target(disk: &dyn Disk, args: &InfoArgs, dir: Option<PathBuf>) -> Result<Target, Failure> {
    if let Some(path) = &args.config {
        let config = read_config(path).map_err(Failure::with_kafka_status)?;
        return Ok(Target {
            dirs: config.all_dirs(),
            metadata_dir: config.metadata_dir().to_path_buf(),
            node_id: Some(config.node_id()),
            config: Some(config.clone()),
            log: offline::Target::metadata_dir(config),
        });
    }
    if args.partitions {
        return Err(Failure::new(
            Exit::FINDINGS,
            "UsageError",
            "--partitions reads all log directories of a broker; name its configuration with -c FILE",
        ));
    }
    let path = dir.unwrap_or_default();
    let log = offline::Target::dir(&path);
    // What is wrong with the path is reported with the identity.
    let dir = rt::block_on(Place::of(disk, &log)).map_or(path, |place| place.home);
    Ok(Target { dirs: vec![dir.clone()], metadata_dir: dir, node_id: None, log, config: None })
}

/// The back end that a node would choose for its metadata log, and the reason. This writes nothing.
fn backend(dir: &Path) -> Value {
    let expected = BackendChoice::from_env_or(BackendChoice::Auto)
        .and_then(|choice| BackendReport::expected(dir, choice));
    match expected {
        Ok(report) => {
            json!({ "backend": report.backend, "reason": report.reason, "text": report.to_string() })
        }
        // Problems of the directory are already reported.
        Err(BackendError::Io(_)) => Value::Null,
        Err(error) => {
            let text = chain(&error);
            json!({ "backend": null, "reason": text, "text": format!("none: {text}") })
        }
    }
}

fn exists(dir: &LogDir) -> bool {
    !matches!(dir.state, DirState::Missing | DirState::Error(LogDirError::NotADirectory { .. }))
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

fn problem(dir: &LogDir, error: &LogDirError) -> String {
    match error {
        LogDirError::NotADirectory { path } if *path == dir.path => {
            format!("{} is not a directory", dir.path.display())
        }
        LogDirError::Malformed { path, cause } => format!("Error loading {}: {cause}", path.display()),
        LogDirError::JoinInterrupted { .. } => error.to_string(),
        other => format!("Error loading {}: {other}", dir.meta_path().display()),
    }
}

/// Compares each file with the first, as Kafka does, and with the configured node id.
fn disagreements(ensemble: &Ensemble, node_id: Option<NodeId>) -> Vec<String> {
    let mut problems: Vec<String> = Vec::new();
    let mut add = |text: String| {
        if !problems.contains(&text) {
            problems.push(text);
        }
    };
    let mut ids: Vec<(kraftlog_codecs::uuid::Uuid, &Path)> = Vec::new();
    let first = ensemble.formatted().next().map(|(_, props)| props);
    for (dir, props) in ensemble.formatted() {
        if let Some(first) = first {
            if first.cluster_id != props.cluster_id
                && first.cluster_id.is_some()
                && props.cluster_id.is_some()
            {
                add("Mismatched cluster IDs between storage directories.".to_owned());
            }
            if first.node_id != props.node_id {
                add("Mismatched node IDs between storage directories.".to_owned());
            }
        }
        if let Some(found) = props.node_id.map(NodeId)
            && let Some(expected) = node_id
            && found != expected
        {
            let error = IdentityError::NodeIdMismatch { path: dir.meta_path(), expected, found };
            add(error.to_string());
        }
        let Some(id) = props.directory_id else { continue };
        if id.is_reserved_directory() {
            add(IdentityError::ReservedDirectoryId { dir: dir.path.clone(), id }.to_string());
        }
        if let Some((_, other)) = ids.iter().find(|(other, _)| *other == id) {
            let error = IdentityError::DuplicateDirectoryId {
                id,
                first: other.to_path_buf(),
                second: dir.path.clone(),
            };
            add(error.to_string());
        }
        ids.push((id, &dir.path));
    }
    problems
}

/// The existing keys, sorted as in Kafka's output.
fn metadata(props: &MetaProperties) -> Vec<(&'static str, String)> {
    let node_key = if props.version == MetaVersion::V0 { "broker.id" } else { "node.id" };
    let mut pairs = vec![("version", props.version.number().to_string())];
    pairs.extend(props.cluster_id.as_ref().map(|id| ("cluster.id", id.clone())));
    pairs.extend(props.node_id.map(|id| (node_key, id.to_string())));
    pairs.extend(props.directory_id.map(|id| ("directory.id", id.to_string())));
    pairs.sort();
    pairs
}

/// One log directory and its `meta.properties`.
pub(crate) fn describe(dir: &LogDir) -> Value {
    let (state, error) = match &dir.state {
        DirState::Props(_) => ("formatted", None),
        DirState::Blank => ("blank", None),
        DirState::Interrupted(_) => ("interrupted", None),
        DirState::Missing => ("missing", None),
        DirState::Error(error) => ("error", Some(json!({ "name": error.name(), "text": error.to_string() }))),
    };
    let props = dir.props().map(|props| {
        metadata(props).into_iter().map(|(k, v)| (k.to_owned(), Value::from(v))).collect::<Map<_, _>>()
    });
    json!({ "path": dir.path, "state": state, "properties": props, "error": error })
}

/// Prints a note if a running node uses the directory, because its files may change.
fn note_if_running(dir: &Path, may_be_copied: bool) {
    if let Ok(Some(holder)) = DirLock::probe(dir) {
        let who = holder.pid.map_or_else(String::new, |pid| format!(" (process {pid})"));
        let copy = if may_be_copied {
            ". If the cluster has no controller, the metadata log does not change, and can be copied"
        } else {
            ""
        };
        say(format_args!(
            "note: {} is in use by a running node{who}; its files may change{copy}",
            dir.display()
        ));
    }
}
