//! `check-start`: prints what a start of the node would find and do in each log directory, and whether it would succeed.
//!
//! The decisions are those of `kraftlog::node`, and the metadata log is read as an open reads it. Nothing is written, not even
//! a lock file.

use super::info::describe;
use super::{machine_for, read_config};
use crate::args::CheckStartArgs;
use crate::exit::{Exit, Failure, chain};
use crate::output::Output;
use kraftlog::NodeId;
use kraftlog::node::{
    DirState, LogDir, LogDirError, NodeConfig, OfflineDir, PlannedFile, StartError, StartFindings, StartPlan,
    StartWarning, check_log,
};
use kraftlog_io::{DirLock, IoError, LockError, Op, PortableDisk, Rt, rt};
use rustix::fs::Access;
use serde_json::{Value, json};
use std::error::Error;
use std::path::Path;

/// A reason for which the start would fail.
struct Problem {
    name: &'static str,
    text: String,
    details: Vec<String>,
}

/// What a start would do. `plan` is missing if it would be refused.
struct Check {
    found: StartFindings,
    plan: Option<StartPlan>,
    /// With the directories whose lock file could not be created.
    offline: Vec<OfflineDir>,
    problems: Vec<Problem>,
}

pub(crate) fn run(args: &CheckStartArgs, out: &mut Output) -> Result<Exit, Failure> {
    let config = read_config(&args.config)?;
    let check = Check::make(&config, args.cluster_id.as_deref())?;
    check.print(config.node_id(), out)?;
    out.object(&check.object(config.node_id()))?;
    Ok(if check.problems.is_empty() { Exit::SOUND } else { Exit::FINDINGS })
}

impl Check {
    fn make(config: &NodeConfig, cluster_id: Option<&str>) -> Result<Check, Failure> {
        let (machine, _) = machine_for(config, Exit::FINDINGS)?;
        let disk = PortableDisk::new();
        let found = rt::block_on(StartFindings::read(&*disk, config))
            .map_err(|error| Failure::of(Exit::FINDINGS, "IoError", &error))?;
        let in_use = in_use(found.ensemble().dirs());
        let (mut offline, mut problems) = (Vec::new(), Vec::new());
        let plan = match found.plan(cluster_id, &mut || machine.random()) {
            Ok(plan) => {
                offline.extend_from_slice(plan.offline());
                // A running node changes its log while it is read.
                if in_use.is_empty() {
                    check_permissions(config, &plan, &mut offline, &mut problems);
                    let log = rt::block_on(check_log(&*disk, config));
                    problems.extend(log.err().map(|error| Problem::new("LogNotOpened", &error)));
                }
                Some(plan)
            }
            Err(error) => {
                problems.push(refusal(&error));
                None
            }
        };
        problems.extend(in_use);
        Ok(Check { found, plan, offline, problems })
    }

    fn cluster_id(&self) -> Option<&str> {
        self.plan.as_ref().and_then(StartPlan::cluster_id)
    }

    fn warnings(&self) -> &[StartWarning] {
        self.plan.as_ref().map_or(&[], StartPlan::warnings)
    }

    fn print(&self, node_id: NodeId, out: &mut Output) -> Result<(), Failure> {
        let would = match self.cluster_id() {
            _ if !self.problems.is_empty() => "would not start".to_owned(),
            Some(id) => format!("would start in cluster {id}"),
            None => {
                "would start if it uses kraftlog, and learn its cluster id from its controllers. Apache Kafka must be formatted \
                 first"
                    .to_owned()
            }
        };
        out.line(format_args!("Node {node_id} ({}) {would}.\n\nLog directories:", self.found.role()))?;
        for dir in self.found.ensemble().dirs() {
            out.line(format_args!("  {}: {}", dir.path.display(), self.describe(dir)))?;
        }
        for warning in self.warnings() {
            out.line(format_args!("\nWarning: {warning}"))?;
        }
        for problem in &self.problems {
            out.line(format_args!("\nProblem: {}", problem.text))?;
            for line in &problem.details {
                out.line(format_args!("  {line}"))?;
            }
        }
        Ok(())
    }

    fn describe(&self, dir: &LogDir) -> String {
        let found = match &dir.state {
            DirState::Props(_) => "has a meta.properties".to_owned(),
            DirState::Blank => "has no meta.properties".to_owned(),
            DirState::Missing => "does not exist".to_owned(),
            DirState::Interrupted(_) => "is not formatted completely: run the same format again".to_owned(),
            DirState::Error(error) => format!("cannot be used: {}", chain(error)),
        };
        match self.action(&dir.path) {
            Action::Keep if dir.props().is_some_and(|props| props.cluster_id.is_none()) => {
                format!("{found}, which has no cluster id yet")
            }
            Action::Keep => format!("{found}, which is complete"),
            Action::Write(file) => format!("{found}; {}", change(file)),
            Action::LeaveOut(_) if matches!(dir.state, DirState::Error(_)) => {
                format!("{found}; would be offline")
            }
            Action::LeaveOut(offline) => format!("{found}; would be offline: {}", chain(&offline.cause)),
            Action::None => found,
        }
    }

    fn object(&self, node_id: NodeId) -> Value {
        let dir_object = |dir: &LogDir| {
            let mut object = describe(dir);
            object["action"] = json!(self.action(&dir.path).name());
            object
        };
        let warning = |warning: &StartWarning| json!({ "name": warning.name(), "text": warning.to_string() });
        json!({
            "wouldStart": self.problems.is_empty(),
            "nodeId": node_id.0,
            "role": self.found.role().to_string(),
            "clusterId": self.cluster_id(),
            "directories": self.found.ensemble().dirs().iter().map(dir_object).collect::<Vec<_>>(),
            "warnings": self.warnings().iter().map(warning).collect::<Vec<_>>(),
            "problems": self.problems.iter().map(Problem::object).collect::<Vec<_>>(),
        })
    }

    fn action(&self, dir: &Path) -> Action<'_> {
        if let Some(offline) = self.offline.iter().find(|offline| offline.path == dir) {
            return Action::LeaveOut(offline);
        }
        let files = self.plan.as_ref().map_or(&[][..], StartPlan::files);
        match files.iter().find(|file| file.dir == dir) {
            Some(file) if file.needs_write() => Action::Write(file),
            Some(_) => Action::Keep,
            None => Action::None,
        }
    }
}

/// What a start does with a directory.
enum Action<'a> {
    Keep,
    Write(&'a PlannedFile),
    LeaveOut(&'a OfflineDir),
    /// The start is refused.
    None,
}

impl Action<'_> {
    fn name(&self) -> Option<&'static str> {
        match self {
            Action::Keep => Some("keep"),
            Action::Write(_) => Some("write"),
            Action::LeaveOut(_) => Some("offline"),
            Action::None => None,
        }
    }
}

impl Problem {
    fn new(name: &'static str, error: &dyn Error) -> Problem {
        Problem { name, text: chain(error), details: Vec::new() }
    }

    fn object(&self) -> Value {
        json!({ "name": self.name, "text": self.text, "details": self.details })
    }
}

fn refusal(error: &StartError) -> Problem {
    let details = match error {
        StartError::Identity(error) => error.details(),
        _ => Vec::new(),
    };
    Problem { details, ..Problem::new(error.name(), error) }
}

/// Another node or tool that uses a directory.
fn in_use(dirs: &[LogDir]) -> Vec<Problem> {
    let holder = |dir: &LogDir| {
        let holder = DirLock::probe(&dir.path).ok()??;
        let (path, this_process) = (dir.path.clone(), holder.this_process);
        let error = LockError::Locked { path, holder_pid: holder.pid, this_process };
        Some(Problem::new("DirectoryLocked", &error))
    };
    dirs.iter().filter_map(holder).collect()
}

/// A start writes at least a lock file into each directory. A data directory in which that is not possible is offline, unless
/// it is new.
fn check_permissions(
    config: &NodeConfig,
    plan: &StartPlan,
    offline: &mut Vec<OfflineDir>,
    problems: &mut Vec<Problem>,
) {
    for file in plan.files() {
        let existing = file.dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
        let Err(error) = rustix::fs::access(existing, Access::WRITE_OK | Access::EXEC_OK) else { continue };
        let error = IoError::new(Op::Lock, existing, error);
        if file.found.is_some() && file.dir != config.metadata_dir() {
            let cause = LogDirError::Io { error };
            offline.push(OfflineDir { path: file.dir.clone(), cause });
        } else {
            problems.push(Problem::new("PermissionDenied", &error));
        }
    }
}

fn change(file: &PlannedFile) -> String {
    let found = file.found.as_ref();
    let mut added = Vec::new();
    if found.and_then(|props| props.directory_id).is_none() {
        added.push("a new directory.id".to_owned());
    }
    if let Some(id) = &file.props.cluster_id
        && found.is_none_or(|props| props.cluster_id.is_none())
    {
        added.push(format!("cluster.id {id}"));
    }
    match (found, added.join(" and ")) {
        (None, added) => format!("the start would write a meta.properties, with {added}"),
        (Some(_), added) if added.is_empty() => {
            format!("the start would change it to version {}", file.props.version.number())
        }
        (Some(_), added) => format!("the start would add {added}"),
    }
}
