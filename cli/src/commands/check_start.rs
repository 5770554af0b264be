//! `check-start`: prints what a start of the node would find and do in each log directory, and whether it would succeed.
//!
//! The decisions are those of `kraftlog_tools::check`. Nothing is written, not even a lock file.

use crate::base::exit::{Exit, Failure, chain};
use crate::base::machine::machine_for;
use crate::base::output::Output;
use crate::options::config::read_config;
use crate::views::log_dir::LogDirView;
use clap::builder::ValueParser;
use clap::{Args, ValueEnum};
use indicatif::{ProgressBar, ProgressStyle};
use kraftlog_core::NodeId;
use kraftlog_core::internal::{DirState, LogDir, PlannedFile, StartPlan, StartRole};
use kraftlog_core::node::OfflineDir;
use kraftlog_io::{PortableDisk, rt};
use kraftlog_tools::check::{Cause, Effect, Finding, Server, StartCheck};
use serde::Serialize;
use std::path::{Path, PathBuf};

const RESULTS: &str = "\
Exit codes:
  0  The node would start. Read the warnings
  1  It would not start, also because it is running, or not safely. With --strict, it has a warning
  2  kraftlog refuses the configuration
  3  The configuration cannot be read

Keys in JSON:
  kafka, kraftlog  The answer for each server, whatever --for says:
                   starts, warning, unsafe, or stops
  role             broker: it is no controller
                   bootstrap controller: a static voter, or its zero checkpoint has voters
                   observer controller: any other, also if it votes
  isVoter          Whether the node votes, by its own log or controller.quorum.voters.
                   False if the log was not read
  notChecked       What else can stop the node";

#[derive(Args)]
#[command(after_long_help = RESULTS)]
pub(crate) struct CheckStartArgs {
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf())]
    pub(super) config: PathBuf,
    /// The cluster id that the node is expected to have.
    #[arg(long, short = 't', value_name = "ID")]
    cluster_id: Option<String>,
    /// The program that will start. Without this option, a problem of either one counts.
    ///
    /// One problem of Kafka then does not count: a new node that is not formatted. A kraftlog node can start so, unless
    /// controller.quorum.voters names it.
    #[arg(long = "for", value_name = "SERVER")]
    server: Option<ServerArg>,
    /// Exit with 1 for a warning, too. A node can have warnings after a harmless crash.
    #[arg(long)]
    strict: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum ServerArg {
    Kafka,
    Kraftlog,
}

struct Report {
    check: StartCheck,
    /// `None` means both.
    server: Option<ServerArg>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StartView<'a> {
    would_start: bool,
    node_id: i32,
    role: String,
    is_voter: bool,
    cluster_id: Option<&'a str>,
    directories: Vec<DirView>,
    warnings: Vec<FindingView>,
    problems: Vec<FindingView>,
    kafka: &'static str,
    kraftlog: &'static str,
    not_checked: Vec<String>,
}

#[derive(Serialize)]
struct DirView {
    #[serde(flatten)]
    dir: LogDirView,
    action: Option<&'static str>,
}

#[derive(Serialize)]
struct FindingView {
    name: &'static str,
    text: String,
    details: Vec<String>,
    kafka: &'static str,
    kraftlog: &'static str,
}

pub(crate) fn run(args: &CheckStartArgs, out: &mut Output) -> Result<Exit, Failure> {
    let config = read_config(&args.config)?;
    let (machine, _) = machine_for(&config, Exit::FINDINGS)?;
    let bar = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{spinner} {bytes} checked, {elapsed}") {
        bar.set_style(style);
    }
    let disk = PortableDisk::new();
    let cluster_id = args.cluster_id.as_deref();
    let check =
        rt::block_on(StartCheck::read(&*disk, &*machine, &config, cluster_id, &|bytes| bar.inc(bytes)));
    bar.finish_and_clear();
    let check = check.map_err(|error| Failure::of(Exit::FINDINGS, "IoError", &error))?;
    let report = Report { check, server: args.server };

    let fails = report.problems().next().is_some() || (args.strict && report.warnings().next().is_some());
    let exit = if fails { Exit::FINDINGS } else { Exit::SOUND };
    let printed = report.print(config.node_id(), out);
    exit.after(printed.and_then(|()| out.object(&report.view(config.node_id()))))
}

impl Report {
    fn cluster_id(&self) -> Option<&str> {
        self.check.plan.as_ref().and_then(StartPlan::cluster_id)
    }

    fn effect(&self, finding: &Finding) -> Effect {
        let kafka = finding.effect(Server::Kafka);
        let kraftlog = finding.effect(Server::Kraftlog);
        match (self.server, &finding.cause) {
            (Some(ServerArg::Kafka), _) => kafka,
            (Some(ServerArg::Kraftlog), _) => kraftlog,
            // This is how a kraftlog node begins. Without a cluster id, the first line says it.
            (None, Cause::NotFormattedForKafka { .. }) => {
                self.cluster_id().map_or(Effect::None, |_| Effect::Warning)
            }
            (None, _) => kafka.max(kraftlog),
        }
    }

    fn warnings(&self) -> impl Iterator<Item = &Finding> {
        self.check.findings.iter().filter(|finding| self.effect(finding) == Effect::Warning)
    }

    fn problems(&self) -> impl Iterator<Item = &Finding> {
        self.check.findings.iter().filter(|finding| self.effect(finding) > Effect::Warning)
    }

    fn not_checked(&self) -> Vec<String> {
        self.check.not_checked.iter().map(ToString::to_string).collect()
    }

    fn role(&self) -> String {
        match self.check.found.role() {
            StartRole::ObserverController if self.check.is_voter => "voting controller".to_owned(),
            role => role.to_string(),
        }
    }

    fn verdict(&self) -> String {
        let Some(worst) = self.problems().map(|finding| self.effect(finding)).max() else {
            return match self.cluster_id() {
                Some("") => "would start in a cluster with an empty id".to_owned(),
                Some(id) => format!("would start in cluster {id}"),
                None => "would start if it uses kraftlog, and learn its cluster id from its controllers. Apache Kafka must be \
                         formatted first".to_owned(),
            };
        };
        let safely = if worst == Effect::Stops { "" } else { " safely" };
        let is_only_kafka = self.check.verdict(Server::Kraftlog) <= Effect::Warning;
        let with = if is_only_kafka { " with Apache Kafka. A node that uses kraftlog can start" } else { "" };
        format!("would not start{safely}{with}")
    }

    fn print(&self, node_id: NodeId, out: &mut Output) -> Result<(), Failure> {
        out.line(format_args!("Node {node_id} ({}) {}.\n\nLog directories:", self.role(), self.verdict()))?;
        for dir in self.check.found.ensemble().dirs() {
            out.line(format_args!("  {}: {}", dir.path.display(), self.describe(dir)))?;
        }
        for warning in self.warnings() {
            out.line(format_args!("\nWarning: {}", chain(&warning.cause)))?;
        }
        for problem in self.problems() {
            out.line(format_args!("\nProblem: {}", chain(&problem.cause)))?;
            for line in problem.cause.details() {
                out.line(format_args!("  {line}"))?;
            }
            let [kafka, kraftlog] =
                [Server::Kafka, Server::Kraftlog].map(|server| match problem.effect(server) {
                    Effect::Stops => "stops",
                    Effect::Unsafe => "may fail or lose data",
                    _ => "continues",
                });
            if kafka != kraftlog {
                out.line(format_args!("  Apache Kafka {kafka}; a kraftlog node {kraftlog}"))?;
            }
        }
        out.line(format_args!("\nNot checked: {}", self.not_checked().join("; ")))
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
            Action::Keep if dir.props().is_some_and(|props| props.cluster_id.as_deref() == Some("")) => {
                format!("{found}, whose cluster id is empty")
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

    fn view(&self, node_id: NodeId) -> StartView<'_> {
        let dir_view =
            |dir: &LogDir| DirView { dir: LogDirView::of(dir), action: self.action(&dir.path).name() };

        StartView {
            would_start: self.problems().next().is_none(),
            node_id: node_id.0,
            role: self.check.found.role().to_string(),
            is_voter: self.check.is_voter,
            cluster_id: self.cluster_id(),
            directories: self.check.found.ensemble().dirs().iter().map(dir_view).collect(),
            warnings: self.warnings().map(FindingView::of).collect(),
            problems: self.problems().map(FindingView::of).collect(),
            kafka: self.check.verdict(Server::Kafka).name(),
            kraftlog: self.check.verdict(Server::Kraftlog).name(),
            not_checked: self.not_checked(),
        }
    }

    fn action(&self, dir: &Path) -> Action<'_> {
        if let Some(offline) = self.check.offline.iter().find(|offline| offline.path == dir) {
            return Action::LeaveOut(offline);
        }
        let files = self.check.plan.as_ref().map_or(&[][..], StartPlan::files);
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

impl FindingView {
    fn of(finding: &Finding) -> FindingView {
        FindingView {
            name: finding.cause.name(),
            text: chain(&finding.cause),
            details: finding.cause.details(),
            kafka: finding.effect(Server::Kafka).name(),
            kraftlog: finding.effect(Server::Kraftlog).name(),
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
