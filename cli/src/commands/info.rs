//! `info`: prints the identity in the directories of a node, whether the directories agree, and what its
//! metadata log contains.
//!
//! In addition to Kafka's checks, it reports a node id that differs from the configuration, reserved and
//! duplicate directory ids, a running node, and a log that cannot be read. It writes nothing, not even a
//! lock file.

use super::{host_name, now_ms, read_config};
use crate::args::InfoArgs;
use crate::exit::{Exit, Failure, chain};
use crate::log_report::LogReport;
use crate::output::{Output, say};
use kraftlog::NodeId;
use kraftlog::check::{Effect, Finding, Server, damaged_snapshots, odd_cluster_id};
use kraftlog::node::{DirState, Ensemble, IdentityError, LogDir, LogDirError};
use kraftlog::restore::{CopyError, LogCopy, is_incomplete, is_interrupted, old_files};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_io::{BackendChoice, BackendError, BackendReport, DirLock, Disk, PortableDisk, rt};
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};

/// The directories to show.
struct Target {
    dirs: Vec<PathBuf>,
    metadata_dir: PathBuf,
    /// The configured id.
    node_id: Option<NodeId>,
}

pub(crate) fn run(args: &InfoArgs, out: &mut Output) -> Result<Exit, Failure> {
    let target = target(args)?;
    let disk = PortableDisk::new();
    let ensemble = rt::block_on(Ensemble::load(&*disk, &target.dirs, &target.metadata_dir));
    let log = rt::block_on(LogSection::read(&*disk, &target.metadata_dir));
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
    problems.extend(log.problem.clone());
    for finding in log.findings.iter().chain(&odd_cluster_id(&ensemble)) {
        if finding.effect(Server::Kafka) > Effect::Warning {
            problems.push(chain(&finding.cause));
        } else {
            say(format_args!("warning: {}", chain(&finding.cause)));
        }
    }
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
    let metadata: Option<Map<String, Value>> =
        first.map(|props| metadata(props).into_iter().map(|(k, v)| (k.to_owned(), Value::from(v))).collect());
    let all: Vec<Value> = ensemble.dirs().iter().map(describe).collect();
    let backend = backend(&target.metadata_dir);
    if args.config.is_some()
        && let Some(text) = backend.get("text").and_then(Value::as_str)
    {
        say(format_args!("note: back end of the metadata log: {text}"));
    }
    out.object(&json!({
        "logDirectories": found,
        "metadata": metadata,
        "directories": all,
        "problems": problems,
        "backend": backend,
        "metadataLog": log.report,
        "oldFiles": log.old_files,
        "interruptedRestore": log.is_interrupted,
    }))?;
    Ok(if problems.is_empty() { Exit::SOUND } else { Exit::FINDINGS })
}

fn target(args: &InfoArgs) -> Result<Target, Failure> {
    if let Some(path) = &args.config {
        let config = read_config(path).map_err(Failure::with_kafka_status)?;
        return Ok(Target {
            dirs: config.all_dirs(),
            metadata_dir: config.metadata_dir().to_path_buf(),
            node_id: Some(config.node_id()),
        });
    }
    let mut dir = args.dir.clone().unwrap_or_default();
    // The identity is beside the metadata log.
    if dir.ends_with(METADATA_PARTITION_DIR)
        && let Some(parent) = dir.parent()
    {
        dir = if parent.as_os_str().is_empty() { PathBuf::from(".") } else { parent.to_path_buf() };
    }
    Ok(Target { dirs: vec![dir.clone()], metadata_dir: dir, node_id: None })
}

/// What is on disk beside the identity.
#[derive(Default)]
struct LogSection {
    /// `None` if there is no log, or if it cannot be read.
    report: Option<LogReport>,
    problem: Option<String>,
    /// Damaged snapshots, which the report leaves out.
    findings: Vec<Finding>,
    /// Directories with old files that a restore has kept.
    old_files: Vec<String>,
    is_interrupted: bool,
}

impl LogSection {
    async fn read(disk: &dyn Disk, dir: &Path) -> LogSection {
        let mut found = LogSection::default();
        // If the directory cannot be read, this is already reported.
        for old in old_files(disk, dir).await.unwrap_or_default() {
            found.old_files.push(old.display().to_string());
        }
        if is_interrupted(disk, dir).await.unwrap_or(false) {
            found.is_interrupted = true;
            found.problem = Some(format!(
                "A restore of {} was interrupted. Run the same `kraftlog restore` command again.",
                dir.display()
            ));
            return found;
        }
        match LogCopy::read(disk, dir).await {
            Ok(copy) => {
                found.report = Some(LogReport::of(&copy, &host_name()));
                let inside = dir.join(METADATA_PARTITION_DIR);
                match damaged_snapshots(disk, if inside.is_dir() { &inside } else { dir }).await {
                    Ok(findings) => found.findings = findings,
                    Err(error) => {
                        found.problem = Some(format!("The snapshots cannot be checked: {}", chain(&error)))
                    }
                }
            }
            Err(CopyError::NoLog { .. } | CopyError::Empty { .. })
                if is_incomplete(disk, dir).await.unwrap_or(false) =>
            {
                found.problem = Some(format!(
                    "A restore of {} stopped before its log was complete. Run the same `kraftlog restore` command again.",
                    dir.display()
                ));
            }
            Err(CopyError::NoLog { .. } | CopyError::Empty { .. } | CopyError::Identity { .. }) => {}
            Err(error) => found.problem = Some(format!("The metadata log cannot be read: {}", chain(&error))),
        }
        found
    }

    fn lines(&self, now_ms: i64) -> Vec<String> {
        let mut lines = self.report.as_ref().map(|report| report.lines(now_ms)).unwrap_or_default();
        lines.extend(self.old_files.iter().map(|old| {
            format!("old files of a restore: {old} (`kraftlog restore --discard-old` deletes them)")
        }));
        lines
    }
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
